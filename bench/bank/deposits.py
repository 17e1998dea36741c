"""Works out the deposits of `evenkeel bank demo` by fractions, as docs/reference/deposits.md states them.

A line is `posting,CUSTOMER,LAST DAY THAT IT COVERS,GROSS,TAX`, `payout,CUSTOMER,DAY,AMOUNT`, or
`savings,CUSTOMER,BALANCE` for a deposit that is still open.
"""

import calendar
from collections import defaultdict
from datetime import date
from fractions import Fraction
from math import floor

from instalments import DAY, percent

MONTHS = {"monthly": 1, "quarterly": 3, "yearly": 12}


def slices(terms, balance):
    """Gives the parts of a balance, each with its yearly rate."""
    tiers = [(0, terms["rate"])] + [(100 * int(t["above"]), t["rate"]) for t in terms.get("tiers", [])]
    if not terms.get("bands"):
        return [(balance, percent([rate for above, rate in tiers if above < balance or not above][-1]))]
    tops = [above for above, _ in tiers[1:]] + [balance]
    return [(max(0, min(balance, top) - above), percent(rate)) for (above, rate), top in zip(tiers, tops)]


def is_posting_day(terms, start, maturity, day):
    if terms["post"] == "maturity":
        return False
    anchor = start if maturity else date(start.year, 1, 1)
    months = 12 * (day.year - anchor.year) + day.month - anchor.month
    due = min(anchor.day, calendar.monthrange(day.year, day.month)[1])
    return day.day == due and months % MONTHS[terms["post"]] == 0


def live(events, terms_on, years, last_day, earned):
    customer, product = events[0]["customer"], int(events[0]["product"])
    start = date.fromisoformat(events[0]["day"])
    maturity = events[0]["maturity"] and date.fromisoformat(events[0]["maturity"])
    fixed = maturity and slices(terms_on(product, start), int(events[0]["amount"]))[0][1]
    by_day = {date.fromisoformat(event["day"]): event for event in events}
    balance, unposted, day = 0, defaultdict(Fraction), start
    while True:
        event = by_day.get(day, {"kind": "", "amount": 0})
        is_end = day == maturity or event["kind"] == "close"
        terms = terms_on(product, max(start, day - DAY))
        if is_end or is_posting_day(terms, start, maturity, day):
            gross, unposted = round(sum(unposted.values())), defaultdict(Fraction)
            tax = round(gross * percent(terms.get("tax", "0%")))
            tax += sum(floor(tax * percent(rate)) for rate in terms.get("surcharges", []))
            balance += 0 if terms.get("payOut") else gross - tax
            if gross:
                print(f"posting,{customer},{day - DAY},{gross},{tax}")
        if is_end:
            return print(f"payout,{customer},{day},{balance - int(event['amount'])}")
        if day > last_day:
            return print(f"savings,{customer},{balance}")
        balance += int(event["amount"])
        terms = terms_on(product, day)
        length = years(terms["dayCount"], day, day + DAY)
        for band, (amount, rate) in enumerate([(balance, fixed)] if maturity else slices(terms, balance)):
            earned[product, day] += amount * rate * length
            compounding = unposted[band] if terms.get("compound") == "daily" else 0
            unposted[band] += (amount + compounding) * rate * length
        day += DAY


def work_out_deposits(events, *rules):
    by_customer = defaultdict(list)
    for event in events:
        by_customer[event["customer"]].append(event)
    for own in by_customer.values():
        live(own, *rules)
