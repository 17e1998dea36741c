"""Chooses the order in which a call tries the servers.

Calls stay with the server that has answered last, unless a group that is at least as near has
healthy members. Only a probe makes a member healthy, so no caller waits to find out whether it is
back.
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

# A member that has failed rests before it is probed. That doubles if it fails again soon.
_REST_S_MIN = 1
_REST_S_MAX = 32
_SOON_S = 60
# Healthy members are probed too, since callers may give up before a frozen one fails a try.
_HEALTHY_PROBE_S = 5


@dataclass(eq=False)
class _Place:
    """An address in the list. A lone one is no member, and so is never probed or healthy."""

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
        # Each group is shuffled, so that clients differ, also those of programs that set a seed.
        self._places = [
            _Place(address, number, len(group) > 1, len(group) > 1 and i == 0)
            for number, group in enumerate(groups)
            for i, address in enumerate(random.SystemRandom().sample(group, len(group)))
        ]
        self._is_serving = is_serving
        self._preferred = self._places[0]
        self._batches = 0

    def order(self, is_batch: bool) -> list[str]:
        """Gives all addresses for a call, and starts the probes that are due.

        Batches take turns. Other calls stay together, since some show one server's own view.
        """
        first = self._preferred
        near = [one for one in self._places if one.is_member and one.group <= first.group]
        for one in near:
            if one.probe is None and time.monotonic() >= one.probe_at:
                one.probe = asyncio.create_task(self._probe(one))
        if healthy := [one for one in near if one.is_healthy]:
            healthy = [one for one in healthy if one.group == healthy[0].group]
            self._batches += is_batch
            first = healthy[self._batches % len(healthy) if is_batch else 0]
        others = sorted(self._places, key=lambda one: one.group < first.group)
        return [one.address for one in dict.fromkeys([first, *healthy, *others])]

    def answered(self, address: str) -> None:
        own = (one for one in self._places if one.address == address)
        self._preferred = next(own, self._preferred)

    def rest(self, address: str) -> None:
        """Takes a member out of its group's turns."""
        now = time.monotonic()
        for one in self._places:
            if one.address == address and one.is_healthy:
                is_soon = now - one.failed_at < _SOON_S
                one.rest_s = min(2 * one.rest_s, _REST_S_MAX) if is_soon else _REST_S_MIN
                one.is_healthy, one.failed_at, one.probe_at = False, now, now + one.rest_s

    def lost(self, address: str) -> None:
        """Hears that a server is silent, or takes no connection."""
        self.rest(address)
        places, last = self._places, self._preferred
        has_stand_in = any(one.group == last.group and one.is_healthy for one in places)
        if last.address == address and not has_stand_in:
            self._preferred = places[(places.index(last) + 1) % len(places)]

    @property
    def probes(self) -> "list[asyncio.Task[None]]":
        return [one.probe for one in self._places if one.probe is not None]

    async def _probe(self, place: _Place) -> None:
        is_serving = await self._is_serving(place.address)
        place.probe = None
        # A failure during the probe counts for more.
        if time.monotonic() >= place.probe_at:
            place.is_healthy = is_serving
            place.probe_at = time.monotonic() + (_HEALTHY_PROBE_S if is_serving else _REST_S_MIN)
