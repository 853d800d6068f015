"""Checks the account balances against the ledger of transfers, on each node.

A transfer changes two accounts and the ledger in one transaction. So the total never changes, and each
balance follows from that node's ledger.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fournines.drills.clients.workloads.transactions import ACCOUNTS, OPENING, transfer_of
from fournines.drills.model.verdict import Verdict


@dataclass(frozen=True, slots=True)
class BankState:
    """The bank's tables on one node."""

    balances: Sequence[int]
    """In the order of the accounts."""
    ledger: Sequence[str]
    """The values of the transfers."""


def balanced(bank_state: Mapping[str, BankState | None]) -> Verdict:
    """``bank_state`` has None for a node that could not be read."""
    question = "account balances match the ledger"
    read = {node: each for node, each in bank_state.items() if each is not None}
    wrong = [text for node, each in read.items() if (text := _wrong(node, each))]
    if wrong:
        return Verdict(question, False, "; ".join(wrong))
    if not read:
        return Verdict(question, None, "no node could be read")
    if unread := [node for node in bank_state if node not in read]:
        return Verdict(question, None, f"could not be read back: {', '.join(unread)}")
    count = max(len(each.ledger) for each in read.values())
    if not count:
        return Verdict(question, None, "nothing was transferred")
    return Verdict(question, True, f"after {count} transfers the accounts of {len(read)} nodes add up")


def _wrong(node: str, bank_state: BankState) -> str:
    if len(bank_state.balances) != ACCOUNTS:
        return f"{node} has {len(bank_state.balances)} of {ACCOUNTS} accounts"
    total = ACCOUNTS * OPENING
    if sum(bank_state.balances) != total:
        return f"the accounts of {node} hold {sum(bank_state.balances)}, not {total}"
    expected = [OPENING] * ACCOUNTS
    for value in bank_state.ledger:
        giver, taker, amount = transfer_of(value)
        expected[giver - 1] -= amount
        expected[taker - 1] += amount
    other = [number for number, (is_, should) in enumerate(zip(bank_state.balances, expected, strict=True), 1)
             if is_ != should]
    if other:
        return f"account {other[0]} of {node} does not match its ledger"
    return ""
