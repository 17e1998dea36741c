"""Works out the instalment loans of `evenkeel bank demo` day by day, for interest.py.

This follows docs/develop/loans.md with exact fractions. It is told what the borrowers did and which
money came in, and decides every collection and refusal by itself. It prints these lines:

    collection,BORROWER,LOAN,DAY,AMOUNT
    refused,BORROWER,DAY
    write-off,BORROWER,LOAN,DAY,AMOUNT

and for the morning after the last day:

    current,BORROWER,BALANCE
    payment,BORROWER,LOAN,DAY,AMOUNT,FEES,INTEREST,PRINCIPAL
    loan,BORROWER,LOAN,FEES,INTEREST,PRINCIPAL,PAY-OFF,DAYS PAST DUE
    instalment,BORROWER,LOAN,DUE DAY,INTEREST,PRINCIPAL
    claim,BORROWER,LOAN,AMOUNT
"""

import calendar
from copy import copy
from datetime import date, timedelta
from fractions import Fraction
from functools import lru_cache, partial
from itertools import count
from math import floor

DAY = timedelta(days=1)
YEAR_PARTS = 1_603_080
DEBTS = "principal", "interest"


def percent(text):
    return Fraction(text.rstrip("%")) / 100


def month_days(day):
    return calendar.monthrange(day.year, day.month)[1]


def thirties(convention, start, end):
    first, last = min(start.day, 30), end.day
    if last == 31 and (first == 30 or convention == "30E/360"):
        last = 30
    return 360 * (end.year - start.year) + 30 * (end.month - start.month) + last - first


