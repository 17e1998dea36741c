/**
 * The archive horizon: the epoch seal (snapshot) up to which a unit's rows live only in the backup.
 * It arrives as a log entry, so all replicas adopt it at the same index. Each then deletes at its
 * own pace, and apply and reads treat an archived row as gone even while it is still stored.
 *
 * Two kinds of rows are kept: those that match a keep rule, and pending transfers that were
 * unresolved at the seal. Their notes are kept with them (server/core/books/retention.ts).
 *
 * No id may be booked twice. Most ids begin with a time, and those from before the horizon are
 * retired: they leave the index, and no new transfer may have one. That depends on the id alone.
 * All other ids stay in the index for ever, without their rows.
 */

import { HASH_BYTES } from './audit-layout.ts';
import { codeOf, highHalf, lowHalf, packHalves } from './fields.ts';
import { invariant } from './invariant.ts';
import { PendingState, TransferRowWord, TransferWord } from './layout.ts';
import { isHighHalfMax } from './u128.ts';
import { readSafeU64, readU64, writeSafeU64, writeU64 } from './words.ts';

/** Exempts transfer rows from archiving, by account and transfer code. All ranges are inclusive. */
export interface KeepRule {
  /** Lower bound on the lowest 32 bits of the debit or credit account's id. */
  readonly accountFrom: number;
  readonly accountTo: number;
  readonly codeFrom: number;
  readonly codeTo: number;
  /**
   * Only rows with a later timestamp (ns) are kept. A rule that is added later starts at the
   * previous archive horizon, because older rows are gone.
   */
  readonly since: bigint;
}

/**
 * A special keep rule that matches no row, and instead exempts remote notes from archiving. A
 * chain's transfer notes are stored in its first unit, even for members with no account there, and
 * that unit can't know whether their rows are kept. Needs RuleVersion.keptNotes.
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
  /** Time (ns) of the latest of all units' seals of this epoch. No unit archives a later row. */
  readonly time: bigint;
  /**
   * Row timestamp (ns) of this unit's last transfer row before its seal: the newest row that may be
   * archived.
   */
  readonly row: bigint;
  /** Merkle root of the unit's audit log, up to and including the epoch's seal. */
  readonly root: Uint8Array;
  /**
   * Start of the range of retired ids, which no new transfer may have: those whose first 48 bits,
   * read as Unix time in ms, are from `idsFromMs` up to but excluding `idsToMs`.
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
 * A unit's archive horizon: decides which transfer rows are archived, and which ids are retired.
 */
export class Horizon implements HorizonFields {
  /**
   * The horizon's packed form (HORIZON_WORDS words), as stored in the log and the unit's database.
   */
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
   * Whether the transfer id at `at` is retired: its leading 48 bits are a time in the archived
   * range. An id whose time is exactly midnight UTC is never retired, because it names a day and
   * may be derived from that day years later.
   */
  retires(id: Uint32Array, at: number): boolean {
    const ms = id[at + 3]! * 0x1_0000 + (id[at + 2]! >>> 16);
    return ms < this.idsToMs && ms >= this.idsFromMs && ms % DAY_MS !== 0;
  }

  /** Whether the transfer row at `at` was booked at or before the archive horizon. */
  covers(rows: Uint32Array, at: number): boolean {
    const hi = rows[at + TransferRowWord.rowTimestamp + 1]!;
    const ownHi = this.words[Word.row + 1]!;
    if (hi !== ownHi) return hi < ownHi;
    return rows[at + TransferRowWord.rowTimestamp]! <= this.words[Word.row]!;
  }

  /**
   * Whether a keep rule exempts the transfer row at `at` from archiving, for the account whose id
   * is at offset `side` of the row.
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
   * Whether a transfer note with this timestamp is exempt from archiving when this unit has no row
   * of its transfer.
   */
  keepsRemoteNote(timestamp: bigint): boolean {
    return this.rules.some((rule) => isRemoteNotesRule(rule) && timestamp > rule.since);
  }

  /**
   * Whether the transfer row at `at` is archived, so that apply and reads must treat it as gone.
   * `state` is the transfer's current PendingState.
   */
  archives(rows: Uint32Array, at: number, state: number): boolean {
    return this.covers(rows, at) && state !== PendingState.pending && !this.keeps(rows, at);
  }

  /**
   * Returns the row timestamp after which no row of this account and transfer code is archived.
   * Null means any account, or any code. Keep rules never match a clearing account, because no
   * record names one.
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
   * Whether this archive horizon may replace `previous`. It must move forward, keep all retired ids
   * and keep rules, and add no rule for rows that are archived already.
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
