"""Books transfers of 1 from account 1 to account 2 until stdin ends, without any retry code.

Usage: service-config.py TARGET, in a folder with the stubs and with channel.py from stubs.md.
Prints "ready" once it has booked 100, and at the end the outcomes of all calls, as JSON.
"""

import collections
import itertools
import json
import os
import sys
import threading
import time

import grpc

sys.path.insert(0, os.getcwd())
from channel import connect
from evenkeel.v1 import ledger_pb2 as pb
from evenkeel.v1.ledger_pb2_grpc import LedgerStub

CALLERS = 12

ledger = LedgerStub(connect(sys.argv[1]))
ids = itertools.count(1)
outcomes = []
ended = threading.Event()


def book():
    while not ended.is_set():
        number = next(ids)
        transfer = pb.Transfer(
            id=number.to_bytes(16, "big"),
            debit_account_id=b"\1",
            credit_account_id=b"\2",
            amount=b"\1",
            ledger=978,
            code=1,
        )
        try:
            (result,) = ledger.CreateTransfers(pb.CreateTransfersRequest(transfers=[transfer])).results
            booked = result.status in (pb.TRANSFER_STATUS_CREATED, pb.TRANSFER_STATUS_EXISTS)
            outcomes.append("booked" if booked else pb.TransferStatus.Name(result.status))
        except grpc.RpcError as error:
            outcomes.append(f"{error.code().name}: {error.details()}")
        if number == 100:
            print("ready", flush=True)
        time.sleep(0.02)


threads = [threading.Thread(target=book, daemon=True) for _ in range(CALLERS)]
for thread in threads:
    thread.start()
sys.stdin.read()
ended.set()
for thread in threads:
    thread.join()
print(json.dumps(collections.Counter(outcomes)))
