/**
 * The archive horizon: the cluster-wide snapshot up to which a unit's transfers are deleted, and
 * exist only in the backup. It arrives as a log entry, so all replicas adopt it at the same index.
 * Each then deletes at its own pace, and treats an archived transfer as gone even while it is still
 * stored.
 *
 * Two kinds of transfers are kept, with their remittance information: those that match a keep rule,
 * and pending transfers that were unresolved at the snapshot (server/core/books/retention.ts).
 *
 * No id may be booked twice. Most ids begin with a time, and those from before the horizon are
 * retired: they leave the index, and no new transfer may have one. That depends on the id alone.
 * All other ids stay in the index for ever, without their transfers.
 */

import { HASH_BYTES } from './audit-layout.ts';
import { codeOf, highHalf, lowHalf, packHalves } from './fields.ts';
import { invariant } from './invariant.ts';
import { PendingState, TransferRowWord, TransferWord } from './layout.ts';
import { isHighHalfMax } from './u128.ts';
import { readSafeU64, readU64, writeSafeU64, writeU64 } from './words.ts';

/**
 * A rule that exempts transfers from being archived and deleted, by account and transfer code. All
 * ranges are inclusive.
 */
export interface KeepRule {
  /**
   * Start of the range of accounts whose transfers are exempt from archiving. It is compared with
   * the lowest 32 bits of the account id, where the bank encodes the account's type. Either account
   * of a transfer may match.
   */
  readonly accountFrom: number;
  readonly accountTo: number;
  readonly codeFrom: number;
  readonly codeTo: number;
  /**
   * The rule exempts only transfers booked after this time (ns) from archiving. A rule that is
   * added later can't start before the time up to which transfers are already deleted.
   */
  readonly since: bigint;
}

/**
 * A special exemption from archiving, which keeps the remittance information (notes) of transfers
 * that were booked only in other units (shards). A linked chain's first unit stores the notes of
 * all its transfers, and can't know which of them the other units keep. Its account range is empty,
 * so it keeps no transfer. Needs RuleVersion.keptNotes.
 */
export const REMOTE_NOTES: Omit<KeepRule, 'since'> = {
  accountFrom: 1,
  accountTo: 0,
  codeFrom: 0,
  codeTo: 0,
};

export function isRemoteNotesRule({ accountFrom, accountTo }: Omit<KeepRule, 'since'>): boolean {
  return accountFrom === REMOTE_NOTES.accountFrom && accountTo === REMOTE_NOTES.accountTo;
}

export interface HorizonFields {
  readonly epoch: number;
  /**
   * Transfers are archived up to a cluster-wide snapshot, which each unit (shard) takes at a
   * slightly different time. This is the latest of those times (ns), so no unit archives a later
   * transfer.
   */
  readonly time: bigint;
  /**
   * Booking time (ns) of the newest transfer that this unit may archive and delete: its last one
   * before the chosen cluster-wide snapshot.
   */
  readonly row: bigint;
  /**
   * Merkle root of the unit's audit log at the snapshot up to which transfers are archived, as the
   * backup has it.
   */
  readonly root: Uint8Array;
  /**
   * Start of the range of transfer ids that are refused as too old, because archiving forgets which
   * of them were used. An id is in the range if its first 48 bits, read as Unix time in ms, are
   * from `idsFromMs` up to but excluding `idsToMs`.
   */
  readonly idsFromMs: number;
  readonly idsToMs: number;
  readonly rules: readonly KeepRule[];
}

export const KEEP_RULES_MAX = 128;
export const CODE_MAX = 0xffff;
export const ACCOUNT_END_MAX = 0xffff_ffff;

const Word = { epoch: 0, ruleCount: 1, time: 2, row: 4, idsFrom: 6, idsTo: 8, root: 10, rules: 18 };
const RuleWord = { accountFrom: 0, accountTo: 1, codes: 2, since: 3 };
const RULE_WORDS = 5;
export const HORIZON_WORDS = Word.rules + KEEP_RULES_MAX * RULE_WORDS;
const DAY_MS = 86_400_000;

/**
 * The point up to which a unit's transfers are archived and deleted. Decides which stored transfers
 * count as gone, and which ids are too old for new transfers.
 */
export class Horizon implements HorizonFields {
  /** This object's fields in packed form, as stored in the log and the unit's database. */
  readonly words: Uint32Array;
  readonly epoch: number;
  readonly time: bigint;
  readonly row: bigint;
  readonly root: Uint8Array;
  readonly idsFromMs: number;
  readonly idsToMs: number;
  readonly rules: readonly KeepRule[];

  static of({ epoch, time, row, root, idsFromMs, idsToMs, rules }: HorizonFields): Horizon {
    invariant(rules.length <= KEEP_RULES_MAX, 'a horizon has too many rules');
    const words = new Uint32Array(HORIZON_WORDS);
    words.set([epoch, rules.length]);
    writeU64(words, Word.time, time);
    writeU64(words, Word.row, row);
    writeSafeU64(words, Word.idsFrom, idsFromMs);
    writeSafeU64(words, Word.idsTo, idsToMs);
    new Uint8Array(words.buffer, Word.root * 4, HASH_BYTES).set(root);
    for (const [i, { accountFrom, accountTo, codeFrom, codeTo, since }] of rules.entries()) {
      const at = Word.rules + i * RULE_WORDS;
      words.set([accountFrom, accountTo, packHalves(codeFrom, codeTo)], at);
      writeU64(words, at + RuleWord.since, since);
    }
    return new Horizon(words);
  }

