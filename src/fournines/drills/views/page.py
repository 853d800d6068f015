"""Renders reports as self-contained HTML files, with inline style and charts and no script."""

from __future__ import annotations

from functools import cache
from importlib import resources

from jinja2 import Environment, PackageLoader, StrictUndefined
from markupsafe import Markup

from fournines import __version__
from fournines.cluster.timers.timer import shown
from fournines.console import count, seconds
from fournines.drills.analysis.evaluate import HEALTHY_AGAIN
from fournines.drills.model.settings import IMAGES
from fournines.drills.observe.host_cpu import OVERLOADED
from fournines.drills.store.reader import Recorded
from fournines.drills.views import formatting
from fournines.drills.views.budget import ALLOWED_S
from fournines.drills.views.comparison import Comparison
from fournines.drills.views.run_view import RunView
from fournines.drills.views.series_view import SeriesView
from fournines.drills.views.summary import summary
from fournines.drills.views.timeline_chart import chart


def run_page(run: Recorded, view: RunView) -> str:
    """The report of one run."""
    components: dict[str, list[object]] = {}
    for timer in view.timers:
        components.setdefault(timer.name.partition(".")[0], []).append(timer)
    return _environment().get_template("run.html").render(
        view=view, chart=chart(run, view), components=components,
        rows=[path.row for path in view.paths], summary=summary(run.result),
        served=formatting.served_and_healthy(run.result))


def comparison_page(comparison: Comparison) -> str:
    """Several runs side by side."""
    return _environment().get_template("comparison.html").render(comparison=comparison)


def series_page(view: SeriesView) -> str:
    """A series: a linked row for each run, and each drill's statistics."""
    return _environment().get_template("series.html").render(view=view)


@cache
def _environment() -> Environment:
    found = Environment(loader=PackageLoader("fournines.drills.views", "assets"), autoescape=True,
                        undefined=StrictUndefined, trim_blocks=True, lstrip_blocks=True)
    style = resources.files("fournines.drills.views").joinpath("assets/style.css").read_text(encoding="utf-8")
    found.globals.update(
        style=Markup(style), version=__version__, allowed_s=ALLOWED_S,  # noqa: S704 - our own file
        target_verdict=formatting.TARGET_VERDICT, answer=formatting.ANSWER, kind=formatting.STYLE,
        headline=formatting.headline, count=count, outcome=formatting.outcome, tallies=formatting.tallies,
        series_headline=formatting.SERIES_HEADLINE, shows=formatting.shows,
        served_again=formatting.served_again, late_gaps=formatting.late_gaps, redundant=formatting.redundant,
        bounds=formatting.bounds, lost=formatting.lost, healthy_again=HEALTHY_AGAIN, uploads=IMAGES,
        overloaded=OVERLOADED, settled=formatting.settled)
    found.filters.update(seconds=seconds, at_most=formatting.at_most, share=formatting.share,
                         times=formatting.times,
                         moment=formatting.moment, shown=lambda value_s: shown(round(value_s, 3)))
    return found
