"""Opens a loan, draws 360,000 cents with a note, and repays each amount that stdin names."""

import secrets
import sys
import time
from contextlib import closing

from cluster import Cluster
from evenkeel.v1 import bank_pb2 as pb
from evenkeel.v1.bank_pb2_grpc import BankStub
from evenkeel.v1.ledger_pb2 import Note

LEDGER = 7001


def order_id():
    """An id has 48 bits of milliseconds, and then 80 random bits."""
    return str(time.time_ns() // 1_000_000 << 80 | secrets.randbits(80))


def outcome(answer):
    if answer.status == pb.BANK_STATUS_CREATED:
        return "booked"
    if answer.status == pb.BANK_STATUS_EXISTS:
        return "booked by an earlier try"
    return f"refused, {pb.BankStatus.Name(answer.status)}"


def main():
    if len(sys.argv) != 2:
        sys.exit("usage: lend.py HOST:PORT,HOST:PORT,...")
    with closing(Cluster(sys.argv[1].split(","), BankStub)) as bank:
        loan = {"ledger": LEDGER, "borrower": str(1 + secrets.randbits(63))}
        opened = bank.call("OpenLoan", pb.OpenLoanRequest(**loan, product=1, limit="500000"))
        if opened.status not in (pb.BANK_STATUS_CREATED, pb.BANK_STATUS_EXISTS):
            sys.exit(f"loan refused: {opened.message}")
        print(f"borrower {loan['borrower']}")

        # Each id is made once, before the first try, so that no retry can book twice.
        note = Note(reference="INV-1042", text="Delivery van")
        draw = pb.DrawRequest(**loan, id=order_id(), amount="360000", note=note)
        print(f"draw 360000: {outcome(bank.call('Draw', draw))}", flush=True)
        for cents in (word for line in sys.stdin for word in line.split()):
            repaid = bank.call("Repay", pb.RepayRequest(**loan, id=order_id(), amount=cents))
            owed = bank.call("GetLoan", pb.GetLoanRequest(**loan)).loan.owed
            print(f"repay {cents}: {outcome(repaid)}; owes {owed}", flush=True)


if __name__ == "__main__":
    main()
