import { afterEach, expect, it, vi } from 'vitest';
import {
  type Account,
  ClientError,
  type ClientErrorCode,
  type ReadOptions,
  spreadAccountId,
} from '../../client/index.ts';
import { lookUpConsistent, rereadConsistent } from './consistent-accounts.ts';

/** The code of each account tells how it was read. */
const [QUERIED, PLAIN, CONSISTENT] = [1, 2, 3];

function clientThat(refuses?: ClientErrorCode) {
  const lookupAccounts = (ids: readonly bigint[], { consistent }: ReadOptions = {}) =>
    consistent && refuses !== undefined
      ? Promise.reject(new ClientError(refuses, 'refused'))
      : Promise.resolve(
          ids.map((id) => ({ id, code: consistent ? CONSISTENT : PLAIN }) as Account),
        );
  return { lookupAccounts };
}

async function* queried(count: number): AsyncGenerator<Account> {
  for (let id = 1n; id <= count; id += 1n)
    yield await Promise.resolve({ id, code: QUERIED } as Account);
}

afterEach(() => {
  vi.restoreAllMocks();
});

it.each([
  [[1n], PLAIN],
  [[1n, 2n], CONSISTENT],
  [[spreadAccountId(7n)], CONSISTENT],
])('reads consistently what may be in several units (%#)', async (ids, code) => {
  expect(await lookUpConsistent(clientThat(), ids)).toEqual(ids.map((id) => ({ id, code })));
});

it.each([
  ['invalid_argument', 0],
  ['failed_precondition', 0],
  ['unavailable', 1],
] as const)('falls back to an ordinary read after %s, with %i warnings', async (refusal, notes) => {
  const note = vi.spyOn(console, 'error').mockImplementation(() => {});
  const accounts = await lookUpConsistent(clientThat(refusal), [1n, 2n]);
  expect(accounts.map(({ code }) => code)).toEqual([PLAIN, PLAIN]);
  expect(note).toHaveBeenCalledTimes(notes);
});

it('does not hide other refusals', async () => {
  await expect(lookUpConsistent(clientThat('permission_denied'), [1n, 2n])).rejects.toThrow(
    'refused',
  );
});

it.each([
  [0, QUERIED],
  [8_190, CONSISTENT],
  [8_193, QUERIED],
])('gives all %i accounts of a query, in order', async (count, code) => {
  const accounts: Account[] = [];
  for await (const account of rereadConsistent(clientThat(), queried(count)))
    accounts.push(account);
  expect(accounts).toEqual(Array.from({ length: count }, (_, i) => ({ id: BigInt(i + 1), code })));
});
