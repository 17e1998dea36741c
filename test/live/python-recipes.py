"""Tries the recipes of docs/recipes/python, each call twice. python-recipes.test.ts runs it."""

import itertools
import time
import unittest
import uuid

import cards
import garnishment
import payments
import recurring
from exchange import exchange
from ledger import Refused, book, call, derived, resolve, spread_id, transfer

EUR, USD = 978, 840
numbers = itertools.count(1)


def twice(recipe, *args, **more):
    first, second = recipe(*args, **more), recipe(*args, **more)
    status = first if isinstance(first, str) else first[0]
    if status == "ok":
        assert (second if isinstance(second, str) else second[0]) == "ok", second
    return first


def own(ledger=EUR):
    id = spread_id(next(numbers))
    call("Ledger/CreateAccounts", accounts=[dict(id=id, ledger=ledger, code=1020, flags=["spread"])])
    return id


def customer(amount=0, ledger=EUR):
    id = str(uuid.uuid4())
    flags = ["debits_must_not_exceed_credits"]
    call("Ledger/CreateAccounts", accounts=[dict(id=id, ledger=ledger, code=2010, flags=flags)])
    pay_in(id, amount, ledger)
    return id


def pay_in(account, amount, ledger=EUR):
    assert book(transfer(str(uuid.uuid4()), own(ledger), account, amount, ledger, 1)) == "ok"


def block(key, account, amount, flag):
    blocks, code = spread_id(0xB10CB10C << 32 | EUR), garnishment.BLOCK
    call("Ledger/CreateAccounts", accounts=[dict(id=blocks, ledger=EUR, code=code, flags=["spread"])])
    return transfer(derived(key), account, blocks, amount, EUR, code, "pending", flag, note={"text": "Order"})


def give_limit(account, amount):
    number = int(call("Ledger/LookupAccounts", ids=[account])["accounts"][0]["id"])
    limit = str(number >> 64 << 64 | number * 0x9E3779B97F4A7C15 % 2**64 >> 32 << 32 | 0xBA4D0001)
    call("Ledger/CreateAccounts", accounts=[dict(id=limit, ledger=EUR, code=9100)])
    book(transfer(derived("limit", account), limit, account, amount, EUR, 1))
    return limit


def state(account):
    """Gives the balance, and what is available."""
    found = call("Ledger/GetAccountBalance", accountId=account)
    balances = found["balances"]
    return int(balances["creditsPosted"]) - int(balances["debitsPosted"]), int(found["available"])


