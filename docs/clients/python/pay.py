"""Opens a wallet with 10,000 cents, and pays from it each amount that stdin names."""

import os
import sys
import time
from contextlib import closing

from cluster import Cluster
from evenkeel.v1 import ledger_pb2 as pb
from evenkeel.v1.ledger_pb2_grpc import LedgerStub

EUR = 978


def account_id():
    """Random high bits spread accounts over the units."""
    return os.urandom(16)


def transfer_id():
    """An id has 48 bits of milliseconds, and then 80 random bits."""
    return (time.time_ns() // 1_000_000).to_bytes(6, "big") + os.urandom(10)


def open_account(cluster, flags):
    account = pb.Account(id=account_id(), ledger=EUR, code=1, flags=flags)
    (result,) = cluster.call("CreateAccounts", pb.CreateAccountsRequest(accounts=[account])).results
    if result.status not in (pb.ACCOUNT_STATUS_CREATED, pb.ACCOUNT_STATUS_EXISTS):
        sys.exit(f"account refused: {pb.AccountStatus.Name(result.status)}")
    return account.id


def book(cluster, debit, credit, cents):
    # The id is made once, before the first try, so that no retry can book twice.
    transfer = pb.Transfer(
        id=transfer_id(),
        debit_account_id=debit,
        credit_account_id=credit,
        amount=cents.to_bytes(16, "big"),
        ledger=EUR,
        code=1,
    )
    request = pb.CreateTransfersRequest(transfers=[transfer])
    (result,) = cluster.call("CreateTransfers", request).results
    if result.status == pb.TRANSFER_STATUS_CREATED:
        return "booked"
    if result.status == pb.TRANSFER_STATUS_EXISTS:
        return "booked by an earlier try"
    return f"refused, {pb.TransferStatus.Name(result.status)}"


def balance(cluster, account):
    request = pb.GetAccountBalanceRequest(account_id=account)
    sums = cluster.call("GetAccountBalance", request).balances
    return int.from_bytes(sums.credits_posted, "big") - int.from_bytes(sums.debits_posted, "big")


def main():
    if len(sys.argv) != 2:
        sys.exit("usage: pay.py HOST:PORT,HOST:PORT,...")
    with closing(Cluster(sys.argv[1].split(","), LedgerStub)) as cluster:
        bank = open_account(cluster, pb.ACCOUNT_FLAG_NONE)
        wallet = open_account(cluster, pb.ACCOUNT_FLAG_DEBITS_MUST_NOT_EXCEED_CREDITS)
        print(f"wallet 0x{wallet.hex()}")
        print(f"deposit 10000: {book(cluster, bank, wallet, 10_000)}", flush=True)
        for word in (word for line in sys.stdin for word in line.split()):
            if not word.isdecimal() or int(word).bit_length() > 128:
                sys.exit(f"{word} is no amount: give whole cents, such as 2500")
            outcome = book(cluster, wallet, bank, int(word))
            print(f"pay {word}: {outcome}; balance {balance(cluster, wallet)}", flush=True)


if __name__ == "__main__":
    main()
