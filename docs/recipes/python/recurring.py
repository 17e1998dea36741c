"""Standing orders and monthly fees. A scheduler calls these, as often as it likes."""

from ledger import book_once, derived, transfer

STANDING_ORDER, MONTHLY_FEE = 500, 501


def pay(order, month, ledger, account, payee, amount):
    """Pays once in a month, however often it is tried, such as on each day until the money is there."""
    id, note = derived(order, month), {"text": order}
    return book_once(transfer(id, account, payee, amount, ledger, STANDING_ORDER, note=note))


def charge_fee(month, ledger, account, fees, amount):
    """The customer owes the fee whether the money is there or not. It needs the role `overdrawer`."""
    id, note = derived("fee", account, month), {"text": f"Account fee for {month}"}
    return book_once(transfer(id, account, fees, amount, ledger, MONTHLY_FEE, "overdrawing", note=note))
