import { AccountFlag, AccountWord, RECORD_WORDS } from '../../ledger/layout.ts';
import { slotOf } from '../../ledger/slot.ts';
import { slotOwners } from '../../server/core/topology.ts';
import { putImportTime } from './import-time.ts';

/** The ledger of the load's accounts: the ISO 4217 number of EUR. */
export const LEDGER = 978;
/**
 * A second ledger (USD). The high-contention load has one account in it, so that transfers between
 * ledgers are tried and refused.
 */
export const OTHER_LEDGER = 840;
export const CODE = 1;
/**
 * Every 16th account has a balance limit, alternately on its credits and its debits, so that some
 * transfers are refused.
 */
const LIMITED_EVERY = 16;
/**
 * Number of the first account with a balance limit. It is 3 so that even a load of 4 accounts has
 * one, which then refuses credits from other units.
 */
const LIMITED_FIRST = 3;

const { debitsMustNotExceedCredits: NO_OVERDRAFT, creditsMustNotExceedDebits: NO_CREDIT } =
  AccountFlag;
/**
 * Balance limits that the accounts of the high-contention load get in rotation. The rotation starts
 * again at the accounts that only one request at a time uses.
 */
const CONTENDED_LIMITS = [0, NO_OVERDRAFT, NO_OVERDRAFT, NO_CREDIT, NO_OVERDRAFT];
const PRIVATE_ACCOUNTS = 4;

/**
 * A nearly empty unit kept for growth (spare unit) gets few accounts by hashing alone. So 2 of
 * every 3 accounts numbered below this limit get an id, from CHOSEN_IDS_FROM up, that hashes to
 * such a unit.
 */
const CHOSEN_AMONG = 1_500;
const UNCHOSEN_EVERY = 3;
const CHOSEN_IDS_FROM = 2 ** 30;

const SPREAD_ID = [0, 0, 0xffff_fffe, 0xffff_ffff];

/**
 * The accounts of a simulated load, identified by number. Customers have the numbers 0 to `count` -
 * 1, and their id is the number + 1 unless it was chosen to hash to a nearly empty (spare) unit.
 * The next numbers are the parts of one account that is sharded over all units.
 */
export class LoadAccounts {
  readonly count: number;
  readonly units: number;
  /** The unit of each account, indexed by account number. */
  readonly unitOf: Uint16Array;
  /**
   * The customer accounts of each unit in ascending order, indexed by unit. Index 0 is empty,
   * because units count from 1.
   */
  readonly ofUnit: readonly Uint32Array[];
  /** The customer accounts that are not in a unit, indexed by that unit. */
  readonly notOfUnit: readonly Uint32Array[];
  /** In a contended load, the accounts that all clients compete for. Empty in other loads. */
  readonly shared: readonly number[];
  /**
   * In a contended load, the accounts that only one request at a time uses. Empty in other loads.
   */
  readonly private: readonly number[];
  /** In a contended load, the one account in OTHER_LEDGER. Otherwise -1. */
  readonly foreign: number;
  readonly #owners: Uint16Array;
  readonly #chosenIds = new Map<number, number>();

  constructor(planned: number, units: number, isContended = false, spareUnits = 0) {
    const count = isContended ? planned + PRIVATE_ACCOUNTS + 1 : planned;
    const contended = Array.from({ length: isContended ? count - 1 : 0 }, (_, account) => account);
    this.shared = contended.slice(0, planned);
    this.private = contended.slice(planned);
    this.foreign = isContended ? count - 1 : -1;
    this.count = count;
    this.units = units;
    this.unitOf = new Uint16Array(count + units + 1);
    for (let unit = 1; unit <= units; unit += 1) this.unitOf[this.partIn(unit)] = unit;
    const owners = slotOwners(units, spareUnits);
    this.#owners = owners;
    if (spareUnits > 0) this.#chooseIds(spareUnits);
    const id = new Uint32Array(4);
    id[0] = count + 1;
    this.unitOf[this.missing] = owners[slotOf(id, 0)]!;
    const all = Uint32Array.from({ length: count }, (_, account) => account);
    for (const account of all) {
      id[0] = this.idOf(account);
      this.unitOf[account] = owners[slotOf(id, 0)]!;
    }
    const numbers = Array.from({ length: units + 1 }, (_, unit) => unit);
    this.ofUnit = numbers.map((unit) => all.filter((account) => this.unitOf[account] === unit));
    this.notOfUnit = numbers.map((unit) => all.filter((account) => this.unitOf[account] !== unit));
  }

