/**
 * A horizon is the seal up to which a unit's rows are archived: the backup has them, and servers
 * delete them. It is an entry of the log, so all replicas adopt it at the same index. Each then
 * deletes at its own pace, and apply and reads treat a row as gone even while it is still there.
 *
 * Two kinds of rows stay: those that a rule names, and pending transfers that were unresolved at the
 * seal. Their notes stay with them (server/core/books/retention.ts).
 *
 * No id may book twice. Most ids begin with their time, and those from before the horizon are
 * retired: they leave the index, and no transfer may have one any more. That depends on the id alone.
 * All other ids stay in the index for ever, without their rows.
 */

import { HASH_BYTES } from './audit-layout.ts';
import { codeOf, highHalf, lowHalf, packHalves } from './fields.ts';
import { invariant } from './invariant.ts';
import { PendingState, TransferRowWord, TransferWord } from './layout.ts';
import { isHighHalfMax } from './u128.ts';
import { readSafeU64, readU64, writeSafeU64, writeU64 } from './words.ts';

/** Keeps the rows of some accounts that have some transfer codes. All ranges include both ends. */
export interface KeepRule {
  /** The lowest 32 bits of the id of the debit or credit account lie in this range. */
  readonly accountFrom: number;
  readonly accountTo: number;
  readonly codeFrom: number;
  readonly codeTo: number;
  /** Only later rows are kept. A rule that a later horizon adds has the time of the one before. */
  readonly since: bigint;
}

/**
 * A chain's notes are stored in the unit where it begins, also those of members that have no account
 * there. That unit can't tell whether the rows of such remote notes stay. With this rule, which matches
 * no row, it keeps them all. It needs RuleVersion.keptNotes.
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
  /** This is the time (ns) of the latest of all units' seals. No later row is archived in any unit. */
  readonly time: bigint;
  /** The unit's last row before its seal has this row timestamp. */
  readonly row: bigint;
  /** The unit's audit log has this root, up to and including the seal. */
  readonly root: Uint8Array;
  /** Ids are retired whose first 48 bits are from `idsFromMs` up to, but not including, `idsToMs`. */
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

export class Horizon implements HorizonFields {
  /** The log and the books have these HORIZON_WORDS. */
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
   * An id whose time is exactly midnight UTC names a day, and may be derived from it years later. It
   * is never retired.
   */
  retires(id: Uint32Array, at: number): boolean {
    const ms = id[at + 3]! * 0x1_0000 + (id[at + 2]! >>> 16);
    return ms < this.idsToMs && ms >= this.idsFromMs && ms % DAY_MS !== 0;
  }

  /** The TRANSFER row was booked before the seal. */
  covers(rows: Uint32Array, at: number): boolean {
    const hi = rows[at + TransferRowWord.rowTimestamp + 1]!;
    const ownHi = this.words[Word.row + 1]!;
    if (hi !== ownHi) return hi < ownHi;
    return rows[at + TransferRowWord.rowTimestamp]! <= this.words[Word.row]!;
  }

  /** A rule keeps the TRANSFER row for the account whose id is at `side` of its record. */
  keepsFor(rows: Uint32Array, at: number, side: number): boolean {
    const end = rows[at + side]!;
    const code = codeOf(rows, at);
    for (const rule of this.rules) {
      if (!isOf(rule, end, code, code)) continue;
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

  /** A note with this timestamp stays if its unit has no row of its transfer. */
  keepsRemoteNote(timestamp: bigint): boolean {
    return this.rules.some((rule) => isRemoteNotesRule(rule) && timestamp > rule.since);
  }

  /** Apply and reads must treat the TRANSFER row as gone. `state` is that of its transfer now. */
  archives(rows: Uint32Array, at: number, state: number): boolean {
    return this.covers(rows, at) && state !== PendingState.pending && !this.keeps(rows, at);
  }

  /**
   * All rows of this account with this code are there, if they are later than the result. Null
   * stands for any account, or any code. No record names a clearing account, so no rule is for one.
   */
  completeAfter(accountId: Uint32Array | null, code: number | null): bigint {
    let after = this.row;
    if (accountId !== null && isHighHalfMax(accountId, 0)) return after;
    for (const rule of this.rules) {
      const isOfAll = rule.accountFrom === 0 && rule.accountTo === ACCOUNT_END_MAX;
      if (accountId === null && !isOfAll) continue;
      if (isOf(rule, accountId?.[0] ?? 0, code ?? 0, code ?? CODE_MAX) && rule.since < after) {
        after = rule.since;
      }
    }
    return after;
  }

  /** A horizon only moves forward. It frees no id, drops no rule, and claims no row that is gone. */
  follows(former: Horizon | null): boolean {
    if (former === null) return this.epoch > 0;
    const has = ({ rules }: Horizon, rule: KeepRule): boolean =>
      rules.some((other) => Object.values(other).join() === Object.values(rule).join());
    const retiresAll =
      former.idsToMs <= former.idsFromMs ||
      (this.idsFromMs <= former.idsFromMs && this.idsToMs >= former.idsToMs);
    return (
      this.epoch > former.epoch &&
      this.row >= former.row &&
      retiresAll &&
      former.rules.every((rule) => has(this, rule)) &&
      this.rules.every((rule) => rule.since >= former.row || has(former, rule))
    );
  }
}

function isOf(rule: KeepRule, accountEnd: number, codeFrom: number, codeTo: number): boolean {
  const isOfAccount = accountEnd >= rule.accountFrom && accountEnd <= rule.accountTo;
  return isOfAccount && codeFrom >= rule.codeFrom && codeTo <= rule.codeTo;
}
