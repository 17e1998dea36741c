"""Blocks what courts have ordered, and pays their creditors. It needs the roles `compliance` and `writer`."""

from ledger import Refused, book, call, derived, lender_of, resolve, seconds_left, spread_id, transfer

BLOCK, SEIZURE, BLOCKING_AMOUNT = 65_535, 700, 8_192


def garnish(case, ledger, account, amount, reason):
    """`case` is the court's reference. The amount may be more than the account has."""
    blocks = spread_id(0xB10CB10C << 32 | ledger)
    call("Ledger/CreateAccounts", accounts=[dict(id=blocks, ledger=ledger, code=BLOCK, flags=["spread"])])
    flags, note = ("pending", "blocking_amount"), {"text": reason, "reference": case}
    return book(transfer(derived(case, account), account, blocks, amount, ledger, BLOCK, *flags, note=note))


def own_money(account, lender, order):
    """Gives the customer's own money that an order has found or that has come since, without an overdraft limit.

    What the customer has spent of that meanwhile came out of the limit. Once the order's day is archived,
    only the present balance is known.
    """

    def then(one, field):
        at = max(order["timestamp"], one["timestamp"], key=int)
        return int(call("Ledger/GetAccountBalance", accountId=one["id"], timestamp=at)["balances"][field])

    try:
        spent = then(account, "debitsPosted") - then(lender, "creditsPosted")
    except Refused:
        spent = int(account["debitsPosted"]) - int(lender["creditsPosted"])
    return int(account["creditsPosted"]) - int(lender["debitsPosted"]) - spent


def pay_creditors(key, account, creditors):
    """Pays the orders, oldest first, as far as the money goes. `creditors` has an account for each case.

    One chain lifts all orders, pays, and sets them again for the rest, since a younger order would stop
    the older one's payment. It fails if the account or an order has changed meanwhile: take a new `key`.
    """
    found = call("Ledger/GetAccountTransfers", accountId=account, blocks=True, notes=True)
    rows = [row["transfer"] for row in found["transfers"]]
    orders = [order for order in rows if order["flags"] & BLOCKING_AMOUNT]
    own = found["account"]
    held = int(own["debitsPending"]) - sum(int(order["amount"]) for order in orders)
    money = max(0, int(own["creditsPosted"]) - int(own["debitsPosted"]) - held)
    lender, shared = lender_of(own["id"]), 0
    lifts, payments, rests = [], [], []
    for i, order in enumerate(orders):
        ledger, amount, given = order["ledger"], int(order["amount"]), order.get("note") or {}
        case = given.get("reference", "")
        # An order without a creditor yet keeps its share from the younger ones.
        share = min(money - shared, amount)
        if lender:
            kept = int((given.get("metadata") or {}).get("kept", 0))
            share = min(share, max(kept, own_money(own, lender, order) - shared))
        shared += share
        paid = share if case in creditors else 0
        lifts.append(resolve(derived(key, "lift", i), order, 0, "void_pending_transfer", "blocking_amount"))
        note = {"text": given.get("text") or "Court order", **({"reference": case} if case else {})}
        if paid:
            id = derived(key, "payment", i)
            payments.append(transfer(id, account, creditors[case], paid, ledger, SEIZURE, note=note))
        if paid < amount:
            way, flags = (account, order["creditAccountId"]), ("pending", "blocking_amount")
            if lender and share > paid:
                note = {**note, "metadata": {"kept": str(share)}}
            rest = transfer(derived(key, "rest", i), *way, amount - paid, ledger, BLOCK, *flags, note=note)
            rests.append({**rest, "timeout": seconds_left(order)})
    return book(*lifts, *payments, *rests) if payments else "ok"
