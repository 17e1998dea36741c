import { expect, it } from 'vitest';
import { Trailer } from '../../../proto/trailers.ts';
import { EvenkeelError } from '../../core/error.ts';
import { ArchivedError } from '../../core/reads/archived.ts';
import { ElsewhereError } from '../../system/net/elsewhere.ts';
import type { LedgerCall, LedgerFailure } from '../bank/messages.ts';
import { type BankDeps, eventsFromPeer, runJob } from './bank.ts';
import { toCallStatus } from './status.ts';

const HOLDERS = [1, 2].map((id) => ({ id, address: `holder:${id}` }));
const NO_COPY = toCallStatus(new ElsewhereError('no_copy', 'it is not here', HOLDERS));

function relayed(...refusals: readonly unknown[]) {
  const left = [...refusals];
  const call = () => Promise.reject(left.shift());
  return eventsFromPeer({ call }, NO_COPY, { request: Buffer.alloc(0), ledgers: [978] });
}

it('keeps its own refusal if no server with a replica answers', async () => {
  expect(await relayed(new Error('down'), NO_COPY)).toBe(NO_COPY);
});

it('passes on that the events are archived, which no retry would change', async () => {
  const archived = toCallStatus(new ArchivedError(5_000_000n));
  const { code, details, metadata } = (await relayed(NO_COPY, archived)) as typeof archived;
  expect([code, details]).toEqual([archived.code, archived.details]);
  expect(metadata!.get(Trailer.horizon)).toEqual(archived.metadata!.get(Trailer.horizon));
});

it.each([
  [[], []],
  [['LookupAccounts'], []],
  [['CreateAccounts'], ['1']],
])('a refusal after the steps %o has the partly-done trailer %o', async (steps, trailer) => {
  const refusal = toCallStatus(new EvenkeelError('unknown_ledger', 'no such ledger'));
  const handlerOf: BankDeps['handlerOf'] = (method) => (_, reply) =>
    method.name === 'CreateTransfers' ? reply(refusal) : reply(null, Buffer.alloc(0));
  type Worker = { answer: (asked: LedgerCall) => Promise<LedgerFailure> };
  const run = async (_kind: string, _job: unknown, { answer }: Worker) => {
    const ask = (step: string) => answer({ method: `Ledger/${step}`, request: new Uint8Array() });
    for (const step of steps) await ask(step);
    return (await ask('CreateTransfers')).number;
  };
  const { code, metadata } = (await runJob(
    { jobs: { run }, handlerOf } as never,
    { name: 'OpenAccount' } as never,
    { request: Buffer.alloc(0) } as never,
    { name: 'cards', conn: {}, rights: () => {} } as never,
    new AbortController().signal,
  )) as typeof refusal;
  expect([code, metadata?.get(Trailer.partlyDone) ?? []]).toEqual([refusal.code, trailer]);
});
