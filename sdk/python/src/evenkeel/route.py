"""Chooses the order in which a call tries the servers.

Calls stay with the server that answered last, unless a group that is at least as near has healthy
members. Only a background probe marks a member healthy again, so no caller waits to find out
whether it is back.
"""

import asyncio
import math
import random
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from .errors import invalid
from .options import is_address

Addresses = Sequence[str | Sequence[str]]

# The bounds of a failed group member's cooldown, after which it is probed. The cooldown doubles if
# the member fails again within _SOON_S.
_REST_S_MIN = 1
_REST_S_MAX = 32
_SOON_S = 60
# The interval between probes of a healthy group member. Callers may give up before an attempt at a
# frozen member fails, so failures alone would not reveal it.
_HEALTHY_PROBE_S = 5


@dataclass(eq=False)
class _Target:
    """A configured server. One that is alone in its group is never probed or marked healthy."""

    address: str
    group: int
    is_member: bool
    is_healthy: bool
    probe: "asyncio.Task[None] | None" = None
    probe_at: float = -math.inf
    failed_at: float = -math.inf
    rest_s: float = _REST_S_MIN


class Route:
    def __init__(self, addresses: Addresses, is_serving: Callable[[str], Awaitable[bool]]) -> None:
        groups = [[one] if isinstance(one, str) else list(one) for one in addresses or ()]
        if not groups or not all(group and all(map(is_address, group)) for group in groups):
            raise invalid(f"addresses: {addresses!r}, each list must have at least one host:port")
        # Shuffle each group to spread the clients, even in programs that seed `random`.
        self._targets = [
            _Target(address, number, len(group) > 1, len(group) > 1 and i == 0)
            for number, group in enumerate(groups)
            for i, address in enumerate(random.SystemRandom().sample(group, len(group)))
        ]
        self.size = len(self._targets)
        self._is_serving = is_serving
        self._preferred = self._targets[0]
        self._batches = 0

    def order(self, is_batch: bool) -> list[str]:
        """Returns all addresses in the order for one call to try, and starts the due probes.

        Batches go round-robin to the healthy members. Other calls stay with one server, because
        some return that server's own view.
        """
        first = self._preferred
        near = [one for one in self._targets if one.is_member and one.group <= first.group]
        for one in near:
            if one.probe is None and time.monotonic() >= one.probe_at:
                one.probe = asyncio.create_task(self._probe(one))
        if healthy := [one for one in near if one.is_healthy]:
            healthy = [one for one in healthy if one.group == healthy[0].group]
            self._batches += is_batch
            first = healthy[self._batches % len(healthy) if is_batch else 0]
        others = sorted(self._targets, key=lambda one: one.group < first.group)
        return [one.address for one in dict.fromkeys([first, *healthy, *others])]

    def answered(self, address: str) -> None:
        own = (one for one in self._targets if one.address == address)
        self._preferred = next(own, self._preferred)

    def rest(self, address: str) -> None:
        """Takes a failed member out of its group's rotation for a cooldown."""
        now = time.monotonic()
        for one in self._targets:
            if one.address == address and one.is_healthy:
                is_soon = now - one.failed_at < _SOON_S
                one.rest_s = min(2 * one.rest_s, _REST_S_MAX) if is_soon else _REST_S_MIN
                one.is_healthy, one.failed_at, one.probe_at = False, now, now + one.rest_s

    def lost(self, address: str) -> None:
        """Records that a server is silent or accepts no connection, so calls prefer another."""
        self.rest(address)
        targets, last = self._targets, self._preferred
        has_stand_in = any(one.group == last.group and one.is_healthy for one in targets)
        if last.address == address and not has_stand_in:
            self._preferred = targets[(targets.index(last) + 1) % len(targets)]

    @property
    def probes(self) -> "list[asyncio.Task[None]]":
        return [one.probe for one in self._targets if one.probe is not None]

    async def _probe(self, target: _Target) -> None:
        is_serving = await self._is_serving(target.address)
        target.probe = None
        # A call's failure during the probe overrides the probe's result.
        if time.monotonic() >= target.probe_at:
            target.is_healthy = is_serving
            target.probe_at = time.monotonic() + (_HEALTHY_PROBE_S if is_serving else _REST_S_MIN)
