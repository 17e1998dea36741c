import { describe, expect, it } from 'vitest';
import { RECORD_WORDS, TransferWord } from '../../ledger/layout.ts';
import type { LoadPlan } from '../plan/plan.ts';
import { Random } from '../world/random.ts';
import { LoadAccounts } from './accounts.ts';
import { RequestMix } from './mix.ts';
import { accountSampler, HOT_ACCOUNT } from './popularity.ts';
import { Outcome } from './request-log.ts';
import { NO_ROW, RequestKind, RequestTable } from './requests.ts';
import { WireEncoder } from './wire.ts';

const PLAN: LoadPlan = {
  perSecond: 1,
  accounts: 100,
  popularity: 'uniform',
  crossings: 0.25,
  twoPhase: 0.2,
  chains: 0.1,
  reads: 0.1,
  repeats: 0.1,
  shape: 'steady',
};
const DRAWS = 4_000;

/** Each of the requests is answered with success at once. */
function drawn(plan: LoadPlan) {
  const accounts = new LoadAccounts(plan.accounts, 4);
  const requests = new RequestTable();
  const mix = new RequestMix({ load: plan, seed: 1, durationMs: 0 }, accounts, requests);
  for (let i = 0; i < DRAWS; i += 1) {
    const request = mix.next(i);
    const row = requests.add(request, i, accounts.unitOf[request.debit]!, 0, 0);
    requests.outcome[row] = Outcome.ok;
    mix.booked(row);
  }
  return { accounts, requests, wire: new WireEncoder(requests, accounts, 500, 1) };
}

