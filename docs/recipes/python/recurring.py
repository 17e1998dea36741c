"""Standing orders and monthly fees. A scheduler calls these, as often as it likes."""

from ledger import book, derived, transfer

STANDING_ORDER, MONTHLY_FEE = 500, 501


def pay(order, month, attempt, ledger, account, payee, amount):
    """A refusal burns an id, so each attempt, such as each day's, has its own.

    The transfer of 0 has the id of the month, and lets only one attempt through.
    """
    way = account, payee
    status = book(
        transfer(derived(order, month), *way, 0, ledger, STANDING_ORDER),
        transfer(derived(order, month, attempt), *way, amount, ledger, STANDING_ORDER, note={"text": order}),
    )
    return "ok" if status == "exists" else status


def charge_fee(month, ledger, account, fees, amount):
    """The customer owes the fee whether the money is there or not. It needs the role `overdrawer`."""
    id, note = derived("fee", account, month), {"text": f"Account fee for {month}"}
    return book(transfer(id, account, fees, amount, ledger, MONTHLY_FEE, "overdrawing", note=note))
