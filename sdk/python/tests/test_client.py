"""What only Python's API has, such as event loops, default arguments and truth values."""

import asyncio
from dataclasses import replace

import pytest
from ledger import ADDRESSES, TLS, connect, open_accounts

from evenkeel import AsyncClient, BankResult, EvenkeelError, pending
from evenkeel.v1 import bank_pb2
from evenkeel.v1 import ledger_pb2 as pb


def test_closing_a_view_ends_only_its_own_calls() -> None:
    with connect() as blocking:
        payment = open_accounts(blocking)

    async def close_view() -> None:
        async with AsyncClient(ADDRESSES, tls=TLS) as client:
            view = client.with_timeout(60)
            watch = view.watch(pb.WatchEventsRequest(unit=1, after_timestamp=2**62))
            calls = [view.transfer(payment()), view.lookup_accounts([1]), anext(watch)]
            tasks = [asyncio.ensure_future(one) for one in calls]
            other = asyncio.create_task(client.transfer(payment()))
            await asyncio.sleep(0)
            await view.close()
            for task in tasks:
                with pytest.raises(EvenkeelError, match="the client is closed"):
                    await asyncio.wait_for(task, 60)
            assert (await other).ok

    asyncio.run(close_view())


def test_bank_result_has_no_truth_value() -> None:
    with pytest.raises(TypeError, match=r"\.ok"):
        bool(BankResult(False, "over_limit", "", bank_pb2.DrawResponse()))


def test_hold_keeps_the_timeout_of_its_transfer() -> None:
    with connect() as client:
        payment = replace(open_accounts(client)(), timeout=60)
    assert (pending(payment).timeout, pending(payment, 0).timeout) == (60, 0)


def test_addresses_may_have_white_space_around_them() -> None:
    async def look_up() -> None:
        async with AsyncClient([f" {one}\n" for one in ADDRESSES], tls=TLS) as client:
            assert await client.lookup_accounts([1]) == []

    asyncio.run(look_up())


def test_async_client_refuses_a_second_running_event_loop() -> None:
    async def share() -> None:
        async with AsyncClient(ADDRESSES, tls=TLS) as client:
            await client.lookup_accounts([1])
            with pytest.raises(EvenkeelError, match="another event loop"):
                await asyncio.to_thread(asyncio.run, client.lookup_accounts([1]))
            assert await client.lookup_accounts([1]) == []

    asyncio.run(share())