  constructor(all: Uint32Array, at = 0) {
    const words = all.slice(at, at + HORIZON_WORDS);
    const length = words[Word.ruleCount]!;
    invariant(words.length === HORIZON_WORDS && length <= KEEP_RULES_MAX, 'a horizon is malformed');
    this.words = words;
    this.epoch = words[Word.epoch]!;
    this.time = readU64(words, Word.time);
    this.row = readU64(words, Word.row);
    this.root = new Uint8Array(words.buffer, Word.root * 4, HASH_BYTES);
    this.idsFromMs = readSafeU64(words, Word.idsFrom);
    this.idsToMs = readSafeU64(words, Word.idsTo);
    this.rules = Array.from({ length }, (_, i) => {
      const rule = words.subarray(Word.rules + i * RULE_WORDS);
      return {
        accountFrom: rule[RuleWord.accountFrom]!,
        accountTo: rule[RuleWord.accountTo]!,
        codeFrom: lowHalf(rule[RuleWord.codes]!),
        codeTo: highHalf(rule[RuleWord.codes]!),
        since: readU64(rule, RuleWord.since),
      };
    });
  }

  /**
   * Whether the transfer id at `at` must be refused as too old. Most ids begin with a 48-bit time,
   * and archiving forgets which old ones were used, so a duplicate could not be detected. Ids with
   * a time of exactly midnight UTC are exempt, because they may be derived from a date years later.
   */
  retires(id: Uint32Array, at: number): boolean {
    const ms = id[at + 3]! * 0x1_0000 + (id[at + 2]! >>> 16);
    return ms < this.idsToMs && ms >= this.idsFromMs && ms % DAY_MS !== 0;
  }

  /**
   * Whether the stored transfer at `at` is old enough to be archived, whether or not it is exempt.
   */
  covers(rows: Uint32Array, at: number): boolean {
    const hi = rows[at + TransferRowWord.rowTimestamp + 1]!;
    const ownHi = this.words[Word.row + 1]!;
    if (hi !== ownHi) return hi < ownHi;
    return rows[at + TransferRowWord.rowTimestamp]! <= this.words[Word.row]!;
  }

  /**
   * Whether a rule exempts the stored transfer at `at` from archiving because of one of its
   * accounts. `side` is the offset of the debit or the credit account's id in the transfer.
   */
  keepsFor(rows: Uint32Array, at: number, side: number): boolean {
    const end = rows[at + side]!;
    const code = codeOf(rows, at);
    for (const rule of this.rules) {
      if (!matches(rule, end, code, code)) continue;
      if (readU64(rows, at + TransferRowWord.rowTimestamp) > rule.since) return true;
    }
    return false;
  }

  keeps(rows: Uint32Array, at: number): boolean {
    return (
      this.keepsFor(rows, at, TransferWord.debitAccountId) ||
      this.keepsFor(rows, at, TransferWord.creditAccountId)
    );
  }

  /**
   * Whether remittance information (a note) with this timestamp is exempt from archiving, if this
   * unit stores it for a transfer that was booked only in other units.
   */
  keepsRemoteNote(timestamp: bigint): boolean {
    return this.rules.some((rule) => isRemoteNotesRule(rule) && timestamp > rule.since);
  }

  /**
   * Whether the stored transfer at `at` is archived, and so must be treated as gone even if it is
   * not deleted yet. `state` is its current PendingState: an unresolved pending transfer is never
   * archived.
   */
  archives(rows: Uint32Array, at: number, state: number): boolean {
    return this.covers(rows, at) && state !== PendingState.pending && !this.keeps(rows, at);
  }

  /**
   * Returns the booking time (ns) after which archiving has deleted no transfer of this account and
   * transfer code, so that a query from then on is complete. Null means any account, or any code.
   * The exemptions from archiving never match a clearing account, because no transfer names one.
   */
  completeAfter(accountId: Uint32Array | null, code: number | null): bigint {
    let after = this.row;
    if (accountId !== null && isHighHalfMax(accountId, 0)) return after;
    for (const rule of this.rules) {
      const isOfAll = rule.accountFrom === 0 && rule.accountTo === ACCOUNT_END_MAX;
      if (accountId === null && !isOfAll) continue;
      if (matches(rule, accountId?.[0] ?? 0, code ?? 0, code ?? CODE_MAX) && rule.since < after) {
        after = rule.since;
      }
    }
    return after;
  }

  /**
   * Whether this archiving limit may replace `previous`. It must move forward, keep refusing all
   * ids that were too old, keep all exemptions (`rules`), and add none for transfers that are
   * deleted already.
   */
  follows(previous: Horizon | null): boolean {
    if (previous === null) return this.epoch > 0;
    const has = ({ rules }: Horizon, rule: KeepRule): boolean =>
      rules.some((other) => Object.values(other).join() === Object.values(rule).join());
    const retiresAll =
      previous.idsToMs <= previous.idsFromMs ||
      (this.idsFromMs <= previous.idsFromMs && this.idsToMs >= previous.idsToMs);
    return (
      this.epoch > previous.epoch &&
      this.row >= previous.row &&
      retiresAll &&
      previous.rules.every((rule) => has(this, rule)) &&
      this.rules.every((rule) => rule.since >= previous.row || has(previous, rule))
    );
  }
}

function matches(rule: KeepRule, accountEnd: number, codeFrom: number, codeTo: number): boolean {
  const isOfAccount = accountEnd >= rule.accountFrom && accountEnd <= rule.accountTo;
  return isOfAccount && codeFrom >= rule.codeFrom && codeTo <= rule.codeTo;
}
