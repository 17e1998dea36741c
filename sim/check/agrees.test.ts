import { beforeAll, describe, expect, it } from 'vitest';
import {
  AccountWord,
  ENTRY_HEADER_WORDS,
  Leg,
  ResultWord,
  SUB_BATCH_HEADER_WORDS,
  SubBatchKind,
  SubBatchWord,
  TransferFlag,
  TransferRowWord,
  TransferWord,
} from '../../ledger/layout.ts';
import { TransferStatus } from '../../ledger/status.ts';
import { RequestKind } from '../load/requests.ts';
import { agrees } from './agrees.ts';
import type { CheckedRun } from './checker.ts';
import { judgementsOf } from './judge.ts';
import { AccountTable } from './reference/accounts.ts';
import type { CommittedEntry } from './reference/committed-log.ts';
import { settle } from './settle.ts';
import { changing, loadedRun, testPlan, withCopy } from './testing/settled-run.ts';
import { Watch } from './watch.ts';

let run: CheckedRun;

beforeAll(() => {
  // One of so few accounts refuses what comes from the other unit.
  const few = { perSecond: 800, accounts: 8 };
  const shares = { crossings: 0.6, twoPhase: 0.3, chains: 0.2, repeats: 0.2, special: 0.1 };
  const mix = { ...few, ...shares, wideChains: 0.5, newAccounts: 0.1 };
  run = loadedRun(testPlan(mix, 600));
  // This time is longer than the shortest time-out of a pending transfer, so that some expire.
  run.world.scheduler.run(run.world.scheduler.nowUs + 1_200_000);
  expect(settle(run).findings).toEqual([]);
});

function texts(of: CheckedRun): string {
  return agrees
    .check(of)
    .findings.map(({ text }) => text)
    .join('\n');
}

/**
 * The run stays the same with another log of unit 1: `change` sees a copy of the first entry that
 * it says yes to.
 */
function withEntry(change: (entry: CommittedEntry, words: Uint32Array) => boolean): CheckedRun {
  let changed = false;
  const log = run.watch.logs.get(1)!;
  function* commands(): Generator<CommittedEntry> {
    for (const entry of log.commands()) {
      const payload = entry.payload.slice();
      const results = entry.results.slice();
      const copy = { ...entry, payload, results };
      if (!changed && change(copy, new Uint32Array(payload.buffer))) {
        changed = true;
        yield copy;
      } else yield entry;
    }
  }
  const logs = new Map(run.watch.logs).set(1, changing(log, { commands }));
  return { ...run, watch: Object.assign(new Watch(), { logs }) };
}

const isTransfers = (words: Uint32Array) =>
  (words[ENTRY_HEADER_WORDS + SubBatchWord.kindAndFlags]! & 0xffff) ===
  SubBatchKind.createTransfers;
const FIRST = ENTRY_HEADER_WORDS + SUB_BATCH_HEADER_WORDS;

describe('the reference', () => {
  it('agrees with every copy where all went well', () => {
    const { findings, made } = agrees.check(run);
    expect(findings).toEqual([]);
    expect(made).toBeGreaterThan(run.load.requests.count);
  });

  it('was shown every kind of transfer, new accounts, crossings, expiries, broken chains and repetitions', () => {
    const { kind, count } = run.load.requests;
    const { look: _look, statement: _statement, find: _find, ...writes } = RequestKind;
    expect(new Set(kind.slice(0, count))).toEqual(new Set(Object.values(writes)));
    const legs = judgementsOf(run).flatMap(({ reference: { state } }) => [
      ...state.rows.leg.slice(0, state.rows.count),
    ]);
    expect(new Set(legs)).toEqual(new Set(Object.values(Leg)));
  });

  it('differs where a replica gave another result', () => {
    const wrong = withEntry(({ results }, words) => {
      if (!isTransfers(words)) return false;
      results[ResultWord.status] = 54;
      return true;
    });
    expect(texts(wrong)).toMatch(/unit 1: entry \d+, event 0: gave 54 /);
  });

  it('differs where replicas booked another amount than the log says', () => {
    const wrong = withEntry(({ results }, words) => {
      // The amount may not matter of a transfer that balances, or was refused.
      const flags = words[FIRST + TransferWord.codeAndFlags]! >>> 16;
      const isPlain = (flags & ~(TransferFlag.linked | TransferFlag.pending)) === 0;
      const isBooked = results[ResultWord.status] === TransferStatus.created;
      if (!isTransfers(words) || !isPlain || !isBooked) return false;
      words[FIRST + TransferWord.amount]! += 1;
      return true;
    });
    expect(texts(wrong)).toMatch(/unit 1(, server 1: (account|row) \d+|: entry \d+, event)/);
  });

  it('differs where one copy has another balance', () => {
    const { books } = run.world.host(2).server!.units[0]!;
    const image = books.load();
    const accounts = [...image.accounts].map((piece) => piece.slice());
    accounts[0]![AccountWord.debitsPosted]! += 1;
    const load = () => ({ ...image, accounts });
    const wrong = withCopy(run, 2, 1, { books: changing(books, { load }) });
    expect(texts(wrong)).toMatch(/^unit 1, server 2: account \d+ has .*, must have /);
  });

  it('differs where one copy lacks a row, or has another', () => {
    const { books } = run.world.host(3).server!.units[1]!;
    const lacks = (query: Parameters<typeof books.scan>[0]) => books.scan(query).slice(0, -1);
    const less = withCopy(run, 3, 2, { books: changing(books, { scan: lacks }) });
    expect(texts(less)).toBe('unit 2, server 3: 1 rows are missing');
    const scan = (query: Parameters<typeof books.scan>[0]) =>
      books.scan(query).map((row, i) => (i === 3 ? row.with(TransferRowWord.leg, 7) : row));
    const other = withCopy(run, 3, 2, { books: changing(books, { scan }) });
    expect(texts(other)).toMatch(/^unit 2, server 3: row 3, of \d+, is not as it must be$/);
  });

  it('differs where a copy has not folded all', () => {
    const { books } = run.world.host(1).server!.units[0]!;
    const wrong = withCopy(run, 1, 1, { books: changing(books, { index: () => 3 }) });
    expect(texts(wrong)).toMatch(/unit 1, server 1: its books stand at 3, the log at \d+/);
  });

  it('says so when a limit is exceeded, or more is given back than was held', () => {
    const accounts = new AccountTable();
    const limited = accounts.create(Uint32Array.of(1, 0, 0, 0), 0, 978, (2 << 16) | 1, 0);
    const other = accounts.create(Uint32Array.of(2, 0, 0, 0), 0, 978, 1, 0);
    accounts.move(other, limited, 0, 10);
    accounts.move(limited, other, 10, 0);
    expect(accounts.overLimit).toEqual([]);
    accounts.move(limited, other, 0, 1);
    expect(accounts.overLimit).toHaveLength(1);
    accounts.move(limited, other, -11, 0);
    expect(accounts.overLimit[1]).toContain('gave back more');
  });
});
