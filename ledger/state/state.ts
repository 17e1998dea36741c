/**
 * The in-memory state of one unit. README.md lists its parts, and the duties of code that changes
 * it.
 */

import { DigestComparison } from '../comparison.ts';
import { Digest } from '../digest.ts';
import type { IdFilterOptions } from '../ids/evicted.ts';
import { KnownIds } from '../ids/id-status.ts';
import { OpenById } from '../ids/open-by-id.ts';
import { RowRing } from '../ids/row-ring.ts';
import { ACCOUNT_ROW_WORDS, RECORD_WORDS, REQUESTED_ROW_WORDS, RuleVersion } from '../layout.ts';
import { EventOutcome } from '../outcome.ts';
import { slotOf } from '../slot.ts';
import { creditHome, debitHome } from '../spread.ts';
import { WordBuffer } from '../words.ts';
import { AccountStore } from './account-store.ts';
import { Blocks } from './blocks.ts';
import { ChainUndoLog } from './chain.ts';
import { Channels } from './channels.ts';
import { Deadline } from './deadline.ts';
import { DeferredTransfers } from './deferred.ts';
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
   * Number of booked transfers and ids of failed ones that stay cached in memory after they are
   * written to the database. More means fewer look-ups on disk.
   */
  readonly residentTransfersMax: number;
  /**
   * Options of the Bloom filter that saves look-ups on disk when transfer ids don't ascend with
   * time.
   */
  readonly idFilter: IdFilterOptions;
  /**
   * Seed of the id hash tables, so that no client can choose colliding ids. It affects no result.
   */
  readonly hashSeed: number;
}

/**
 * Returned as the unit that owns an account while the table of hash slots is not initialised. No
 * unit has this number.
 */
export const NO_OWNER = -1;

/**
 * The in-memory state of one unit's state machine, plus scratch space for the transfer or other
 * operation being applied.
 */
export class LedgerState {
  readonly unit: number;
  /** The owning unit of each hash slot, or null before the unit is initialised. */
  slots: Uint16Array | null = null;
  readonly accounts: AccountStore;
  readonly blocks: Blocks;
  readonly channels = new Channels();
  readonly earmarks: Earmarks;
  readonly ids: KnownIds;
  /**
   * The ids of pending transfers whose post, void or expiry is still in flight between units. Other
   * posts and voids of them must wait, or they would report a result that the credit account
   * doesn't show yet, or that may still fail.
   */
  readonly resolving: OpenById;
  /**
   * The ids of accounts that an in-flight atomic chain across units will create here. Operations
   * that name one must wait, because the chain may still fail.
   */
  readonly claimedAccounts: OpenById;
  readonly timeouts: Timeouts;
  /**
   * Periodic snapshots of accounts' balances, for queries of past balances, that are waiting to be
   * written to the database.
   */
  readonly history = new WordBuffer();
  /**
   * State changes of pending transfers (booked, posted, voided or expired) that are waiting to be
   * written to the database.
   */
  readonly pendings = new WordBuffer();
  /**
   * Transfers' remittance information (notes) and its erasures, packed, that are waiting to be
   * written to the database.
   */
  readonly notes = new WordBuffer();
  /**
   * The amounts that clients requested where a different amount was booked, kept until they are
   * written to the database.
   */
  readonly requested = new RowRing(REQUESTED_ROW_WORDS);
  /**
   * Low word of the booking time (ns) of the unit's newest transfer or expiry. Both words are held
   * as signed 32-bit integers.
   */
  lastRowLo = 0;
  lastRowHi = 0;
  digest = new Digest();
  /** The version of the ledger's rules that the last applied log entry used. */
  ruleVersion: number = RuleVersion.first;
  readonly comparison = new DigestComparison();
  readonly seals = new Seals();
  readonly events = new EventRows();
  /** Generation of the audit log's signing key, counting from 0. */
  keyGeneration = 0;
  /** Log index of the entry being applied. */
  index = 0;
  /**
   * Disaster recovery checks that units (shards) are mutually consistent by the sequence numbers of
   * their cross-unit transfers. This is the last log index since startup with a dependency that
   * those miss: it created the local sub-balance of a sharded account, or postponed a commit
   * decision. 0: none.
   */
  untracedIndex = 0;