describe('the mix of requests', () => {
  const { accounts, requests, wire } = drawn(PLAN);
  const rows = Array.from({ length: DRAWS }, (_, row) => row);
  const first = rows.filter((row) => requests.again[row] === NO_ROW);
  const ofKind = (...kinds: number[]) => first.filter((row) => kinds.includes(requests.kind[row]!));
  const crosses = (row: number) =>
    accounts.unitOf[requests.debit[row]!] !== accounts.unitOf[requests.credit[row]!];

  it.each([
    ['repetitions', 0.1, () => rows.length - first.length],
    ['two-phase requests', 0.2, () => ofKind(1, 2, 3).length],
    ['chains', 0.1, () => ofKind(RequestKind.chain).length],
    ['reads', 0.1, () => ofKind(RequestKind.getAccount, RequestKind.statement).length],
  ])('has its share of %s', (_, share, count) => {
    expect(count() / DRAWS).toBeGreaterThan(share * 0.8);
    expect(count() / DRAWS).toBeLessThan(share * 1.2);
  });

  it('lets as many transfers cross units as are asked for, pending ones too, but no chain', () => {
    for (const kind of [RequestKind.transfer, RequestKind.pending]) {
      const all = ofKind(kind);
      const share = all.filter(crosses).length / all.length;
      expect(share).toBeGreaterThan(0.2);
      expect(share).toBeLessThan(0.3);
    }
    expect(ofKind(RequestKind.chain).filter(crosses)).toEqual([]);
  });

  it('resolves each pending transfer once at the most, as it was reserved', () => {
    const resolving = ofKind(RequestKind.post, RequestKind.void);
    expect(resolving.length).toBeGreaterThan(100);
    expect(new Set(resolving.map((row) => requests.of[row])).size).toBe(resolving.length);
    for (const row of resolving) {
      const of = requests.of[row]!;
      expect(requests.kind[of]).toBe(RequestKind.pending);
      expect(requests.debit[row]).toBe(requests.debit[of]);
      expect(requests.amount[row]).toBeLessThanOrEqual(requests.amount[of]!);
    }
  });

  it('repeats a request byte for byte', () => {
    for (const row of rows.filter((other) => requests.again[other] !== NO_ROW)) {
      expect(wire.records(row)).toEqual(wire.records(requests.again[row]!));
    }
  });

  it('gives each transfer a unique id that encodes its request index', () => {
    const ids = new Set<string>();
    const id = new Uint32Array(4);
    for (const row of first) {
      for (let member = 0; member < Math.max(1, requests.transfers[row]!); member += 1) {
        wire.putId(row, id, 0, member);
        ids.add(id.join());
        expect(wire.rowOf(id, 0)).toBe(row);
      }
    }
    const transfers = first.reduce((sum, row) => sum + Math.max(1, requests.transfers[row]!), 0);
    expect(ids.size).toBe(transfers);
    id[1]! += 1;
    expect(wire.rowOf(id, 0)).toBe(NO_ROW);
  });

  it('lets as many chains as asked for go over two or three units, between two accounts each', () => {
    const { requests, wire, accounts } = drawn({
      ...PLAN,
      chains: 0.5,
      repeats: 0,
      // A chain that ends a pending transfer of one unit may stay in it.
      twoPhase: 0,
      wideChains: 0.5,
    });
    const chains = rows.filter((row) => requests.transfers[row]! > 1);
    const touched = chains.map((row) => {
      const units = new Set<number>();
      for (let member = 0; member < requests.transfers[row]!; member += 1) {
        const [debit, credit] = [wire.debitOf(row, member), wire.creditOf(row, member)];
        expect(debit).not.toBe(credit);
        units.add(accounts.unitOf[debit]!).add(accounts.unitOf[credit]!);
      }
      return units.size;
    });
    const share = (units: number) =>
      touched.filter((count) => count === units).length / touched.length;
    expect(share(1)).toBeCloseTo(0.5, 1);
    expect(share(3)).toBeGreaterThan(0.3);
  });

  it('ends some pending transfers by a chain over units just before they expire', () => {
    const plan = { ...PLAN, twoPhase: 0.5, chains: 0.2, wideChains: 0.5 };
    const { requests } = drawn(plan);
    const leftMs = rows
      .filter((row) => requests.transfers[row]! > 1 && requests.of[row] !== NO_ROW)
      .map((row) => {
        const of = requests.of[row]!;
        return requests.dueMs[of]! + requests.timeout[of]! * 1_000 - requests.dueMs[row]!;
      });
    expect(leftMs.filter((ms) => ms >= 0 && ms < 12).length).toBeGreaterThan(50);
    expect(leftMs.filter((ms) => ms >= 12).length).toBeGreaterThan(50);
  });

  it('sends some posts and voids without their accounts, alone and in chains', () => {
    const { requests, wire } = drawn({ ...PLAN, chains: 0.2, wideChains: 0.5, unnamed: 0.5 });
    const ends = rows.filter(
      (row) => requests.of[row] !== NO_ROW && requests.again[row] === NO_ROW,
    );
    const sent = ends.map((row) => wire.records(row).subarray(wire.paymentOf(row) * RECORD_WORDS));
    const without = sent.filter(
      (record) =>
        (record[TransferWord.debitAccountId]! | record[TransferWord.creditAccountId]!) === 0,
    );
    expect(without.length / ends.length).toBeCloseTo(0.5, 1);
    expect(
      new Set(without.map((record) => (record[TransferWord.codeAndFlags]! >>> 16) & 1)).size,
    ).toBe(2);
  });

  it('gives some transfers the id of another one, if asked to', () => {
    const { requests, wire } = drawn({ ...PLAN, idClashes: 0.1 });
    const clashing = rows.filter((row) => requests.idOf[row] !== row);
    expect(clashing.length / DRAWS).toBeGreaterThan(0.05);
    for (const row of clashing) {
      const [own, other] = [row, requests.idOf[row]!].map((one) => wire.records(one));
      const id = (record: Uint32Array) => record.slice(TransferWord.id, TransferWord.id + 4);
      expect(id(own!)).toEqual(id(other!));
      expect(requests.clashing).toContain(row);
    }
  });

  it('keeps the members of other chains in one unit, between two accounts each', () => {
    for (const row of ofKind(RequestKind.chain)) {
      for (let member = 0; member < requests.transfers[row]!; member += 1) {
        const [debit, credit] = [wire.debitOf(row, member), wire.creditOf(row, member)];
        expect(debit).not.toBe(credit);
        expect(accounts.unitOf[debit]).toBe(requests.unit[row]);
        expect(accounts.unitOf[credit]).toBe(requests.unit[row]);
      }
    }
  });
});

describe('popularity', () => {
  const draw = (kind: LoadPlan['popularity']) => {
    const next = accountSampler(kind, 100, new Random(1, 'test'));
    const counts = new Array<number>(100).fill(0);
    for (let i = 0; i < 20_000; i += 1) counts[next()]! += 1;
    return counts;
  };

  it('is even if uniform', () => {
    for (const count of draw('uniform')) expect(Math.abs(count - 200)).toBeLessThan(80);
  });

  it('falls with the rank if zipf', () => {
    const counts = draw('zipf');
    expect(counts[0]! / counts[9]!).toBeGreaterThan(7);
    expect(counts[0]! / counts[9]!).toBeLessThan(14);
    expect(counts.every((count) => count > 0)).toBe(true);
  });

  it('gives half to the hot account', () => {
    expect(Math.abs(draw('one hot')[HOT_ACCOUNT]! - 10_100)).toBeLessThan(400);
  });
});
