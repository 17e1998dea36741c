"""Exchanges currencies with a fee, as one chain over two ledgers."""

from fractions import Fraction

from ledger import book, derived, transfer

EXCHANGE, FEE = 300, 301


def exchange(key, sold, bought, amount, rate, fee, fees):
    """`sold` and `bought` are each a ledger, the customer's account, and the bank's position there.

    `rate` is text such as "1.0825", in minor units bought for one that is sold. It is rounded down.
    """
    (ledger, account, position), (to_ledger, to_account, to_position) = sold, bought
    proceeds = int(amount * Fraction(rate))
    note = {"text": f"Exchange at {rate}"}
    return book(
        transfer(derived(key), account, position, amount, ledger, EXCHANGE, note=note),
        transfer(derived(key, "fee"), account, fees, fee, ledger, FEE),
        transfer(derived(key, "to"), to_position, to_account, proceeds, to_ledger, EXCHANGE, note=note),
    )