  #chooseIds(spareUnits: number): void {
    const id = Uint32Array.of(CHOSEN_IDS_FROM, 0, 0, 0);
    for (let account = 0; account < Math.min(this.count, CHOSEN_AMONG); account += 1) {
      if (account % UNCHOSEN_EVERY === 0) continue;
      this.#countUp(id, 0, this.units - spareUnits + 1 + (this.#chosenIds.size % spareUnits));
      this.#chosenIds.set(account, id[0]!);
    }
  }

  /** Increments one word of `id`, in place and at least once, until the id maps to `unit`. */
  #countUp(id: Uint32Array, word: number, unit: number): void {
    do id[word]! += 1;
    while (this.#owners[slotOf(id, 0)] !== unit);
  }

  /** Returns the id of a customer's account, which fits in 32 bits. */
  idOf(account: number): number {
    return this.#chosenIds.get(account) ?? account + 1;
  }

  /**
   * Returns `account`, unless its id was chosen to put it in a nearly empty unit kept for growth.
   * Then returns a nearby account with an ordinary id.
   */
  unchosen(account: number): number {
    return this.#chosenIds.has(account) ? account - (account % UNCHOSEN_EVERY) : account;
  }

  /**
   * Places a new account beside an existing one: if the id of `account` was chosen to put it in a
   * nearly empty unit kept for growth, increments the high word of `id`, in place, until it hashes
   * to that unit too.
   */
  chooseBeside(account: number, id: Uint32Array): void {
    if (this.#chosenIds.has(account)) this.#countUp(id, 3, this.unitOf[account]!);
  }

  /**
   * The load has one account that is sharded over all units. Returns the account number of its part
   * in `unit`.
   */
  partIn(unit: number): number {
    return this.count + unit - 1;
  }

  /** Number of an account that is never created, for transfers that must be refused. */
  get missing(): number {
    return this.count + this.units;
  }

  /** Writes the id of an account number to `words[at]`. The 4 words there must be zero. */
  putId(account: number, words: Uint32Array, at: number): void {
    if (account < this.count) words[at] = this.idOf(account);
    else if (account === this.missing) words[at] = this.count + 1;
    else words.set(SPREAD_ID, at);
  }

  spreadRecord(): Uint32Array {
    const record = new Uint32Array(RECORD_WORDS);
    record.set(SPREAD_ID, AccountWord.id);
    record[AccountWord.ledger] = LEDGER;
    record[AccountWord.codeAndFlags] = (AccountFlag.spread << 16) | CODE;
    return record;
  }

  /**
   * Returns the packed records that create the accounts `from` to `to` - 1. With `isImport` they
   * are imported with old timestamps, because imported transfers need accounts older than
   * themselves.
   */
  records(from: number, to: number, isImport = false): Uint32Array {
    const records = new Uint32Array((to - from) * RECORD_WORDS);
    for (let account = from; account < to; account += 1) {
      const at = (account - from) * RECORD_WORDS;
      const flags = this.#limitOf(account) | (isImport ? AccountFlag.imported : 0);
      if (isImport) putImportTime(account, records, at + AccountWord.timestamp);
      records[at + AccountWord.id] = this.idOf(account);
      records[at + AccountWord.ledger] = account === this.foreign ? OTHER_LEDGER : LEDGER;
      records[at + AccountWord.codeAndFlags] = (flags << 16) | CODE;
    }
    return records;
  }

  #limitOf(account: number): number {
    const { length: shared } = this.shared;
    if (shared > 0) {
      const position = account < shared ? account : account - shared;
      return CONTENDED_LIMITS[position % CONTENDED_LIMITS.length]!;
    }
    if (account % LIMITED_EVERY !== LIMITED_FIRST) return 0;
    return Math.floor(account / LIMITED_EVERY) % 2 === 1 ? NO_OVERDRAFT : NO_CREDIT;
  }
}
