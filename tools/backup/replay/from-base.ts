import { BasePartKind, baseImageOf } from '../../../ledger/audit/base.ts';
import { toBase64 } from '../../../ledger/audit/base64.ts';
import { Frontier } from '../../../ledger/audit/frontier.ts';
import { type HashStore, TILE_HASHES } from '../../../ledger/audit/hash-store.ts';
import type { Hasher } from '../../../ledger/audit/hasher.ts';
import { AuditLog } from '../../../ledger/audit/log.ts';
import { frontierAt, rootAt } from '../../../ledger/audit/tree.ts';
import { HASH_BYTES } from '../../../ledger/audit-layout.ts';
import { PENDING_ROW_WORDS, PendingRowWord, PendingState } from '../../../ledger/layout.ts';
import { bytesOf } from '../../../ledger/words.ts';
import type { CutAbout } from '../../../server/audit/export/cut-about.ts';
import { BaseReader } from '../../../server/books/file/base.ts';
import type { CheckedFile } from '../../../server/books/file/checked-file.ts';
import { RowReader } from '../../../server/books/read/row-reader.ts';
import type { BooksState } from '../../../server/core/books/snapshot.ts';
import { u64At } from '../../../server/core/words.ts';
import { fromBase64 } from '../cut.ts';

/**
 * One unit's metadata in a base (full) backup. `end` has the signed size and Merkle root of its
 * audit log, and `horizon` encodes the time up to which transfers are archived.
 */
export interface UnitBase {
  readonly folder: string;
  readonly end: CutAbout['units'][number];
  readonly state: BooksState;
  readonly horizon: Uint32Array;
}

/**
 * Verifies a unit's database that was loaded from a base (full) backup. Throws unless its accounts
 * produce both Merkle roots (of states and of totals) in the backup's balance snapshot (seal), and
 * that snapshot is the last leaf of the signed audit log.
 */
export function checkSeal(file: CheckedFile, hasher: Hasher, { end, horizon }: UnitBase): void {
  const reader = new BaseReader(file.database);
  const base = reader.base!;
  const stored = reader.stored(base);
  const hashes: HashStore = {
    write: () => {},
    read(level, index, count) {
      const tile = stored.read(BasePartKind.tile + level, 0, Math.floor(index / TILE_HASHES))!;
      const from = (index % TILE_HASHES) * HASH_BYTES;
      return bytesOf(tile).subarray(from, from + count * HASH_BYTES);
    },
  };
  const [image, saltKey] = [baseImageOf(stored), fromBase64(end.saltKey)];
  const { size } = new AuditLog({ saltKey, hashes, hasher }, image);
  const frontier = new Frontier(hasher, saltKey, image.leaf, frontierAt(hashes, image.leaf));
  frontier.add(image.record);
  const roots = [frontier.root(), rootAt(hashes, size), base.horizon.root];
  if (size !== end.size || roots.some((root) => toBase64(root) !== end.root))
    throw new Error('its seal is not the signed one');
  if ([base.horizon.words, reader.horizon].some((words) => words?.join() !== horizon.join()))
    throw new Error('its books and its manifest have different horizons');
}

/** Yields the stored row of each transfer that is still pending in this unit's database. */
export function* pendingRowsOf(file: CheckedFile): Generator<Uint32Array> {
  const reader = new RowReader(file);
  for (const rows of reader.pendings.all(4_096)) {
    for (let at = 0; at < rows.length; at += PENDING_ROW_WORDS) {
      if (rows[at + PendingRowWord.state] !== PendingState.pending) continue;
      yield reader.transferAt(u64At(rows, at + PendingRowWord.timestamp));
    }
  }
}
