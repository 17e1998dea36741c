import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RECORD_WORDS, TRANSFER_ROW_WORDS, TransferWord } from '../../../ledger/layout.ts';
import { packAccountTransfers } from '../reads/filter.ts';
import type { AccountTransfersRequest } from '../reads/query.ts';
import { isTransfer, rowTimestampOf } from '../reads/row.ts';
import { steps } from '../reads/testing/arbitrary.ts';
import type { ModelUnit } from '../reads/testing/model.ts';
import { ALL, accountIdOf, fourOf } from '../reads/testing/query.ts';
import { readSpreadPage } from './spread-page.ts';
import { contextOf, unitsOf } from './testing/model-units.ts';

const PAIR_WORDS = TRANSFER_ROW_WORDS + 16;

interface Line {
  readonly timestamp: bigint;
  readonly balances: bigint[];
}

interface Page {
  readonly account: Uint32Array;
  readonly lines: readonly Line[];
  readonly token: Uint8Array;
}

function pageOf(
  units: readonly ModelUnit[],
  query: AccountTransfersRequest,
  token: Uint8Array,
): Promise<Page> {
  return new Promise((resolve) => {
    const filter = packAccountTransfers(query);
    readSpreadPage(contextOf(units), { filter, token }, (_error, words, next) => {
      const lines: Line[] = [];
      for (let at = RECORD_WORDS; at < words.length; at += PAIR_WORDS) {
        const timestamp = rowTimestampOf(words.subarray(at, at + TRANSFER_ROW_WORDS));
        lines.push({ timestamp, balances: fourOf(words, at + TRANSFER_ROW_WORDS) });
      }
      resolve({ account: words.subarray(0, RECORD_WORDS), lines, token: next });
    });
  });
}

interface Booked extends Line {
  readonly row: Uint32Array;
}

/**
 * All rows of the account in all units, oldest first, each with the sums over its parts after it.
 */
function summed(units: readonly ModelUnit[], handle: number): Booked[] {
  const current = units.map(() => [0n, 0n, 0n, 0n]);
  return units
    .flatMap((unit, i) => unit.historyOf(handle).map(({ row, after }) => ({ i, row, after })))
    .sort((a, b) => Number(rowTimestampOf(a.row) - rowTimestampOf(b.row)))
    .map(({ i, row, after }) => {
      current[i] = [...after];
      const balances = [0, 1, 2, 3].map((column) =>
        current.reduce((sum, part) => sum + part[column]!, 0n),
      );
      return { row, timestamp: rowTimestampOf(row), balances };
    });
}

const booked = fc.tuple(steps(40), steps(25), steps(10));

describe('a page of a spread account', () => {
  it('merges the rows of all parts, each with the sums after it, page after page', async () => {
    const options = fc.record({
      reversed: fc.boolean(),
      limit: fc.integer({ min: 1, max: 6 }),
      code: fc.constantFrom(undefined, undefined, 1),
      side: fc.constantFrom(undefined, undefined, 'debits' as const),
      from: fc.nat({ max: 50 }),
      length: fc.nat({ max: 100 }),
    });
    await fc.assert(
      fc.property(booked, options, async (taken, { from, length, code, side, ...how }) => {
        const units = unitsOf(taken);
        const fromTimestamp = from < 10 ? 0n : 9_999n + BigInt(from);
        const toTimestamp = length < 20 ? ALL.toTimestamp : 9_999n + BigInt(from + length);
        const lines: Line[] = [];
        let token = new Uint8Array(0) as Uint8Array;
        do {
          const page = await pageOf(
            units,
            {
              ...how,
              fromTimestamp,
              toTimestamp,
              accountId: accountIdOf(1),
              balances: true,
              ...(code === undefined ? {} : { code }),
              ...(side === undefined ? {} : { side }),
            },
            token,
          );
          expect(page.lines.length).toBeLessThanOrEqual(how.limit);
          expect(fourOf(page.account, 4)).toEqual(
            summed(units, 1).at(-1)?.balances ?? [0n, 0n, 0n, 0n],
          );
          lines.push(...page.lines);
          token = page.token;
        } while (token.length > 0);
        const wanted = summed(units, 1)
          .filter(
            ({ row, timestamp }) =>
              isTransfer(row) &&
              timestamp >= fromTimestamp &&
              timestamp <= toTimestamp &&
              (code === undefined || (row[TransferWord.codeAndFlags]! & 0xffff) === code) &&
              (side === undefined || row[TransferWord.debitAccountId] === 2),
          )
          .map(({ timestamp, balances }) => ({ timestamp, balances }));
        expect(lines).toEqual(how.reversed ? wanted.reverse() : wanted);
      }),
      { numRuns: 200 },
    );
  });

  it('leaves out nothing and repeats nothing while units book on, some behind the others', async () => {
    const later = fc.array(fc.tuple(fc.nat({ max: 2 }), steps(6)), { maxLength: 6 });
    await fc.assert(
      fc.property(booked, later, fc.nat({ max: 60 }), async (taken, more, length) => {
        const units = unitsOf(taken);
        const toTimestamp = 10_000n + BigInt(length);
        const lines: Line[] = [];
        let token = new Uint8Array(0) as Uint8Array;
        const query = { ...ALL, toTimestamp, limit: 2, accountId: accountIdOf(1), balances: true };
        let pages = 0;
        do {
          const [unit, next] = more[pages] ?? [0, []];
          pages += 1;
          units[unit]!.run(next);
          const page = await pageOf(units, query, token);
          lines.push(...page.lines);
          token = page.token;
        } while (token.length > 0);
        const transfers = summed(units, 1).filter(
          ({ row, timestamp }) => isTransfer(row) && timestamp <= toTimestamp,
        );
        const times = (of: readonly Line[]) => new Set(of.map(({ timestamp }) => timestamp));
        expect(lines).toHaveLength(transfers.length);
        expect(times(lines)).toEqual(times(transfers));
      }),
      { numRuns: 60 },
    );
  });
});
