"""Calls the servers of a cluster in turn until one answers."""

import random
import sys
import time

import grpc

ATTEMPT_S = 3
RETRY_WINDOW_S = 60
PAUSE_S_MIN = 0.05
PAUSE_S_MAX = 1
RETRIED = {
    grpc.StatusCode.UNAVAILABLE,
    grpc.StatusCode.DEADLINE_EXCEEDED,
    grpc.StatusCode.RESOURCE_EXHAUSTED,
}


class Cluster:
    def __init__(self, addresses, stub):
        self._addresses = addresses
        self._channels = [grpc.insecure_channel(address) for address in addresses]
        self._stubs = [stub(channel) for channel in self._channels]
        self._current = 0

    def call(self, method, request):
        """Sends the same request each time. If this raises, a write may still be booked."""
        until_s = time.monotonic() + RETRY_WINDOW_S
        pause_s = PAUSE_S_MIN
        while True:
            server = self._current
            try:
                return getattr(self._stubs[server], method)(request, timeout=ATTEMPT_S)
            except grpc.RpcError as error:
                if error.code() not in RETRIED or time.monotonic() > until_s:
                    raise
                address = self._addresses[server]
                print(f"{address}: {error.code().name}, asking the next server", file=sys.stderr)
                self._current = (server + 1) % len(self._stubs)
                time.sleep(_pushback_s(error) + random.uniform(0, pause_s))
                pause_s = min(2 * pause_s, PAUSE_S_MAX)

    def close(self):
        for channel in self._channels:
            channel.close()


def _pushback_s(error):
    """An overloaded server says how long to stay away."""
    trailers = dict(error.trailing_metadata() or ())
    return max(0, int(trailers.get("grpc-retry-pushback-ms", 0))) / 1000
