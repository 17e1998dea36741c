"""Works out the instalment loans of `evenkeel bank demo` day by day, for interest.py.

This follows docs/reference/loans.md and its guides with exact fractions. It is told what the
borrowers did and which money came in, and decides every collection, late charge and refusal by
itself. It prints these lines:

    collection,BORROWER,LOAN,DAY,AMOUNT
    refused,BORROWER,DAY
    unchanged,BORROWER,LOAN,DAY
    write-off,BORROWER,LOAN,DAY,AMOUNT

and for the morning after the last day:

    current,BORROWER,BALANCE
    payment,BORROWER,LOAN,DAY,AMOUNT,FEES,INTEREST,PRINCIPAL
    loan,BORROWER,LOAN,FEES,INTEREST,PRINCIPAL,PAY-OFF,DAYS PAST DUE,IN SUSPENSE
    instalment,BORROWER,LOAN,DUE DAY,INTEREST,PRINCIPAL
    claim,BORROWER,LOAN,AMOUNT
"""

import calendar
from collections.abc import Callable
from copy import copy, deepcopy
from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from fractions import Fraction
from functools import lru_cache, partial
from itertools import accumulate, count
from math import floor

DAY = timedelta(days=1)
YEAR_PARTS = 1_603_080
MINOR_UNITS = 100
DEBTS = "principal", "interest"
# A waiver meets the fees in this order.
LATE_CHARGES = "late", "penalty"
FEES = *LATE_CHARGES, "fee"
PAYMENTS = "collection", "repayment", "lowering repayment"
# A debt is principal, interest that waits, and exact interest that is not rounded yet.
Debt = tuple[int, int, Fraction]


def percent(text: str) -> Fraction:
    return Fraction(text.rstrip("%")) / 100


def month_days(day: date) -> int:
    return calendar.monthrange(day.year, day.month)[1]


def thirties(convention: str, start: date, end: date) -> int:
    first, last = min(start.day, 30), end.day
    if last == 31 and (first == 30 or convention == "30E/360"):
        last = 30
    return 360 * (end.year - start.year) + 30 * (end.month - start.month) + last - first


@dataclass(frozen=True)
class Periods:
    """Has the due days, which run both ways from the one with the number 0."""

    anchor: date
    every: int
    step: str

    @lru_cache(maxsize=None)
    def due(self, n: int) -> date:
        if self.step == "days":
            return self.anchor + n * self.every * DAY
        year, month = divmod(self.anchor.month - 1 + n * self.every, 12)
        first = date(self.anchor.year + year, month + 1, 1)
        return first.replace(day=min(self.anchor.day, month_days(first)))

    @lru_cache(maxsize=None)
    def around(self, day: date) -> tuple[date, date]:
        """Gives the due days on which the day's period begins and ends."""
        n = 0
        while self.due(n) > day:
            n -= 1
        while self.due(n + 1) <= day:
            n += 1
        return self.due(n), self.due(n + 1)


@dataclass
class Step:
    """Is an order or a collection. It counts from `day`, and `number` is its place in the books."""

    kind: str
    day: date
    amount: int
    number: int
    terms: dict
    split: dict = field(default_factory=dict)


