import { beforeAll, describe, expect, it } from 'vitest';
import { ACCOUNT_ROW_WORDS, AccountWord, TransferWord } from '../../ledger/layout.ts';
import { TransferStatus } from '../../ledger/status.ts';
import type { LookUp } from '../../server/core/books/books.ts';
import { mustFail } from '../load/new-accounts.ts';
import { Outcome } from '../load/request-log.ts';
import { NO_ROW, RequestKind } from '../load/requests.ts';
import { testPlan } from '../testing/plan.ts';
import { acknowledgedKept, acknowledgedProof } from './acknowledged.ts';
import { replicasEqual } from './books-equal.ts';
import type { CheckedRun } from './checker.ts';
import { clearingMismatch, moneyConserved, moneyProofs } from './money.ts';
import { runToRecovery } from './settle.ts';
import { loadedRun, withMembers, withReplica } from './testing/settled-run.ts';

let run: CheckedRun;

beforeAll(() => {
  run = loadedRun(testPlan({ newAccounts: 0.1 }));
  expect(runToRecovery(run).findings).toEqual([]);
});

function booksOf(server: number, unit: number) {
  return run.world.host(server).server!.units[unit - 1]!.books;
}

/** Returns the run with one word of an account's row changed in this replica's books. */
function withWord(server: number, unit: number, word: number): CheckedRun {
  const books = booksOf(server, unit);
  const image = books.load();
  const accounts = [...image.accounts].map((piece) => piece.slice());
  accounts[0]![word]! += 1;
  return withReplica(run, server, unit, {
    books: withMembers(books, { load: () => ({ ...image, accounts }) }),
  });
}

function withLookUp(server: number, unit: number, change: (found: LookUp) => LookUp): CheckedRun {
  const books = booksOf(server, unit);
  let first = true;
  const lookUp = (ids: Uint32Array) =>
    books.lookUp(ids).map((found) => {
      if (!first || !(found instanceof Uint32Array)) return found;
      first = false;
      return change(found);
    });
  return withReplica(run, server, unit, { books: withMembers(books, { lookUp }) });
}

function texts(found: { readonly findings: readonly { readonly text: string }[] }): string {
  return found.findings.map(({ text }) => text).join('\n');
}

describe('money kept', () => {
  it('passes in a correct run', () => {
    const { findings, checked } = moneyConserved.check(run);
    expect(findings).toEqual([]);
    expect(checked).toBeGreaterThan(3 * 40);
    const [proof] = moneyProofs(run.world);
    expect(proof).toMatchObject({ ledger: 978, unit: 1, debitsPending: 0n });
    expect(proof!.debitsPosted).toBe(proof!.creditsPosted);
    expect(proof!.debitsPosted).toBeGreaterThan(0n);
  });

  it('fails when one replica has a cent too much', () => {
    const wrong = withWord(3, 2, AccountWord.creditsPosted);
    expect(texts(moneyConserved.check(wrong))).toMatch(/unit 2, server 3.*debits \d+, credits \d+/);
  });

  it('fails when a pending transfer has only one side', () => {
    const wrong = withWord(2, 1, AccountWord.debitsPending);
    expect(texts(moneyConserved.check(wrong))).toContain('pending debits 1, credits 0');
  });

  it('fails when what one unit sent is not what the other received', () => {
    const none = { debitsPending: 0n, debitsPosted: 0n, creditsPending: 0n, creditsPosted: 0n };
    const home = { ...none, creditsPosted: 70n, creditsPending: 5n };
    const far = { ...none, debitsPosted: 70n, debitsPending: 5n };
    expect(clearingMismatch(home, far)).toBeNull();
    expect(clearingMismatch(home, { ...far, debitsPosted: 75n })).toContain('-5 more was sent');
    expect(clearingMismatch(home, { ...far, debitsPending: 0n })).toContain('5 more is pending');
  });
});

