import { AccountFlag, AccountWord, RECORD_WORDS } from '../../ledger/layout.ts';
import { slotOf } from '../../ledger/slot.ts';
import { slotOwners } from '../../server/core/topology.ts';
import { putPast } from './past.ts';

export const LEDGER = 978;
/** A contended load has one account in this ledger. */
export const OTHER_LEDGER = 840;
export const CODE = 1;
/**
 * One account in so many has a limit, on its credits or on its debits in turn, so that some
 * transfers are refused.
 */
const LIMITED_EVERY = 16;
/**
 * Account 3 has the first limit, so that a load of four accounts has one too, which refuses what
 * comes from other units.
 */
const LIMITED_FIRST = 3;

const { debitsMustNotExceedCredits: NO_OVERDRAFT, creditsMustNotExceedDebits: NO_CREDIT } =
  AccountFlag;
/** The accounts of a contended load have these limits in turn, the private ones from the start. */
const CONTENDED_LIMITS = [0, NO_OVERDRAFT, NO_OVERDRAFT, NO_CREDIT, NO_OVERDRAFT];
const PRIVATE_ACCOUNTS = 4;

/**
 * Few ids fall into a spare unit by themselves. So among the first accounts, all but every third get
 * ids that are chosen for the spare units in turn, and that lie above all others.
 */
const CHOSEN_AMONG = 1_500;
const UNCHOSEN_EVERY = 3;
const CHOSEN_IDS_FROM = 2 ** 30;

const SPREAD_ID = [0, 0, 0xffff_fffe, 0xffff_ffff];

/**
 * Customers have the accounts 0 to count - 1 of a load, whose ids are one higher unless they are
 * chosen. The parts of one spread account are numbered behind them, a part a unit, since each is an
 * account like others to its unit.
 */
export class Accounts {
  readonly count: number;
  readonly units: number;
  /** The unit of each account stands at its number. */
  readonly unitOf: Uint16Array;
  /** Accounts ascend within each unit. There are none at 0, since units count from 1. */
  readonly ofUnit: readonly Uint32Array[];
  /** The accounts of all other units stand at a unit's number. */
  readonly notOfUnit: readonly Uint32Array[];
  /**
   * A contended load has the accounts that all clients share, then those that one request at a time
   * uses, then one of another ledger. Other loads have none of these.
   */
  readonly shared: readonly number[];
  readonly private: readonly number[];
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
    this.unitOf[this.nobodys] = owners[slotOf(id, 0)]!;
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

  /** Raises one word of an id until the id is of this unit. */
  #countUp(id: Uint32Array, word: number, unit: number): void {
    do id[word]! += 1;
    while (this.#owners[slotOf(id, 0)] !== unit);
  }

  /** The id of a customer's account has one word. */
  idOf(account: number): number {
    return this.#chosenIds.get(account) ?? account + 1;
  }

  /** Gives the account itself, or another in its place if it was chosen for a spare unit. */
  unchosen(account: number): number {
    return this.#chosenIds.has(account) ? account - (account % UNCHOSEN_EVERY) : account;
  }

  /** Gives a new id a party in the spare unit that the account was chosen for, if it was. */
  chooseBeside(account: number, id: Uint32Array): void {
    if (this.#chosenIds.has(account)) this.#countUp(id, 3, this.unitOf[account]!);
  }

  partIn(unit: number): number {
    return this.count + unit - 1;
  }

  /** Transfers may name this account, which is never created. */
  get nobodys(): number {
    return this.count + this.units;
  }

  /** The four words were zero before. */
  putId(account: number, words: Uint32Array, at: number): void {
    if (account < this.count) words[at] = this.idOf(account);
    else if (account === this.nobodys) words[at] = this.count + 1;
    else words.set(SPREAD_ID, at);
  }

  spreadRecord(): Uint32Array {
    const record = new Uint32Array(RECORD_WORDS);
    record.set(SPREAD_ID, AccountWord.id);
    record[AccountWord.ledger] = LEDGER;
    record[AccountWord.codeAndFlags] = (AccountFlag.spread << 16) | CODE;
    return record;
  }

  /** Accounts of the past are imported, since transfers of the past need older accounts. */
  records(from: number, to: number, isPast = false): Uint32Array {
    const records = new Uint32Array((to - from) * RECORD_WORDS);
    for (let account = from; account < to; account += 1) {
      const at = (account - from) * RECORD_WORDS;
      const flags = this.#limitOf(account) | (isPast ? AccountFlag.imported : 0);
      if (isPast) putPast(account, records, at + AccountWord.timestamp);
      records[at + AccountWord.id] = this.idOf(account);
      records[at + AccountWord.ledger] = account === this.foreign ? OTHER_LEDGER : LEDGER;
      records[at + AccountWord.codeAndFlags] = (flags << 16) | CODE;
    }
    return records;
  }

  #limitOf(account: number): number {
    const { length: shared } = this.shared;
    if (shared > 0) {
      const place = account < shared ? account : account - shared;
      return CONTENDED_LIMITS[place % CONTENDED_LIMITS.length]!;
    }
    if (account % LIMITED_EVERY !== LIMITED_FIRST) return 0;
    return Math.floor(account / LIMITED_EVERY) % 2 === 1 ? NO_OVERDRAFT : NO_CREDIT;
  }
}
