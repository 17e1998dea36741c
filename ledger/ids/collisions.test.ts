import { describe, expect, it } from 'vitest';
import { AccountStatus, TransferStatus } from '../status.ts';
import { ComparedUnit } from '../testing/compared-unit.ts';
import {
  type AccountFields,
  accountOf,
  idWords,
  type TransferFields,
  transferOf,
} from '../testing/records.ts';
import { IdIndex } from './index.ts';

/**
 * The seeds are those of the machine that keeps all in memory, of the one that forgets, and of that
 * after a restart.
 */
const HASH_SEEDS = [1, 2, 3];
const IDS = 150_000;

/** Returns pairs of ids with one hash. */
function collisions(hashSeed: number): [bigint, bigint][] {
  const index = new IdIndex(hashSeed);
  const byHash = new Map<number, bigint>();
  const pairs: [bigint, bigint][] = [];
  for (let n = 1; n <= IDS; n += 1) {
    // Ids that differ in one word alone never have one hash.
    const id = BigInt(n) * 0x9e37_79b9_7f4a_7c15n;
    const hash = index.hashOf(idWords(id), 0);
    const other = byHash.get(hash);
    if (other !== undefined) pairs.push([other, id]);
    byHash.set(hash, id);
  }
  return pairs;
}

const pairsBySeed = HASH_SEEDS.map(collisions);
const pairs = pairsBySeed.flat();
const { created, exists } = TransferStatus;

/** Sends each event in its own request, so that all are written back and evicted in between. */
function statuses(unit: ComparedUnit, events: readonly TransferFields[]): number[] {
  return events.map((event) => {
    const [result] = unit.apply({ kind: 'transfers', events: [event], balances: false });
    unit.batch('once');
    return result!.status;
  });
}

describe('ids whose hashes are the same', () => {
  it('exist for every machine', () => {
    for (const found of pairsBySeed) expect(found.length).toBeGreaterThan(0);
  });

  it.each([0, 1_000])('are distinguished, with %i transfers kept in memory', (residentMax) => {
    const unit = new ComparedUnit(residentMax);
    const first = pairs.map(([id]) => accountOf({ id }));
    unit.apply({ kind: 'accounts', events: first, balances: false });
    const [debit, credit] = [pairs[0]![0], pairs[1]![0]];
    // The second id of each pair is no account yet, and no transfer, though something has its hash.
    const missing = pairs.map(([, id], i) =>
      transferOf({ id: 10n ** 6n + BigInt(i), debit: id, credit }),
    );
    expect(new Set(statuses(unit, missing))).toEqual(
      new Set([TransferStatus.debit_account_not_found]),
    );
    const second = pairs.map(([, id]) => accountOf({ id }));
    unit.apply({ kind: 'accounts', events: second, balances: false });

    const pending = pairs.flat().map((id) => transferOf({ id, debit, credit, flags: 1 << 1 }));
    expect(new Set(statuses(unit, pending))).toEqual(new Set([created]));
    const posts = pairs.map(([id], i) =>
      transferOf({
        id: 2n * 10n ** 6n + BigInt(i),
        pendingId: id,
        debit,
        credit,
        flags: 1 << 2,
      }),
    );
    expect(new Set(statuses(unit, posts))).toEqual(new Set([created]));
    unit.checkReads(pairs.flat(), pairs.flat());
    // One of each pair is resolved and the other is not.
    const voids = pairs
      .flat()
      .map((id, i) =>
        transferOf({ id: 3n * 10n ** 6n + BigInt(i), pendingId: id, debit, credit, flags: 1 << 3 }),
      );
    unit.restart();
    const { pending_transfer_already_posted, pending_transfer_already_voided } = TransferStatus;
    expect(statuses(unit, voids)).toEqual(
      pairs.flatMap(() => [pending_transfer_already_posted, created]),
    );
    const late = voids.map((event) => ({ ...event, id: event.id + 10n ** 7n }));
    expect(statuses(unit, late)).toEqual(
      pairs.flatMap(() => [pending_transfer_already_posted, pending_transfer_already_voided]),
    );
    expect(new Set(statuses(unit, pending))).toEqual(new Set([exists]));
  });

  it('leave memory one by one when their chain is undone', () => {
    const unit = new ComparedUnit(1_000);
    const accounts = [1n, 2n].map((id) => accountOf({ id }));
    unit.apply({ kind: 'accounts', events: accounts, balances: false });
    const chain = pairs.map(([id]) => transferOf({ id, debit: 1n, credit: 2n, flags: 1 }));
    const last = transferOf({ id: 1n, debit: 1n, credit: 1n });
    const kept = pairs.map(([, id]) => transferOf({ id, debit: 1n, credit: 2n }));
    const apply = (events: readonly TransferFields[]) =>
      unit.apply({ kind: 'transfers', events, balances: false }).map(({ status }) => status);
    expect(new Set(apply(kept))).toEqual(new Set([created]));
    apply([...chain, last]);
    expect(new Set(apply(kept))).toEqual(new Set([exists]));
    const again = chain.map((event) => ({ ...event, flags: 0 }));
    expect(new Set(apply(again))).toEqual(new Set([created]));
  });

  it('leave memory one by one when a chain of accounts is undone', () => {
    const unit = new ComparedUnit(1_000);
    const apply = (events: readonly AccountFields[]) =>
      unit.apply({ kind: 'accounts', events, balances: false }).map(({ status }) => status);
    const kept = pairs.map(([id]) => accountOf({ id }));
    const others = pairs.map(([, id]) => accountOf({ id, flags: 1 }));
    expect(new Set(apply(kept))).toEqual(new Set([created]));
    apply([...others, accountOf({ id: 0n })]);
    expect(new Set(apply(kept))).toEqual(new Set([AccountStatus.exists]));
    expect(new Set(apply(others.map(({ id }) => accountOf({ id }))))).toEqual(new Set([created]));
  });
});
