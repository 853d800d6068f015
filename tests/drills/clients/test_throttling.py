"""The waits after status 429, against a simulated API."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from email.utils import format_datetime

import pytest

from drills.made_up_cloud import Cloud
from fournines.drills.clients.jobs.resources import VOLUMES
from fournines.drills.clients.openstack import ApiError, Session
from fournines.drills.clients.throttling import Patience, reporting_waits


async def waits_s(cloud: Cloud, retry_after: str, limit_s: float,
                  monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """Of a request that is never admitted."""
    async def at_once(wait_s: float) -> None:
        pass

    api, heard = Session(cloud.keystone, patience=Patience(limit_s)), list[float]()
    await api.log_in()
    cloud.throttles, cloud.retry_after = lambda method, path: True, retry_after
    with monkeypatch.context() as patch, reporting_waits(heard.append):
        patch.setattr("asyncio.sleep", at_once)
        with pytest.raises(ApiError, match="status 429: throttled"):
            await api.request("POST", "volume", "/volumes", {"volume": {}})
    await api.close()
    return heard


@pytest.mark.parametrize(("retry_after", "expected_s"), [
    ("40", [40, 40]), ("3600", []), ("", [1, 2, 4, 8, 16, 30, 30]), ("soon", [1, 2, 4, 8, 16, 30, 30]),
    ("0", [1] * 100)])
async def test_it_waits_as_told_and_within_its_limit(cloud: Cloud, retry_after: str, expected_s: list[float],
                                                     monkeypatch: pytest.MonkeyPatch) -> None:
    assert await waits_s(cloud, retry_after, 100.0, monkeypatch) == expected_s


async def test_retry_after_may_be_a_date(cloud: Cloud, monkeypatch: pytest.MonkeyPatch) -> None:
    date = format_datetime(datetime.now(UTC) + timedelta(seconds=90), usegmt=True)
    assert await waits_s(cloud, date, 100.0, monkeypatch) == [pytest.approx(90, abs=20)]


async def test_a_wait_does_not_use_up_a_time_limit(cloud: Cloud, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("fournines.drills.clients.openstack.POLL_S", 0.01)
    api, volume = Session(cloud.keystone), cloud.add("volumes", name="slow")
    await api.log_in()
    refusals = iter([True])
    cloud.throttles, cloud.retry_after = lambda method, path: next(refusals, False), "2"
    assert (await api.wait_for(VOLUMES.ref(volume["id"]), "available", 1.5))["name"] == "slow"
    await api.close()
