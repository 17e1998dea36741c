import { Hasher } from '../../../ledger/audit/hasher.ts';
import { Horizon } from '../../../ledger/horizon.ts';
import { computeBase } from '../../core/books/new-base.ts';
import type { BooksChunk } from '../../core/books/snapshot.ts';
import { BaseReader } from '../file/base.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { AuditReader } from '../read/audit-reader.ts';
import { KeptReader } from '../read/kept-reader.ts';
import { SnapshotRows } from './rows.ts';

/**
 * Computes the summary that will replace a unit's archived rows (base): its state at the time up to
 * which transfers are archived. Yields it as chunks to be stored. The SQLite file may be written
 * meanwhile, but no archived rows may be deleted.
 */
export function* newBase(
  path: string,
  saltKey: Uint8Array,
  hasher = new Hasher(),
): Generator<BooksChunk> {
  const file = new CheckedFile(path);
  const source = new AuditReader(path);
  try {
    const reader = new BaseReader(file.database);
    const [previous, after, horizon] = [reader.base, reader.row, new Horizon(reader.horizon!)];
    yield* computeBase({
      horizon,
      previous,
      stored: previous && reader.stored(previous),
      source,
      saltKey,
      hasher,
      *rows({ eventCount }) {
        const rows = new SnapshotRows(file);
        yield* rows.transfers(after, horizon.row, Number.POSITIVE_INFINITY);
        yield* rows.requested(after, horizon.row);
        yield* rows.history(after, horizon.row);
        yield* rows.events(previous?.eventCount ?? 0, eventCount);
      },
      kept: (extent) => new KeptReader(file, extent).chunks(),
    });
  } finally {
    source.close();
    file.database.close();
  }
}
