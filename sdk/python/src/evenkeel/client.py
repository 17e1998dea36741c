"""The client for asyncio."""

import asyncio
import copy
import re
import time
from collections.abc import AsyncGenerator, Iterable, Iterator
from contextlib import aclosing, contextmanager
from typing import Any, Self, TypeVar, Unpack

from google.protobuf.message import Message

from .batcher import Batcher
from .call import Call
from .connection import STALL_S, Headers, Servers
from .errors import CLOSED, NO_SLOT, Failure, NothingDoneError, invalid
from .numbers import to_bytes
from .options import Options, positive, with_defaults
from .records import Account, Balances, Booking, Result, Transfer
from .route import Addresses
from .v1 import ledger_pb2 as pb

Response = TypeVar("Response", bound=Message)

# The least time that must be left for a retry, because an attempt that the deadline interrupts
# leaves the outcome unknown.
_TRY_S_MIN = 0.1
# The duration after which a watch's attempt counts as served, even if no events came.
_SERVED_S = 1
_READS = re.compile("/(Get|List|Lookup|Preview|Query|Read|Resolve|WhoAmI)")
# The calls that are not idempotent: a repeat would start another epoch, or rotate the keys again.
_ONCE = re.compile("Audit/(Seal|RotateKeys)$")
_TRACE = re.compile("[0-9a-f-]{55}")


class AsyncClient:
    """A client of one cluster, which all tasks of one event loop should share.

    It retries each call with the same ids until a server answers. A call that fails raises
    EvenkeelError. A write whose task is cancelled may still be booked.
    """

    def __init__(self, addresses: Addresses, **options: Unpack[Options]) -> None:
        """Takes the servers as host:port, the nearest first. The client connects on its first call.

        An element may be a list of equally near servers. Batches go round-robin to the healthy
        members of such a group, and to farther servers only while all members fail.
        """
        self._options = with_defaults(options)
        self._timeout_s = self._options["timeout"]
        self._servers = Servers(addresses, self._options)
        self._batcher = Batcher(self._servers)
        self._pending: set[object] = set()

    def with_timeout(self, seconds: float) -> Self:
        """Returns a client that shares this one's connections, but has another timeout."""
        view = copy.copy(self)
        view._timeout_s = positive("timeout", seconds)
        return view

    async def transfer(self, transfer: Transfer) -> Result:
        """Books one transfer, batched with other callers'. It succeeds or fails independently."""
        message = transfer.to_message()
        with self._permit():
            return Result.of(await self._batcher.transfer(message, self._trace(), self._timeout_s))

    async def create_transfers(self, transfers: Iterable[Transfer]) -> list[Result]:
        """Books up to 8,190 transfers in the given order, such as a chain of linked transfers."""
        request = pb.CreateTransfersRequest(transfers=[one.to_message() for one in transfers])
        return list(map(Result.of, (await self.call(request, pb.CreateTransfersResponse)).results))

    async def create_accounts(self, accounts: Iterable[Account]) -> list[Result]:
        """Creates up to 8,190 accounts."""
        request = pb.CreateAccountsRequest(accounts=[one.to_message() for one in accounts])
        return list(map(Result.of, (await self.call(request, pb.CreateAccountsResponse)).results))

    async def lookup_accounts(self, ids: Iterable[int]) -> list[Account]:
        """Returns the accounts with these ids, leaving out those that do not exist."""
        request = pb.LookupAccountsRequest(ids=[to_bytes(one, "id") for one in ids])
        return list(map(Account.of, (await self.call(request, pb.LookupAccountsResponse)).accounts))

    async def lookup_transfers(self, ids: Iterable[int]) -> list[Transfer]:
        """Returns the existing transfers with these ids, without their notes."""
        request = pb.LookupTransfersRequest(ids=[to_bytes(one, "id") for one in ids])
        answer = await self.call(request, pb.LookupTransfersResponse)
        return list(map(Transfer.of, answer.transfers))

    async def account_transfers(
        self, request: pb.GetAccountTransfersRequest
    ) -> AsyncGenerator[Booking, None]:
        """Yields all matching transfers of one account. The request's limit is the page size."""
        async for page in self._pages(request, pb.GetAccountTransfersResponse):
            for row in page.transfers:
                balances = Balances.of(row.balances) if row.HasField("balances") else None
                yield Booking(Transfer.of(row.transfer), row.booked_timestamp, balances)

    async def query_transfers(
        self, request: pb.QueryTransfersRequest
    ) -> AsyncGenerator[Booking, None]:
        """Yields all matching transfers, page after page. The request's limit is the page size."""
        async for page in self._pages(request, pb.QueryTransfersResponse):
            for row in page.transfers:
                yield Booking(Transfer.of(row.transfer), row.booked_timestamp)

    async def query_accounts(
        self, request: pb.QueryAccountsRequest
    ) -> AsyncGenerator[Account, None]:
        """Yields all matching accounts, page after page. The request's limit is the page size."""
        async for page in self._pages(request, pb.QueryAccountsResponse):
            for row in page.accounts:
                yield Account.of(row)

    async def watch(
        self, request: pb.WatchEventsRequest
    ) -> AsyncGenerator[pb.WatchEventsResponse, None]:
        """Yields a unit's events, each exactly once, and resumes after a failover."""
        watch = _Watch(self._servers, copy.deepcopy(request), self._timeout_s)
        async with aclosing(watch.answers()) as answers:
            async for message in answers:
                yield watch.take(message)
        raise watch.last.to_error(False)

    async def call(self, request: Message, response: type[Response]) -> Response:
        """Makes any unary call, such as `call(OpenLoanRequest(), OpenLoanResponse)`."""
        method, trace = _method_of(request, response), self._trace()
        headers = [("traceparent", trace)] if trace else []
        call = _Unary(self._servers, method, headers, request.SerializeToString(), self._timeout_s)
        has_slot = False
        with self._permit():
            try:
                async with asyncio.timeout(self._timeout_s), self._servers.slots:
                    has_slot = True
                    async with aclosing(call.answers()) as answers:
                        async for message in answers:
                            call.answer = message
            except TimeoutError:
                pass
        if call.answer is not None:
            return response.FromString(call.answer)
        failure = CLOSED if self._servers.closed.is_set() else call.last if has_slot else NO_SLOT
        writes = not _READS.search(method) and not _is_dry_run(request)
        raise failure.to_error(call.may_be_done and writes)

    async def close(self) -> None:
        """Closes the connections. Calls in progress fail, so wait for them first."""
        self._servers.closed.set()
        self._batcher.close()
        connections = list(self._servers.connections)
        for connection in connections:
            connection.close(CLOSED.text)
        lives = [one.life for one in connections]
        await asyncio.gather(*lives, *self._servers.route.probes, return_exceptions=True)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def _pages(self, first: Any, response: type[Response]) -> AsyncGenerator[Response, None]:
        request = copy.deepcopy(first)
        while True:
            page: Any = await self.call(request, response)
            yield page
            request.page_token = page.next_page_token
            if not request.page_token:
                return

    def _trace(self) -> str:
        trace = self._options["traceparent"]()
        return trace if trace and _TRACE.fullmatch(trace) else ""

    @contextmanager
    def _permit(self) -> Iterator[None]:
        if self._servers.closed.is_set():
            raise CLOSED.to_error(False)
        if len(self._pending) >= self._options["max_pending"]:
            text = "max_pending calls are unanswered; ask again later, with less at a time"
            raise NothingDoneError("overloaded", text)
        self._pending.add(permit := object())
        try:
            yield
        finally:
            self._pending.remove(permit)


