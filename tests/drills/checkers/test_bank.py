from __future__ import annotations

from dataclasses import replace

import pytest

from fournines.drills.checkers.bank import BankState, balanced
from fournines.drills.clients.workloads.transactions import ACCOUNTS, OPENING, transfer_of


def bank_state(*values: str) -> BankState:
    balances = [OPENING] * ACCOUNTS
    for value in values:
        giver, taker, amount = transfer_of(value)
        balances[giver - 1] -= amount
        balances[taker - 1] += amount
    return BankState(balances, values)


GOOD = bank_state("3-0", "3-1", "3-2")


def changed(number: int, by: int) -> BankState:
    balances = list(GOOD.balances)
    balances[number] += by
    return replace(GOOD, balances=balances)


def test_matching_balances() -> None:
    assert balanced({"ctl1": GOOD, "ctl2": GOOD}).truth is True


@pytest.mark.parametrize(("bank_state", "why"), [
    (changed(0, 1), "hold 501, not 500"),
    (replace(GOOD, balances=[each + (1, -1, 0, 0, 0)[number] for number, each in enumerate(GOOD.balances)]),
     "account 1 of ctl2 does not match its ledger"),
    (replace(GOOD, ledger=GOOD.ledger[:2]), "does not match its ledger"),
    (replace(GOOD, balances=GOOD.balances[:4]), "ctl2 has 4 of 5 accounts"),
])
def test_a_node_whose_balances_do_not_match(bank_state: BankState, why: str) -> None:
    verdict = balanced({"ctl1": GOOD, "ctl2": bank_state})
    assert verdict.truth is False
    assert why in verdict.because


def test_an_unread_node_is_unknown() -> None:
    assert balanced({}).truth is None
    assert balanced({"ctl1": GOOD, "ctl2": None}).truth is None
    assert balanced({"ctl1": None}).truth is None
    assert balanced({"ctl1": bank_state()}).truth is None


def test_a_transfer_has_two_different_accounts() -> None:
    for number in range(200):
        giver, taker, amount = transfer_of(f"3-{number}")
        assert giver != taker
        assert {giver, taker} <= set(range(1, ACCOUNTS + 1))
        assert amount > 0
