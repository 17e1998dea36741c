"""Works out all charges and totals of `evenkeel bank demo` by fractions, without the ledger.

    python3 interest.py FOLDER LAST_DAY | sort | diff - FOLDER/booked.csv

The folder has bank.json, the credit lines in loans.csv and orders.csv, the instalment loans in
agreements.csv and deeds.csv, and the deposits in savers.csv. Amounts are in minor units. A line is
`charge,BORROWER,LAST DAY THAT IT COVERS,AMOUNT`, `total,PRODUCT,DAY,AMOUNT`, or one of the other two files.
"""

import calendar
import csv
import json
import sys
from collections import defaultdict
from datetime import date
from fractions import Fraction
from functools import lru_cache
from math import floor
from pathlib import Path

from deposits import work_out_deposits
from instalments import DAY, percent, work_out

folder, last_day = Path(sys.argv[1]), date.fromisoformat(sys.argv[2])
bank = json.loads((folder / "bank.json").read_text())
first_day = date.fromisoformat(bank["firstDay"])


def rows(name):
    with open(folder / name, newline="") as file:
        return list(csv.DictReader(file))


def years(convention, start, end):
    """Gives the part of a year from one day to the next."""
    if convention == "30E/360":
        months = 12 * (end.year - start.year) + end.month - start.month
        return Fraction(30 * months + min(end.day, 30) - min(start.day, 30), 360)
    actual = 366 if calendar.isleap(start.year) else 365
    return Fraction(1, {"ACT/360": 360, "ACT/365": 365, "ACT/ACT": actual}[convention])


@lru_cache(maxsize=None)
def terms_on(product, day):
    begun = [t for t in bank["terms"] if t["product"] == product and t["from"] <= day.isoformat()]
    return max(begun, key=lambda terms: terms["from"])


@lru_cache(maxsize=None)
def price(product, margin, day):
    terms = terms_on(product, day)
    return (percent(terms["rate"]) + percent(margin)) * years(terms["dayCount"], day, day + DAY)


class Loan:
    def __init__(self, row):
        self.row, self.product = row, int(row["product"])
        self.changes = defaultdict(int)
        self.principal = self.interest_due = self.balance = 0
        self.uncharged = Fraction(0)
        self.accrued_through = self.charged_through = first_day - DAY

    def accrue_through(self, last):
        """Adds each day's interest on the balance at its end, and charges when a due day begins."""
        while self.accrued_through < last:
            self.accrued_through = day = self.accrued_through + DAY
            self.balance += self.changes[day]
            interest = self.balance * price(self.product, self.row["margin"], day)
            self.uncharged += interest
            earned[self.product, day] += interest
            following = day + DAY
            month_days = calendar.monthrange(following.year, following.month)[1]
            if following.day == min(int(self.row["due_day"]), month_days):
                self.charge()

    def charge(self):
        if self.charged_through == self.accrued_through:
            return
        self.charged_through = self.accrued_through
        if terms_on(self.product, self.charged_through)["rounding"] == "nearest":
            amount, self.uncharged = floor(self.uncharged + Fraction(1, 2)), Fraction(0)
        else:
            amount, self.uncharged = divmod(self.uncharged, 1)
        # Negative interest pays what is due, and the rest stays on the current account.
        self.interest_due = max(0, self.interest_due + amount)
        print(f"charge,{self.row['borrower']},{self.charged_through},{amount}")

    def take(self, order):
        day, change = date.fromisoformat(order["day"]), int(order["amount"])
        if order["kind"] == "repayment":
            # A repayment that was under way during a cut may not have seen that day closed.
            closed = date.fromisoformat(order["last_closed_day"])
            if closed not in (day - DAY, day - 2 * DAY):
                sys.exit(f"interest was not charged before the repayment {order}")
            self.accrue_through(closed)
            self.charge()
            interest = min(change, self.interest_due)
            self.interest_due -= interest
            change = -min(change - interest, self.principal)
        self.principal += change
        self.changes[day] += change


earned = defaultdict(Fraction)
loans = {row["borrower"]: Loan(row) for row in rows("loans.csv")}
for order in rows("orders.csv"):
    loans[order["borrower"]].take(order)
for loan in loans.values():
    loan.accrue_through(last_day)
work_out(rows("agreements.csv"), rows("deeds.csv"), terms_on, last_day, earned)
work_out_deposits(rows("savers.csv"), terms_on, years, last_day, earned)

# A product's totals so far are always the whole minor units of all that it has earned.
for product in sorted({terms["product"] for terms in bank["terms"]}):
    so_far = Fraction(0)
    for i in range((last_day - first_day).days + 1):
        day = first_day + i * DAY
        before, so_far = so_far, so_far + earned[product, day]
        print(f"total,{product},{day},{floor(so_far) - floor(before)}")