class _Unary(Call):
    def __init__(
        self, servers: Servers, method: str, headers: Headers, request: bytes, timeout_s: float
    ) -> None:
        super().__init__(servers, method, headers)
        self.answer: bytes | None = None
        self._request = request
        self._deadline = time.monotonic() + timeout_s

    def is_complete(self) -> bool:
        return self.answer is not None

    def request(self) -> tuple[bytes, float]:
        left_s = max(0.001, self._deadline - time.monotonic())
        return self._request, min(left_s, STALL_S) if ".Ledger/" in self.method else left_s

    def goes_on(self, pause_s: float) -> bool:
        has_time = time.monotonic() + pause_s + _TRY_S_MIN < self._deadline
        return has_time and not (self.may_be_done and _ONCE.search(self.method))


class _Watch(Call):
    def __init__(self, servers: Servers, request: pb.WatchEventsRequest, timeout_s: float) -> None:
        super().__init__(servers, "/evenkeel.v1.Ledger/WatchEvents")
        self._request = request
        self._timeout_s = timeout_s
        self._served = time.monotonic()
        # The time from which the current attempt counts as served.
        self._served_from = float("inf")

    def request(self) -> tuple[bytes, None]:
        self._served_from = time.monotonic() + _SERVED_S
        return self._request.SerializeToString(), None

    def take(self, message: bytes) -> pb.WatchEventsResponse:
        answer = pb.WatchEventsResponse.FromString(message)
        cursor = answer.cursor or (answer.events[-1].cursor if answer.events else b"")
        if cursor:
            self._request.after_timestamp, self._request.cursor = 0, cursor
        self._served_from = 0
        return answer

    def ended(self, failure: Failure) -> Failure:
        if time.monotonic() >= self._served_from:
            self._served = time.monotonic()
            self.forget_failures()
        self._served_from = float("inf")
        return failure

    def goes_on(self, pause_s: float) -> bool:
        return time.monotonic() - self._served < self._timeout_s


def _method_of(request: Message, response: type[Message]) -> str:
    types = (request.DESCRIPTOR, response.DESCRIPTOR)
    for service in request.DESCRIPTOR.file.services_by_name.values():
        for method in service.methods:
            is_stream = method.client_streaming or method.server_streaming
            if (method.input_type, method.output_type) == types and not is_stream:
                return f"/{service.full_name}/{method.name}"
    raise invalid(f"no call answers {request.DESCRIPTOR.name} with one {response.__name__}")


def _is_dry_run(request: Message) -> bool:
    """Returns whether the request only checks or plans, and so changes nothing.

    All loans of an import have the same `dry_run`, and `BalanceUnits` only plans without `apply`.
    """
    first = next(iter(getattr(request, "loans", ())), request)
    return bool(getattr(first, "dry_run", False)) or not getattr(request, "apply", True)
