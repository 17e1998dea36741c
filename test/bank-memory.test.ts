import { expect, it } from 'vitest';
import { draw, openInstalmentLoan, standingOf, writeOff } from '../bank/index.ts';
import { accountId, id } from '../client/index.ts';
import { startBanks } from './bank-setup.ts';

const { client, newBank } = await startBanks({ limits: { memoryBytes: 2 ** 20 } });

it("does the day's work and a write-off while memory is full", async () => {
  const { institution, lend, pay, liveThrough } = await newBank();
  const amount = 1_000_00n;
  const asked = { party: 7n, number: 1, product: 1, principal: amount, count: 4, every: 2 };
  const { loan } = await openInstalmentLoan(institution, { ...asked, step: 'days' });
  await draw(loan, { id: id(), amount });
  await pay(loan.account('current'), institution.own('cash'), amount);
  // An institution with credit lines only gets two accounts of its own at its first write-off.
  const line = await (await newBank()).lend(100n);
  const account = () => ({ id: accountId(), ledger: institution.ledger.number, code: 7 });
  for (let isFull = false; !isFull;) {
    const results = await client.createAccounts(Array.from({ length: 8 }, account));
    isFull = results.every(({ status }) => status === 'memory_full');
  }

  await liveThrough(3);
  expect(await client.lookupAccounts([loan.account('overdue')])).toHaveLength(1);
  await writeOff(loan, { id: id() });
  expect(await standingOf(loan)).toMatchObject({ owed: 0n });
  await writeOff(line, { id: id() });
  await expect(lend(1n)).rejects.toThrow('memory_full');
});
