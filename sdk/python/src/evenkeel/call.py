"""The retry loop that all calls share, with failover and backoff."""

import asyncio
import random
from collections.abc import AsyncGenerator
from contextlib import aclosing, suppress

from .connection import Headers, Servers, TryFailedError
from .errors import CLOSED, Failure
from .options import is_address

_BATCHES = ("Ledger/SubmitTransfers", "Ledger/CreateTransfers", "Ledger/CreateAccounts")


class Call:
    """Tries a request at one server after another. Subclasses define the request and its end."""

    def __init__(self, servers: Servers, method: str, headers: Headers = ()) -> None:
        self.last = Failure("unavailable", "no server has answered in time")
        """The failure with which the call has ended, or to report if it timed out now."""
        self.method = method
        self._servers = servers
        self._headers = headers
        self._is_sent = self._was_unanswered = False
        self._failures = self._token_refusals = 0

    @property
    def may_be_done(self) -> bool:
        return self._is_sent or self._was_unanswered

    def request(self) -> tuple[bytes, float | None]:
        """Returns the message for the attempt that is about to be sent, and its timeout."""
        raise NotImplementedError

    def is_complete(self) -> bool:
        """Returns whether all responses have arrived. Called after each attempt."""
        return False

    def ended(self, failure: Failure) -> Failure:
        """Called after an incomplete attempt, with its failure. Returns the failure to act on."""
        return failure

    def goes_on(self, pause_s: float) -> bool:
        """Returns whether to make another attempt after this pause."""
        return True

    def forget_failures(self) -> None:
        self._failures = self._token_refusals = 0

    async def answers(self) -> AsyncGenerator[bytes, None]:
        """Yields the responses of all attempts, until the call is complete or has failed."""
        servers, strangers = self._servers, 0
        order = servers.route.order(self.method.endswith(_BATCHES))
        at, count = 0, len(order)
        # Addresses that a server has redirected to. They are tried before the next configured one.
        named: list[str] = []
        while not servers.closed.is_set():
            address = named[0] if named else order[at % count]
            failure = Failure.unanswered("the call has ended without all answers")
            try:
                async with aclosing(self._try(address, self._failures // count)) as messages:
                    async for message in messages:
                        servers.route.answered(address)
                        yield message
            except TryFailedError as error:
                failure = error.failure
            if self.is_complete():
                return
            self.last = failure = self.ended(failure)
            self._is_sent = False
            self._was_unanswered |= not failure.nothing_done
            strangers = (
                strangers + 1 if failure.code in ("other_cluster", "untrusted_server") else 0
            )
            is_final = failure.is_final or strangers >= count
            # Try a new token at the same server, and then at the others, which may have newer keys.
            if failure.code == "unauthenticated" and servers.options["token"] is not None:
                self._token_refusals += 1
                if self._token_refusals == 1:
                    continue
                is_final = self._token_refusals > count
            is_well = failure.code == "overloaded" or "evenkeel-servers" in failure.trailers
            if not failure.is_final and not is_well:
                servers.route.rest(address)
            others = failure.trailers.get("evenkeel-servers", "").split(",")
            named = named[1:] if named else list(filter(is_address, others))[:8]
            pause_s = 0.0
            if not named:
                at, self._failures = at + 1, self._failures + 1
                pause_s = _pause_s(self._failures, count, failure)
            if is_final or not self.goes_on(pause_s):
                return
            with suppress(TimeoutError):
                async with asyncio.timeout(pause_s):
                    await servers.closed.wait()
        self.last = CLOSED

    async def _try(self, address: str, rounds: int) -> AsyncGenerator[bytes, None]:
        connection = self._servers.connection(address, rounds)
        connection.users += 1
        try:
            await connection.greeted.wait()
            if connection.refusal is not None:
                raise TryFailedError(connection.refusal)
            request, timeout_s = self.request()
            self._is_sent = True
            messages = connection.send(self.method, request, self._headers, timeout_s)
            async with aclosing(messages):
                async for message in messages:
                    yield message
        finally:
            connection.users -= 1


def _pause_s(failures: int, count: int, failure: Failure) -> float:
    """Returns the exponential backoff before the next attempt, with jitter.

    It is 0 until all `count` servers were tried, unless an overloaded server has asked for a pause.
    """
    share = random.uniform(0.5, 1)
    pushback_ms = failure.trailers.get("grpc-retry-pushback-ms", "")
    if pushback_ms.isdecimal():
        return 2 * share * min(int(pushback_ms) << min(failures - 1, 8), 5_000) / 1_000
    return 0 if failures < count else share * min(20 << min(failures - count, 8), 1_000) / 1_000
