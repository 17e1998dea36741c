import { Effect, effectOf } from '../ledger/audit/effect.ts';
import { sha256 } from '../ledger/audit/hash.ts';
import type { AuditBatch } from '../ledger/audit/source.ts';
import {
  AUDIT_RECORD_WORDS,
  AUDIT_VERSION,
  AuditRecordWord,
  RECORD_KIND,
  SealBodyWord,
} from '../ledger/audit-layout.ts';
import {
  AccountWord,
  RowKind,
  SEAL_HEADER_WORDS,
  SealWord,
  TOTAL_ROW_WORDS,
  TotalRowWord,
  TransferFlag,
  TransferWord,
} from '../ledger/layout.ts';
import { bytesOf, writeSafeU64 } from '../ledger/words.ts';
import { Xorshift } from './machine-load.ts';

const LEDGER = 978;
const CODE = 1;
const OTHER_UNIT = 2;
const BODY = AuditRecordWord.body;
const SUM_WORDS = 5;

/** Account numbers and amount of a synthetic transfer. */
interface Movement {
  readonly debit: number;
  readonly credit: number;
  readonly amount: number;
}

/**
 * Generates synthetic audit-log records for one unit: accounts numbered from 1, a clearing account,
 * transfers between them, and epoch seals with matching totals.
 */
export class AuditLoad {
  readonly #random = new Xorshift(2_463_534_242);
  readonly #accounts: number;
  readonly #pending: Movement[] = [];
  readonly #reserved: Movement[] = [];
  /**
   * Running totals for the next seal: of all ordinary accounts, and of the clearing account. Each
   * is [debits pending, debits posted, credits pending, credits posted].
   */
  readonly #sums: readonly [number[], number[]] = [
    [0, 0, 0, 0],
    [0, 0, 0, 0],
  ];
  #made = 0;
  #epoch = 0;

  constructor(accounts: number) {
    this.#accounts = accounts;
  }

  /**
   * Generates the records of `count` accounts, numbered from `first`. Number 0 is the clearing
   * account.
   */
  accounts(first: number, count: number): AuditBatch {
    return this.#batch(count, (records, at, i) => {
      records[at] = AUDIT_VERSION | (RECORD_KIND.account << 8);
      const account = at + BODY;
      if (first + i === 0) {
        records.set([(OTHER_UNIT << 16) | 1, LEDGER, 0xffff_ffff, 0xffff_ffff], account);
      } else {
        records[account + AccountWord.id] = first + i;
      }
      records[account + AccountWord.ledger] = LEDGER;
      records[account + AccountWord.codeAndFlags] = CODE;
    });
  }

  /**
   * Generates transfer records. Of every 10, 6 are ordinary, 2 create and post a pending transfer,
   * and 2 reserve and complete a cross-unit transfer.
   */
  transfers(count: number): AuditBatch {
    return this.#batch(count, (records, at, i) => {
      const slot = i % 10;
      const move = this.#between();
      if (slot === 0) {
        this.#pending.push(move);
        this.#write(records, at, RowKind.both, TransferFlag.pending, move);
      } else if (slot === 1 && this.#pending.length > 1) {
        this.#write(
          records,
          at,
          RowKind.both,
          TransferFlag.postPendingTransfer,
          this.#pending.shift()!,
        );
      } else if (slot === 2) {
        this.#reserved.push(move);
        this.#write(records, at, RowKind.reservation, 0, move);
      } else if (slot === 3 && this.#reserved.length > 1) {
        this.#write(records, at, RowKind.debitSide, 0, this.#reserved.shift()!);
      } else {
        this.#write(records, at, RowKind.both, 0, move);
      }
    });
  }

  seal(): AuditBatch {
    const content = new Uint32Array(SEAL_HEADER_WORDS + 2 * TOTAL_ROW_WORDS);
    content[SealWord.totalCount] = 2;
    for (const [i, sums] of this.#sums.entries()) {
      const row = SEAL_HEADER_WORDS + i * TOTAL_ROW_WORDS;
      content[row + TotalRowWord.ledger] = LEDGER;
      content[row + TotalRowWord.codeAndUnit] = i === 0 ? CODE : (OTHER_UNIT << 16) | CODE;
      content[row + TotalRowWord.accounts] = i === 0 ? this.#accounts : 1;
      for (const [column, sum] of sums.entries()) {
        writeSafeU64(content, row + TotalRowWord.debitsPending + column * SUM_WORDS, sum);
      }
    }
    this.#epoch += 1;
    const batch = this.#batch(1, (records) => {
      records[0] = AUDIT_VERSION | (RECORD_KIND.seal << 8);
      records[BODY + SealBodyWord.epoch] = this.#epoch;
      records[BODY + SealBodyWord.after] = this.#epoch - 1;
      records[BODY + SealBodyWord.accountCount] = this.#accounts + 1;
      records[BODY + SealBodyWord.contentBytes] = content.byteLength;
      const hash = (BODY + SealBodyWord.contentHash) * 4;
      bytesOf(records).set(sha256(bytesOf(content)), hash);
    });
    return { ...batch, contents: [content] };
  }

  #batch(count: number, write: (records: Uint32Array, at: number, i: number) => void): AuditBatch {
    const records = new Uint32Array(count * AUDIT_RECORD_WORDS);
    for (let i = 0; i < count; i += 1) write(records, i * AUDIT_RECORD_WORDS, i);
    this.#made += count;
    return { records, contents: [], cursor: { row: BigInt(this.#made), event: 0 } };
  }

  #between(): Movement {
    const debit = this.#random.below(this.#accounts);
    const credit = (debit + 1 + this.#random.below(this.#accounts - 1)) % this.#accounts;
    return { debit: debit + 1, credit: credit + 1, amount: 1 + this.#random.below(1_000) };
  }

  #write(records: Uint32Array, at: number, rowKind: number, flags: number, move: Movement): void {
    const transfer = at + BODY;
    records[at] = AUDIT_VERSION | (RECORD_KIND.transfer << 8);
    records[at + AuditRecordWord.rowKind] =
      rowKind === RowKind.both ? rowKind : rowKind | (OTHER_UNIT << 16);
    records[transfer + TransferWord.id] = this.#made + at;
    records[transfer + TransferWord.debitAccountId] = move.debit;
    records[transfer + TransferWord.creditAccountId] = move.credit;
    records[transfer + TransferWord.amount] = move.amount;
    records[transfer + TransferWord.ledger] = LEDGER;
    records[transfer + TransferWord.codeAndFlags] = (flags << 16) | CODE;
    this.#addUp(effectOf(records, at), move.amount);
  }

  #addUp(effect: number, amount: number): void {
    const has = (bit: number) => ((effect & bit) === 0 ? 0 : 1);
    const pending = (has(Effect.addsPending) - has(Effect.takesPending)) * amount;
    const posted = has(Effect.addsPosted) * amount;
    const debits = this.#sums[has(Effect.clearsDebit)]!;
    debits[0]! += pending;
    debits[1]! += posted;
    const credits = this.#sums[has(Effect.clearsCredit)]!;
    credits[2]! += pending;
    credits[3]! += posted;
  }
}
