import { describe, expect, test } from 'vitest';
import { ClientError } from '../../../client/index.ts';
import { parseBook } from '../book/csv.ts';
import { generateBook } from '../generate/generate.ts';
import { type BookRowTransfer, replayBook } from './replay-book.ts';
import { ThroughputLog } from './window.ts';

const ROWS = 60;
const text = [...generateBook({ seed: 3, rows: ROWS, accounts: 6 })].join('');
const { rows } = parseBook('generated.csv', Buffer.from(text));
const [fifth] = rows.slice(4);

function run(book: BookRowTransfer, signal = new AbortController().signal) {
  let nowMs = 0;
  const clock = {
    nowMs: () => nowMs,
    sleep: async (ms: number) => {
      nowMs += ms;
    },
  };
  return replayBook({ rows, rate: 100, clock, log: new ThroughputLog(), book, signal });
}

const customer = { creditsPosted: 5n, debitsPosted: 2n };
const booked = Promise.resolve({ status: 'created', customer });

describe('replaying a book', () => {
  test('returns the balance after each row', async () => {
    const result = await run(() => booked);
    expect(result).toMatchObject({ unanswered: 0, failure: null });
    expect(result.balances).toEqual(rows.map(() => 3n));
    expect(result.acknowledged).toHaveLength(ROWS);
  });

  test('ends with the first row that is refused, and keeps what was booked', async () => {
    const result = await run((_, row) =>
      row === fifth ? Promise.resolve({ status: 'credit_account_closed', customer }) : booked,
    );
    expect(String(result.failure)).toContain(
      `line ${fifth!.line}: the ledger refused transaction ${fifth!.transactionId}: credit_account_closed`,
    );
    expect(result.balances.slice(0, 5)).toEqual([3n, 3n, 3n, 3n, undefined]);
    expect(result.acknowledged.length).toBeLessThan(ROWS);
    expect(result.unanswered).toBe(0);
  });

  test.each([
    ['outcome_unknown', 1],
    ['unavailable', 0],
  ] as const)('after %s counts %i rows that may be booked', async (code, unanswered) => {
    const lost = new ClientError(code, 'no server answers');
    const result = await run((_, row) => (row === fifth ? Promise.reject(lost) : booked));
    expect(result).toMatchObject({ failure: lost, unanswered });
  });

  test('sends nothing more once it is interrupted, and waits for what was sent', async () => {
    const interrupted = new AbortController();
    const result = await run((_, row) => {
      if (row === fifth) interrupted.abort(new Error('interrupted'));
      return booked;
    }, interrupted.signal);
    expect(String(result.failure)).toContain('interrupted');
    expect(result.balances[4]).toBe(3n);
    expect(result.acknowledged.length).toBeLessThan(ROWS);
  });

  test('that is interrupted while nothing answers says that it was interrupted', async () => {
    const interrupted = new AbortController();
    const result = await run(() => {
      interrupted.abort(new Error('interrupted'));
      return Promise.reject(new ClientError('closed', 'the client was closed'));
    }, interrupted.signal);
    expect(String(result.failure)).toBe('Error: interrupted');
    expect(result.unanswered).toBe(1);
  });
});
