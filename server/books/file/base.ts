import { constants, crc32, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { Database } from 'better-sqlite3';
import type { BasePart, StoredBase } from '../../../ledger/audit/base.ts';
import type { Horizon } from '../../../ledger/horizon.ts';
import { TRANSFER_ROW_WORDS, TransferRowWord, TransferWord } from '../../../ledger/layout.ts';
import { clearsCredit, clearsDebit } from '../../../ledger/row-kind.ts';
import { bytesOf, wordsOf } from '../../../ledger/words.ts';
import { type BooksBase, decodeBase, encodeBase } from '../../core/books/base.ts';
import { u64At } from '../../core/words.ts';
import { BooksCorruption } from './checksums/corruption-error.ts';
import { tableOf } from './checksums/tables.ts';
import { idBlob } from './columns.ts';
import { appendCrc, stripCrc } from './with-crc.ts';

const FRAME_OPTIONS = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

type ArchiveRow = [rowid: bigint, horizon: Buffer, base: Buffer, pruned: bigint];

/**
 * Reads the archiving state from a unit's SQLite file: the time up to which transfers are archived
 * (horizon), and the summary that replaces them (base). Every getter reads the file anew.
 */
export class BaseReader {
  readonly #database: Database;
  #last: { readonly blob: Buffer; readonly base: BooksBase | null } | null = null;

  constructor(database: Database) {
    this.#database = database;
  }

  get base(): BooksBase | null {
    const blob = this.#row[2];
    if (!this.#last?.blob.equals(blob)) {
      const words = this.#stripCrc(blob);
      this.#last = { blob, base: words === undefined ? null : decodeBase(words) };
    }
    return this.#last!.base;
  }

  /**
   * Booking time of the last archived transfer, or 0 if nothing is archived. All later transfers
   * are still stored.
   */
  get row(): bigint {
    return this.base?.horizon.row ?? 0n;
  }

  get horizon(): Uint32Array | undefined {
    return this.#stripCrc(this.#row[1])?.slice();
  }

  /** Whether the deletion of archived transfers has finished. True if nothing is archived. */
  get isPruned(): boolean {
    return Number(this.#row[3]) === (this.base?.horizon.epoch ?? 0);
  }

  /**
   * Returns a reader for the stored chunks of a summary that replaces archived rows (base). Don't
   * keep it: the chunks are deleted some time after a newer summary is stored.
   */
  stored({ horizon, sealEpoch }: BooksBase): StoredBase {
    const read = (kind: number, epoch: number, number: number): Uint32Array | null => {
      const found = tableOf(this.#database, 'base_part').get(epoch, kind, number);
      if (found === undefined) return null;
      const [frame, crc] = found.slice(3) as [Buffer, bigint];
      if (partCrc({ kind, epoch, number }, frame) === Number(crc))
        return wordsOf(zstdDecompressSync(frame));
      throw this.#damage('base_part', `part ${kind}/${epoch}/${number} fails its CRC-32`);
    };
    return { epoch: horizon.epoch, sealEpoch, read };
  }

  get #row(): ArchiveRow {
    return tableOf(this.#database, 'archive').only();
  }

  #stripCrc(blob: Buffer): Uint32Array | undefined {
    const words = blob instanceof Buffer ? stripCrc(blob, (blob.length >> 2) - 1) : null;
    if (words === null) throw this.#damage('archive', 'its row fails its CRC-32');
    return words.length === 0 ? undefined : words;
  }

  #damage(table: string, text: string): BooksCorruption {
    return new BooksCorruption(this.#database.name, table, text);
  }
}

export function putHorizon(database: Database, words: Uint32Array): void {
  putColumn(database, 1, appendCrc(words, words.length));
}

/**
 * Makes `base` the current summary that replaces archived rows. Its chunks (base_part) and its
 * index of transfers exempt from deletion (kept_row) must already be stored.
 */
export function putBase(database: Database, base: BooksBase): void {
  const words = encodeBase(base);
  putColumn(database, 2, appendCrc(words, words.length));
}

/**
 * Records that all transfers archived up to the cluster-wide snapshot with number `epoch` have been
 * deleted.
 */
export function putPruned(database: Database, epoch: number): void {
  putColumn(database, 3, epoch);
}

function putColumn(database: Database, column: 1 | 2 | 3, value: Uint32Array | number): void {
  const archive = tableOf(database, 'archive');
  archive.put(...archive.only().with(column, value));
}

export function putParts(database: Database, parts: Iterable<BasePart>): void {
  for (const part of parts) {
    const frame = zstdCompressSync(bytesOf(part.words), FRAME_OPTIONS);
    tableOf(database, 'base_part').put(
      part.epoch,
      part.kind,
      part.number,
      frame,
      partCrc(part, frame),
    );
  }
}

/**
 * Yields index entries (account id, booking time) for the transfers in `rows` that archiving must
 * not delete: one for each of this unit's accounts whose retention rule keeps the transfer.
 */
export function* keptEntries(rows: Uint32Array, horizon: Horizon): Generator<[Buffer, bigint]> {
  for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
    for (const side of [TransferWord.debitAccountId, TransferWord.creditAccountId]) {
      const isAway = (side === TransferWord.debitAccountId ? clearsDebit : clearsCredit)(rows, at);
      if (isAway || !horizon.keepsFor(rows, at, side)) continue;
      yield [idBlob(rows, at + side), u64At(rows, at + TransferRowWord.rowTimestamp)];
    }
  }
}

export function indexKeptRows(database: Database, rows: Uint32Array, horizon: Horizon): void {
  for (const entry of keptEntries(rows, horizon)) tableOf(database, 'kept_row').put(...entry);
}

function partCrc({ kind, epoch, number }: Omit<BasePart, 'words'>, frame: Uint8Array): number {
  return crc32(frame, crc32(`${kind}/${epoch}/${number}`));
}