class Contract:
    """Has the terms in force. New terms change a copy. Instalments are counted from 0."""

    def __init__(self, row: dict, terms_on: Callable) -> None:
        self.name, self.product = f"{row['borrower']},{row['loan']}", int(row["product"])
        self.row, self.terms_on = row, terms_on
        self.start = date.fromisoformat(row["start"])
        for name in "principal count every interest_only balloon sized_over".split():
            setattr(self, name, int(row[name]))
        terms = terms_on(self.product, self.start)
        self.day_count, self.rounding = terms["dayCount"], terms["rounding"]
        self.order = terms.get("repayment", ["fees", "interest", "principal"])
        self.early = terms.get("early", "next")
        self.is_annuity = row["method"] == "equal-instalments"
        anchor = date.fromisoformat(row["first_due"] or row["start"])
        self.periods = Periods(anchor, self.every, row["step"])
        # Instalment k has the due day with the number k + shift.
        self.shift = 0 if row["first_due"] else 1
        # The plan begins with instalment `first`, whose period begins on the day of the plan.
        self.first, self.planned_on, self.is_replanned = 0, self.start, False
        # A price has the number of its step, its first day, and a fixed rate or else a margin.
        self.prices = [(-1, date.min, row["fixed_rate"], row["margin"])]
        self.pauses = []

    def due(self, k: int) -> date:
        return self.periods.due(k + self.shift)

    def rate(self, day: date) -> Fraction:
        _, _, fixed, margin = max(price for price in self.prices if price[1] <= day)
        if fixed:
            return percent(fixed)
        return max(0, percent(self.terms_on(self.product, day)["rate"]) + percent(margin))

    def is_paused(self, day: date) -> bool:
        return any(first <= day <= last for first, last in self.pauses)

    def share(self, day: date) -> Fraction:
        """Gives the part of a year that is charged for a day."""
        if self.is_paused(day):
            return Fraction(0)
        began, ends = self.periods.around(day)
        if self.day_count == "MONTH/12":
            return Fraction(self.every, 12 * (ends - began).days)
        if self.day_count.startswith("30"):
            before, after = (thirties(self.day_count, began, end) for end in (day, day + DAY))
            return Fraction(after - before, 360)
        year = (day + DAY if self.day_count == "ACT/ACT-END" else day).year
        days = {"ACT/360": 360, "ACT/365": 365}.get(self.day_count, 365 + calendar.isleap(year))
        return Fraction(1, days)

    def share_in_totals(self, day: date) -> Fraction:
        """Rounds the share of the period so far down to whole parts, which only MONTH/12 needs."""
        share, before = self.share(day), (day - self.periods.around(day)[0]).days
        parts = floor((before + 1) * share * YEAR_PARTS) - floor(before * share * YEAR_PARTS)
        return Fraction(parts, YEAR_PARTS)

    def factor(self, k: int, known: date) -> Fraction:
        """Gives period k's interest on 1, if the rate of the day `known` holds from then on."""
        began = self.due(k - 1) if k > self.first else self.planned_on
        rate = self.rate(known)
        days = (began + i * DAY for i in range((self.due(k) - began).days))
        return sum((self.rate(day) if day < known else rate) * self.share(day) for day in days)

    def rounded(self, exact: Fraction) -> int:
        if self.rounding == "carry":
            return floor(exact)
        return round(exact) if self.rounding == "even" else floor(exact + Fraction(1, 2))

    def after(self, debt: Debt, factor: Fraction, size: int) -> Debt:
        """Takes principal, interest that waits and carried interest through a period and its instalment."""
        left, waiting, carried = debt
        exact = left * factor + carried
        waiting += self.rounded(exact)
        left, waiting = max(0, left - max(0, size - waiting)), max(0, waiting - size)
        return left, waiting, exact % 1 if self.rounding == "carry" else 0

    def gap(self, debt: Debt, factors: list[Fraction], size: int) -> int:
        """Gives by how much the last instalment, without the balloon, exceeds others of this size."""
        for factor in factors[:-1]:
            debt = self.after(debt, factor, size)
        return sum(self.after(debt, factors[-1], 0)[:2]) - self.balloon - size

    def equal_size(self, debt: Debt, factors: list[Fraction]) -> int:
        nearest = round if self.rounding != "nearest" else lambda x: floor(x + Fraction(1, 2))
        growth, annuity = 1, 0
        for factor in factors:
            growth, annuity = growth * (1 + factor), annuity * (1 + factor) + 1
        owed = debt[0] + Fraction(debt[1] + debt[2]) / (1 + factors[0])
        size = nearest((owed * growth - self.balloon) / annuity)
        gap = partial(self.gap, debt, factors)
        for _ in range(3 if self.is_annuity and not self.sized_over else 0):
            moved = size + nearest(Fraction(gap(size), len(factors)))
            if abs(gap(size)) <= len(factors) // 2 or abs(gap(moved)) >= abs(gap(size)):
                break
            size = moved
        return size

    def sizes(self, first: int, debt: Debt, known: date, kept: tuple = ()) -> dict[int, int]:
        """Gives the instalments from period `first` on, or with equal principal their principal."""
        if kept:
            rest = self.after(debt, self.factor(first, known), kept[0])
            return {first: kept[0]} | self.sizes(first + 1, rest, known, kept[1:])
        if not self.is_annuity:
            debt = debt[0], 0, 0
        for k in range(first, self.interest_only if self.is_annuity else 0):
            debt = debt[0], 0, self.after(debt, self.factor(k, known), 0)[2]
        periods = range(max(first, self.interest_only), self.count)
        own = [self.factor(k, known) if self.is_annuity else 0 for k in periods]
        factors = own + own[-1:] * max(0, self.sized_over - self.count)
        size = self.equal_size(debt if self.is_replanned else (debt[0], 0, 0), factors)
        gap = self.gap(debt, own, size)
        if gap >= 0 if self.sized_over else abs(gap) * 20 <= size:
            last = size if self.is_annuity else size + gap
            return dict.fromkeys(periods, size) | {periods[-1]: last}
        sizes = {}
        for i, k in enumerate(periods):
            while self.gap(debt, factors[i:], size) < 0 < size:
                size -= 1
            while self.gap(debt, factors[i:], size + 1) >= 0:
                size += 1
            sizes[k], debt = size, self.after(debt, factors[i], size)
        return sizes


