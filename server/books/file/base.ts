import { constants, crc32, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { Database } from 'better-sqlite3';
import type { BasePart, StoredBase } from '../../../ledger/audit/base.ts';
import { bytesOf } from '../../../ledger/audit/sum-node.ts';
import type { Horizon } from '../../../ledger/horizon.ts';
import { TRANSFER_ROW_WORDS, TransferRowWord, TransferWord } from '../../../ledger/layout.ts';
import { clearsCredit, clearsDebit } from '../../../ledger/leg.ts';
import { type BooksBase, decodeBase, encodeBase } from '../../core/books/base.ts';
import { u64At } from '../../core/words.ts';
import { BooksDamage } from './checked-file.ts';
import { idColumn } from './columns.ts';
import { prepared } from './prepared.ts';
import { appendCrc, stripCrc, wordsOf } from './with-crc.ts';

const PART = 'SELECT frame, crc FROM base_part WHERE epoch = ? AND kind = ? AND number = ?';
const FRAME_OPTIONS = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

/** Reads the horizon and the base as the file has them now. */
export class BaseReader {
  readonly #database: Database;
  #last: { readonly blob: Buffer; readonly base: BooksBase | null } | null = null;

  constructor(database: Database) {
    this.#database = database;
  }

  get base(): BooksBase | null {
    const blob = this.#column('base') as Buffer | null;
    if (blob === null) return null;
    if (!this.#last?.blob.equals(blob)) {
      const words = this.#stripCrc(blob);
      this.#last = { blob, base: words === undefined ? null : decodeBase(words) };
    }
    return this.#last!.base;
  }

  /** The books have all rows after this timestamp. */
  get row(): bigint {
    return this.base?.horizon.row ?? 0n;
  }

  get horizon(): Uint32Array | undefined {
    const blob = this.#column('horizon') as Buffer | null;
    return blob === null ? undefined : this.#stripCrc(blob)?.slice();
  }

  /** False while rows behind the base wait to be deleted. */
  get isPruned(): boolean {
    return (this.#column('pruned') ?? 0) === (this.base?.horizon.epoch ?? 0);
  }

  /** Parts of this base are deleted some time after another one has replaced it. */
  stored({ horizon, sealEpoch }: BooksBase): StoredBase {
    const read = (kind: number, epoch: number, number: number): Uint32Array | null => {
      const found = prepared(this.#database, PART).raw().get(epoch, kind, number);
      if (found === undefined) return null;
      const [frame, crc] = found as [Buffer, number];
      if (partCrc({ kind, epoch, number }, frame) === crc)
        return wordsOf(zstdDecompressSync(frame));
      throw this.#damage('base_part', `part ${kind}/${epoch}/${number} fails its CRC-32`);
    };
    return { epoch: horizon.epoch, sealEpoch, read };
  }

  #column(name: string): unknown {
    const all = prepared(this.#database, `SELECT ${name} FROM archive`).pluck().all();
    if (all.length === 1) return all[0];
    throw this.#damage('archive', `it has ${all.length} rows instead of one`);
  }

  #stripCrc(blob: Buffer): Uint32Array | undefined {
    const words = blob instanceof Buffer ? stripCrc(blob, (blob.length >> 2) - 1) : null;
    if (words === null) throw this.#damage('archive', 'its row fails its CRC-32');
    return words.length === 0 ? undefined : words;
  }

  #damage(table: string, text: string): BooksDamage {
    return new BooksDamage(this.#database.name, table, text);
  }
}

export function putHorizon(database: Database, words: Uint32Array): void {
  prepared(database, 'UPDATE archive SET horizon = ?').run(appendCrc(words, words.length));
}

/** Puts the base in force. Its parts and its entries of kept_row must be there. */
export function putBase(database: Database, base: BooksBase): void {
  const words = encodeBase(base);
  prepared(database, 'UPDATE archive SET base = ?').run(appendCrc(words, words.length));
}

export function putParts(database: Database, parts: Iterable<BasePart>): void {
  const put = prepared(database, 'INSERT OR REPLACE INTO base_part VALUES (?, ?, ?, ?, ?)');
  for (const part of parts) {
    const frame = zstdCompressSync(bytesOf(part.words), FRAME_OPTIONS);
    put.run(part.epoch, part.kind, part.number, frame, partCrc(part, frame));
  }
}

/** Gives the entries of kept_row for these TRANSFER rows. */
export function* keptEntries(
  rows: Uint32Array,
  horizon: Horizon,
): Generator<[Uint32Array, bigint]> {
  for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
    for (const side of [TransferWord.debitAccountId, TransferWord.creditAccountId]) {
      const isAway = (side === TransferWord.debitAccountId ? clearsDebit : clearsCredit)(rows, at);
      if (isAway || !horizon.keepsFor(rows, at, side)) continue;
      const account = idColumn(rows.subarray(at + side, at + side + 4), 4);
      yield [account, u64At(rows, at + TransferRowWord.rowTimestamp)];
    }
  }
}

export function indexKeptRows(database: Database, rows: Uint32Array, horizon: Horizon): void {
  const put = prepared(database, 'INSERT OR IGNORE INTO kept_row VALUES (?, ?)');
  for (const entry of keptEntries(rows, horizon)) put.run(...entry);
}

function partCrc({ kind, epoch, number }: Omit<BasePart, 'words'>, frame: Uint8Array): number {
  return crc32(frame, crc32(`${kind}/${epoch}/${number}`));
}
