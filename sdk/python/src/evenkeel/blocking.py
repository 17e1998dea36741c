"""The blocking client, for use from threads."""

import asyncio
import copy
import os
import threading
from collections.abc import AsyncGenerator, Awaitable, Generator, Iterable
from contextvars import ContextVar
from typing import Self, TypeVar, Unpack

from google.protobuf.message import Message

from .client import AsyncClient, Response
from .errors import invalid
from .loop_thread import thread_of
from .options import Options, with_defaults
from .records import Account, Booking, Result, Transfer
from .route import Addresses
from .v1 import ledger_pb2 as pb

_T = TypeVar("_T")
_TRACE: ContextVar[str | None] = ContextVar("traceparent", default=None)


class Client:
    """Has the methods of AsyncClient, but each blocks until its response.

    All threads of a process should share one client, so that their transfers are batched.
    """

    def __init__(self, addresses: Addresses, **options: Unpack[Options]) -> None:
        options = with_defaults(options)
        self._traceparent, on_promotion = options["traceparent"], options["on_promotion"]
        options["traceparent"] = _TRACE.get
        # The listener may use this client, so it must not run on the loop.
        options["on_promotion"] = lambda one: threading.Thread(
            None, on_promotion, args=[one]
        ).start()
        self._client = AsyncClient(addresses, **options)
        self._pid = os.getpid()
        self._thread = thread_of(self._pid)

    def with_timeout(self, seconds: float) -> Self:
        view = copy.copy(self)
        view._client = self._client.with_timeout(seconds)
        return view

    def transfer(self, transfer: Transfer) -> Result:
        return self._wait(self._client.transfer(transfer))

    def create_transfers(self, transfers: Iterable[Transfer]) -> list[Result]:
        return self._wait(self._client.create_transfers(list(transfers)))

    def create_accounts(self, accounts: Iterable[Account]) -> list[Result]:
        return self._wait(self._client.create_accounts(list(accounts)))

    def lookup_accounts(self, ids: Iterable[int]) -> list[Account]:
        return self._wait(self._client.lookup_accounts(list(ids)))

    def lookup_transfers(self, ids: Iterable[int]) -> list[Transfer]:
        return self._wait(self._client.lookup_transfers(list(ids)))

    def account_transfers(self, request: pb.GetAccountTransfersRequest) -> Generator[Booking]:
        return self._each(self._client.account_transfers(request))

    def query_transfers(self, request: pb.QueryTransfersRequest) -> Generator[Booking]:
        return self._each(self._client.query_transfers(request))

    def query_accounts(self, request: pb.QueryAccountsRequest) -> Generator[Account]:
        return self._each(self._client.query_accounts(request))

    def watch(self, request: pb.WatchEventsRequest) -> Generator[pb.WatchEventsResponse]:
        return self._each(self._client.watch(request))

    def call(self, request: Message, response: type[Response]) -> Response:
        return self._wait(self._client.call(request, response))

    def close(self) -> None:
        self._wait(self._client.close())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _wait(self, work: Awaitable[_T]) -> _T:
        if os.getpid() != self._pid:
            raise invalid("the client is its parent process's; make one after the fork")
        trace = self._traceparent()

        async def traced() -> _T:
            _TRACE.set(trace)
            return await work

        return self._thread.run(traced())

    def _each(self, items: AsyncGenerator[_T, None]) -> Generator[_T]:
        try:
            while (item := self._wait(anext(items, None))) is not None:
                yield item
        finally:
            # This must not block, because the garbage collector may run it on the loop's thread.
            asyncio.run_coroutine_threadsafe(items.aclose(), self._thread.loop)