class Instalment:
    def __init__(self) -> None:
        self.owes = {"interest": 0, "principal": 0}
        self.paid = {"interest": 0, "principal": 0}
        # It gets its day when it falls due.
        self.day, self.may_cost_fee = None, False

    def lacks(self, debt: str) -> int:
        return self.owes[debt] - self.paid[debt]


@dataclass
class Fee:
    amount: int = 0
    paid: int = 0
    waived: int = 0

    def owed(self) -> int:
        return self.amount - self.paid - self.waived


class Amortization:
    """Is a loan on one day. `k` is the running period, so that k instalments have fallen due."""

    def __init__(self, contract: Contract, agreed: list[Step]) -> None:
        self.c, self.day, self.k = contract, contract.start, 0
        # These are the new terms that were booked before their day.
        self.agreed = agreed
        # Interest after the last due day has rows of its own.
        self.rows = [Instalment() for _ in range(contract.count + 1)]
        self.principal, self.rate = contract.principal, contract.rate(self.day)
        # A fee has its kind, and its due day or the number of its step.
        self.charges: dict[tuple, Fee] = {}
        # A new rate sizes the instalments for this debt, with which the running period began.
        self.basis = self.principal, 0, 0
        self.sizes = contract.sizes(0, self.basis, self.day)
        self.accrued, self.earned = Fraction(0), 0
        # Deferred interest, less what is waived, comes on top of an instalment that is not equal.
        self.deferred = 0
        # The penalty is that of the running spell of arrears. It and the suspended interest are exact.
        self.penalty, self.suspense = Fraction(0), {"fees": 0, "interest": 0}

    def fees_of(self, kinds: tuple) -> list[Fee]:
        return [fee for (kind, _), fee in self.charges.items() if kind in kinds]

    @property
    def fees(self) -> int:
        return sum(fee.owed() for fee in self.charges.values())

    def late_charges(self) -> int:
        return sum(fee.owed() for fee in self.fees_of(LATE_CHARGES))

    def urgent(self) -> int:
        return self.due("interest") + self.due("principal") + self.fees - self.late_charges()

    def charge(self, name: tuple, amount: int) -> None:
        if amount:
            self.charges.setdefault(name, Fee()).amount += amount

    def shares(self, amount: int) -> dict[tuple, int]:
        """Says which fees a waiver is for."""
        names = sorted(self.charges, key=lambda name: FEES.index(name[0]))
        left, shares = min(amount, self.fees), {}
        for name in [name for name in names if self.charges[name].owed() == left][:1] or names:
            shares[name] = min(left, self.charges[name].owed())
            left -= shares[name]
        return shares

    def waive_fees(self, shares: dict[tuple, int]) -> None:
        freed = 0
        for name in shares.keys() & self.charges.keys():
            fee = self.charges[name]
            fee.waived = min(fee.amount, fee.waived + shares[name])
            freed, fee.paid = freed - min(0, fee.owed()), fee.paid + min(0, fee.owed())
        if freed:
            self.pay(freed)

    def reclaim_late_charges(self) -> None:
        """Gives instalments that are unpaid at the end of a day what has gone to late charges."""
        for row in self.unpaid():
            for debt in (debt for debt in self.c.order if debt != "fees"):
                for fee in reversed(self.fees_of(LATE_CHARGES)):
                    amount = min(fee.paid, row.lacks(debt))
                    fee.paid, row.paid[debt] = fee.paid - amount, row.paid[debt] + amount
                    self.principal -= amount if debt == "principal" else 0
        self.release_suspense()

    def due(self, debt: str) -> int:
        return sum(row.lacks(debt) for row in self.rows[: self.k])

    def running(self) -> int:
        """Gives the interest up to today that no instalment has yet."""
        taken = sum(row.owes["interest"] for row in self.rows)
        return self.earned + self.c.rounded(self.accrued) - taken

    def payable(self) -> int:
        late = self.running() if self.k >= self.c.count else 0
        return self.fees + self.due("interest") + self.due("principal") + late

    def pay_off(self) -> int:
        return self.fees + self.due("interest") + self.running() + self.principal

    def days_past_due(self) -> int:
        return max(((self.day - row.day).days for row in self.unpaid()), default=0)

    def unpaid(self) -> list[Instalment]:
        return [row for row in self.rows[: self.k] if row.owes != row.paid]

    def overdue(self) -> list[Instalment]:
        return [row for row in self.unpaid() if row.day < self.day]

    def paid_ahead(self) -> dict[str, int]:
        coming = self.rows[self.k :]
        return {debt: sum(row.paid[debt] for row in coming) for debt in ("interest", "principal")}

    def accrues(self) -> bool:
        days = self.c.terms_on(self.c.product, self.day).get("nonAccrualDays")
        return days is None or self.days_past_due() < days

    def room(self, k: int) -> int:
        """Gives how much more instalment k, which is not due, can take."""
        c, paid = self.c, self.rows[k].paid
        if k < c.interest_only:
            return 0
        size = self.sizes[k] + (c.balloon if k == c.count - 1 else 0)
        return max(0, size - paid["principal"] - (paid["interest"] if c.is_annuity else 0))

    def lacks_only_principal(self, amount: int) -> bool:
        """Tells whether a partly paid instalment will lack this much, and all of it as principal."""
        c = self.c
        if c.early != "next" or not c.is_annuity or not amount or not self.paid_ahead()["principal"]:
            return False
        later = copy(self)
        later.rows = deepcopy(self.rows)
        for k in range(self.k, c.count - 1):
            days = (later.day + i * DAY for i in range((c.due(k) - later.day).days))
            later.accrued += self.principal * self.rate * sum(map(c.share, days))
            later.day = c.due(k)
            later.fall_due()
            row = later.rows[k]
            if row.owes != row.paid:
                waits = k >= c.interest_only and later.running() > 0 and not row.lacks("interest")
                return waits and amount <= row.lacks("principal")
        return False

    def open_ones(self) -> list[int]:
        c = self.c
        last = c.count - 1 if c.early == "next" else None
        return [k for k in range(self.k, c.count) if k < c.interest_only or k == last or self.room(k)]

    def advance_to(self, day: date) -> None:
        """Goes to the start of a day, before its collection."""
        while self.day < day:
            c = self.c
            if c.rate(self.day) != self.rate:
                is_lower, self.rate = c.rate(self.day) < self.rate, c.rate(self.day)
                if c.is_annuity and self.k < c.count:
                    self.resize(c.sizes(self.k, self.basis, self.day), min if is_lower else None)
            self.reclaim_late_charges()
            self.accrue()
            self.day += DAY
            if self.day == c.due(self.k):
                self.fall_due()
            for step in self.agreed:
                if step.day == self.day:
                    self.change(step)

    def resize(self, sizes: dict[int, int], pick: Callable | None) -> None:
        """With `pick`, each instalment but the last has its new size or its former one."""
        for k in list(sizes)[:-1] if pick else []:
            sizes[k] = pick(sizes[k], self.sizes.get(k, 0))
        self.sizes = sizes

    def accrue(self) -> None:
        c, share = self.c, self.c.share(self.day)
        if not self.due("principal"):
            self.penalty = Fraction(0)
        penalty_rate = percent(c.terms_on(c.product, self.day).get("penaltyRate", "0%"))
        interest = self.principal * self.rate * share
        penalty = self.due("principal") * penalty_rate * share
        charged = c.rounded(self.penalty + penalty) - c.rounded(self.penalty)
        self.charge(("penalty", self.rows[self.k - 1].day), charged)
        self.accrued += interest
        self.penalty += penalty
        if not self.accrues():
            self.suspense["interest"] += interest
            self.suspense["fees"] += charged

    def late_fees(self) -> dict[date, int]:
        """Gives the fees that today's work has to charge, by their instalments' due days."""
        terms = self.c.terms_on(self.c.product, max(self.c.start, self.day - DAY))
        fee = int(Fraction(terms.get("lateFee", 0)) * MINOR_UNITS)
        grace = terms.get("lateFeeDays", 0)
        late = (row for row in self.unpaid() if (self.day - row.day).days > grace)
        return {row.day: fee for row in late if fee and row.may_cost_fee}

    def charge_late_fee(self, due: date, fee: int) -> None:
        """Charges nothing if the instalment has since been paid for an earlier day."""
        for row in self.overdue():
            if row.day == due:
                self.charge(("late", due), fee)
                row.may_cost_fee = False

    def release_suspense(self) -> None:
        unpaid = {"fees": self.fees, "interest": self.due("interest") + self.running()}
        self.suspense = {debt: min(self.suspense[debt], unpaid[debt]) for debt in unpaid}

    def move_early_money(self, size: int) -> None:
        """Brings what is paid on the instalment that falls due as close to its size as can be."""
        row, later = self.rows[self.k], self.rows[self.k + 1 :]
        surplus = sum(row.paid.values()) > size
        for debt in DEBTS:
            for other in later[:1] if surplus else reversed(later):
                lack = size - sum(row.paid.values())
                amount = max(lack, -row.paid[debt]) if surplus else min(lack, other.paid[debt])
                for one, change in (row, amount), (other, -amount):
                    one.paid[debt] += change
                    one.owes[debt] += change

    def fall_due(self) -> None:
        c, k = self.c, self.k
        interest, left = self.running(), self.principal - self.due("principal")
        cost, is_equal = c.rounded(self.accrued), c.is_annuity and k >= c.interest_only
        size = self.sizes.get(k, 0) + (0 if is_equal else cost + self.deferred)
        if c.early == "next" and k < c.count - 1:
            self.move_early_money(size)
        self.earned += cost
        self.accrued = self.accrued % 1 if c.rounding == "carry" else Fraction(0)
        if k >= c.count:
            self.rows.append(Instalment())
        if not any(later > k for later in self.open_ones()):
            principal = left
        elif c.early == "last" and not is_equal:
            principal = min(left, self.room(k))
        else:
            room = max(0, size - sum(self.rows[k].paid.values()))
            waits = is_equal and interest > room and self.rows[k].paid["principal"]
            interest = 0 if waits else min(interest, room)
            principal = min(left, room - interest)
        self.rows[k].owes["interest"] += interest
        self.rows[k].owes["principal"] += principal
        self.rows[k].day, self.rows[k].may_cost_fee = self.day, k < c.count
        self.k, self.deferred = k + 1, 0
        self.basis = self.debt_not_due()

    def debt_not_due(self) -> Debt:
        """Supposes that nothing was paid early."""
        ahead = self.paid_ahead()
        left = self.principal - self.due("principal") + ahead["principal"]
        waiting = self.running() - self.c.rounded(self.accrued) + ahead["interest"]
        return left, waiting, self.accrued

    def change(self, step: Step) -> None:
        terms, c = step.terms, copy(self.c)
        self.c = c
        if terms["rate"] or terms["margin"]:
            c.prices = [*c.prices, (step.number, self.day, terms["rate"], terms["margin"])]
        if terms["pause_until"]:
            c.pauses = [*c.pauses, (self.day, date.fromisoformat(terms["pause_until"]))]
        if terms["arrears"]:
            self.defer_arrears(terms["arrears"] == "capitalise")
        if step.kind == "lowering repayment":
            self.plan_again(c.count - self.k, terms, False)
        elif any(terms[name] for name in ("count", "next_due", "holiday", "arrears")):
            keeps_ahead = not terms["count"] or c.early == "next"
            if not keeps_ahead:
                c.balloon = max(0, c.balloon - self.paid_ahead()["principal"])
            self.plan_again(int(terms["count"] or c.count - self.k), terms, keeps_ahead)

    def defer_arrears(self, capitalises: bool) -> None:
        for row in self.overdue():
            if capitalises:
                self.principal += row.lacks("interest")
                self.earned -= row.lacks("interest")
            row.owes = dict(row.paid)
        self.release_suspense()

    def covered(self) -> tuple[int, ...]:
        """Gives the coming equal instalments that are paid ahead in full."""
        c, ahead = self.c, sum(self.paid_ahead().values())
        if c.early != "next" or not c.is_annuity or self.k < c.interest_only:
            return ()
        sizes = [self.sizes[k] for k in range(self.k, c.count - 1)]
        return tuple(size for size, total in zip(sizes, accumulate(sizes)) if 0 < total <= ahead)

    def plan_again(self, left: int, terms: dict, keeps_ahead: bool) -> None:
        """Shares the principal that is not due among so many coming instalments."""
        c, left = self.c, max(1, left)
        number, interest_only = self.k + c.shift, min(c.interest_only - self.k, left - 1)
        if terms["next_due"]:
            c.periods, number = replace(c.periods, anchor=date.fromisoformat(terms["next_due"])), 0
        skipped, number = c.periods.due(number), number + int(terms["holiday"] or 0)
        if terms["without_interest"]:
            c.pauses = [*c.pauses, (skipped, c.periods.due(number) - DAY)]
        ahead = Instalment()
        ahead.owes, ahead.paid, ahead.day = self.paid_ahead(), self.paid_ahead(), self.day
        is_ahead = any(ahead.paid.values())
        kept = self.covered()[: left - 1] if keeps_ahead else ()
        fallen = self.rows[: self.k] + ([ahead] if is_ahead and not keeps_ahead else [])
        coming = [Instalment() for _ in range(left + 1)]
        for i, row in enumerate(self.rows[self.k :] if keeps_ahead else []):
            for debt in DEBTS:
                coming[min(i, left - 1)].paid[debt] += row.paid[debt]
                coming[min(i, left - 1)].owes[debt] += row.paid[debt]
        self.k, self.rows = len(fallen), fallen + coming
        if c.sized_over:
            c.sized_over += self.k + left - c.count
        c.count, c.interest_only, c.shift = self.k + left, self.k + interest_only, number - self.k
        c.first, c.planned_on, c.is_replanned = self.k, self.day, True
        self.basis = self.debt_not_due()
        self.deferred = self.basis[1]
        only_moves = keeps_ahead and not terms["count"] and (is_ahead or terms["holiday"])
        sizes = c.sizes(self.k, self.basis, max(c.start, self.day - DAY), kept)
        self.resize(sizes, max if only_moves else None)

    def waive_interest(self, amount: int) -> None:
        self.earned -= amount
        for row in self.unpaid():
            waived = min(amount, row.lacks("interest"))
            row.owes["interest"] -= waived
            amount -= waived
        self.deferred = max(self.deferred - amount, -self.c.rounded(self.accrued))
        self.basis = self.basis[0], self.basis[1] - amount, self.basis[2]

    def apply(self, step: Step) -> None:
        self.advance_to(step.day)
        if step.kind in PAYMENTS:
            step.split = self.pay(step.amount)
        if step.kind in ("change", "lowering repayment"):
            self.change(step)
        elif step.kind == "fee":
            self.charge(("fee", step.number), step.amount)
        elif step.kind == "late fee":
            self.charge_late_fee(step.terms["due"], step.amount)
        elif step.kind == "waiver of fees":
            self.waive_fees(step.terms["shares"])
        elif step.kind == "waiver of interest":
            self.waive_interest(min(step.amount, self.due("interest") + self.running()))
        self.release_suspense()

    def pay(self, money: int) -> dict[str, int]:
        """Gives what the money has paid of fees, interest and principal."""
        c, split = self.c, {"fees": 0, "interest": 0, "principal": 0}

        def take(debt, most):
            amount = min(most, money - sum(split.values()))
            split[debt] += amount
            self.principal -= amount if debt == "principal" else 0
            return amount

        def pay_fees(kinds):
            for fee in self.fees_of(kinds):
                fee.paid += take("fees", fee.owed())

        def fill(row, most, is_early):
            for debt in (debt for debt in c.order if debt != "fees"):
                amount = take(debt, most[debt])
                row.paid[debt] += amount
                row.owes[debt] += amount if is_early else 0

        if c.order[0] == "fees":
            pay_fees(("fee",))
        for row in self.rows[: self.k]:
            fill(row, {debt: row.lacks(debt) for debt in row.owes}, False)
        pay_fees(("fee",))
        pay_fees(FEES)
        ahead, waits = self.open_ones(), self.lacks_only_principal(money - sum(split.values()))
        for k in ahead if c.early == "next" else reversed(ahead):
            interest, room = self.running() if k == ahead[0] and not waits else 0, self.room(k)
            if c.is_annuity and k >= c.interest_only:
                room = max(0, room - interest)
            fill(self.rows[k], {"interest": interest, "principal": min(room, self.principal)}, True)
        rest = {"interest": self.running(), "principal": self.principal}
        fill(self.rows[(ahead or [self.k])[-1 if c.early == "next" else 0]], rest, True)
        return split

    def schedule(self) -> list[Instalment]:
        """Supposes that what is overdue is paid today, and all else on its due day."""
        ahead = self.finished()[0]
        return ahead.rows[: ahead.c.count]

    def finished(self) -> tuple["Amortization", list[tuple[date, int]]]:
        """Gives the amortization at its end, and what is asked for on each coming due day."""
        ahead, asked = copy(self), []
        ahead.rows, ahead.suspense, ahead.charges = deepcopy((self.rows, self.suspense, self.charges))
        while ahead.k < ahead.c.count:
            ahead.pay(ahead.payable())
            ahead.advance_to(ahead.c.due(ahead.k))
            if lack := ahead.due("interest") + ahead.due("principal"):
                asked.append((ahead.day, lack))
        return ahead, asked


