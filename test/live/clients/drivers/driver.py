"""The driver for both Python clients. ../driver.ts describes what a driver does."""

import asyncio
import itertools
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from pathlib import Path

import evenkeel as ek
import grpc
from evenkeel.v1 import bank_pb2 as bank
from evenkeel.v1 import ledger_pb2 as pb

given = dict(one.split("=") for one in sys.argv[1:])
trace = ContextVar("trace", default=None)
is_blocking = "blocking" in given
is_loading = False
pause_s = int(given.get("pauseMs", 0)) / 1_000


def say(*words):
    sys.stdout.write(" ".join(str(one).lower() for one in words) + "\n")
    sys.stdout.flush()


files = [given.get(name) for name in ("ca", "cert", "key", "name")]
client = (ek.Client if is_blocking else ek.AsyncClient)(
    [one.split("+") if "+" in one else one for one in given["addresses"].split(",")],
    cluster_id=given.get("cluster"),
    timeout=int(given.get("timeoutMs", 60_000)) / 1_000,
    max_pending=int(given.get("maxPending", 65_536)),
    tls=ek.Tls(*files) if "ca" in given else None,
    token=Path(given["token"]).read_text if "token" in given else None,
    traceparent=trace.get,
    on_promotion=lambda one: say(0, one.cluster_id, one.former_cluster_id, one.resend_from),
)


def ask(method, *args):
    return asyncio.to_thread(method, *args) if is_blocking else method(*args)


async def take(rows, count=None):
    if is_blocking:
        return await asyncio.to_thread(lambda: list(itertools.islice(rows, count)))
    taken = []
    async for row in rows:
        taken.append(row)
        if len(taken) == count:
            break
    return taken


def payment(debit, credit, **more):
    accounts = {"debit_account_id": int(debit), "credit_account_id": int(credit)}
    return ek.Transfer(**{"id": ek.new_id(), "amount": 1, "ledger": 978, "code": 1, **accounts, **more})


def number(text):
    return float(text) if "." in text else int(text)


async def ping():
    return []


async def account(own):
    return [(await ask(client.create_accounts, [ek.Account(id=int(own), ledger=978, code=1)]))[0].status]


async def transfer(own, debit, credit, amount, ledger, flags, note_chars, traceparent):
    trace.set(traceparent)
    note = pb.Note(text="x" * int(note_chars)) if int(note_chars) else None
    more = {"id": number(own), "amount": number(amount), "ledger": int(ledger), "flags": int(flags)}
    result = await ask(client.transfer, payment(debit, credit, note=note, **more))
    return [result.ok, result.status]


async def decimal(text, scale):
    return [ek.amount(text, int(scale))]


async def chain(debit, credit, traceparent):
    trace.set(traceparent)
    both = [payment(debit, credit, flags=pb.TRANSFER_FLAG_LINKED), payment(credit, debit)]
    return [one.status for one in await ask(client.create_transfers, both)]


async def lookup(account_id, transfer_id):
    (own,) = await ask(client.lookup_accounts, [int(account_id)])
    (found,) = await ask(client.lookup_transfers, [int(transfer_id)])
    return [own.debits_posted, found.amount, found.credit_account_id]


async def pages(account_id):
    own = pb.GetAccountTransfersRequest(account_id=ek.to_bytes(int(account_id)), balances=True, limit=7)
    rows = await take(client.account_transfers(own))
    transfers = await take(client.query_transfers(pb.QueryTransfersRequest(ledger=978, limit=7)))
    accounts = await take(client.query_accounts(pb.QueryAccountsRequest(ledger=978, limit=3)))
    return [len(rows), rows[-1].balances.debits_posted, len(transfers), len(accounts)]


async def watch(unit, count):
    messages = client.watch(pb.WatchEventsRequest(unit=int(unit)))
    events = (
        (event for message in messages for event in message.events)
        if is_blocking
        else (event async for message in messages for event in message.events)
    )
    return [event.timestamp for event in await take(events, int(count))]


async def open(ledger, customer):
    request = bank.OpenAccountRequest(ledger=int(ledger), customer=customer)
    answer = await ask(client.call, request, bank.OpenAccountResponse)
    return [bank.BankStatus.Name(answer.status).removeprefix("BANK_STATUS_")]


async def load(callers, *accounts):
    global is_loading
    is_loading, outcomes = True, []

    def transfers(caller):
        step, last = 1 + caller % (len(accounts) - 1), 0
        for n in itertools.takewhile(lambda _: is_loading, itertools.count(caller)):
            one = payment(accounts[n % len(accounts)], accounts[(n + step) % len(accounts)])
            begun = time.monotonic()
            yield one, lambda why: outcomes.append((why or one.id <= last and "descending", time.monotonic() - begun))
            last = one.id

    def by_thread(caller):
        for one, tell in transfers(caller):
            try:
                result = client.transfer(one)
                tell(not result.ok and result.status)
            except ek.EvenkeelError as error:
                tell(error.code)
            if pause_s:
                time.sleep(pause_s)

    async def by_task(caller):
        for one, tell in transfers(caller):
            try:
                result = await book(one)
                tell(not result.ok and result.status)
            except ek.EvenkeelError as error:
                tell(error.code)
            if pause_s:
                await asyncio.sleep(pause_s)

    book = client.transfer
    if "plain" in given:
        channel = grpc.aio.insecure_channel(given["addresses"].split(",")[0])
        codec = pb.CreateTransfersRequest.SerializeToString, pb.CreateTransfersResponse.FromString
        create = channel.unary_unary("/evenkeel.v1.Ledger/CreateTransfers", *codec)

        async def book(one):
            return ek.Result.of((await create(pb.CreateTransfersRequest(transfers=[one.to_message()]))).results[0])

    each = (lambda i: asyncio.to_thread(by_thread, i)) if is_blocking else by_task
    await asyncio.gather(*map(each, range(int(callers))))
    failed = [why for why, _ in outcomes if why]
    slowest_ms = round(1_000 * max(took for _, took in outcomes))
    return [len(outcomes) - len(failed), len(failed), slowest_ms, ["-", *failed][-1]]


async def stop():
    global is_loading
    is_loading = False
    return []


async def close():
    await ask(client.close)
    return []


async def run(line):
    line_number, name, *args = line.split()
    try:
        say(line_number, *await globals()[name](*args))
    except ek.EvenkeelError as error:
        assert isinstance(error, ek.OutcomeUnknownError) == (error.code == "outcome_unknown")
        say(line_number, "error", error.code, error.server_code)


async def main():
    loop, lines = asyncio.get_running_loop(), asyncio.StreamReader()
    loop.set_default_executor(ThreadPoolExecutor(400))
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with asyncio.TaskGroup() as tasks:
        async for line in lines:
            tasks.create_task(run(line.decode()))
    await close()


asyncio.run(main())