class Contract:
    """Has what never changes. Periods and instalments are counted from 0."""

    def __init__(self, row, terms_on):
        self.name, self.product = f"{row['borrower']},{row['loan']}", int(row["product"])
        self.row, self.terms_on = row, terms_on
        self.start = date.fromisoformat(row["start"])
        for field in "principal count every interest_only balloon sized_over".split():
            setattr(self, field, int(row[field]))
        terms = terms_on(self.product, self.start)
        self.day_count, self.rounding = terms["dayCount"], terms["rounding"]
        self.order = terms.get("repayment", ["fees", "interest", "principal"])
        self.early = terms.get("early", "next")
        self.is_annuity = row["method"] == "equal-instalments"

    @lru_cache(maxsize=None)
    def due(self, k):
        if self.row["step"] == "days":
            return self.start + (k + 1) * self.every * DAY
        year, month = divmod(self.start.month - 1 + (k + 1) * self.every, 12)
        first = date(self.start.year + year, month + 1, 1)
        return first.replace(day=min(self.start.day, month_days(first)))

    def rate(self, day):
        if self.row["fixed_rate"]:
            return percent(self.row["fixed_rate"])
        return max(0, percent(self.terms_on(self.product, day)["rate"]) + percent(self.row["margin"]))

    def share(self, k, day):
        """Gives the part of a year from a day of period k to the next day."""
        began = self.due(k - 1)
        if self.day_count == "MONTH/12":
            return Fraction(self.every, 12 * (self.due(k) - began).days)
        if self.day_count.startswith("30"):
            before, after = (thirties(self.day_count, began, end) for end in (day, day + DAY))
            return Fraction(after - before, 360)
        year = (day + DAY if self.day_count == "ACT/ACT-END" else day).year
        days = {"ACT/360": 360, "ACT/365": 365}.get(self.day_count, 365 + calendar.isleap(year))
        return Fraction(1, days)

    def share_in_totals(self, k, day):
        """Rounds the share of the period so far down to whole parts, which only MONTH/12 needs."""
        share, before = self.share(k, day), (day - self.due(k - 1)).days
        parts = floor((before + 1) * share * YEAR_PARTS) - floor(before * share * YEAR_PARTS)
        return Fraction(parts, YEAR_PARTS)

    def factor(self, k, known):
        """Gives period k's interest on 1, if the rate of the day `known` holds from then on."""
        began, rate = self.due(k - 1), self.rate(known)
        days = (began + i * DAY for i in range((self.due(k) - began).days))
        return sum((self.rate(day) if day < known else rate) * self.share(k, day) for day in days)

    def rounded(self, exact):
        if self.rounding == "carry":
            return floor(exact)
        return round(exact) if self.rounding == "even" else floor(exact + Fraction(1, 2))

    def after(self, debt, factor, size):
        """Takes principal, interest that waits and carried interest through a period and its instalment."""
        left, waiting, carried = debt
        exact = left * factor + carried
        waiting += self.rounded(exact)
        left, waiting = max(0, left - max(0, size - waiting)), max(0, waiting - size)
        return left, waiting, exact % 1 if self.rounding == "carry" else 0

    def gap(self, debt, factors, size):
        """Gives by how much the last instalment, without the balloon, exceeds others of this size."""
        for factor in factors[:-1]:
            debt = self.after(debt, factor, size)
        return sum(self.after(debt, factors[-1], 0)[:2]) - self.balloon - size

    def equal_size(self, principal, factors):
        nearest = round if self.rounding == "even" else lambda x: floor(x + Fraction(1, 2))
        growth, annuity = 1, 0
        for factor in factors:
            growth, annuity = growth * (1 + factor), annuity * (1 + factor) + 1
        size = nearest(Fraction(principal * growth - self.balloon) / annuity)
        gap = partial(self.gap, (principal, 0, 0), factors)
        for _ in range(3 if self.is_annuity and not self.sized_over else 0):
            moved = size + nearest(Fraction(gap(size), len(factors)))
            if abs(gap(size)) <= len(factors) // 2 or abs(gap(moved)) >= abs(gap(size)):
                break
            size = moved
        return size

    def sizes(self, first, debt, known):
        """Gives the instalments from period `first` on, or with equal principal their principal."""
        for k in range(first, self.interest_only if self.is_annuity else 0):
            debt = *debt[:2], self.after(debt, self.factor(k, known), 0)[2]
        periods = range(max(first, self.interest_only), self.count)
        own = [self.factor(k, known) if self.is_annuity else 0 for k in periods]
        factors = own + own[-1:] * max(0, self.sized_over - self.count)
        size = self.equal_size(debt[0], factors)
        gap = self.gap(debt, own, size)
        if gap >= 0 if self.sized_over else abs(gap) * 20 <= size:
            return dict.fromkeys(periods, size)
        sizes = {}
        for i, k in enumerate(periods):
            while self.gap(debt, factors[i:], size) < 0 < size:
                size -= 1
            while self.gap(debt, factors[i:], size + 1) >= 0:
                size += 1
            sizes[k], debt = size, self.after(debt, factors[i], size)
        return sizes


class Instalment:
    def __init__(self):
        self.owes = {"interest": 0, "principal": 0}
        self.paid = {"interest": 0, "principal": 0}

    def lacks(self, debt):
        return self.owes[debt] - self.paid[debt]


