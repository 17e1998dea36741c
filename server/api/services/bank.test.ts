import { expect, it } from 'vitest';
import { Trailer } from '../../../proto/trailers.ts';
import { ArchivedError } from '../../core/reads/archived.ts';
import { ElsewhereError } from '../../system/net/elsewhere.ts';
import { eventsOfHolder } from './bank.ts';
import { toCallStatus } from './status.ts';

const HOLDERS = [1, 2].map((id) => ({ id, address: `holder:${id}` }));
const NO_COPY = toCallStatus(new ElsewhereError('no_copy', 'it is not here', HOLDERS));

function relayed(...refusals: readonly unknown[]) {
  const left = [...refusals];
  const call = () => Promise.reject(left.shift());
  return eventsOfHolder({ call }, NO_COPY, { request: Buffer.alloc(0), ledgers: [978] });
}

it('keeps its own refusal if no holder answers', async () => {
  expect(await relayed(new Error('down'), NO_COPY)).toBe(NO_COPY);
});

it('passes on that the events are archived, which no retry would change', async () => {
  const archived = toCallStatus(new ArchivedError(5_000_000n));
  const { code, details, metadata } = (await relayed(NO_COPY, archived)) as typeof archived;
  expect([code, details]).toEqual([archived.code, archived.details]);
  expect(metadata!.get(Trailer.horizon)).toEqual(archived.metadata!.get(Trailer.horizon));
});
