import { setTimeout as sleep } from 'node:timers/promises';
import { type handleUnaryCall, Server, ServerCredentials, status } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { type BankCalls, EvenkeelClient } from '../client/index.ts';
import { Bank, BankStatus } from '../proto/evenkeel/v1/bank_pb.ts';
import { ruleOf } from '../server/api/access/rules.ts';
import { definitionOf } from '../server/api/services/definitions.ts';
import { refusal } from './bank-setup.ts';

const LOAN = { ledger: 1, borrower: 7n, id: 1n };

/** Gives the calls of a client whose server answers all of them in one way. */
async function bankOf(
  handler: handleUnaryCall<Buffer, Buffer>,
  retryWindowMs = 60_000,
): Promise<BankCalls> {
  const server = new Server();
  server.addService(
    definitionOf(Bank),
    Object.fromEntries(Bank.methods.map(({ name }) => [name, handler])),
  );
  const port = await new Promise<number>((resolve) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, bound) =>
      resolve(bound),
    ),
  );
  const client = new EvenkeelClient({ addresses: [`127.0.0.1:${port}`], retryWindowMs });
  onTestFinished(() => {
    client.close();
    server.forceShutdown();
  });
  return client.bank;
}

const answerOf = (number: number) => Buffer.of(0x08, number);

it('leaves the outcome unknown for exactly the calls that the server lets book', async () => {
  let leaving = new AbortController();
  const bank = await bankOf(() => leaving.abort());
  for (const { name, localName } of Bank.methods) {
    leaving = new AbortController();
    const books = ruleOf(`/${Bank.typeName}/${name}`).who.includes('writer');
    const asked = bank[localName as keyof BankCalls]({} as never, { signal: leaving.signal });
    expect(await refusal(asked), name).toBe(books ? 'outcome_unknown' : 'aborted');
  }
});

it('sends an order again as it was, and gives its status as a word', async () => {
  const seen: string[] = [];
  const statuses = [null, BankStatus.EXISTS, BankStatus.OVER_LIMIT, 127];
  const bank = await bankOf(({ request }, reply) => {
    const told = statuses[seen.push(request.toString('hex')) - 1];
    if (told === null) reply({ code: status.UNAVAILABLE });
    else reply(null, answerOf(told!));
  });
  const draw = () => bank.draw({ ...LOAN, amount: 5n });
  expect(await draw()).toEqual({ status: 'exists', ok: true, message: '', day: '' });
  expect(seen[1]).toBe(seen[0]);
  expect(await draw()).toMatchObject({ status: 'over_limit', ok: false });
  expect(await draw()).toMatchObject({ status: 'refused', ok: false });
});

it('refuses a request that is too large for any server at once', async () => {
  const bank = await bankOf((_, reply) => reply(null, answerOf(BankStatus.CREATED)), 2_000);
  const opening = bank.openInstitution({ ledger: 1, file: ' '.repeat(5 << 20) });
  await expect(opening).rejects.toThrow('[invalid_argument] the request is too large');
});

it('lets long work outlast the retry window, unless the call has a timeout', async () => {
  const windowMs = 2_000;
  const bank = await bankOf(
    (_, reply) => void sleep(2 * windowMs).then(() => reply(null, answerOf(BankStatus.CREATED))),
    windowMs,
  );
  const asked = [
    bank.workDays({ ledger: 1 }),
    bank.workDays({ ledger: 1 }, { timeoutMs: windowMs }),
    bank.draw(LOAN),
  ];
  expect(await Promise.all(asked.map(refusal))).toEqual([
    'done',
    'outcome_unknown',
    'outcome_unknown',
  ]);
});

it('refuses what its types refuse, and sends nothing', async () => {
  const bank = await bankOf((_, reply) => reply(null, answerOf(BankStatus.CREATED)));
  // @ts-expect-error
  await expect(bank.waive({ ...LOAN, amout: 5n })).rejects.toThrow('amout: not a field');
  // @ts-expect-error
  await expect(bank.draw({ ...LOAN, amount: 12.5 })).rejects.toThrow('amount: 12.5, must be');
  // @ts-expect-error
  await expect(bank.repay({ ...LOAN, payIn: 'yes' })).rejects.toThrow('payIn: yes, must be');
  // @ts-expect-error
  await expect(bank.correct({ ...LOAN, kind: 'journal' })).rejects.toThrow(
    'not one of draw, repayment',
  );
  // @ts-expect-error
  await expect(bank.changeLoan({ ...LOAN, terms: { count: '3' } })).rejects.toThrow(
    'terms.count: 3',
  );
  await expect(bank.draw({ ...LOAN, note: { text: '\n' } })).rejects.toThrow('note.text: ');
  expect(await refusal(bank.getReport({ ledger: 1, kind: 'journal' }))).toBe('done');
});
