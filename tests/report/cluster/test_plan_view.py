from __future__ import annotations

from dataclasses import replace
from io import StringIO

from rich.console import Console

from fournines.blueprint.steps import On
from fournines.engine.events import (
    ActionBegan,
    ActionDone,
    ActionFailed,
    ActionWaiting,
    ApplyBegan,
    ApplyEnded,
    CheckBegan,
    CheckWaiting,
    StepBegan,
    StepSkipped,
)
from fournines.engine.plan import (
    Action,
    FileChange,
    Interruption,
    OptionChange,
    Plan,
    PlannedStep,
    Wave,
    Words,
)
from fournines.findings import Finding, Severity
from fournines.report.cluster.plan_view import show_plan
from fournines.report.cluster.progress import ApplyView

DIFF = "--- /etc/my.cnf\n [mysqld]\n-max_connections = 1024\n+max_connections = 2048"
CHANGE = FileChange("/etc/my.cnf", "/etc/my.cnf has other content", DIFF, rewrites=True, kind="content")
RESTART = "database: restart mariadb.service"


def action(node: str) -> Action:
    return Action(RESTART, node, f"{node}: /etc/my.cnf has other content",
                  ("write /etc/my.cnf (0644 root:root)", "systemctl restart mariadb.service"), (CHANGE,),
                  precondition="database.state.serving is true (holds)",
                  gate="database.state.serving is true",
                  words=Words("/etc/my.cnf has other content",
                              'on all others of ctl1, ctl2: database state reports "serving" (holds)',
                              'database state reports "serving" (within 60 s)'))


PLAN = Plan("demo", "0" * 64, (Wave((PlannedStep(RESTART, On.ROLLING, "older configuration",
                                                 (action("ctl1"), action("ctl2"))),)),))


def console(*, terminal: bool = False) -> tuple[Console, StringIO]:
    out = StringIO()
    return Console(file=out, markup=False, highlight=False, width=100, force_terminal=terminal,
                   color_system=None), out


def test_a_plan_opens_with_what_a_reviewer_needs() -> None:
    def restart(layer: str, unit: str, path: str, nodes: tuple[str, ...], notice: str = "") -> Wave:
        name = f"{layer}: restart {unit}"
        option = OptionChange("DEFAULT", "cpu_allocation_ratio", ("4.0",), ("2.0",))
        change = FileChange(path, f"{path} has other content", secret=True, rewrites=True, options=(option,))
        actions = tuple(replace(action(node), step=name, changes=(change,)) for node in nodes)
        interruptions = (Interruption("restart", unit),)
        return Wave((PlannedStep(name, On.ROLLING, "", actions, 0, interruptions, notice),))

    screen, out = console()
    show_plan(screen, Plan("demo", "", (
        restart("api", "nova-api.service", "/etc/nova/nova.conf", ("ctl1", "ctl2")),
        restart("compute", "nova-compute.service", "/etc/nova/nova-compute.conf", ("cmp1",),
                "instances keep running, but actions on them wait while their nova-compute restarts"))))
    assert out.getvalue() == """\
Changes
  /etc/nova/nova.conf, /etc/nova/nova-compute.conf on cmp1, ctl1, ctl2
    [DEFAULT] cpu_allocation_ratio: 4.0 -> 2.0

Restarts
  restart nova-api on ctl1, ctl2 (one at a time)
  restart nova-compute on cmp1

What tenants will notice
  instances keep running, but actions on them wait while their nova-compute restarts

wave 1
  api: restart nova-api.service on ctl1, ctl2
wave 2
  compute: restart nova-compute.service on cmp1
3 actions on 3 nodes in 2 waves
"""


def test_own_scripts_and_long_diffs_are_in_full_only_in_the_details() -> None:
    diff = "--- a\n+++ a\n" + "\n".join(f"+line {number}" for number in range(20))
    changes = tuple(FileChange(path, "", diff, rewrites=True)
                    for path in ("/usr/lib/fournines/a.py", "/usr/lib/fournines/b.py", "/etc/long.cfg"))
    step = replace(PLAN.steps[0], actions=(replace(action("ctl1"), changes=changes),))
    screen, out = console()
    show_plan(screen, replace(PLAN, waves=(Wave((step,)),)), details=True)
    overview, _, details = out.getvalue().partition("\n\n")
    assert overview.splitlines()[-3:] == ["    +line 11", "    and 8 more lines (see --details)",
                                          "  2 scripts of Fournines will be updated: a.py, b.py"]
    assert details.count("+line 19") == 3


def test_a_restart_whose_precondition_fails_is_named_without_the_details() -> None:
    waiting = replace(action("ctl1"), words=Words("", unmet="on ctl2: database state is Joiner"))
    step = replace(PLAN.steps[0], actions=(waiting,), interruptions=(Interruption("restart", "mariadb"),))
    screen, out = console()
    show_plan(screen, replace(PLAN, waves=(Wave((step,)),)))
    assert "is refused on ctl1 if this remains: on ctl2: database state is Joiner\n" in out.getvalue()


