"""Calls Evenkeel over HTTP. The recipes need nothing but this file and Python 3.9."""

import hashlib
import json
import os
import time
import urllib.error
import urllib.request
import uuid

URL = os.environ.get("EVENKEEL_URL", "http://127.0.0.1:7421")
ATTEMPTS = 8


class Refused(Exception):
    pass


def call(method, **request):
    """Sends the same request again while its outcome is unknown. `method` is such as `Bank/Draw`."""
    body, headers = json.dumps(request).encode(), {"Content-Type": "application/json"}
    for attempt in range(1, ATTEMPTS + 1):
        try:
            sent = urllib.request.Request(f"{URL}/v1/{method}", body, headers)
            with urllib.request.urlopen(sent, timeout=60) as response:
                return json.load(response)
        except OSError as error:
            if isinstance(error, urllib.error.HTTPError) and error.code < 500 and error.code != 429:
                raise Refused(json.load(error)["message"]) from None
            if attempt == ATTEMPTS:
                raise
            time.sleep(0.1 * 2**attempt)


def derived(*parts):
    """Gives the same id for the same parts. Its top bit keeps it from looking like an old time."""
    digest = hashlib.sha256(json.dumps(parts).encode()).digest()
    return str(int.from_bytes(digest[:16], "big") | 1 << 127)


def spread_id(number):
    """Gives the id of one of the bank's own accounts, which has a part in every unit."""
    return str((2**64 - 2) << 64 | number)


def lender_of(account):
    """Gives the account that has credited an overdraft limit to this one, or None."""
    party, hashed = int(account) >> 64, int(account) * 0x9E3779B97F4A7C15 % 2**64 >> 32
    found = call("Ledger/LookupAccounts", ids=[str(party << 64 | hashed << 32 | 0xBA4D0001)])
    return next(iter(found["accounts"]), None)


def transfer(id, debit, credit, amount, ledger, code, *flags, **more):
    sides = {"debitAccountId": debit, "creditAccountId": credit}
    return dict(id=id, **sides, amount=str(amount), ledger=ledger, code=code, flags=flags, **more)


def resolve(id, hold, amount, *flags):
    """Posts or voids a hold. With both accounts named, only their units are asked."""
    way = hold["debitAccountId"], hold["creditAccountId"]
    return transfer(id, *way, amount, hold["ledger"], hold["code"], *flags, pendingId=hold["id"])


def book(*chain):
    """Books all or none. Gives `ok` if they are booked, now or before, and otherwise the reason."""
    linked = [{**one, "flags": [*one["flags"], "linked"]} for one in chain[:-1]]
    results = call("Ledger/CreateTransfers", transfers=[*linked, chain[-1]])["results"]
    if all(result["ok"] for result in results):
        return "ok"
    return next(one["status"] for one in results if one["status"] != "linked_event_failed")


def book_once(payment):
    """Books a payment that may be tried again after a refusal, which would burn its id.

    So a transfer of 0 has the id, and lets only one attempt through.
    """
    way = payment["debitAccountId"], payment["creditAccountId"]
    guard = transfer(payment["id"], *way, 0, payment["ledger"], payment["code"])
    status = book(guard, {**payment, "id": derived(uuid.uuid4().hex)})
    return "ok" if status == "exists" else status


def seconds_left(hold):
    """Gives the timeout with which a new hold ends with this one, as read from the ledger."""
    end = int(hold["expiresTimestamp"])
    return end and max(1, (end - time.time_ns()) // 10**9)