describe('replicas equal', () => {
  it('passes in a correct run', () => {
    expect(replicasEqual.check(run)).toEqual({ findings: [], checked: 4 });
  });

  it('fails when one account of one replica differs', () => {
    expect(texts(replicasEqual.check(withWord(2, 1, AccountWord.debitsPosted)))).toContain(
      'servers 1 and 2 differ in their accounts',
    );
  });

  it('fails when the digests differ', () => {
    const { machine } = run.world.host(2).server!.units[1]!;
    const wrong = withReplica(run, 2, 2, { machine: withMembers(machine, { digest: 'f00d' }) });
    expect(texts(replicasEqual.check(wrong))).toContain('servers 1 and 2 differ in their digests');
    expect(texts(replicasEqual.check(wrong))).toContain('books and its memory differ');
  });

  it('fails when a row is missing', () => {
    const books = booksOf(3, 1);
    const scan = (query: Parameters<typeof books.scan>[0]) => books.scan(query).slice(1);
    const wrong = withReplica(run, 3, 1, { books: withMembers(books, { scan }) });
    expect(texts(replicasEqual.check(wrong))).toContain('servers 1 and 3 differ in the row of');
  });
});

describe('acknowledged transfers kept', () => {
  it('passes in a correct run', () => {
    const { findings, checked } = acknowledgedKept.check(run);
    expect(findings).toEqual([]);
    const proof = acknowledgedProof(run.world, run.load);
    expect(proof.lost).toEqual([]);
    expect(proof.found).toBe(proof.acknowledged);
    expect(checked).toBeGreaterThan(3 * proof.acknowledged);
  });

  it('fails when one replica has lost one', () => {
    const wrong = withLookUp(2, 1, () => null);
    expect(texts(acknowledgedKept.check(wrong))).toMatch(
      /acknowledged, but not in the books: 0x.* of server 2/,
    );
    const again = withLookUp(2, 1, () => null);
    const proof = acknowledgedProof(again.world, run.load);
    expect(proof.found).toBe(proof.acknowledged - 1);
    expect(proof.lost).toHaveLength(1);
  });

  it('fails when one is stored with another amount', () => {
    const wrong = withLookUp(1, 2, (found) => {
      const row = (found as Uint32Array).slice();
      row[TransferWord.amount]! += 1;
      return row;
    });
    expect(texts(acknowledgedKept.check(wrong))).toContain('not in the books');
  });

  it('fails when a refused one is booked', () => {
    const { requests } = run.load;
    const row = requests.outcome.indexOf(Outcome.ok);
    requests.status[row] = TransferStatus.exceeds_credits;
    expect(texts(acknowledgedKept.check(run))).toContain('refused, but in the books');
    requests.status[row] = TransferStatus.created;
  });
});

describe('chains of new accounts', () => {
  /** Returns the run with the newest account missing from a replica's books. */
  function withoutNewest(unit: number): CheckedRun {
    const books = booksOf(1, unit);
    const image = books.load();
    const pieces = [...image.accounts];
    pieces.push(pieces.pop()!.slice(0, -ACCOUNT_ROW_WORDS));
    const load = () => ({ ...image, accounts: pieces });
    return withReplica(run, 1, unit, { books: withMembers(books, { load }) });
  }

  it('are sometimes refused, and sometimes requested by two clients at once', () => {
    const { kind, outcome, of, count } = run.load.requests;
    const rows = Array.from({ length: count }, (_, row) => row);
    const asked = rows.filter((row) => kind[row] === RequestKind.accounts);
    expect(asked.some((row) => mustFail(row) && outcome[row] === Outcome.refused)).toBe(true);
    expect(asked.some((row) => of[row] !== NO_ROW)).toBe(true);
  });

  it('fail the check if one of their accounts is missing', () => {
    expect(texts(acknowledgedKept.check(withoutNewest(1)))).toMatch(
      /accounts of request \d+ are there: .*false/,
    );
  });
});

describe('alive after heal', () => {
  it('fails while a server that should lead is down', () => {
    const dead = loadedRun(testPlan({ perSecond: 20 }, 100), (world) => world.kill(2));
    expect(texts(runToRecovery(dead))).toContain('all leaders home');
  });
});