def test_a_plan_says_where_why_when_and_what() -> None:
    screen, out = console()
    show_plan(screen, PLAN, details=True)
    assert out.getvalue().partition("\n\n")[2] == """\
wave 1
  database: restart mariadb.service (one at a time): older configuration
    ctl1  /etc/my.cnf has other content
        only if: on all others of ctl1, ctl2: database state reports "serving" (holds)
        write /etc/my.cnf (0644 root:root)
        systemctl restart mariadb.service
          --- /etc/my.cnf
           [mysqld]
          -max_connections = 1024
          +max_connections = 2048
        then wait until: database state reports "serving" (within 60 s)
    ctl2  /etc/my.cnf has other content
        only if: on all others of ctl1, ctl2: database state reports "serving" (holds)
        the same as above
        then wait until: database state reports "serving" (within 60 s)
2 actions on 2 nodes in 1 wave
"""


def test_the_raw_facts_are_shown_on_request_and_for_a_plan_without_words() -> None:
    old = replace(PLAN.steps[0], actions=(replace(action("ctl1"), words=None),))
    for plan, raw in ((PLAN, True), (replace(PLAN, waves=(Wave((old,)),)), False)):
        screen, out = console()
        show_plan(screen, plan, raw=raw, details=True)
        assert "only if: database.state.serving is true (holds)\n" in out.getvalue()
        assert "then wait until: database.state.serving is true\n" in out.getvalue()


def test_a_blocked_plan_says_that_nothing_will_be_done() -> None:
    screen, out = console()
    finding = Finding(Severity.ERROR, "ctl3 is unreachable (timed out)", "bring it back", where="ctl3")
    show_plan(screen, Plan("demo", "", PLAN.waves, (finding,)))
    assert "error: ctl3: ctl3 is unreachable (timed out)\n  hint: bring it back\n" in out.getvalue()
    assert out.getvalue().endswith("nothing will be done until this is fixed\n")


EVENTS = (ApplyBegan("demo", 3, "the apply of yesterday was not completed (killed)"),
          StepBegan(RESTART, "older files"), ActionBegan(RESTART, "ctl1", "older files"),
          ActionWaiting(RESTART, "ctl1", "ctl1: state is Synced", "ctl1: state is Joiner", 0.5, 60.0),
          ActionDone(RESTART, "ctl1", 12.0), ActionBegan(RESTART, "ctl2", "older files"),
          ActionFailed(RESTART, "ctl2", "no space left", "make room"),
          StepSkipped("api: start keystone.service", f"it needs: {RESTART}"),
          ApplyEnded("failed", 130.0, 1, 0, 1, 1))


def test_an_apply_in_a_pipe_is_plain_lines() -> None:
    screen, out = console()
    with ApplyView(screen) as view:
        for event in EVENTS:
            view.tell(event)
    assert out.getvalue() == """\
note: the apply of yesterday was not completed (killed); continuing
demo: 3 actions
database: restart mariadb.service: older files
  ctl1 database: restart mariadb.service waits (up to 60 s): ctl1: state is Joiner
  ctl1 database: restart mariadb.service done in 12 s
  ctl2 database: restart mariadb.service failed: no space left
      hint: make room
  api: start keystone.service skipped: it needs: database: restart mariadb.service
failed in 2 min 10 s: 1 done, 1 failed, 1 not started
completed steps are kept; run the same command to continue
"""


def test_an_unhealthy_result_lists_the_unmet_invariants() -> None:
    screen, out = console()
    with ApplyView(screen) as view:
        for event in (ApplyBegan("demo", 1), ActionBegan("store: write", "ctl1", "older"),
                      ActionDone("store: write", "ctl1", 1.0), CheckBegan(2),
                      CheckWaiting("ctl2 is joining", 0.1, 120.0),
                      ApplyEnded("not whole", 130.0, 1, 0, 0, 0, ("ctl2 is joining", "no leader"))):
            view.tell(event)
    assert out.getvalue() == """\
demo: 1 action
  ctl1 store: write done in 1.00 s
final check waits (up to 2 min 0 s): ctl2 is joining
unhealthy: ctl2 is joining
unhealthy: no leader
hint: 'fournines verify' shows the remedies
applied, but unhealthy, in 2 min 10 s: 1 done
"""


def test_a_terminal_shows_running_actions_until_they_end() -> None:
    screen, out = console(terminal=True)
    with ApplyView(screen) as view:
        for event in EVENTS[:4]:
            view.tell(event)
        screen.print(view.under_way())
        shown = out.getvalue()
        for event in EVENTS[4:]:
            view.tell(event)
        screen.print(view.under_way())
    assert "ctl1 database: restart mariadb.service waiting: ctl1: state is Joiner" in shown
    assert out.getvalue().count("waiting:") == shown.count("waiting:")
