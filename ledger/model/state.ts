import {
  AccountBit,
  type AccountFields,
  BLOCKED,
  Flag,
  has,
  type TransferFields,
} from './fields.ts';

export type PendingName = 'pending' | 'posted' | 'voided' | 'expired';

export interface Pending {
  readonly record: TransferFields;
  readonly state: PendingName;
  /** Null if it never expires. */
  readonly deadline: bigint | null;
}

/** A transfer or an expiry that was booked: one event of the change feed. */
export interface Booking {
  readonly kind: 'transfer' | 'expiry';
  readonly timestamp: bigint;
  /** The transfer as stored; for an expiry, the pending transfer. */
  readonly record: TransferFields;
  readonly requested: bigint;
  /** The two accounts as they were right after the booking. */
  readonly debit: AccountFields;
  readonly credit: AccountFields;
  /** The pending transfer that was created or resolved, and its new state. */
  readonly pending: { readonly id: bigint; readonly state: PendingName } | null;
}

/** All that the model knows. Values are replaced, never changed, and each change can be undone. */
export class ModelState {
  /** In the order of their creation. */
  readonly accounts = new Map<bigint, AccountFields>();
  /** The flags that each account was created with. */
  readonly firstFlags = new Map<bigint, number>();
  readonly transfers = new Map<bigint, TransferFields>();
  readonly pendings = new Map<bigint, Pending>();
  /** The blocks that stand, by the id of their account. */
  readonly blocks = new Map<bigint, readonly TransferFields[]>();
  /** Ids that failed for good, with the time of the failure. */
  readonly burnt = new Map<bigint, bigint>();
  readonly bookings: Booking[] = [];
  /** What each timestamp was given to. Imports must not take one of the other kind. */
  readonly times = new Map<bigint, 'account' | 'booking'>();
  lastAccountTime = 0n;
  readonly journal: (() => void)[] = [];

  set<V>(map: Map<bigint, V>, key: bigint, value: V): void {
    const before = map.get(key);
    map.set(key, value);
    this.journal.push(() => (before === undefined ? map.delete(key) : map.set(key, before)));
  }

  addAccount(account: AccountFields): void {
    const before = this.lastAccountTime;
    this.set(this.accounts, account.id, account);
    this.set(this.firstFlags, account.id, account.flags);
    this.set(this.times, account.timestamp, 'account');
    this.lastAccountTime = account.timestamp;
    this.journal.push(() => {
      this.lastAccountTime = before;
    });
  }

  setClosed(id: bigint, isClosed: boolean): void {
    const account = this.accounts.get(id)!;
    const flags = isClosed ? account.flags | AccountBit.closed : account.flags & ~AccountBit.closed;
    this.set(this.accounts, id, { ...account, flags });
  }

  /** An account is blocked on a side while any of its blocks names that side. */
  setBlock(block: TransferFields, stands: boolean): void {
    const others = (this.blocks.get(block.debit) ?? []).filter(({ id }) => id !== block.id);
    const blocks = stands ? [...others, block] : others;
    this.set(this.blocks, block.debit, blocks);
    const account = this.accounts.get(block.debit)!;
    let flags = account.flags & ~BLOCKED;
    if (blocks.some((one) => has(one, Flag.blockingDebit))) flags |= AccountBit.debitsBlocked;
    if (blocks.some((one) => has(one, Flag.blockingCredit))) flags |= AccountBit.creditsBlocked;
    if (blocks.some((one) => has(one, Flag.blockingAmount))) flags |= AccountBit.amountBlocked;
    this.set(this.accounts, block.debit, { ...account, flags });
  }

  /** Adds `pending` and `posted` to both accounts of the record, and notes the booking. */
  book(booking: Omit<Booking, 'debit' | 'credit'>, pending: bigint, posted: bigint): void {
    const from = this.accounts.get(booking.record.debit)!;
    const to = this.accounts.get(booking.record.credit)!;
    const debit = {
      ...from,
      debitsPending: from.debitsPending + pending,
      debitsPosted: from.debitsPosted + posted,
    };
    const credit = {
      ...to,
      creditsPending: to.creditsPending + pending,
      creditsPosted: to.creditsPosted + posted,
    };
    this.set(this.accounts, debit.id, debit);
    this.set(this.accounts, credit.id, credit);
    this.set(this.times, booking.timestamp, 'booking');
    this.bookings.push({ ...booking, debit, credit });
    this.journal.push(() => this.bookings.pop());
  }

  /** An imported transfer must be newer than the last booking, and no account may have its time. */
  regresses(timestamp: bigint): boolean {
    const last = this.bookings.at(-1)?.timestamp ?? 0n;
    return timestamp <= last || this.times.get(timestamp) === 'account';
  }
}