class Course:
    """Is a loan on one day. `k` is the running period, so that k instalments have fallen due."""

    def __init__(self, contract):
        self.c, self.day, self.k = contract, contract.start, 0
        # Interest after the last due day has rows of its own.
        self.rows = [Instalment() for _ in range(contract.count + 1)]
        self.principal, self.fees, self.rate = contract.principal, 0, contract.rate(self.day)
        self.sizes = contract.sizes(0, (self.principal, 0, 0), self.day)
        self.accrued, self.carried, self.earned = Fraction(0), 0, 0

    def due(self, debt):
        return sum(row.lacks(debt) for row in self.rows[: self.k])

    def running(self):
        """Gives the interest up to today that no instalment has yet."""
        taken = sum(row.owes["interest"] for row in self.rows)
        return self.earned + self.c.rounded(self.accrued) - taken

    def payable(self):
        late = self.running() if self.k >= self.c.count else 0
        return self.fees + self.due("interest") + self.due("principal") + late

    def pay_off(self):
        return self.fees + self.due("interest") + self.running() + self.principal

    def days_past_due(self):
        unpaid = (k for k, row in enumerate(self.rows[: self.k]) if row.owes != row.paid)
        return max(((self.day - self.c.due(k)).days for k in unpaid), default=0)

    def room(self, k):
        """Gives how much more instalment k, which is not due, can take."""
        c, paid = self.c, self.rows[k].paid
        if k < c.interest_only:
            return 0
        size = self.sizes[k] + (c.balloon if k == c.count - 1 else 0)
        return max(0, size - paid["principal"] - (paid["interest"] if c.is_annuity else 0))

    def open_ones(self):
        c = self.c
        last = c.count - 1 if c.early == "next" else None
        return [k for k in range(self.k, c.count) if k < c.interest_only or k == last or self.room(k)]

    def advance_to(self, day):
        c = self.c
        while self.day < day:
            if c.rate(self.day) != self.rate:
                self.rate = c.rate(self.day)
                if c.is_annuity and self.k < c.count:
                    fallen = {d: sum(row.owes[d] for row in self.rows[: self.k]) for d in DEBTS}
                    left, waiting = c.principal - fallen["principal"], self.earned - fallen["interest"]
                    self.sizes = c.sizes(self.k, (left, waiting, self.carried), self.day)
            self.accrued += self.principal * self.rate * c.share(self.k, self.day)
            self.day += DAY
            if self.day == c.due(self.k):
                self.fall_due()

    def move_early_money(self, size):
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

    def fall_due(self):
        c, k = self.c, self.k
        interest, left = self.running(), self.principal - self.due("principal")
        cost, is_equal = c.rounded(self.accrued), c.is_annuity and k >= c.interest_only
        size = self.sizes.get(k, 0) + (0 if is_equal else cost)
        if c.early == "next" and k < c.count - 1:
            self.move_early_money(size)
        self.earned += cost
        self.accrued = self.carried = self.accrued % 1 if c.rounding == "carry" else Fraction(0)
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
        self.k += 1

    def pay(self, money):
        """Gives what the money has paid of fees, interest and principal."""
        c, split = self.c, {"fees": 0, "interest": 0, "principal": 0}

        def take(debt, most):
            amount = min(most, money - sum(split.values()))
            split[debt] += amount
            if debt != "interest":
                setattr(self, debt, getattr(self, debt) - amount)
            return amount

        def fill(row, most, is_early):
            for debt in (debt for debt in c.order if debt != "fees"):
                amount = take(debt, most[debt])
                row.paid[debt] += amount
                row.owes[debt] += amount if is_early else 0

        if c.order[0] == "fees":
            take("fees", self.fees)
        for row in self.rows[: self.k]:
            fill(row, {debt: row.lacks(debt) for debt in row.owes}, False)
        take("fees", self.fees)
        ahead = self.open_ones()
        for k in ahead if c.early == "next" else reversed(ahead):
            interest, room = self.running() if k == ahead[0] else 0, self.room(k)
            if c.is_annuity and k >= c.interest_only:
                room = max(0, room - interest)
            fill(self.rows[k], {"interest": interest, "principal": min(room, self.principal)}, True)
        rest = {"interest": self.running(), "principal": self.principal}
        fill(self.rows[(ahead or [self.k])[-1 if c.early == "next" else 0]], rest, True)
        return split

    def schedule(self):
        """Supposes that what is overdue is paid today, and all else on its due day."""
        ahead = copy(self)
        ahead.rows = [Instalment() for _ in self.rows]
        for row, twin in zip(self.rows, ahead.rows):
            twin.owes, twin.paid = dict(row.owes), dict(row.paid)
        for k in range(self.k, self.c.count):
            ahead.pay(ahead.payable())
            ahead.advance_to(self.c.due(k))
        return ahead.rows[: self.c.count]


