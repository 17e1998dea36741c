import { describe, expect, it } from 'vitest';
import { TransferFlag } from '../layout.ts';
import { InternalStatus, TransferStatus } from '../status.ts';
import type { Command } from '../testing/commands.ts';
import { accountOf, type TransferFields, transferOf } from '../testing/records.ts';
import { accountIn } from '../testing/slots.ts';
import { UnitUnderTest } from '../testing/unit-under-test.ts';

const debit = accountIn(1, 0);
const credit = accountIn(2, 0);
const SECOND_NS = 1_000_000_000n;
const MAX = 2n ** 128n - 1n;
const F = TransferFlag;
const { created } = TransferStatus;
const HOLD = transferOf({ id: 50n, debit, credit, amount: 10n, flags: F.pending, timeout: 5 });

function transfers(...events: TransferFields[]): Command {
  return { kind: 'transfers', events, balances: true };
}

function resolving(id: bigint, flags: number, fields: Partial<TransferFields> = {}) {
  return transferOf({
    id,
    debit,
    credit: 0n,
    pendingId: 50n,
    ledger: 0,
    code: 0,
    flags,
    ...fields,
  });
}

/** Two units with an account each, and the messages that their leaders exchange. */
class Pair {
  readonly home = new UnitUnderTest(1, 0);
  readonly far = new UnitUnderTest(2, 0);

  constructor() {
    this.home.initialise();
    this.far.initialise();
    const account = (id: bigint): Command => {
      return { kind: 'accounts', events: [accountOf({ id })], balances: false };
    };
    this.home.apply(account(debit), account(accountIn(1, 1)));
    this.far.apply(account(credit), account(accountIn(2, 1)));
  }

  book(...events: TransferFields[]): number[] {
    return this.home.apply(transfers(...events)).map(({ status }) => status);
  }

  /** Returns the home unit's open crossings, as its leader sends them. */
  decides(): Command {
    const items = this.home.openCrossings();
    const finished = this.home.finishedThrough(2);
    return { kind: 'decide', homeUnit: 1, finished, items, balances: true };
  }

  complete(sequence: bigint, status: number): number {
    const items = [{ sequence, status }];
    return this.home.apply({ kind: 'complete', farUnit: 2, items, balances: true })[0]!.status;
  }

  /** Completes whatever is open, and returns the results for the clients. */
  settle(): number[] {
    const decided = this.far.apply(this.decides());
    return decided.map(({ sequence, status }) => this.complete(sequence, status));
  }

  expire(): number {
    const timestamps = this.home.plain.dueTimeouts(this.home.now, 9);
    const pending = (BigInt(timestamps[1]!) << 32n) | BigInt(timestamps[0]!);
    return this.home.apply({ kind: 'expire', timestamps: [pending] })[0]!.status;
  }

  restart(): void {
    for (const unit of [this.home, this.far]) {
      unit.batch('once');
      unit.restart();
    }
  }

  /** Returns what is pending and posted: debits of the one account, credits of the other. */
  get balances(): bigint[] {
    const from = this.home.account(debit)!;
    const to = this.far.account(credit)!;
    return [from.debitsPending, from.debitsPosted, to.creditsPending, to.creditsPosted];
  }
}

describe('a pending transfer between units', () => {
  it("expires on both sides by its home unit's clock, but not before its own crossing is complete", () => {
    const pair = new Pair();
    pair.book(HOLD);
    pair.home.advanceTo(pair.home.now + 6n * SECOND_NS);
    expect(pair.home.plain.nextDeadline).toBeNull();
    pair.settle();
    expect(pair.far.plain.nextDeadline).toBeNull();
    const late = resolving(51n, F.postPendingTransfer, { amount: MAX });
    expect(pair.book(late)).toEqual([TransferStatus.pending_transfer_expired]);
    expect(pair.expire()).toBe(created);
    expect(pair.balances).toEqual([0n, 0n, 10n, 0n]);
    pair.restart();
    pair.settle();
    expect(pair.balances).toEqual([0n, 0n, 0n, 0n]);
    expect(pair.book(late)).toEqual([TransferStatus.pending_transfer_expired]);
  });

  it('is posted once, however often the far unit is asked, and late messages do nothing', () => {
    const pair = new Pair();
    pair.book(HOLD);
    pair.settle();
    pair.book(resolving(51n, F.postPendingTransfer, { amount: 3n }));
    const told = pair.decides();
    const [first] = pair.far.apply(told);
    const [second] = pair.far.apply(told);
    expect(second).toMatchObject({ status: created, timestamp: first!.timestamp });
    pair.complete(2n, first!.status);
    expect(pair.complete(2n, first!.status)).toBe(InternalStatus.already_complete);
    pair.book({ ...HOLD, id: 60n });
    pair.settle();
    expect(pair.far.apply(told)[0]!.status).toBe(InternalStatus.decision_forgotten);
    expect(pair.balances).toEqual([10n, 3n, 10n, 3n]);
  });

  it('is not posted by an id that the far unit knows as another transfer', () => {
    const pair = new Pair();
    pair.book(HOLD);
    pair.settle();
    const other = transferOf({ id: 51n, debit: credit, credit: accountIn(2, 1), amount: 1n });
    pair.far.apply(transfers(other));
    pair.book(resolving(51n, F.postPendingTransfer, { amount: MAX }));
    expect(pair.settle()).toEqual([TransferStatus.exists_with_different_flags]);
    pair.restart();
    expect(pair.balances).toEqual([10n, 0n, 10n, 0n]);
    expect(pair.far.apply(transfers(other))[0]!.status).toBe(TransferStatus.exists);
  });

  it('is resolved by a post that names no account only in its home unit', () => {
    const pair = new Pair();
    pair.book(HOLD);
    pair.settle();
    const post = resolving(51n, F.postPendingTransfer, { debit: 0n, amount: MAX });
    expect(pair.far.apply(transfers(post))[0]!.status).toBe(InternalStatus.wrong_unit);
    expect(pair.book(post)).toEqual([InternalStatus.crossing_opened]);
  });

  it('is not resolved in a local chain, and no id is recorded as failed', () => {
    const pair = new Pair();
    pair.book(HOLD);
    pair.settle();
    const post = resolving(51n, F.postPendingTransfer, { amount: MAX });
    const local = transferOf({ id: 52n, debit, credit: accountIn(1, 1) });
    const chain = [{ ...post, flags: post.flags | F.linked }, local];
    const { not_across_units, crossing_opened } = InternalStatus;
    expect(pair.book(...chain)).toEqual([not_across_units, TransferStatus.linked_event_failed]);
    expect(pair.book(post, local)).toEqual([crossing_opened, created]);
  });
});
