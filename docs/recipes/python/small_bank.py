"""A month of a small bank. Start `evenkeel up`, and then: python3 small_bank.py"""

from datetime import date, timedelta
from pathlib import Path

import cards
import garnishment
import payments
import recurring
from ledger import Refused, call, spread_id

LEDGER = 7100
NOSTRO, NETWORK, FEES = spread_id(71_001), spread_id(71_002), spread_id(71_003)
IBANS = {"1": "DE89370400440532013000", "2": "DE02120300000000202051", "3": "DE02500105170137075030"}


def bank(method, **request):
    answer = call(f"Bank/{method}", ledger=LEDGER, **request)
    if answer["status"] not in ("ok", "created", "exists"):
        raise Refused(answer["message"])
    return answer


def money(minor):
    return f"{'-' if int(minor) < 0 else ''}{abs(int(minor)) // 100:,}.{abs(int(minor)) % 100:02}"


def receive(number, account, amount, **note):
    payments.receive(f"00000000-0000-4000-8000-{number:012}", LEDGER, NOSTRO, account, amount, **note)


bank("OpenInstitution", file=Path(__file__).with_name("small-bank.json").read_text())
own = {NOSTRO: 1020, NETWORK: 2100, FEES: 4020}
accounts = [dict(id=id, ledger=LEDGER, code=code, flags=["spread"]) for id, code in own.items()]
call("Ledger/CreateAccounts", accounts=accounts)
saver, debtor, landlord = (bank("OpenAccount", customer=c, name=n)["accountId"] for c, n in IBANS.items())

for number in range(1, 33):
    day = date(2026, 1, 1) + timedelta(days=number - 1)
    if number == 1:
        receive(1, saver, 15_000_00, text="Savings from the old bank")
        receive(2, debtor, 194_41, text="Balance from the old bank")
        bank("OpenDeposit", customer="1", deposit=1, product=2, amount="1200000")
        bank("OpenLoan", borrower="3", product=1, limit="2000000")
        bank("Draw", borrower="3", id="1", amount="1000000")
    if number == 6:
        _, hold = cards.authorise("auth 1", LEDGER, debtor, NETWORK, 55_00, "Shoe shop")
        cards.present("clearing 1", hold, 49_99)
    if number == 12:
        garnishment.garnish("M 17/26", LEDGER, debtor, 1_500_00, "Order of the district court")
    if number == 15:
        receive(3, debtor, 1_800_00, text="Salary", partyName="Example Ltd")
        print("available after the salary:", money(bank("GetCustomer", customer="2")["available"]))
    if number >= 10:
        recurring.pay("Rent", "2026-01", LEDGER, debtor, landlord, 442_00)
    if number == 20:
        garnishment.pay_creditors("payout 1", debtor, {"M 17/26": NOSTRO})
    if number == 31:
        for account in (saver, debtor, landlord):
            recurring.charge_fee("2026-01", LEDGER, account, FEES, 4_90)
    bank("CloseDay", day=str(day))
    bank("WorkDays")

statement = bank("GetStatement", name=IBANS["2"], toDay="2026-01-31")
print(f"\nStatement of {statement['name']}")
for line in statement["lines"]:
    amounts = f"{money(line['amount']):>10} {money(line['balance']):>10}"
    print(f"{line['bookingDay']} {amounts}  {line['text'] or line['description']}".rstrip())

(posting,) = bank("GetDeposit", customer="1", deposit=1)["postings"]
print(f"\nSavings earned {money(posting['gross'])}, less {money(posting['tax'])} of tax")

journal = bank("GetReport", kind="journal", day="2026-01-31")["journal"]["lines"]
result = -sum(int(line["change"]) for line in journal if line["codeClass"] in ("income", "expense"))
report = bank("GetReport", kind="profit_and_loss", day="2026-01-31")["profitAndLoss"]
print(f"January: {money(result)} by the journal, {money(report['result'])} by the profit and loss account")
