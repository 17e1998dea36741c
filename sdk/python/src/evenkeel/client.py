"""The client for asyncio."""

import asyncio
import copy
import os
import re
import time
from collections.abc import AsyncGenerator, AsyncIterator, Iterable, Iterator
from contextlib import aclosing, asynccontextmanager, contextmanager, suppress
from typing import Any, Self, Unpack

from google.protobuf.message import Message

from .bank import BankResult, Response, result_of
from .batcher import Batcher
from .call import Call
from .channel import Headers
from .connection import STALL_S, Servers
from .errors import CLOSED, NO_SLOT, Failure, NothingDoneError, invalid
from .follow import Event, Position, check_sees_debits, merge
from .numbers import to_bytes
from .options import Options, positive, with_defaults
from .records import Account, Balances, Booking, Result, Transfer
from .route import Addresses
from .tls import Credentials
from .v1 import access_pb2, cluster_pb2
from .v1 import ledger_pb2 as pb

# The least time that must be left for a retry, because an attempt that the deadline interrupts
# leaves the outcome unknown.
_TRY_S_MIN = 0.1
# The duration after which a watch's attempt counts as served, even if no events came.
_SERVED_S = 1
_READS = re.compile("/(Get|List|Lookup|Preview|Query|Read|Resolve|WhoAmI)")
# The calls that are not idempotent: a repeat would start another epoch, or rotate the keys again.
_ONCE = re.compile("Audit/(Seal|RotateKeys)$")
_TRACE = re.compile("[0-9a-f-]{55}")


class _Shared:
    """What a client and its views share within one process."""

    def __init__(self, servers: Servers) -> None:
        self.servers = servers
        self.batcher = Batcher(servers)
        # The client or view of each call under way.
        self.pending: dict[object, AsyncClient] = {}
        self.call_ended = asyncio.Event()
        # The client or view of each running timeout. Closing a view makes its timeouts expire.
        self.timeouts: dict[asyncio.Timeout, AsyncClient] = {}
        self._loop: asyncio.AbstractEventLoop | None = None

    def bind_to_running_loop(self) -> None:
        """Raises if another running event loop uses the client, whose state is not thread-safe."""
        loop = asyncio.get_running_loop()
        if self._loop is not None and self._loop is not loop and self._loop.is_running():
            raise invalid(
                "this AsyncClient is in use on another event loop; "
                "make one for each loop, or share a Client between threads"
            )
        self._loop = loop