class Recipes(unittest.TestCase):
    def test_a_hold_grows_and_is_captured_in_parts(self):
        account = customer(100_00)
        _, hold = twice(cards.authorise, "a1", EUR, account, own(), 50_00)
        self.assertEqual(twice(cards.increment, "a2", hold, 60_00), ("exceeds_credits", hold))
        _, hold = twice(cards.increment, "a3", hold, 30_00)
        self.assertEqual(state(account), (100_00, 20_00))
        _, rest = cards.capture_part("a4", hold, 25_00)
        time.sleep(1.1)
        status, again = cards.capture_part("a4", hold, 25_00)
        self.assertEqual((status, again["id"], state(account)), ("ok", rest["id"], (75_00, 20_00)))
        self.assertEqual(twice(cards.present, "a5", rest, 60_00), "ok")
        self.assertEqual(state(account), (15_00, 15_00))

    def test_a_part_is_captured_from_an_account_with_a_court_order(self):
        account = customer(100_00)
        _, hold = cards.authorise("b1", EUR, account, own(), 50_00)
        garnishment.garnish("B", EUR, account, 500_00, "Order")
        self.assertEqual(twice(cards.capture_part, "b2", hold, 20_00), ("ok", None))
        self.assertEqual(state(account), (80_00, 0))

    def test_a_late_presentment_overdraws_and_is_covered_first(self):
        account, network = customer(50_00), own()
        _, hold = cards.authorise("c1", EUR, account, network, 50_00, seconds=1)
        while state(account)[1] == 0:
            time.sleep(0.1)
        book(transfer(derived("c2"), account, network, 30_00, EUR, 1))
        self.assertEqual(twice(cards.present, "c3", hold, 50_00), "ok")
        pay_in(account, 40_00)
        self.assertEqual(state(account), (10_00, 10_00))

    def test_an_exchange_books_all_or_nothing(self):
        euros, dollars, fees = customer(101_00), customer(0, USD), own()
        sold, bought = (EUR, euros, own()), (USD, dollars, own(USD))
        self.assertEqual(exchange("d1", sold, bought, 100_00, "1.08255", 1_01, fees), "exceeds_credits")
        self.assertEqual(twice(exchange, "d2", sold, bought, 100_00, "1.08255", 1_00, fees), "ok")
        self.assertEqual([state(one)[0] for one in (euros, dollars, fees)], [0, 108_25, 1_00])

    def test_payments_are_returned_once_and_found_by_their_uetr(self):
        account, transit, nostro = customer(), own(), own()
        first, second = str(uuid.uuid4()), str(uuid.uuid4())
        _, collected = twice(payments.receive, first, EUR, nostro, account, 80_00, text="Dues")
        _, sent = twice(payments.send, second, EUR, account, transit, 70_00, partyName="Example Ltd")
        twice(payments.settle, sent, nostro)
        self.assertEqual(twice(payments.return_received, collected, "MD06"), "ok")
        self.assertEqual(state(account), (-70_00, 0))
        twice(payments.return_sent, sent, nostro, "AC04")
        self.assertEqual([state(one)[0] for one in (account, transit, nostro)], [0, 0, 0])
        rows = call("Ledger/QueryTransfers", userData128=second)["transfers"]
        self.assertEqual(sorted(row["transfer"]["code"] for row in rows), [400, 401, 403])

    def test_a_month_is_paid_once_however_many_attempts_there_are(self):
        account, payee = customer(), customer()
        pay = lambda: recurring.pay("Rent", "2026-03", EUR, account, payee, 500_00)  # noqa: E731
        self.assertEqual(pay(), "exceeds_credits")
        pay_in(account, 1_200_00)
        self.assertEqual([pay(), pay(), pay()], ["ok"] * 3)
        twice(recurring.charge_fee, "2026-03", EUR, account, own(), 800_00)
        self.assertEqual(state(account), (-100_00, 0))

    def test_orders_are_paid_oldest_first(self):
        account, creditors = customer(144_42), {"X": customer(), "Y": customer()}
        paid = lambda: [state(one)[0] for one in creditors.values()]  # noqa: E731
        twice(garnishment.garnish, "X", EUR, account, 1_500_00, "First order")
        twice(garnishment.garnish, "Y", EUR, account, 700_00, "Second order")
        twice(garnishment.pay_creditors, "e1", account, creditors)
        self.assertEqual(paid(), [144_42, 0])
        pay_in(account, 1_800_00)
        self.assertEqual(state(account), (1_800_00, 0))
        garnishment.pay_creditors("e2", account, {"Y": creditors["Y"]})
        self.assertEqual(paid(), [144_42, 444_42])
        pay_in(account, 300_00)
        twice(garnishment.pay_creditors, "e3", account, creditors)
        self.assertEqual((paid(), state(account)), ([1_500_00, 700_00], (44_42, 44_42)))

    def test_a_creditor_gets_nothing_of_the_limit_beside_a_block_without_a_case(self):
        account, creditor = customer(100_00), customer()
        give_limit(account, 500_00)
        garnishment.garnish("F", EUR, account, 1_500_00, "Order")
        book(block("f2", account, 50_00, "blocking_amount"))
        self.assertEqual(garnishment.pay_creditors("f3", account, {"F": creditor}), "ok")
        self.assertEqual((state(creditor), state(account)), ((100_00, 100_00), (500_00, 0)))

    def test_what_is_spent_under_an_order_comes_out_of_the_limit(self):
        account, creditors = customer(1_000_00), {case: customer() for case in "HIJ"}
        garnishment.garnish("H", EUR, account, 300_00, "Order")
        garnishment.garnish("I", EUR, account, 200_00, "Order")
        give_limit(account, 2_000_00)
        self.assertEqual(book(transfer(derived("h2"), account, own(), 1_100_00, EUR, 1)), "ok")
        # This order comes too late for any money, and the first has no creditor yet.
        garnishment.garnish("J", EUR, account, 400_00, "Order")
        # Money that passes through, as in a correction, brings it none either.
        way = own(), account
        there = transfer(derived("h5"), *way, 700_00, EUR, 1)
        self.assertEqual(book(there, transfer(derived("h6"), *way[::-1], 700_00, EUR, 1)), "ok")
        twice(garnishment.pay_creditors, "h3", account, {case: creditors[case] for case in "IJ"})
        twice(garnishment.pay_creditors, "h4", account, creditors)
        self.assertEqual([state(one)[0] for one in creditors.values()], [300_00, 200_00, 0])

    def test_a_cut_of_the_limit_takes_nothing_from_the_creditors(self):
        account, creditors = customer(1_000_00), {case: customer() for case in "LM"}
        limit = give_limit(account, 2_000_00)
        garnishment.garnish("L", EUR, account, 700_00, "Order")
        garnishment.garnish("M", EUR, account, 800_00, "Order")
        self.assertEqual(book(transfer(derived("l1"), account, own(), 600_00, EUR, 1)), "ok")
        self.assertEqual(book(transfer(derived("l2"), account, limit, 2_000_00, EUR, 1, "overdrawing")), "ok")
        twice(garnishment.pay_creditors, "l3", account, {"M": creditors["M"]})
        twice(garnishment.pay_creditors, "l4", account, creditors)
        self.assertEqual([state(one)[0] for one in (*creditors.values(), account)], [700_00, 300_00, -600_00])

    def test_a_hold_before_an_order_has_own_money_and_one_after_it_the_limit(self):
        for captured in 0, 300_00, 800_00:
            account, creditor, key = customer(1_000_00), customer(), f"k{captured}"
            give_limit(account, 2_000_00)
            _, older = cards.authorise(f"{key}a", EUR, account, own(), 800_00)
            garnishment.garnish("K", EUR, account, 1_000_00, "Order")
            _, newer = cards.authorise(f"{key}b", EUR, account, own(), 800_00)
            for hold in (older, newer) if captured else ():
                self.assertEqual(cards.capture_part(hold["id"], hold, captured)[0], "ok")
            self.assertEqual(garnishment.pay_creditors(key, account, {"K": creditor}), "ok")
            self.assertEqual(state(creditor)[0], 200_00, captured)

    def test_a_tip_waits_for_the_end_of_a_block(self):
        account = customer(100_00)
        _, hold = cards.authorise("g1", EUR, account, own(), 10_00)
        order = block("g2", account, 0, "blocking_debit")
        self.assertEqual(book(order), "ok")
        self.assertEqual(cards.present("g3", hold, 11_00), "debit_account_blocked")
        self.assertEqual(state(account)[0], 90_00)
        book(resolve(derived("g4"), order, 0, "void_pending_transfer", "blocking_debit"))
        self.assertEqual((twice(cards.present, "g3", hold, 11_00), state(account)[0]), ("ok", 89_00))

    def test_an_unknown_flag_is_refused_by_its_place(self):
        with self.assertRaisesRegex(Refused, r"transfers\[0\]\.flags\[0\]: .*overdrawing"):
            book(transfer("1", "1", "2", 1, EUR, 1, "overdraw"))


unittest.main()