  // The fields from here on describe the batch, and the transfer or account in it, that is being
  // applied.

  readonly time = new EventTime();
  readonly outcome = new EventOutcome();
  readonly chain = new ChainUndoLog();
  /**
   * Timestamp of the current batch's first transfer or account. Imported timestamps must be older.
   */
  readonly batchTime = new EventTime();
  isImport = false;
  /**
   * Whether the current batch creates this unit's sub-balances (parts) of accounts that are sharded
   * over all units. The unit that owns each account's id has already accepted it.
   */
  isParts = false;
  /**
   * Whether the current batch must refuse new accounts, because a server of the unit is short of
   * memory.
   */
  isMemoryFull = false;
  /**
   * Scratch for the booking time of an imported transfer, which is in the past rather than the
   * current time.
   */
  readonly importTime = new EventTime();
  wantsBalances = false;
  /**
   * TransferFlag.noted if the current batch carries remittance information, and otherwise 0. Its
   * transfers may have that flag only then.
   */
  notedFlag = 0;
  readonly lookAhead = new LookAhead();
  /**
   * The age of the request being applied: a 16-bit time at which a unit first saw it. Older
   * requests go first on contended accounts. 0: the request is new.
   */
  ticket = 0;
  /**
   * Packed bounds on what the request's earlier, unfinished transfers may still debit or credit to
   * the current transfer's two accounts (dependencies.ts). 0: there are none.
   */
  dependencies = 0;
  /**
   * Whether the current transfer, if it passes the checks, only reserves its amount until another
   * unit decides, instead of being booked at once.
   */
  prepares = false;
  readonly deferred = new DeferredTransfers();
  readonly priorities = new AccountPriorities();

  // The fields from here on are scratch space, which any operation may overwrite.

  readonly deadline = new Deadline();
  /**
   * The amount (u128) to book for the current transfer, when it may differ from the one that the
   * client sent.
   */
  readonly amount = new Uint32Array(4);
  /**
   * The amount (u128) that the client requested for the current transfer, before it is capped at an
   * account's balance.
   */
  readonly wanted = new Uint32Array(4);
  /**
   * A working copy of the current transfer or account, for when what is booked differs from what
   * was sent.
   */
  readonly draft = new Uint32Array(RECORD_WORDS);
  /** Scratch record for looking up or creating a clearing account. */
  readonly clearingRecord = new Uint32Array(ACCOUNT_ROW_WORDS);
  /**
   * An all-zero account, used in place of one that does not exist yet, or whose balances must not
   * be reported. Read-only.
   */
  readonly zeroAccount = new Uint32Array(ACCOUNT_ROW_WORDS);

  constructor({ unit, hashSeed, residentTransfersMax, idFilter }: MachineOptions) {
    this.unit = unit;
    this.accounts = new AccountStore(hashSeed);
    this.blocks = new Blocks(this.accounts);
    this.earmarks = new Earmarks(this);
    this.resolving = new OpenById(hashSeed, this.channels.pool);
    this.claimedAccounts = new OpenById(hashSeed, this.channels.pool);
    this.timeouts = new Timeouts(hashSeed);
    this.ids = new KnownIds(hashSeed, residentTransfersMax, idFilter, this.channels.pool);
  }

  get isSerializable(): boolean {
    return this.ruleVersion >= RuleVersion.serializable;
  }

  /** Returns the unit that owns the account id at `at`, or NO_OWNER before initialisation. */
  ownerOf(words: Uint32Array, at: number): number {
    return this.slots === null ? NO_OWNER : this.slots[slotOf(words, at)]!;
  }

  owns(words: Uint32Array, at: number): boolean {
    return this.ownerOf(words, at) === this.unit;
  }

  /** Returns the unit that books the debit of the transfer record at `at`. */
  debitUnitOf(record: Uint32Array, at: number): number {
    return this.ownerOf(record, debitHome(record, at));
  }

  creditUnitOf(record: Uint32Array, at: number): number {
    return this.ownerOf(record, creditHome(record, at));
  }
}
