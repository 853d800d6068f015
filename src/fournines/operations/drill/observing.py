"""Plan and run ``drill observe``."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.drills.model.outside import ObserveOptions
from fournines.errors import FourninesError
from fournines.operations import signals
from fournines.operations.context import Notify, ignore
from fournines.operations.drill.drilling import RUNS, try_report

if TYPE_CHECKING:
    from fournines.drills.analysis.result import Result
    from fournines.drills.observe.live import LiveState
    from fournines.drills.outside.credentials import Account
    from fournines.drills.outside.plan import ObservePlan


@dataclass(frozen=True, slots=True)
class Observation:
    """A planned run, and the account for it."""

    account: Account
    plan: ObservePlan


def plan_observation(cloud: str = "", options: ObserveOptions | None = None, *,
                     region: str = "", on_notice: Notify = ignore) -> Observation:
    """Log in, discover the services and check the quotas. Creates nothing.

    ``cloud`` is a name in clouds.yaml. Without it, OS_CLOUD or the other OS_* variables count. Raises
    ``Refused`` if the credentials, the options or the quotas do not allow the run.
    """
    from fournines.drills.analysis.expectation import parse_from_outside
    from fournines.drills.clients.throttling import describe_wait, reporting_waits
    from fournines.drills.outside.credentials import load_account
    from fournines.drills.outside.plan import check_choices

    options = options or ObserveOptions()
    check_choices(options)
    for sentence in options.expect:
        parse_from_outside(sentence)
    account = load_account(cloud, region)
    with reporting_waits(lambda wait_s: on_notice(describe_wait(wait_s))):
        return Observation(account, signals.run(_plan(account, options), "nothing was created"))


async def _plan(account: Account, options: ObserveOptions) -> ObservePlan:
    from fournines.drills.clients.workloads.ping import may_ping
    from fournines.drills.outside.discovery import discover
    from fournines.drills.outside.plan import plan_of
    from fournines.drills.outside.quotas import check_quotas

    return await check_quotas(plan_of(await discover(account), options, may_ping=may_ping()))


def observe(planned: Observation, *, runs: str | Path = RUNS, on_notice: Notify = ignore,
            live: LiveState | None = None, log_command: bool = False) -> Result:
    """Measure what the tenant's clients see, and delete what they created.

    The run and its ``report.html`` go into a new folder below ``runs``. ``live`` follows the clients, and
    takes marks. With ``log_command``, the command's output goes to ``on_notice`` instead of stderr.
    """
    from fournines.drills.observe.live import LiveState
    from fournines.drills.outside.run import run

    try:
        Path(runs).mkdir(parents=True, exist_ok=True)
    except OSError as problem:
        raise FourninesError(f"cannot create {runs}: {problem.strerror}",
                             hint="name a writable directory with --runs") from None
    running = run(planned.plan, planned.account, Path(runs), live or LiveState(on_notice), on_notice,
                  log_command=log_command)
    result = signals.run(running, "'fournines drill cleanup' deletes anything that is left")
    try_report(result.folder, on_notice)
    return result
