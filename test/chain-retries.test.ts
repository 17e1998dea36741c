import { expect, it, onTestFinished, vi } from 'vitest';
import { chain, id, pending, TransferFlag } from '../client/index.ts';
import { RequestKind } from '../server/core/peers/messages.ts';
import { Router } from '../server/core/peers/router.ts';
import { startBanks } from './bank-setup.ts';

const { client, newBank } = await startBanks();

it('confirms the members of a repeated chain by the units that book them, and by no others', async () => {
  const { institution, customer } = await newBank();
  const accountIn = async (unit: number) => (await customer(100n, unit)).accountId;
  const [a, b, far] = [await accountIn(1), await accountIn(1), await accountIn(2)];
  const [cash, ledger] = [institution.own('cash'), institution.ledger.number];
  const pay = (debitAccountId: bigint, creditAccountId: bigint) => ({
    id: id(),
    debitAccountId,
    creditAccountId,
    amount: 1n,
    ledger,
    code: 99,
  });
  const hold = pending(pay(far, cash));
  await client.transfer(hold);
  const unnamed = { ...pay(0n, 0n), pendingId: hold.id, flags: TransferFlag.postPendingTransfer };
  const requests = vi.spyOn(Router.prototype, 'request');
  onTestFinished(() => requests.mockRestore());

  for (const [first, second, units] of [
    [pay(a, b), pay(b, a), 1],
    [pay(a, b), pay(cash, far), 1],
    [pay(a, b), pay(cash, institution.own('feeIncome')), 1],
    [pay(far, cash), pay(cash, institution.own('feeIncome')), 1],
    [pay(a, b), pay(b, far), 2],
    [pay(a, b), unnamed, 2],
  ] as const) {
    const booked = await client.createTransfers(chain([first, second]));
    expect(booked[1]!.status).toBe('created');
    requests.mockClear();
    expect((await client.createTransfers(chain([first, second])))[1]!.ok).toBe(true);
    const lookups = requests.mock.calls.filter(([, kind]) => kind === RequestKind.lookupTransfers);
    expect(new Set(lookups.map(([unit]) => unit)).size).toBe(units);
    const other = await client.createTransfers(chain([first, { ...second, id: id() }]));
    expect(other[1]!.ok).toBe(false);
  }
});
