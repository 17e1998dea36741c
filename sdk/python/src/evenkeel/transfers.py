"""Builds chains, and holds with their posts and voids."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import TypeVar

from .errors import invalid
from .numbers import AMOUNT_ALL
from .records import Account, Result, Transfer
from .v1 import ledger_pb2 as pb

_Member = TypeVar("_Member", bound=Account | Transfer)

# Accounts have the same bit.
_LINKED = pb.TRANSFER_FLAG_LINKED


def chain(members: Iterable[_Member]) -> list[_Member]:
    """Links accounts or transfers, so that all succeed or none does. Send them in one request."""
    linked = [replace(one, flags=one.flags | _LINKED) for one in members]
    if not linked:
        raise invalid("chain: no members, at least 1")
    return [*linked[:-1], replace(linked[-1], flags=linked[-1].flags & ~_LINKED)]


def is_chain_done(results: Sequence[Result]) -> bool:
    """Returns whether the chain with these results has succeeded, now or in an earlier attempt."""
    return bool(results) and all(one.ok for one in results)


def pending(transfer: Transfer, timeout: int | None = None) -> Transfer:
    """Builds a hold, which reserves the amount for `timeout` seconds. With 0 it never expires.

    The default is the transfer's own timeout.
    """
    timeout = transfer.timeout if timeout is None else timeout
    return replace(transfer, flags=transfer.flags | pb.TRANSFER_FLAG_PENDING, timeout=timeout)


def post(
    hold: Transfer, *, id: int, amount: int = AMOUNT_ALL, note: pb.Note | None = None
) -> Transfer:
    """Builds the transfer that posts `amount` of a hold, by default all, and releases the rest."""
    return _resolution(hold, id, amount, pb.TRANSFER_FLAG_POST_PENDING_TRANSFER, note)


def void(hold: Transfer, *, id: int, note: pb.Note | None = None) -> Transfer:
    """Builds the transfer that releases a hold's whole amount."""
    return _resolution(hold, id, 0, pb.TRANSFER_FLAG_VOID_PENDING_TRANSFER, note)


def _resolution(hold: Transfer, id: int, amount: int, flags: int, note: pb.Note | None) -> Transfer:
    """The accounts identify the hold's unit. Ledger, code and user data are inherited."""
    return Transfer(
        id=id,
        pending_id=hold.id,
        debit_account_id=hold.debit_account_id,
        credit_account_id=hold.credit_account_id,
        amount=amount,
        flags=flags,
        note=note,
    )
