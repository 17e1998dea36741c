import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RECORD_WORDS, RowKind, TRANSFER_ROW_WORDS } from '../../../ledger/layout.ts';
import { EvenkeelError } from '../error.ts';
import {
  FilterWord,
  packAccountQuery,
  packAccountTransfers,
  packTransferQuery,
} from '../reads/filter.ts';
import type { AccountFilter, AccountsRequest } from '../reads/query.ts';
import { rowKindOf, rowTimestampOf } from '../reads/row.ts';
import { steps } from '../reads/testing/arbitrary.ts';
import type { ModelUnit } from '../reads/testing/model.ts';
import { ALL, accountIdOf } from '../reads/testing/query.ts';
import { readAccountPage, readQueryPage, readUnitAccounts, unitLimit } from './pages.ts';
import { contextOf, unitsOf } from './testing/model-units.ts';

interface Page {
  readonly words: Uint32Array;
  readonly token: Uint8Array;
}

function pageOf(
  units: readonly ModelUnit[],
  query: AccountFilter,
  token: Uint8Array,
): Promise<Page> {
  return new Promise((resolve) => {
    const filter = packTransferQuery(query);
    readQueryPage(contextOf(units), 'transfers', { filter, token }, (_error, words, next) =>
      resolve({ words, token: next }),
    );
  });
}

/** Lists rows as (unit, row timestamp). The low bits of a timestamp tell the unit. */
function keysOf({ words }: Page): bigint[] {
  return Array.from({ length: words.length / TRANSFER_ROW_WORDS }, (_, i) =>
    rowTimestampOf(words.subarray(i * TRANSFER_ROW_WORDS, (i + 1) * TRANSFER_ROW_WORDS)),
  );
}

const listed = (units: readonly ModelUnit[]): bigint[] =>
  units
    .flatMap(({ booked }) => booked.map(({ row }) => row))
    .filter((row) => rowKindOf(row) === RowKind.both || rowKindOf(row) === RowKind.debitSide)
    .map(rowTimestampOf)
    .sort((a, b) => Number(a - b));

describe("pages of one unit's accounts", () => {
  const context = contextOf(unitsOf([[], []]));
  const query = { ...ALL, limit: 1, unit: 2, at: 1_025n };
  const ask = (asked: AccountsRequest, token: Uint8Array) =>
    new Promise<Page>((resolve) => {
      const page = { filter: packAccountQuery(asked), token };
      readUnitAccounts(context, page, (_error, words, next) => resolve({ words, token: next }));
    });

  it.each([
    [false, [1, 2, 3]],
    [true, [3, 2, 1]],
  ])('give each account once (reversed: %s)', async (reversed, wanted) => {
    const ids: number[] = [];
    let token: Uint8Array = new Uint8Array(0);
    do {
      const page = await ask({ ...query, reversed }, token);
      ids.push(...page.words.subarray(0, 1));
      token = page.token;
    } while (token.length > 0);
    expect(ids).toEqual(wanted);
  });

  it('go on with no other unit or time', async () => {
    const { token } = await ask(query, new Uint8Array(0));
    await expect(ask({ ...query, unit: 1 }, token)).rejects.toThrow('other conditions');
    await expect(ask({ ...query, at: 1_026n }, token)).rejects.toThrow('other conditions');
  });
});

describe('pages over units', () => {
  it('give every row once and in order, while nothing is booked', async () => {
    await fc.assert(
      fc.property(
        fc.tuple(steps(40), steps(25), steps(10)),
        fc.boolean(),
        fc.integer({ min: 1, max: 15 }),
        async (taken, reversed, limit) => {
          const units = unitsOf(taken);
          const seen: bigint[] = [];
          let token = new Uint8Array(0) as Uint8Array;
          do {
            const page = await pageOf(units, { ...ALL, reversed, limit }, token);
            expect(keysOf(page).length).toBeLessThanOrEqual(limit);
            seen.push(...keysOf(page));
            token = page.token;
          } while (token.length > 0);
          const wanted = listed(units);
          expect(seen).toEqual(reversed ? wanted.reverse() : wanted);
        },
      ),
      { numRuns: 60 },
    );
  });

  it('leave out nothing and repeat nothing while units book on, some behind the others', async () => {
    await fc.assert(
      fc.property(
        fc.tuple(steps(30), steps(20), steps(5)),
        fc.array(fc.tuple(fc.nat({ max: 2 }), steps(6)), { maxLength: 6 }),
        fc.boolean(),
        async (taken, later, reversed) => {
          const units = unitsOf(taken);
          const before = listed(units);
          const seen: bigint[] = [];
          let token = new Uint8Array(0) as Uint8Array;
          do {
            const page = await pageOf(units, { ...ALL, reversed, limit: 7 }, token);
            seen.push(...keysOf(page));
            token = page.token;
            const [unit, more] = later.shift() ?? [0, []];
            units[unit]!.run(more);
          } while (token.length > 0);
          expect(new Set(seen).size).toBe(seen.length);
          expect(seen).toEqual(expect.arrayContaining(before));
          if (reversed) expect(seen).toHaveLength(before.length);
        },
      ),
      { numRuns: 60 },
    );
  });

  it('of an account go on where the last one ended', async () => {
    const unit = unitsOf([
      Array.from({ length: 30 }, (_, pick) => {
        return { kind: 'plain' as const, debit: pick, credit: 0, amount: pick, pick };
      }),
    ])[0]!;
    const wanted = unit.historyOf(1).map(({ row }) => rowTimestampOf(row));
    // The last row of the third page is also the last one of the range.
    const toTimestamp = wanted[11]!;
    const query = { ...ALL, limit: 4, toTimestamp, accountId: accountIdOf(1) };
    const filter = packAccountTransfers(query);
    const seen: bigint[] = [];
    let token = new Uint8Array(0) as Uint8Array;
    do {
      const page = await new Promise<Page>((resolve) => {
        readAccountPage(contextOf([unit]), { filter, token }, (_error, words, next) =>
          resolve({ words, token: next }),
        );
      });
      seen.push(...keysOf({ ...page, words: page.words.subarray(RECORD_WORDS) }));
      token = page.token;
    } while (token.length > 0);
    expect(seen).toEqual(wanted.slice(0, 12));
  });

  it('refuse the token of another query', async () => {
    const units = unitsOf([[{ kind: 'plain', debit: 0, credit: 0, amount: 1, pick: 0 }]]);
    const { token } = await pageOf(units, { ...ALL, limit: 1 }, new Uint8Array(0));
    expect(token.length).toBeGreaterThan(0);
    const filter = packTransferQuery({ ...ALL, code: 2 });
    expect(() => readQueryPage(contextOf(units), 'transfers', { filter, token }, () => {})).toThrow(
      EvenkeelError,
    );
  });
});

it('asks the only busy unit for a whole page, and later spare units for less and less', () => {
  const filter = new Uint32Array(FilterWord.limit + 1).fill(6_000);
  const limits = (spareUnits: number, asked: number) => {
    const context = { ...contextOf([]), spareUnits: () => spareUnits };
    return Array.from({ length: asked }, (_, place) => unitLimit(context, filter, place, asked));
  };
  expect(limits(0, 4)).toEqual([3_000, 3_000, 3_000, 3_000]);
  expect(limits(3, 4)).toEqual([6_000, 6_000, 4_000, 3_000]);
  expect(limits(3, 1)).toEqual([6_000]);
});
