/**
 * `LedgerState` is the memory of one unit's machine. This folder has its data structures, and the
 * rules that change them are functions in transfers/, accounts/ and crossings/. Accounts, timeouts
 * and open crossings lie in pages of words rather than in objects, so the garbage collector has
 * little to walk and growth copies no rows. Apply uses the scratch fields of the state again for
 * each event, so nothing may keep them.
 *
 * All accounts stay in memory (account-store.ts), and are named by handles that count up in the
 * order of creation. Transfers stay only for a while (ids/). Beside them are the sums by ledger and
 * code (totals.ts), the deadlines of pending transfers (timeouts.ts), the open crossings and
 * decisions for each other unit (channels.ts), the money that these have earmarked (earmarks.ts),
 * and the newest seals, which are the unit's parts of consistent cuts over all units (seals.ts).
 *
 * Whoever changes a balance owes the state four things: the account is saved first if a chain is
 * open, so that the chain can be undone (chain.ts); its total changes with it; the digest takes in
 * the new value; and the account is marked as changed, or the books never learn of it. The
 * functions of transfers/posting.ts do all but the first.
 *
 * All that decides a result must come back after a restart. It either goes to the books with each
 * fold, or is derived on loading, as the totals and earmarks are (books/load.ts). Hash seeds and
 * the places of rows may differ between replicas, and must never decide a result.
 */

import { Comparison } from '../comparison.ts';
import { Digest } from '../digest.ts';
import { KnownIds } from '../ids/id-status.ts';
import type { IdFilterOptions } from '../ids/left.ts';
import { OpenById } from '../ids/open-by-id.ts';
import { RowRing } from '../ids/row-ring.ts';
import { ACCOUNT_ROW_WORDS, RECORD_WORDS, REQUESTED_ROW_WORDS, RuleVersion } from '../layout.ts';
import { Outcome } from '../outcome.ts';
import { slotOf } from '../slot.ts';
import { creditHome, debitHome } from '../spread.ts';
import { WordBuffer } from '../words.ts';
import { AccountStore } from './account-store.ts';
import { Blocks } from './blocks.ts';
import { Chain } from './chain.ts';
import { Channels } from './channels.ts';
import { Deadline } from './deadline.ts';
import { Deferred } from './deferred.ts';
import { Earmarks } from './earmarks.ts';
import { EventRows } from './event-rows.ts';
import { EventTime } from './event-time.ts';
import { LookAhead } from './look-ahead.ts';
import { AccountPriorities } from './priorities.ts';
import { Seals } from './seals.ts';
import { Timeouts } from './timeouts.ts';

export interface MachineOptions {
  readonly unit: number;
  /**
   * This many transfer rows and burnt ids stay in memory after the books have them. More means
   * fewer look-ups.
   */
  readonly residentTransfersMax: number;
  /** The filter is for ids that come in no order of time. */
  readonly idFilter: IdFilterOptions;
  /** Id hashes have a seed, so that no client can choose ids that collide. It decides no result. */
  readonly hashSeed: number;
}

/** Slots have no owner before the unit is initialised; no unit has this number. */
export const NO_OWNER = -1;

