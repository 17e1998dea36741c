"""Blocks what courts have ordered, and pays their creditors. It needs the roles `compliance` and `writer`.

It also needs `overdrawer` if a limit was cut after the customer had spent from it under an order.
"""

from contextlib import suppress

from ledger import Refused, book, call, derived, lender_of, resolve, seconds_left, spread_id, transfer

BLOCK, SEIZURE, BLOCKING_AMOUNT = 65_535, 700, 8_192
LINKED, PENDING, UNPOSTED, CHAIN_MAX = 1, 2, 2 | 8, 8_190


def garnish(case, ledger, account, amount, reason):
    """`case` is the court's reference. The amount may be more than the account has."""
    blocks = spread_id(0xB10CB10C << 32 | ledger)
    call("Ledger/CreateAccounts", accounts=[dict(id=blocks, ledger=ledger, code=BLOCK, flags=["spread"])])
    flags, note = ("pending", "blocking_amount"), {"text": reason, "reference": case}
    return book(transfer(derived(case, account), account, blocks, amount, ledger, BLOCK, *flags, note=note))


def own_money(account, lender, order, held):
    """Gives the customer's own money that an order has found or that has come since, without an overdraft limit,
    and how far that limit has been cut since.

    What the customer has spent of that meanwhile came out of the limit. Money that only passes through in
    a chain, as in a correction, has not come. Once the order's day is archived, only the present balance is known.
    A hold spends its money when it is made, and one that takes an older one's place in a chain is as old.
    """
    changes, cut, chain_end, newer, ends_older = [], 0, 0, set(), False
    query = dict(accountId=account["id"], fromTimestamp=order["timestamp"])
    with suppress(Refused):
        while query.get("pageToken") != "":
            page = call("Ledger/GetAccountTransfers", **query)
            account, query["pageToken"] = page["account"], page["nextPageToken"]
            for row in (one["transfer"] for one in page["transfers"]):
                way, at = (row["debitAccountId"], row["creditAccountId"]), int(row["timestamp"])
                is_payment = way[0] == account["id"] and not row["flags"] & BLOCKING_AMOUNT
                is_of_older = is_payment and row["pendingId"] != "0" and row["pendingId"] not in newer
                ends_older = is_of_older or (at < chain_end and ends_older)
                if is_payment and row["flags"] & PENDING and not ends_older:
                    newer.add(row["id"])
                is_held = row["id"] in newer and row["pendingState"] == "pending"
                is_posted = not (row["flags"] & UNPOSTED or is_of_older)
                moved = int(row["amount"]) if (is_held or is_posted) and lender["id"] not in way else 0
                if is_posted and lender["id"] in way:
                    cut += int(row["amount"]) if is_payment else -int(row["amount"])
                before = changes.pop() if at < chain_end else 0
                changes.append(before + (-moved if way[0] == account["id"] else moved))
                # The members of a chain have timestamps that follow each other.
                chain_end = at + CHAIN_MAX if row["flags"] & LINKED else 0
    limit = int(lender["debitsPosted"]) - int(lender["creditsPosted"])
    spent = -sum(change for change in changes if change < 0)
    return int(account["creditsPosted"]) - int(account["debitsPosted"]) - limit - held + spent, cut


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
    money = int(own["creditsPosted"]) - int(own["debitsPosted"]) - held
    lender, shared = lender_of(own["id"]), 0
    lifts, payments, rests = [], [], []
    for i, order in enumerate(orders):
        ledger, amount, given = order["ledger"], int(order["amount"]), order.get("note") or {}
        case = given.get("reference", "")
        # An order without a creditor yet keeps its share from the younger ones.
        share, cut = max(0, min(money - shared, amount)), 0
        if lender:
            carried = given.get("metadata") or {}
            found_money, cut = own_money(own, lender, order, held)
            # A cut of the limit takes nothing from the creditor, who is then paid beyond the limit.
            cut = max(0, cut + int(carried.get("cut", 0)))
            share = max(0, min(money + cut - shared, amount, max(int(carried.get("kept", 0)), found_money - shared)))
        shared += share
        paid = share if case in creditors else 0
        lifts.append(resolve(derived(key, "lift", i), order, 0, "void_pending_transfer", "blocking_amount"))
        note = {"text": given.get("text") or "Court order", **({"reference": case} if case else {})}
        if paid:
            id, beyond = derived(key, "payment", i), ["overdrawing"] if shared > money else []
            payments.append(transfer(id, account, creditors[case], paid, ledger, SEIZURE, *beyond, note=note))
        if paid < amount:
            way, flags = (account, order["creditAccountId"]), ("pending", "blocking_amount")
            if lender and share > paid:
                note = {**note, "metadata": {"kept": str(share), "cut": str(cut)}}
            rest = transfer(derived(key, "rest", i), *way, amount - paid, ledger, BLOCK, *flags, note=note)
            rests.append({**rest, "timeout": seconds_left(order)})
    return book(*lifts, *payments, *rests) if payments else "ok"
