"""Tells what a server lets each kind of caller do.

Usage: python-names.py HOST:PORT, in a folder with the stubs, the credentials, and the channels of
docs/develop/stubs.md as channels.py.
"""

import os
import sys
import time

import grpc

sys.path.insert(0, ".")
from channels import by_certificate, by_token, read  # noqa: E402
from evenkeel.v1 import access_pb2, access_pb2_grpc, ledger_pb2, ledger_pb2_grpc  # noqa: E402

TIMEOUT_S = 30
PAYER, SHOP = b"\1", b"\2"
TRANSFER_ID = os.urandom(16)


def name(channel):
    return access_pb2_grpc.AccessStub(channel).WhoAmI(access_pb2.WhoAmIRequest(), TIMEOUT_S).name


def book(channel):
    ledger = ledger_pb2_grpc.LedgerStub(channel)
    accounts = [dict(id=id, ledger=978, code=1000) for id in (PAYER, SHOP)]
    ledger.CreateAccounts(ledger_pb2.CreateAccountsRequest(accounts=accounts), TIMEOUT_S)
    sides = dict(debit_account_id=PAYER, credit_account_id=SHOP)
    transfer = dict(id=TRANSFER_ID, amount=b"\5", ledger=978, code=1, **sides)
    ledger.CreateTransfers(ledger_pb2.CreateTransfersRequest(transfers=[transfer]), TIMEOUT_S)
    return "OK"


def balance(channel):
    request = ledger_pb2.LookupAccountsRequest(ids=[SHOP])
    (shop,) = ledger_pb2_grpc.LedgerStub(channel).LookupAccounts(request, TIMEOUT_S).accounts
    return int.from_bytes(shop.credits_posted, "big")


def outcome(ask, channel):
    for _ in range(20):
        try:
            return ask(channel)
        except grpc.RpcError as error:
            if error.code() != grpc.StatusCode.UNAVAILABLE:
                return error.code().name
            last = error.details()
            time.sleep(0.5)
    return last


address = sys.argv[1]
for one in by_certificate(address), by_token(address):
    print(f"{outcome(name, one)} books {outcome(book, one)}, reads {outcome(balance, one)}")
nameless = grpc.secure_channel(address, grpc.ssl_channel_credentials(read("certs/ca.crt")))
plain = grpc.insecure_channel(address)
print(f"without a name {outcome(balance, nameless)}, in plaintext {outcome(balance, plain)}")
