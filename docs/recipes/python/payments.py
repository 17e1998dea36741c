"""Payments to and from other banks. Each has a UETR, a UUID by which QueryTransfers finds its steps."""

from ledger import book, derived, transfer

SENT, SETTLED, RECEIVED, RETURNED = 400, 401, 402, 403


def send(uetr, ledger, account, transit, amount, **note):
    """Gives the status and the payment. The money waits in transit until the scheme settles."""
    payment = transfer(derived(uetr), account, transit, amount, ledger, SENT, userData128=uetr, note=note)
    return book(payment), payment


def settle(payment, nostro):
    return book(_step(payment, "settled", payment["creditAccountId"], nostro, SETTLED))


def receive(uetr, ledger, nostro, account, amount, **note):
    payment = transfer(derived(uetr), nostro, account, amount, ledger, RECEIVED, userData128=uetr, note=note)
    return book(payment), payment


def return_sent(payment, nostro, reason):
    """The other bank has sent a settled payment back. Its id follows from the payment's, so this books once."""
    back = _step(payment, "returned", nostro, payment["debitAccountId"], RETURNED)
    return book({**back, "note": {"text": reason}})


def return_received(payment, reason):
    """Takes back a direct debit that the customer collected, also if the money is spent (role `overdrawer`)."""
    back = _step(payment, "returned", payment["creditAccountId"], payment["debitAccountId"], RETURNED)
    return book({**back, "flags": ["overdrawing"], "note": {"text": reason}})


def _step(payment, name, debit, credit, code):
    uetr, amount, ledger = payment["userData128"], payment["amount"], payment["ledger"]
    return transfer(derived(uetr, name), debit, credit, amount, ledger, code, userData128=uetr)
