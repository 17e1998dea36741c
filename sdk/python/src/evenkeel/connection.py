"""A client's connections, its concurrency limit and the id of its cluster."""

import asyncio
import contextlib
import time
from collections.abc import AsyncGenerator, Iterable, Mapping, Sequence
from dataclasses import replace

import grpc

from .errors import EvenkeelError, Failure
from .options import Options, Promotion
from .route import Addresses, Route

Headers = Sequence[tuple[str, str]]

STALL_S = 15
"""The timeout of one attempt at a call of the service Ledger. A server gives up after 10 s."""

# The limit on concurrent calls. A connection allows 1,024, and the rest is left for batches,
# watches and the health probe.
_CALLS_MAX = 512
_NOT_SERVING = b"\x08\x02"
_CHANNEL_OPTIONS: Sequence[tuple[str, int | str]] = [
    ("grpc.enable_retries", 0),
    ("grpc.max_receive_message_length", 16 << 20),
    # Without this, a new channel would share an old one's frozen connection or reconnect backoff.
    ("grpc.use_local_subchannel_pool", 1),
]


class TryFailedError(Exception):
    def __init__(self, failure: Failure) -> None:
        self.failure = failure


class Servers:
    def __init__(self, addresses: Addresses, options: Options) -> None:
        self.route = Route(addresses, self._is_serving)
        self.options = options
        self.credentials = options["tls"].credentials() if options["tls"] else None
        # The cluster id that every call carries. None until it is configured or reported.
        self.cluster_id = options["cluster_id"] or None
        self.connections: set[Connection] = set()
        self.slots = asyncio.Semaphore(_CALLS_MAX)
        self.closed = asyncio.Event()
        # The number of connections that have not opened in time since a server last answered.
        self.open_timeouts = 0
        self._newest: dict[str, Connection] = {}

    def connection(self, address: str, rounds: int) -> "Connection":
        """Returns the open or opening connection to a server.

        The timeout for opening doubles with each round of failed attempts at all servers. Rounds
        of timeouts count across calls, or else short calls would never outlast a slow DNS lookup.
        """
        known = self._newest.get(address)
        if known is None or not known.is_usable():
            rounds = max(rounds, self.open_timeouts // self.route.size)
            known = Connection(self, address, self.options["silence_timeout"] * 2 ** min(rounds, 4))
            self._newest[address] = known
            self.connections.add(known)
        return known

    async def _is_serving(self, address: str) -> bool:
        return not self.closed.is_set() and await self.connection(address, 0).is_serving()

    def learn(self, sent: str, headers: Mapping[str, str], teller: "Connection") -> None:
        """Reads the cluster's id from response headers, and follows a disaster promotion.

        `sent` is the cluster id that the call carried.
        """
        told, resend_from = headers.get("evenkeel-cluster"), headers.get("evenkeel-resend-from", "")
        self.cluster_id = self.cluster_id or told
        if told is not None:
            self.open_timeouts = 0
        if told is None or sent != self.cluster_id or not resend_from.isdecimal():
            return
        self.cluster_id = told
        promotion = Promotion(told, sent, int(resend_from))
        asyncio.get_running_loop().call_soon(self.options["on_promotion"], promotion)
        # Responses that are still to come from the predecessor cluster must not be used.
        for other in self.connections - {teller}:
            other.close("the client has followed its cluster's successor")


class Connection:
    """A gRPC channel to one server, which is discarded at its first failure.

    It carries requests only once the server has answered a health probe, so a request that is
    abandoned before that was certainly not sent. The probe is repeated as a keepalive while calls
    wait, because gRPC's own keepalive needs 10 s to notice a frozen server.
    """

    def __init__(self, servers: Servers, address: str, greeting_s: float) -> None:
        self.address = address
        self.greeted = asyncio.Event()
        self.refusal: Failure | None = None
        # The number of calls that wait for the connection or use it.
        self.users = 0
        self._servers = servers
        self._silence_s = servers.options["silence_timeout"]
        self._channel: grpc.aio.Channel | None = None
        self._authorization: Headers = ()
        self._messages = 0
        self._health = b""
        self._is_retired = False
        self._closed_because: str | None = None
        self.life = asyncio.create_task(self._live(greeting_s))
        self.life.add_done_callback(lambda _: servers.connections.discard(self))

    def is_usable(self) -> bool:
        """Returns whether new calls may use the connection.

        False once the channel has lost its transport, because a reconnect might reach another
        server.
        """
        if self._channel is not None and self.greeted.is_set() and not self._is_retired:
            self._is_retired = self._channel.get_state() != grpc.ChannelConnectivity.READY
        return not self._is_retired

    async def is_serving(self) -> bool:
        """Probes the server's health. True if it is serving, or a proxy rejects the probe."""
        self.users += 1
        try:
            await self.greeted.wait()
            failure = self.refusal or await self._probe(self._silence_s)
        finally:
            self.users -= 1
        return (failure is None or failure.is_final) and self._health != _NOT_SERVING

    def close(self, reason: str) -> None:
        if self._closed_because is None:
            self._end(reason)
            self.life.cancel()

    def _end(self, reason: str) -> None:
        self._closed_because = self._closed_because or f"{self.address}: {reason}"
        self._is_retired = True
        self.refusal = self.refusal or Failure("unavailable", self._closed_because)
        self.greeted.set()

    async def send(
        self, method: str, request: bytes, headers: Headers, timeout_s: float | None
    ) -> AsyncGenerator[bytes, None]:
        """Makes one attempt, and yields its responses. Raises TryFailedError."""
        assert self._channel is not None
        cluster = self._servers.cluster_id or "any"
        metadata = (*headers, *self._authorization, ("evenkeel-cluster", cluster))
        # On the wire, every call here is one request and any number of responses.
        start: grpc.aio.UnaryStreamMultiCallable[bytes, bytes] = self._channel.unary_stream(method)
        call = start(request, timeout=timeout_s, metadata=metadata)
        try:
            self._servers.learn(cluster, _texts(await call.initial_metadata()), self)
            async for message in call:
                self._messages += 1
                if self._closed_because is not None:
                    break
                yield message
        except grpc.aio.AioRpcError as error:
            trailers = _texts(error.trailing_metadata())
            self._servers.learn(cluster, trailers, self)
            # Retire the connection if a new one may help, with a new token or certificate.
            is_of_connection = trailers.get("evenkeel-code") in (None, "certificate_lapsed")
            self._is_retired |= error.code().name == "UNAUTHENTICATED"
            self._is_retired |= error.code().name == "UNAVAILABLE" and is_of_connection
            raise TryFailedError(Failure.of(self.address, error, trailers)) from None
        except asyncio.CancelledError:
            # gRPC raises this also in the calls of a channel that is closed.
            task = asyncio.current_task()
            if self._closed_because is None or (task is not None and task.cancelling()):
                raise
        finally:
            call.cancel()
        if self._closed_because is not None:
            raise TryFailedError(Failure.unanswered(self._closed_because))

    async def _live(self, greeting_s: float) -> None:
        try:
            started = time.monotonic()
            failure = await self._open() or await self._probe(greeting_s)
            if failure is not None and not failure.is_final:
                if time.monotonic() - started >= 0.9 * greeting_s:
                    self._servers.open_timeouts += 1
                self._servers.route.lost(self.address)
                self.refusal = replace(failure, nothing_done=True)
                return
            self.greeted.set()
            await self._watch()
        finally:
            self._end("the connection has ended")
            if self._channel is not None:
                await self._channel.close()

    async def _open(self) -> Failure | None:
        servers, options = self._servers, list(_CHANNEL_OPTIONS)
        tls, token = servers.options["tls"], servers.options["token"]
        if token is not None:
            try:
                text = await asyncio.wait_for(asyncio.to_thread(token), STALL_S)
                self._authorization = [("authorization", f"Bearer {text.strip()}")]
            except Exception as error:
                return Failure("unavailable", f"no token: {error!r}")
        target = f"dns:///{self.address}"
        if tls is None or servers.credentials is None:
            self._channel = grpc.aio.insecure_channel(target, options)
            return None
        # If the TLS files can't be read, as during a renewal, keep the last credentials.
        with contextlib.suppress(EvenkeelError):
            servers.credentials = tls.credentials()
        if tls.server_name is not None:
            options.append(("grpc.ssl_target_name_override", tls.server_name))
        self._channel = grpc.aio.secure_channel(target, servers.credentials, options)
        return None

    async def _probe(self, timeout_s: float) -> Failure | None:
        try:
            async for health in self.send("/grpc.health.v1.Health/Check", b"", (), timeout_s):
                self._health = health
        except TryFailedError as error:
            return error.failure
        return None

    async def _watch(self) -> None:
        while self.users > 0 or not self._is_retired:
            heard = self._messages
            await asyncio.sleep(self._silence_s / 5)
            if self.users == 0 or self._messages != heard:
                continue
            asked = time.monotonic()
            failure = await self._probe(self._silence_s)
            # A server that is stopping refuses the probe at once, and still answers its calls.
            is_late = time.monotonic() - asked >= 0.9 * self._silence_s
            if failure is not None and is_late and self._messages == heard:
                self._servers.route.lost(self.address)
                self._end(f"silent for {self._silence_s} s")
                return


def _texts(metadata: Iterable[object] | None) -> dict[str, str]:
    return {one[0]: str(one[1]) for one in metadata or () if isinstance(one, tuple)}
