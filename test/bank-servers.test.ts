// The service Bank remembers institutions on each server, and makes several calls for one of its own.
import type { DescMessage } from '@bufbuild/protobuf';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import {
  draw,
  openDeposit,
  openInstalmentLoan,
  openInstitution,
  parseCharter,
  setOverdraft,
} from '../bank/index.ts';
import { EvenkeelClient, id } from '../client/index.ts';
import { until } from '../live/until.ts';
import { Bank, BankStatus, ReportKind } from '../proto/evenkeel/v1/bank_pb.ts';
import { Trailer } from '../proto/trailers.ts';
import { RateLimit } from '../server/api/access/rate-limit.ts';
import { GuardedCluster } from '../server/api/access/testing/cluster.ts';
import type { TestUser } from '../server/api/access/testing/user.ts';
import { ScopedGateway } from '../server/core/gateway/scoped-gateway.ts';
import { newBank, SAVINGS, TERMS } from './bank-setup.ts';

const { method } = Bank;
const cluster = await GuardedCluster.start(3);
const client = new EvenkeelClient({ addresses: [cluster.addresses[0]!] });
afterAll(async () => {
  client.close();
  await cluster.remove();
});
for (const role of ['operator', 'reader', 'writer'] as const) await cluster.grant('local', role);
await until('the newest rules', 60_000, async () => {
  const { units, ruleVersion } = await client.topology();
  return units.every((unit) => unit.ruleVersion === ruleVersion);
});
let ledgers = 10_000;

it.each([
  ['getInstitution', {}],
  ['getCustomer', {}],
  ['getDeposit', { deposit: 1 }],
  ['listLoans', {}],
  ['getReport', { kind: ReportKind.BALANCE_SHEET }],
] as const)('%s has what was booked since its server read the institution', async (call, more) => {
  const ledger = ++ledgers;
  const { institution, file, customer, pay, liveThrough } = await newBank(client, ledger);
  const [early, late] = [await cluster.as('local', 2), await cluster.as('local', 3)];
  await expect
    .poll(() => early.call(method.getInstitution, { ledger }), { timeout: 60_000 })
    .toMatchObject({ status: BankStatus.OK });
  await openInstitution(client, parseCharter({ ...file, terms: [TERMS, SAVINGS] }));
  const { party, accountId } = await customer(100_00n);
  await openDeposit(institution, { party, number: 1, product: 7, amount: 100_00n });
  const plan = { principal: 900_00n, count: 3, every: 2, step: 'days' } as const;
  const { loan } = await openInstalmentLoan(institution, { party, number: 1, product: 1, ...plan });
  await draw(loan, { id: id(), amount: 900_00n });
  await setOverdraft(institution, { party, limit: 500_00n });
  await pay(accountId, institution.own('cash'), 1_000_00n);
  await liveThrough(0);
  const request = { ledger, customer: `${party}`, borrower: `${party}`, ...more };
  const ask = (user: TestUser) => user.call<DescMessage, DescMessage>(method[call], request);
  expect(await ask(early)).toEqual({ ...(await ask(late)), status: BankStatus.OK });
});

/** Gives the end of a call that works two days, and so books in several steps. */
async function workedBy(name: string, before: () => void): Promise<[string, string[]]> {
  const ledger = ++ledgers;
  const { lend, close } = await newBank(client, ledger);
  await lend(1_000_00n);
  await close(1);
  await cluster.grant(name, 'lender');
  onTestFinished(() => void vi.restoreAllMocks());
  before();
  const { send, call, ended } = (await cluster.as(name)).open(method.workDays);
  send({ ledger });
  call.end();
  const { details, metadata } = await ended;
  const trailers = [Trailer.nothingDone, Trailer.partlyDone];
  return [details, trailers.filter((one) => metadata.get(one).length > 0)];
}

it('a call whose role is revoked between two steps ends, and says that a part is done', async () => {
  const create = Reflect.get(ScopedGateway.prototype, 'createTransfers');
  const end = await workedBy('cert:leaver', () => {
    vi.spyOn(ScopedGateway.prototype, 'createTransfers').mockImplementationOnce(function (
      this: ScopedGateway,
      words,
      count,
      balances,
      done,
      ...rest
    ) {
      const later: typeof done = (error, results) => {
        const kept = results.slice();
        void cluster.revoke('cert:leaver', 'lender').then(() => done(error, kept));
      };
      return create.call(this, words, count, balances, later, ...rest);
    });
  });
  expect(end).toEqual([expect.stringContaining('permission_denied'), [Trailer.partlyDone]]);
});

it("the limit of a writer's grant for another ledger ends a lender's call between two steps", async () => {
  await cluster.grant('cert:slow', 'writer', { ledgers: [978], transfersPerSecond: 1 });
  const take = Reflect.get(RateLimit.prototype, 'take');
  const end = await workedBy('cert:slow', () => {
    // The first step uses up an hour's allowance, so that a slow machine earns none meanwhile.
    vi.spyOn(RateLimit.prototype, 'take').mockImplementation(function (this: RateLimit, count) {
      take.call(this, count * 3_600);
    });
  });
  expect(end).toEqual([expect.stringContaining("over its grant's limit"), [Trailer.partlyDone]]);
});
