"""Card payments. `key` is the card network's name for a message, so a repeat books nothing twice.

Each function gives a status. Those that leave a hold give that too: keep it for the next message.
"""

from ledger import book, book_once, call, derived, resolve, seconds_left, transfer

CARD = 200
WEEK = 7 * 86_400


def authorise(key, ledger, account, network, amount, shop="Card payment", seconds=WEEK):
    more = {"timeout": seconds, "note": {"text": shop}}
    hold = transfer(derived(key), account, network, amount, ledger, CARD, "pending", **more)
    return book(hold), hold


def increment(key, hold, more):
    """Replaces the hold by a larger one. If the money is not there, the old one stays."""
    larger = {**hold, "id": derived(key), "amount": str(int(hold["amount"]) + more)}
    status = book(resolve(derived(key, "void"), hold, 0, "void_pending_transfer"), larger)
    return status, larger if status == "ok" else hold


def capture_part(key, hold, amount):
    """Books a part, and keeps the rest reserved for the time that is left."""
    post = resolve(derived(key), hold, amount, "post_pending_transfer")
    rest = {**hold, "id": derived(key, "rest"), "amount": str(int(hold["amount"]) - amount)}
    rows = call("Ledger/LookupTransfers", ids=[hold["id"], post["id"], rest["id"]])["transfers"]
    found = {row["id"]: row for row in rows}
    if post["id"] in found:
        return "ok", rest if rest["id"] in found else None
    if book(post, {**rest, "timeout": seconds_left(found[hold["id"]])}) == "ok":
        return "ok", rest
    # A block refuses the new hold, and so the whole chain.
    return book(post), None


def present(key, hold, amount):
    """Books the final amount, which the bank owes the network. It needs the role `overdrawer`.

    A block of debits refuses all that the hold does not cover. Repeat the call when it is lifted.
    """

    def forced(name, part):
        changed = {"amount": str(part), "flags": ["overdrawing"], "timeout": 0}
        return {**hold, **changed, "id": derived(key, name)}

    held = min(amount, int(hold["amount"]))
    status = book(resolve(derived(key), hold, held, "post_pending_transfer"))
    # The hold has expired, or an earlier message has ended it.
    if status.startswith("pending_transfer_"):
        return book_once(forced("late", amount))
    return book_once(forced("tip", amount - held)) if status == "ok" and amount > held else status
