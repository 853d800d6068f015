"""Tables that map client errors to outcomes.

An error is FAIL only if it proves that the request had no effect. Any error after sending, and any error at
COMMIT, is UNKNOWN: of 276 inserts that a partitioned Galera node refused, 2 were in the table afterwards. So
is a nack: a broker whose disk had failed delivered a message and also nacked it.
"""

from __future__ import annotations

from enum import StrEnum

from fournines.drills.model.operation import Outcome


class SqlPhase(StrEnum):
    """How far a transaction had come when its error arrived."""

    CONNECT = "connect"
    STATEMENT = "statement"   # COMMIT not sent: a lost connection rolls back
    COMMIT = "commit"


def of_sql(phase: SqlPhase) -> Outcome:
    """For one transaction.

    Before COMMIT is sent, nothing can become durable. After that, no error is conclusive.
    """
    return Outcome.UNKNOWN if phase is SqlPhase.COMMIT else Outcome.FAIL


class AmqpError(StrEnum):
    """What a publisher can get instead of a confirm."""

    NOT_CONNECTED = "not connected"
    NACKED = "nacked"
    RETURNED = "returned"               # unroutable
    NO_CONFIRM = "no confirm in time"
    LOST = "connection lost"


_AMQP = {
    AmqpError.NOT_CONNECTED: Outcome.FAIL,
    AmqpError.NACKED: Outcome.UNKNOWN,
    AmqpError.RETURNED: Outcome.FAIL,
    AmqpError.NO_CONFIRM: Outcome.UNKNOWN,
    AmqpError.LOST: Outcome.UNKNOWN,
}


def of_amqp(error: AmqpError) -> Outcome:
    """For a persistent, mandatory message published with confirms."""
    return _AMQP[error]


class HttpError(StrEnum):
    """Why a request got no response."""

    NOT_CONNECTED = "not connected"
    NO_ANSWER = "no answer in time"
    BROKEN = "connection broke"


_HTTP = {
    HttpError.NOT_CONNECTED: Outcome.FAIL,
    HttpError.NO_ANSWER: Outcome.UNKNOWN,
    HttpError.BROKEN: Outcome.UNKNOWN,
}


def of_http_error(error: HttpError) -> Outcome:
    """For a request without a response."""
    return _HTTP[error]


def of_http_status(status: int, desired: int) -> Outcome:
    """HAProxy sends 503 if it passed the request to no backend, and 4xx is a refusal. 500, 502 and 504 can
    follow a request that had its effect.
    """
    if status == desired:
        return Outcome.OK
    return Outcome.FAIL if status == 503 or 400 <= status < 500 else Outcome.UNKNOWN


class CacheError(StrEnum):
    """What a client can get instead of the replies to ``get`` and ``set``."""

    NOT_CONNECTED = "not connected"
    NOT_STORED = "not stored"      # the server's reply
    NO_ANSWER = "no answer"        # a broken connection or a timeout


_CACHE = {
    CacheError.NOT_CONNECTED: Outcome.FAIL,
    CacheError.NOT_STORED: Outcome.FAIL,
    CacheError.NO_ANSWER: Outcome.UNKNOWN,
}


def of_cache(error: CacheError) -> Outcome:
    """For a ``set``."""
    return _CACHE[error]