/** All steps of apply read and write this state. */
export class LedgerState {
  readonly unit: number;
  /** Each slot has an owner; null: the unit is not initialised. */
  slots: Uint16Array | null = null;
  readonly accounts: AccountStore;
  readonly blocks: Blocks;
  readonly channels = new Channels();
  readonly earmarks: Earmarks;
  readonly ids: KnownIds;
  /**
   * These pending transfers are resolved, but not all units know it: the far unit may not have
   * followed yet, or an open chain is to resolve them. Who asks to resolve one has to wait, or
   * would be told what the credit account doesn't show, or what may still come to nothing.
   */
  readonly resolving: OpenById;
  /**
   * An open chain is to create these accounts here. Who asks for one of them has to wait, for the
   * chain may still fail.
   */
  readonly comingAccounts: OpenById;
  readonly timeouts: Timeouts;
  /** These rows for the books came since the last fold. */
  readonly history = new WordBuffer();
  readonly pendings = new WordBuffer();
  readonly notes = new WordBuffer();
  /** These rows stay until the books have them. */
  readonly requested = new RowRing(REQUESTED_ROW_WORDS);
  /** The newest row of any leg has this timestamp, in signed integers. */
  lastRowLo = 0;
  lastRowHi = 0;
  digest = new Digest();
  /** The last entry was applied by these rules. */
  ruleVersion: number = RuleVersion.first;
  readonly comparison = new Comparison();
  readonly seals = new Seals();
  readonly events = new EventRows();
  /** The audit log's key has this generation, which counts up from 0. */
  keyGeneration = 0;
  /** The entry that is being applied has this index. */
  index = 0;
  /** See `Machine.untracedIndex`. */
  untracedIndex = 0;

  // The fields from here on belong to the batch and the event that are being applied.

  readonly time = new EventTime();
  readonly outcome = new Outcome();
  readonly chain = new Chain();
  /** The batch's own timestamp is that of its first event. */
  readonly batchTime = new EventTime();
  isImport = false;
  /** The accounts to be created are parts of spread ones (SubBatchFlag.parts). */
  isParts = false;
  /** New accounts are refused (SubBatchFlag.memoryFull). */
  isMemoryFull = false;
  /** An imported transfer has this row timestamp (rowTime). */
  readonly importTime = new EventTime();
  wantsBalances = false;
  /** This is TransferFlag.noted if the batch has notes, and else 0. */
  notedFlag = 0;
  readonly lookAhead = new LookAhead();
  /** These are the event's hints (HintWord), or 0. */
  ticket = 0;
  earlier = 0;
  /** If the event passes it is not booked at once, but earmarked until another unit has decided. */
  prepares = false;
  readonly deferred = new Deferred();
  readonly priorities = new AccountPriorities();

  // The fields from here on are scratch.

  readonly deadline = new Deadline();
  /** This amount is booked, where it isn't the event's own. */
  readonly amount = new Uint32Array(4);
  /** A balancing transfer has asked for this amount. */
  readonly asked = new Uint32Array(4);
  /** This record is booked, where it isn't the event's own. */
  readonly stored = new Uint32Array(RECORD_WORDS);
  /** The id of a clearing account is written here. */
  readonly clearingRecord = new Uint32Array(ACCOUNT_ROW_WORDS);
  /** This stands in for a clearing account that does not exist yet, and is never written. */
  readonly zeroAccount = new Uint32Array(ACCOUNT_ROW_WORDS);

  constructor({ unit, hashSeed, residentTransfersMax, idFilter }: MachineOptions) {
    this.unit = unit;
    this.accounts = new AccountStore(hashSeed);
    this.blocks = new Blocks(this.accounts);
    this.earmarks = new Earmarks(this);
    this.resolving = new OpenById(hashSeed, this.channels.pool);
    this.comingAccounts = new OpenById(hashSeed, this.channels.pool);
    this.timeouts = new Timeouts(hashSeed);
    this.ids = new KnownIds(hashSeed, residentTransfersMax, idFilter, this.channels.pool);
  }

  get isSerializable(): boolean {
    return this.ruleVersion >= RuleVersion.serializable;
  }

  /** Returns the unit that owns the slot of an account id. */
  ownerOf(words: Uint32Array, at: number): number {
    return this.slots === null ? NO_OWNER : this.slots[slotOf(words, at)]!;
  }

  owns(words: Uint32Array, at: number): boolean {
    return this.ownerOf(words, at) === this.unit;
  }

  /** Returns the unit that has the debit side of the transfer record at `at`. */
  debitUnitOf(record: Uint32Array, at: number): number {
    return this.ownerOf(record, debitHome(record, at));
  }

  creditUnitOf(record: Uint32Array, at: number): number {
    return this.ownerOf(record, creditHome(record, at));
  }
}