class Loan:
    """Keeps the payments and fees that stand, and works the loan out anew when the past changes."""

    def __init__(self, contract):
        self.c, self.course, self.steps, self.claim = contract, Course(contract), [], None

    def apply(self, step):
        self.course.advance_to(step["day"])
        if step["kind"] == "fee":
            self.course.fees += step["amount"]
        step["split"] = {} if step["kind"] == "fee" else self.course.pay(step["amount"])

    def replay(self):
        today, self.course = self.course.day, Course(self.c)
        for step in sorted(self.steps, key=lambda step: step["day"]):
            self.apply(step)
        self.course.advance_to(today)

    def add(self, kind, day, amount):
        self.steps.append({"kind": kind, "day": day, "amount": amount})
        self.apply(self.steps[-1]) if day == self.course.day else self.replay()

    def reverse_newest(self, kind):
        at = max((i for i, step in enumerate(self.steps) if step["kind"] == kind), default=None)
        amount = 0 if at is None else self.steps.pop(at)["amount"]
        self.replay()
        return amount

    def taken(self):
        return sum(sum(step["split"].values()) for step in self.steps)


class Borrower:
    def __init__(self, name, contracts):
        self.name, self.came_in = name, 0
        self.loans = {contract.row["loan"]: Loan(contract) for contract in contracts}
        self.start = contracts[0].start

    def live(self):
        return [loan for loan in self.loans.values() if loan.claim is None]

    def current(self):
        return self.came_in - sum(loan.taken() for loan in self.loans.values())

    def begin(self, day):
        for loan in self.live():
            loan.course.advance_to(day)
            payable = loan.course.payable()
            amount = payable and min(payable, self.current())
            if amount:
                loan.add("collection", day, amount)
                print(f"collection,{loan.c.name},{day},{amount}")

    def take(self, event, day):
        kind, amount, loan = event["kind"], int(event["amount"]), self.loans.get(event["loan"])
        if kind == "salary":
            self.came_in += amount
        elif kind == "draw":
            is_late = any(one.course.days_past_due() for one in self.live())
            if is_late or any(one.claim for one in self.loans.values()):
                print(f"refused,{self.name},{day}")
        elif kind == "fee":
            loan.add(kind, day, amount)
        elif kind == "repayment" and loan.claim is not None:
            recovered = min(amount, loan.claim)
            loan.claim -= recovered
            self.came_in += amount - recovered
        elif kind == "repayment":
            self.came_in += amount
            loan.add(kind, date.fromisoformat(event["counts_from"]), amount)
        elif kind == "bounce":
            self.came_in -= loan.reverse_newest("repayment")
        elif kind == "recall":
            loan.reverse_newest("collection")
        elif kind == "write-off":
            loan.claim = loan.course.pay_off()
            print(f"write-off,{loan.c.name},{day},{loan.claim}")

    def tell(self):
        print(f"current,{self.name},{self.current()}")
        for loan in self.loans.values():
            name, course = loan.c.name, loan.course
            for step in (step for step in loan.steps if step["kind"] != "fee"):
                print("payment", name, step["day"], step["amount"], *step["split"].values(), sep=",")
            if loan.claim is not None:
                print(f"claim,{name},{loan.claim}")
                continue
            owed = course.fees, course.due("interest"), course.principal, course.pay_off()
            print("loan", name, *owed, course.days_past_due(), sep=",")
            for k, row in enumerate(course.schedule()):
                print("instalment", name, loan.c.due(k), *row.owes.values(), sep=",")


def work_out(rows, events, terms_on, last_day, earned):
    """Prints each borrower's lines, and adds the interest on the principal as booked to `earned`."""
    contracts, deeds = {}, {}
    for row in rows:
        contracts.setdefault(row["borrower"], []).append(Contract(row, terms_on))
    for event in events:
        deeds.setdefault((event["borrower"], event["day"]), []).append(event)
    for name, own in contracts.items():
        borrower = Borrower(name, own)
        for day in (borrower.start + i * DAY for i in count()):
            borrower.begin(day)
            if day > last_day:
                break
            for event in deeds.get((name, day.isoformat()), []):
                borrower.take(event, day)
            for course in (loan.course for loan in borrower.live()):
                share = course.c.share_in_totals(course.k, day)
                earned[course.c.product, day] += course.principal * course.c.rate(day) * share
        borrower.tell()
