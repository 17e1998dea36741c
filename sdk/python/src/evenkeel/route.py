"""Chooses the order in which a call tries the servers.

Calls stay with the server that answered last, unless a group that is at least as near has healthy
members. Only a background probe marks a member healthy again, so no caller waits to find out
whether it is back. A DNS name stands for all its addresses, at its place in the list.
"""

import asyncio
import math
import random
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from .errors import invalid
from .names import Endpoint, Names, is_ip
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

    endpoint: Endpoint
    group: int
    is_member: bool = False
    is_healthy: bool = False
    # Why the server has failed, or '' if it has answered since.
    failure: str = ""
    probe: "asyncio.Task[None] | None" = None
    probe_at: float = -math.inf
    failed_at: float = -math.inf
    rest_s: float = _REST_S_MIN


class Route:
    def __init__(
        self,
        addresses: Addresses,
        is_serving: Callable[[Endpoint], Awaitable[bool]],
        on_failover: Callable[[str, str, str], object],
    ) -> None:
        groups = [[one] if isinstance(one, str) else list(one) for one in addresses or ()]
        groups = [[str(one).strip() for one in group] for group in groups]
        if not groups or not all(group and all(map(is_address, group)) for group in groups):
            raise invalid(f"addresses: {addresses!r}, each list must have at least one host:port")
        self.names = Names(self._expand_names)
        self.version = 0
        """Counts the lookups, each of which may change the set of servers."""
        self._groups = groups
        self._is_group = [not isinstance(one, str) for one in addresses]
        self._is_serving = is_serving
        self._on_failover = on_failover
        self._targets: list[_Target] = []
        self._expand_names()
        self._preferred = self._targets[0]
        # The server that a failover would be reported from. None until one has answered.
        self._serving: _Target | None = None
        self._batches = 0

    @property
    def size(self) -> int:
        return len(self._targets)

    def order(self, is_batch: bool) -> list[Endpoint]:
        """Returns all servers in the order for one call to try, and starts the due probes.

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
        return list(dict.fromkeys(one.endpoint for one in [first, *healthy, *others]))

    def answered(self, endpoint: Endpoint) -> None:
        """Records a response, and reports the failover that it completes."""
        target = next((one for one in self._targets if one.endpoint == endpoint), None)
        if target is None:
            return
        self._preferred, target.failure = target, ""
        if target is not self._serving:
            self._move_to(target)

    def failed(self, endpoint: Endpoint, reason: str) -> None:
        """Records a failure. A group's member gets a cooldown, and a name is looked up again."""
        now = time.monotonic()
        if endpoint.ip and not is_ip(endpoint.host):
            self.names.look_up(endpoint)
        for one in self._targets:
            if one.endpoint == endpoint:
                one.failure = reason
            if one.endpoint == endpoint and one.is_healthy:
                is_soon = now - one.failed_at < _SOON_S
                one.rest_s = min(2 * one.rest_s, _REST_S_MAX) if is_soon else _REST_S_MIN
                one.is_healthy, one.failed_at, one.probe_at = False, now, now + one.rest_s

    def lost(self, endpoint: Endpoint, reason: str) -> None:
        """Records that a server is silent or accepts no connection.

        Calls then prefer an address of the same name that has not failed, or else the next server.
        """
        self.failed(endpoint, reason)
        targets, last = self._targets, self._preferred
        has_stand_in = any(one.group == last.group and one.is_healthy for one in targets)
        if last.endpoint == endpoint and not has_stand_in:
            same_name = (one for one in targets if one.endpoint.address == endpoint.address)
            following = targets[(targets.index(last) + 1) % len(targets)]
            self._preferred = next((one for one in same_name if not one.failure), following)

    @property
    def probes(self) -> "list[asyncio.Task[None]]":
        return [one.probe for one in self._targets if one.probe is not None]

    def _move_to(self, target: _Target) -> None:
        """Reports a move away from a failed server, or back to a nearer group."""
        # A far server may still answer a watch or a slow call, after the return to a near one.
        if any(one.group < target.group and one.is_healthy for one in self._targets):
            return
        former, self._serving = self._serving, target
        if former is None or (target.is_member and target.group == former.group):
            return
        is_return = target.is_member and target.group < former.group
        if reason := f"{target.endpoint} answers again" if is_return else former.failure:
            words = str(former.endpoint), str(target.endpoint), reason
            asyncio.get_running_loop().call_soon(self._on_failover, *words)

    def _expand_names(self) -> None:
        """Makes a target for each address of each name, and keeps the state of known ones."""
        known = {(one.group, one.endpoint): one for one in self._targets}
        self._targets, self.version = [], self.version + 1
        for number, group in enumerate(self._groups):
            endpoints = [one for address in group for one in self.names.endpoints(address)]
            targets = [known.get((number, one)) or _Target(one, number) for one in endpoints]
            if self._is_group[number] and len(targets) > 1:
                targets = _as_members(targets, list(known.values()))
            self._targets += targets
        if known and self._preferred not in self._targets:
            name = self._preferred.endpoint.address
            self._preferred = next(one for one in self._targets if one.endpoint.address == name)

    async def _probe(self, target: _Target) -> None:
        is_serving = await self._is_serving(target.endpoint)
        target.probe = None
        # A call's failure during the probe overrides the probe's result.
        if time.monotonic() >= target.probe_at:
            target.is_healthy = is_serving
            target.probe_at = time.monotonic() + (_HEALTHY_PROBE_S if is_serving else _REST_S_MIN)


def _as_members(targets: list[_Target], former: list[_Target]) -> list[_Target]:
    """Orders a group: its former members as they were, and then the new ones at random."""
    new = [one for one in targets if one not in former]
    # Shuffling spreads the clients, even in programs that seed `random`.
    members = [one for one in former if one in targets] + random.SystemRandom().sample(
        new, len(new)
    )
    for one in members:
        one.is_member = True
    # Calls start at one member, and the others join once a probe has found them healthy.
    if not any(one.is_healthy for one in members):
        members[0].is_healthy = members[0] in new
    return members
