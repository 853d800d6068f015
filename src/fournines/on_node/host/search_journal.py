"""Print the newest entries of this node's journal that match a query.

The script is not installed. The query is JSON in the variable ``FOURNINES_QUERY``:

    terms             texts that a message must all contain, in any case
    services          the first words of the units' names, or none for the whole journal
    priority          the lowest one to include
    since_s, until_s  Unix times, or null
    limit             the most entries
    timeout_s         when to give up on older entries

It prints JSON with:

    entries    zlib and base64 of one JSON list on each line: microseconds, unit, priority and message
    services   those of the query that have ever logged here
    ended      ``all``, or what ended the search before that: ``limit``, ``size`` or ``time``
"""

from __future__ import annotations

import base64
import json
import os
import re
import subprocess
import zlib
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from fournines.on_node.lib import commands
from fournines.on_node.lib.errors import Refused, reported

VARIABLE = "FOURNINES_QUERY"
_MOST_BYTES = 512 << 10   # a reply holds 1 MiB, and zlib keeps some output back
_LONGEST_MESSAGE = 64 << 10
_TIMED_OUT, _INFO = 124, 6


def units_of(service: str, units: Iterable[str]) -> list[str]:
    """``nova`` has nova-api.service, and ``errands`` has fournines-errands.service."""
    return [unit for unit in units if re.match(rf"(fournines-)?{re.escape(service)}($|[-.@])", unit)]


def command(query: Mapping[str, Any], units: Sequence[str]) -> list[str]:
    """It reads from the newest entry on, and leaves the CPU to the services."""
    argv = ["timeout", str(query["timeout_s"]), "nice", "journalctl", "--quiet", "--reverse", "--all",
            "--output=json", "--output-fields=MESSAGE,PRIORITY,UNIT,_SYSTEMD_UNIT,SYSLOG_IDENTIFIER",
            f"--priority={query['priority']}", *(f"--unit={unit}" for unit in units)]
    for name in ("since", "until"):
        if query[f"{name}_s"] is not None:
            argv.append(f"--{name}=@{query[f'{name}_s']:.6f}")
    if query["terms"]:
        argv += ["--case-sensitive=false", f"--grep={re.escape(max(query['terms'], key=len))}"]
    return argv


def _text(value: Any) -> str:
    """journalctl gives a list of bytes for an unprintable field, and of values for a repeated one."""
    if isinstance(value, list):
        is_binary = all(isinstance(each, int) for each in value)
        return bytes(value).decode("utf-8", "replace") if is_binary else " ".join(map(_text, value))
    return value or ""


def entry_of(fields: Mapping[str, Any]) -> tuple[int, str, int, str]:
    """systemd's own messages count for the unit that they are about."""
    unit = _text(fields.get("UNIT") or fields.get("_SYSTEMD_UNIT") or fields.get("SYSLOG_IDENTIFIER"))
    priority = _text(fields.get("PRIORITY"))
    return (int(fields["__REALTIME_TIMESTAMP"]), unit, int(priority) if priority.isdecimal() else _INFO,
            _text(fields.get("MESSAGE"))[:_LONGEST_MESSAGE])


def collect(lines: Iterable[bytes], query: Mapping[str, Any]) -> tuple[bytes, str]:
    """The compressed entries that have every term, and what ended them."""
    compressor, packed, count, ended = zlib.compressobj(), bytearray(), 0, "all"
    for line in lines:
        if not line.endswith(b"\n"):   # journalctl was stopped
            break
        entry = entry_of(json.loads(line))
        if not all(term.lower() in entry[-1].lower() for term in query["terms"]):
            continue
        if count == query["limit"] or len(packed) > _MOST_BYTES:
            ended = "limit" if count == query["limit"] else "size"
            break
        packed += compressor.compress(json.dumps(entry).encode() + b"\n")
        count += 1
    return bytes(packed + compressor.flush()), ended


def search(query: Mapping[str, Any]) -> dict[str, object]:
    """What the script prints."""
    known = commands.run("journalctl", "--field=_SYSTEMD_UNIT").split() if query["services"] else []
    services = [service for service in query["services"] if units_of(service, known)]
    units = [unit for service in services for unit in units_of(service, known)]
    if query["services"] and not units:
        packed, ended = collect((), query)
    else:
        packed, ended = _read(command(query, units), query)
    return {"entries": base64.b64encode(packed).decode(), "services": services, "ended": ended}


def _read(argv: Sequence[str], query: Mapping[str, Any]) -> tuple[bytes, str]:
    with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as journal:
        assert journal.stdout
        assert journal.stderr
        packed, ended = collect(journal.stdout, query)
        if ended != "all":
            journal.terminate()
            return packed, ended
        complaint = journal.stderr.read().decode(errors="replace").strip()
    if journal.returncode == _TIMED_OUT:
        return packed, "time"
    if journal.returncode and complaint:   # it also exits with 1 if nothing matches
        raise Refused(complaint)
    return packed, ended


if __name__ == "__main__":
    with reported():
        print(json.dumps(search(json.loads(os.environ[VARIABLE]))))
