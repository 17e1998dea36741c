import {
  AccountBit,
  type AccountFields,
  BLOCKED,
  Flag,
  has,
  type TransferFields,
} from './fields.ts';

export type PendingName = 'pending' | 'posted' | 'voided' | 'expired';

export interface ModelPending {
  readonly record: TransferFields;
  readonly state: PendingName;
  /** When the pending transfer expires, in ns, or null if it never does. */
  readonly deadline: bigint | null;
}

/**
 * A transfer or an expiry that the reference model has booked. It corresponds to one event of the
 * change feed.
 */
export interface ModelBooking {
  readonly kind: 'transfer' | 'expiry';
  readonly timestamp: bigint;
  /** The transfer as stored; for an expiry, the pending transfer. */
  readonly record: TransferFields;
  readonly requested: bigint;
  /** The debit account just after the booking. */
  readonly debit: AccountFields;
  /** The credit account just after the booking. */
  readonly credit: AccountFields;
  /** The pending transfer that was created or resolved, and its new state. */
  readonly pending: { readonly id: bigint; readonly state: PendingName } | null;
}

/**
 * The whole state of the reference model. Values are immutable, and each change is recorded in an
 * undo log (`journal`).
 */
export class ModelState {
  /** All accounts by id, in order of creation. */
  readonly accounts = new Map<bigint, AccountFields>();
  /** The flags that each account was created with. */
  readonly firstFlags = new Map<bigint, number>();
  readonly transfers = new Map<bigint, TransferFields>();
  readonly pendings = new Map<bigint, ModelPending>();
  /**
   * The account freezes (blocks) in force, by account id. Each is the pending transfer that imposed
   * it.
   */
  readonly blocks = new Map<bigint, readonly TransferFields[]>();
  /**
   * Ids of transfers that failed for a transient reason and can never succeed, each with the time
   * of the failure.
   */
  readonly failedIds = new Map<bigint, bigint>();
  readonly bookings: ModelBooking[] = [];
  /**
   * Whether each used timestamp belongs to an account or a booking. An import must not reuse a
   * timestamp of the other kind.
   */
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

  /**
   * Adds or lifts an account freeze (block), given as the pending transfer that imposes it on its
   * debit account. Recomputes that account's flags from all its freezes.
   */
  setBlock(block: TransferFields, inForce: boolean): void {
    const others = (this.blocks.get(block.debit) ?? []).filter(({ id }) => id !== block.id);
    const blocks = inForce ? [...others, block] : others;
    this.set(this.blocks, block.debit, blocks);
    const account = this.accounts.get(block.debit)!;
    let flags = account.flags & ~BLOCKED;
    if (blocks.some((one) => has(one, Flag.blockingDebit))) flags |= AccountBit.debitsBlocked;
    if (blocks.some((one) => has(one, Flag.blockingCredit))) flags |= AccountBit.creditsBlocked;
    if (blocks.some((one) => has(one, Flag.blockingAmount))) flags |= AccountBit.amountBlocked;
    this.set(this.accounts, block.debit, { ...account, flags });
  }

  /** Adds `pending` and `posted` to both accounts of the record, and records the booking. */
  book(booking: Omit<ModelBooking, 'debit' | 'credit'>, pending: bigint, posted: bigint): void {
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

  /**
   * Whether an imported transfer's timestamp must be refused: it is not newer than the last
   * booking, or an account has it.
   */
  regresses(timestamp: bigint): boolean {
    const last = this.bookings.at(-1)?.timestamp ?? 0n;
    return timestamp <= last || this.times.get(timestamp) === 'account';
  }
}
