"""Blocks what courts have ordered, and pays their creditors. It needs the roles `compliance` and `writer`."""

from ledger import book, call, derived, overdraft_limit, resolve, seconds_left, spread_id, transfer

BLOCK, SEIZURE, BLOCKING_AMOUNT = 65_535, 700, 8_192


def garnish(case, ledger, account, amount, reason):
    """`case` is the court's reference. The amount may be more than the account has."""
    blocks = spread_id(0xB10CB10C << 32 | ledger)
    call("Ledger/CreateAccounts", accounts=[dict(id=blocks, ledger=ledger, code=BLOCK, flags=["spread"])])
    flags, note = ("pending", "blocking_amount"), {"text": reason, "reference": case}
    return book(transfer(derived(case, account), account, blocks, amount, ledger, BLOCK, *flags, note=note))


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
    money = max(0, int(own["creditsPosted"]) - int(own["debitsPosted"]) - held - overdraft_limit(own["id"]))
    lifts, payments, rests = [], [], []
    for i, order in enumerate(orders):
        ledger, amount, given = order["ledger"], int(order["amount"]), order.get("note") or {}
        case = given.get("reference", "")
        # An order without a creditor yet keeps its share from the younger ones.
        share = min(money, amount)
        money -= share
        paid = share if case in creditors else 0
        lifts.append(resolve(derived(key, "lift", i), order, 0, "void_pending_transfer", "blocking_amount"))
        note = {"text": given.get("text") or "Court order", **({"reference": case} if case else {})}
        if paid:
            id = derived(key, "payment", i)
            payments.append(transfer(id, account, creditors[case], paid, ledger, SEIZURE, note=note))
        if paid < amount:
            way, flags = (account, order["creditAccountId"]), ("pending", "blocking_amount")
            rest = transfer(derived(key, "rest", i), *way, amount - paid, ledger, BLOCK, *flags, note=note)
            rests.append({**rest, "timeout": seconds_left(order)})
    return book(*lifts, *payments, *rests) if payments else "ok"