class Loan:
    """Keeps the steps that stand, and works the loan out anew when the past changes."""

    def __init__(self, contract: Contract) -> None:
        self.c, self.steps, self.agreed, self.claim = contract, [], [], None
        self.replay, self.numbers = Amortization(contract, self.agreed), count()

    def worked_out(self, day: date) -> Amortization:
        replay = Amortization(self.c, self.agreed)
        for step in sorted(self.steps, key=lambda step: step.day):
            if step.day <= day:
                replay.apply(step)
        replay.advance_to(day)
        return replay

    def add(self, kind: str, day: date, amount: int, terms: dict) -> None:
        step, today = Step(kind, day, amount, next(self.numbers), terms), self.replay.day
        (self.agreed if day > today else self.steps).append(step)
        if day == today:
            self.replay.apply(step)
        elif day < today:
            self.replay = self.worked_out(today)

    def takes_terms(self, day: date, terms: dict) -> bool:
        c, today = self.replay.c, self.replay.day
        if not self.replay.pay_off() or day > max(c.due(c.count - 1) - DAY, today):
            return False
        return not terms["arrears"] or bool(self.worked_out(day).overdue())

    def reverse_newest(self, *kinds: str) -> int:
        at = max((i for i, step in enumerate(self.steps) if step.kind in kinds), default=None)
        amount = 0 if at is None else self.steps.pop(at).amount
        self.replay = self.worked_out(self.replay.day)
        return amount

    def part_of_total(self) -> Fraction:
        """Gives today's interest for the totals, which keep the periods of the agreement."""
        replay, day = self.replay, self.replay.day
        if replay.c.is_paused(day) or not replay.accrues():
            return Fraction(0)
        return replay.principal * replay.c.rate(day) * self.c.share_in_totals(day)

    def taken(self) -> int:
        return sum(sum(step.split.values()) for step in self.steps)