class AsyncClient:
    """A client of one cluster, which all tasks of one event loop should share.

    It retries each call with the same ids until a server answers. A call that fails raises
    EvenkeelError. A write whose task is cancelled may still be booked.

    After a fork, the child can go on using the client, and gets connections of its own.
    """

    def __init__(self, addresses: Addresses, **options: Unpack[Options]) -> None:
        """Takes the servers as host:port, the nearest first. The client connects on its first call.

        An element may be a list of equally near servers. Batches go round-robin to the healthy
        members of such a group, and to farther servers only while all members fail.
        """
        self._options = with_defaults(options)
        self._timeout_s = self._options["timeout"]
        self._addresses = copy.deepcopy(addresses)
        tls = self._options["tls"]
        servers = Servers(addresses, self._options, Credentials(tls) if tls else None)
        self._by_pid = {os.getpid(): _Shared(servers)}
        # The client of which this is a view, or None.
        self._root: AsyncClient | None = None
        self._is_closed = False
        # Whether `close` has stopped waiting, so that the calls under way must fail.
        self._is_aborted = False

    def with_timeout(self, seconds: float) -> Self:
        """Returns a view: a client that shares this one's connections, but has another timeout."""
        view = copy.copy(self)
        view._timeout_s, view._root = positive("timeout", seconds), self._root or self
        return view

    async def transfer(self, transfer: Transfer, *, balances: bool = False) -> Result:
        """Books one transfer, batched with other callers'. It succeeds or fails independently.

        With `balances`, the result has both accounts' balances after the transfer.
        """
        message = transfer.to_message()
        with self._permit() as shared:
            answer = await shared.batcher.transfer(
                message, self._trace(), balances, self._timeout_s, self
            )
        return Result.of(answer, balances)

    async def create_transfers(
        self, transfers: Iterable[Transfer], *, balances: bool = False
    ) -> list[Result]:
        """Books up to 8,190 transfers in the given order, such as a chain of linked transfers."""
        messages = [one.to_message() for one in transfers]
        request = pb.CreateTransfersRequest(transfers=messages, balances=balances)
        answer = await self.call(request, pb.CreateTransfersResponse)
        return [Result.of(one, balances) for one in answer.results]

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
        watch = _Watch(self._open().servers, copy.deepcopy(request), self._timeout_s)
        async with aclosing(watch.answers()) as answers:
            while not self._is_aborted:
                message = None
                with suppress(TimeoutError):
                    async with self._abortable_timeout(None):
                        message = await anext(answers, None)
                if message is None:
                    break
                yield watch.take(message)
        raise (CLOSED if self._is_aborted else watch.last).to_error(False)

    async def follow(
        self,
        *,
        cursor: str | None = None,
        after: int = 0,
        notes: bool = False,
        both_sides: bool = False,
    ) -> AsyncGenerator[Event, None]:
        """Yields the events of all units, each once, and in order within a unit.

        It resumes behind an event's `cursor`, or else starts after the timestamp `after`. With
        `both_sides`, a transfer between units has an event from each, as has a spread account.
        """
        async with aclosing(self._follow_batches(cursor, after, notes, both_sides)) as batches:
            async for events in batches:
                for event in events:
                    yield event

    async def bank(self, request: Message, response: type[Response]) -> BankResult[Response]:
        """Calls the service Bank, as in `bank(DrawRequest(...), DrawResponse)`. Check `ok`."""
        _check_is_of_bank(request, response)
        return result_of(await self.call(request, response))

    async def bank_pages(
        self, request: Message, response: type[Response]
    ) -> AsyncGenerator[Response, None]:
        """Yields all pages of a list or statement of the service Bank.

        A refusal raises `failed_precondition`, with the bank's status as its `server_code`.
        """
        _check_is_of_bank(request, response)
        if "page_token" not in request.DESCRIPTOR.fields_by_name:
            raise invalid(f"{request.DESCRIPTOR.name} has no pages; use bank()")
        async for page in self._pages(request, response):
            if not (result := result_of(page)).ok:
                text = f"{result.status}: {result.message}"
                raise NothingDoneError("failed_precondition", text, result.status)
            yield page

    async def call(self, request: Message, response: type[Response]) -> Response:
        """Makes any unary call, such as `call(GetTopologyRequest(), GetTopologyResponse)`."""
        method, trace = _method_of(request, response), self._trace()
        headers = [("traceparent", trace)] if trace else []
        has_slot = False
        with self._permit() as shared, suppress(TimeoutError):
            servers = shared.servers
            call = _Unary(servers, method, headers, request.SerializeToString(), self._timeout_s)
            async with self._abortable_timeout(self._timeout_s), servers.slots:
                has_slot = True
                async with aclosing(call.answers()) as answers:
                    async for message in answers:
                        call.answer = message
        if call.answer is not None:
            return response.FromString(call.answer)
        failure = call.last if has_slot else NO_SLOT
        if self._is_aborted or servers.closed.is_set():
            failure = CLOSED
        writes = not _READS.search(method) and not _is_dry_run(request)
        raise failure.to_error(call.may_be_done and writes)

    async def close(self, wait: float = 0) -> None:
        """Refuses new calls, waits up to `wait` seconds for those under way, and fails the rest.

        Closing a view ends only the view's own calls, and leaves its client open.
        """
        if not wait >= 0:
            raise invalid(f"wait: {wait}, must be 0 or more")
        self._is_closed, shared, is_view = True, self._shared(), self._root is not None
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(wait):
                    while wait and (self in shared.pending.values() if is_view else shared.pending):
                        shared.call_ended.clear()
                        await shared.call_ended.wait()
        finally:
            self._is_aborted = True
            shared.batcher.abort(self if is_view else None)
            if is_view:
                for timeout, caller in shared.timeouts.items():
                    if caller is self and not timeout.expired():
                        timeout.reschedule(asyncio.get_running_loop().time())
            else:
                await shared.servers.close()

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
            # The bank's later pages must be of the days that it has chosen for the first.
            for name in ("day", "from_day", "to_day"):
                if hasattr(request, name):
                    setattr(request, name, getattr(page, name))

    async def _follow_batches(
        self, cursor: str | None, after: int, notes: bool, both_sides: bool
    ) -> AsyncGenerator[list[Event], None]:
        topology = await self.call(
            cluster_pb2.GetTopologyRequest(), cluster_pb2.GetTopologyResponse
        )
        if not topology.units:
            raise NothingDoneError(
                "unavailable", "the server does not know the units yet; ask again"
            )
        start = Position.of(cursor, after, len(topology.units))
        if not both_sides:
            check_sees_debits(
                await self.call(access_pb2.WhoAmIRequest(), access_pb2.WhoAmIResponse)
            )
        async with aclosing(merge(self.watch, start, notes, both_sides)) as batches:
            async for events in batches:
                yield events

    def _trace(self) -> str:
        trace = self._options["traceparent"]()
        return trace if trace and _TRACE.fullmatch(trace) else ""

    def _shared(self) -> _Shared:
        """Returns this process's state. A parent's is kept untouched, because its sockets live."""
        if (shared := self._by_pid.get(os.getpid())) is None:
            parent = next(reversed(self._by_pid.values())).servers
            shared = _Shared(Servers(self._addresses, self._options, parent.credentials))
            shared.servers.cluster_id = parent.cluster_id
            self._by_pid[os.getpid()] = shared
        return shared

    def _open(self) -> _Shared:
        if self._is_closed or (self._root is not None and self._root._is_closed):
            raise CLOSED.to_error(False)
        shared = self._shared()
        shared.bind_to_running_loop()
        return shared

    @asynccontextmanager
    async def _abortable_timeout(self, seconds: float | None) -> AsyncIterator[None]:
        """Works like `asyncio.timeout`, but also expires when this view is closed."""
        timeouts = self._shared().timeouts
        async with asyncio.timeout(seconds) as timeout:
            timeouts[timeout] = self
            try:
                yield
            finally:
                del timeouts[timeout]

    @contextmanager
    def _permit(self) -> Iterator[_Shared]:
        shared = self._open()
        if len(shared.pending) >= self._options["max_pending"]:
            text = "max_pending calls are unanswered; ask again later, with less at a time"
            raise NothingDoneError("overloaded", text)
        shared.pending[permit := object()] = self
        try:
            yield shared
        finally:
            del shared.pending[permit]
            shared.call_ended.set()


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


def _check_is_of_bank(request: Message, response: type[Message]) -> None:
    if ".Bank/" not in _method_of(request, response):
        raise invalid(f"{request.DESCRIPTOR.name} is no request of the service Bank; use call()")


def _is_dry_run(request: Message) -> bool:
    """Returns whether the request only checks or plans, and so changes nothing.

    All loans of an import have the same `dry_run`, and `BalanceUnits` only plans without `apply`.
    """
    first = next(iter(getattr(request, "loans", ())), request)
    return bool(getattr(first, "dry_run", False)) or not getattr(request, "apply", True)
