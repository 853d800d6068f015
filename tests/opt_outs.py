"""Clusters that were deployed before the safe defaults."""

from __future__ import annotations

import json
import re
from pathlib import Path

from fournines.cluster.wording import flow
from fournines.operations.context import open_cluster


def make_older(file: Path) -> None:
    """Give the cluster's secret store the form that version 0.2.0 wrote."""
    opened = open_cluster(file)
    store = opened.store()
    store.put({})
    content = json.loads(store.identity.decrypt(opened.secrets_file.read_bytes()))
    del content["defaults"]
    opened.secrets_file.write_bytes(store.identity.encrypt(json.dumps(content).encode()))


def keep_as_it_is(file: Path) -> None:
    """Write the opt-out of each default that the file does not name, as the changelog says."""
    text = file.read_text()
    for each in open_cluster(file, edition=0).cluster.choices.undecided:
        *around, name = each.keys
        setting = f"{name}: {flow(each.former)}"
        if not around:
            text += f"{setting}\n"
            continue
        heading = rf"(?m)^{'  ' * (len(around) - 1)}{around[-1]}:"
        text, on_one_line = re.subn(rf"{heading} *\{{", rf"\g<0>{setting}, ", text)
        if not on_one_line:
            text = re.sub(rf"{heading}\n", rf"\g<0>{'  ' * len(around)}{setting}\n", text)
    file.write_text(text)