class Borrower:
    def __init__(self, name: str, contracts: list[Contract]) -> None:
        self.name, self.came_in = name, 0
        self.loans = {contract.row["loan"]: Loan(contract) for contract in contracts}
        self.start = contracts[0].start

    def live(self) -> list[Loan]:
        return [loan for loan in self.loans.values() if loan.claim is None]

    def current(self) -> int:
        return self.came_in - sum(loan.taken() for loan in self.loans.values())

    def begin(self, day: date) -> None:
        # What has come during a due day is on time.
        timely = {}
        for loan in self.live():
            replay = loan.replay
            if self.current() > 0 and any(row.day == replay.day for row in replay.unpaid()):
                timely[loan] = self.collect(loan, replay.payable() - replay.late_charges())
        for loan in self.live():
            loan.replay.advance_to(day)
        for loan in self.live():
            if amount := timely.get(loan, 0) + self.collect(loan, self.collectable(loan.replay)):
                print(f"collection,{loan.c.name},{day},{amount}")

    def collectable(self, own: Amortization) -> int:
        """Beside another loan, late charges get only what the instalments leave."""
        replays = [loan.replay for loan in self.live()]
        has_other = any(one is not own and one.pay_off() > one.late_charges() for one in replays)
        if not own.late_charges() or not has_other or self.current() == own.payable():
            return own.payable()
        left, later = self.current(), []
        for replay in replays:
            asked = replay.finished()[1]
            left -= replay.urgent() + sum(lack for _, lack in asked[:1])
            later += asked[1:]
        for _, lack in sorted(later, key=lambda one: one[0]):
            if lack > left:
                break
            left -= lack
        return min(own.payable(), own.urgent() + max(0, left))

    def collect(self, loan: Loan, wanted: int) -> int:
        day, amount = loan.replay.day, wanted and min(wanted, self.current())
        if amount:
            loan.add("collection", day, amount, {})
        for due, fee in loan.replay.late_fees().items():
            loan.add("late fee", day, fee, {"due": due})
        return amount

    def take(self, event: dict, day: date) -> None:
        kind, amount, loan = event["kind"], int(event["amount"]), self.loans.get(event["loan"])
        counts_from = date.fromisoformat(event["counts_from"])
        if kind == "salary":
            self.came_in += amount
        elif kind == "draw":
            is_late = any(one.replay.days_past_due() for one in self.live())
            if is_late or any(one.claim for one in self.loans.values()):
                print(f"refused,{self.name},{day}")
        elif kind == "change" and not loan.takes_terms(counts_from, event):
            print(f"unchanged,{loan.c.name},{day}")
        elif kind == "waiver of fees":
            loan.add(kind, counts_from, amount, {"shares": loan.replay.shares(amount)})
        elif kind in ("fee", "change", "waiver of interest"):
            loan.add(kind, counts_from, amount, event)
        elif kind == "repayment" and loan.claim is not None:
            recovered = min(amount, loan.claim)
            loan.claim -= recovered
            self.came_in += amount - recovered
        elif kind in PAYMENTS:
            self.came_in += amount
            loan.add(kind, counts_from, amount, event)
        elif kind == "bounce":
            self.came_in -= loan.reverse_newest("repayment", "lowering repayment")
        elif kind == "recall":
            loan.reverse_newest("collection")
        elif kind == "write-off":
            loan.claim = loan.replay.pay_off()
            print(f"write-off,{loan.c.name},{day},{loan.claim}")
        elif kind == "undo":
            loan.claim = None
            loan.replay.advance_to(day)

    def tell(self) -> None:
        print(f"current,{self.name},{self.current()}")
        for loan in self.loans.values():
            name, replay = loan.c.name, loan.replay
            for step in (step for step in loan.steps if step.kind in PAYMENTS):
                print("payment", name, step.day, step.amount, *step.split.values(), sep=",")
            if loan.claim is not None:
                print(f"claim,{name},{loan.claim}")
                continue
            owed = replay.fees, replay.due("interest"), replay.principal, replay.pay_off()
            suspense = sum(loan.c.rounded(exact) for exact in replay.suspense.values())
            print("loan", name, *owed, replay.days_past_due(), suspense, sep=",")
            for row in replay.schedule():
                print("instalment", name, row.day, *row.owes.values(), sep=",")


def work_out(
    rows: list[dict], events: list[dict], terms_on: Callable, last_day: date, earned: dict
) -> None:
    """Prints each borrower's lines, and adds the interest on the principal as booked to `earned`."""
    contracts, by_day = {}, {}
    for row in rows:
        contracts.setdefault(row["borrower"], []).append(Contract(row, terms_on))
    for event in events:
        by_day.setdefault((event["borrower"], event["day"]), []).append(event)
    for name, own in contracts.items():
        borrower = Borrower(name, own)
        for day in (borrower.start + i * DAY for i in count()):
            borrower.begin(day)
            if day > last_day:
                break
            for event in by_day.get((name, day.isoformat()), []):
                borrower.take(event, day)
            for loan in borrower.live():
                earned[loan.c.product, day] += loan.part_of_total()
        borrower.tell()
