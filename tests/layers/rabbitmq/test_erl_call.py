"""The broker query, run against a real Erlang node."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
from pathlib import Path

import pytest

from fournines.layers.rabbitmq import cookie
from fournines.layers.rabbitmq.health import asking

# Erlang leaves epmd running, which ends with these namespaces. $@ is the query's command.
SCRIPT = """
ip link set lo up
erl -name broker@127.0.0.1 -noshell -kernel inet_dist_listen_min 25672 inet_dist_listen_max 25672 &
tries=0
until echo 'ok.' | "$@" >/dev/null 2>&1 || [ $((tries += 1)) -gt 100 ]; do sleep 0.2; done
for number in 1 2 3; do
    echo 'timer:sleep(400), io:put_chars("answered\\n").' | "$@" &
    others="$others $!"
done
wait $others
"""


@pytest.mark.tool("erl_call", "erlang-base")
def test_concurrent_queries_all_succeed(tool: str, tmp_path: Path) -> None:
    """apply runs several steps at once, and verify may run beside it."""
    if os.getuid():
        pytest.skip("needs root to create namespaces")
    (tmp_path / ".erlang.cookie").write_text("of-a-test")
    (tmp_path / ".erlang.cookie").chmod(0o400)
    own = tmp_path / "questions"
    argv = [str(own) if word.startswith("/run/lock/") else word for word in asking("127.0.0.1").argv]
    done = subprocess.run(["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
                           "sh", "-c", SCRIPT, "sh", *argv], env={**os.environ, "HOME": str(tmp_path)},
                          capture_output=True, text=True, timeout=120, check=False)
    assert done.stdout.split() == ["answered"] * 3, done.stderr


# Prints the exit status of each attempt to set a cookie, and what a peer that was connected before sees.
SWITCH = """
ip link set lo up
switch() { printf '%s\\n' "$1" "$2" | sh "$HOME/switch" >/dev/null 2>&1; echo "$3=$?"; }
ask() { echo "$1" | erl_call -address 127.0.0.1:25672 -fetch_stdout -no_result_term -e 2>/dev/null; }
switch old new stopped
erl -name broker@127.0.0.1 -noshell -kernel inet_dist_listen_min 25672 inet_dist_listen_max 25672 &
erl -name peer@127.0.0.1 -noshell &
tries=0
until [ "$(ask "io:write(net_adm:ping('peer@127.0.0.1')).")" = pong ] || [ $((tries += 1)) -gt 200 ]; do
    sleep 0.2
done
switch wrong other unknown
switch old new first
switch old new again
ask 'ok.' || echo old=refused
printf new >"$HOME/.erlang.cookie"
ask "io:write(rpc:call('peer@127.0.0.1', erlang, is_alive, []))."
"""


@pytest.mark.tool("erl_call", "erlang-base")
def test_a_running_node_takes_a_new_cookie_and_keeps_its_peers(tool: str, tmp_path: Path) -> None:
    if os.getuid():
        pytest.skip("needs root to create namespaces")
    (tmp_path / ".erlang.cookie").write_text("old")
    (tmp_path / ".erlang.cookie").chmod(0o400)
    argv = [str(tmp_path / "questions") if word.startswith("/run/lock/") else word
            for word in cookie.setting("127.0.0.1", "", "").argv]
    (tmp_path / "switch").write_text(shlex.join(argv))
    done = subprocess.run(["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
                           "sh", "-c", SWITCH], env={**os.environ, "HOME": str(tmp_path)},
                          capture_output=True, text=True, timeout=180, check=False)
    assert re.findall(r"(?m)^(?:\w+=\w+|true)$", done.stdout) == [
        "stopped=0", "unknown=1", "first=0", "again=0", "old=refused", "true"], done.stdout + done.stderr
