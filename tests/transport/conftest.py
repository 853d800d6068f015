"""A node that is this machine: the real agent behind a real pipe to ``python3``."""

from __future__ import annotations

from collections.abc import AsyncIterator

import pytest_asyncio

from fournines.transport.pipe import PipeNode
from fournines.transport.transport import CommandTransport


@pytest_asyncio.fixture
async def node() -> AsyncIterator[PipeNode]:
    here = PipeNode(CommandTransport("here"))
    yield here
    await here.close()
