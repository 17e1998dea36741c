import { constants, zstdCompressSync } from 'node:zlib';
import { toBase64 } from '../../../ledger/audit/base64.ts';
import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { frontierAt } from '../../../ledger/audit/tree.ts';
import { AuditRecordWord } from '../../../ledger/audit-layout.ts';
import { encodeBlock, voidsIn } from '../../../ledger/backup/block.ts';
import {
  blockFile,
  CutFile,
  encodeCrossings,
  erasuresFile,
  notesFile,
} from '../../../ledger/backup/cut.ts';
import { erasuresOf, noteContentsOf, notesOf } from '../../../ledger/backup/notes.ts';
import { bytesOf, concat } from '../../../ledger/words.ts';
import { NS_PER_MS } from '../../../proto/time.ts';
import { EvenkeelError } from '../../core/error.ts';
import { entriesOf, type LoggedUnit } from '../log/entries.ts';
import { treeHeadOf } from '../log/epochs-log.ts';
import type { LoggedEntries } from '../log/records.ts';
import type { AuditStore } from '../log/store.ts';
import { sealAt } from './period.ts';
import type { CrossingsOf, UnitRequestOf, UnitStream } from './unit-requests.ts';

/**
 * Yields the file with a unit's in-flight cross-unit transfers at the end of a backup increment
 * (cut), and returns the unit's part of the increment's metadata. Throws `unavailable` if this
 * replica does not know which transfers were in flight then.
 */
export function* cutEnd(
  { unit, store, saltKey, notes }: LoggedUnit,
  { fromEpoch, epoch }: UnitRequestOf<'cutEnd'>,
  crossingsOf?: CrossingsOf,
): UnitStream<'cutEnd'> {
  store.base()?.assertKeeps(fromEpoch, 'continue the backup in the place that has those records');
  const seal = sealAt(store, epoch);
  const crossings = crossingsOf?.(unit, seal.epoch);
  if (crossings === undefined) {
    const text = `it does not know the crossings of unit ${unit} at epoch ${epoch}; ask again`;
    throw new EvenkeelError('unavailable', text);
  }
  const first = firstAfter(store, fromEpoch);
  const end = {
    saltKey: toBase64(saltKey),
    fromSize: first,
    frontier: frontierAt(store.tiles, first).map(toBase64),
    size: seal.leaf + 1,
    root: toBase64(treeHeadOf(store, seal).root),
  };
  yield { path: CutFile.crossings(unit), bytes: compressed(encodeCrossings(crossings)) };
  return {
    end,
    timeMs: Number(seal.timestamp / NS_PER_MS),
    generation: store.generation,
    hasNotes: notes.notesBetween(0, Number.MAX_SAFE_INTEGER, 1).length > 0,
  };
}

function firstAfter(store: AuditStore, epoch: number): number {
  return epoch === 0 ? 0 : sealAt(store, epoch).leaf + 1;
}

/**
 * Yields a unit's audit records for a backup increment, as files of about `blockBytes` before
 * compression. Each is preceded by files with its transfers' remittance information (notes), and
 * the erasures of notes.
 */
export function* blocksOf(
  logged: LoggedUnit,
  { fromEpoch, epoch, blockBytes }: UnitRequestOf<'blocks'>,
): UnitStream<'blocks'> {
  const { store } = logged;
  const runs: LoggedEntries[] = [];
  let [bytes, count] = [0, 0];
  const take = (): Iterable<BundlePart> => {
    bytes = 0;
    count += 1;
    return filesOfBlock(logged, count, runs.splice(0));
  };
  for (const run of entriesOf(
    logged,
    firstAfter(store, fromEpoch),
    sealAt(store, epoch).leaf + 1,
  )) {
    runs.push(run);
    for (const { byteLength } of [run.records, ...run.contents]) bytes += byteLength;
    if (bytes >= blockBytes) yield* take();
  }
  if (runs.length > 0) yield* take();
  return null;
}

function* filesOfBlock(
  logged: LoggedUnit,
  block: number,
  runs: readonly LoggedEntries[],
): Generator<BundlePart> {
  const { unit } = logged;
  const records = concat(runs.map((run) => run.records));
  const notes = noteContentsOf(records, (keys) => logged.notes.notesAt(keys));
  const checked = notesOf(records, notes);
  if (checked === null)
    throw new Error(`a note in the books of unit ${unit} does not match its hash`);
  const erasures = erasuresOf(records, checked, runs[0]!.first);
  if (notes.length > 0) yield { path: notesFile(unit, block), bytes: compressed(notes) };
  if (erasures.length > 0) yield { path: erasuresFile(unit, block), bytes: compressed(erasures) };
  const voids = voidsIn(records);
  const { time } = AuditRecordWord;
  const timestamps = concat(voids.map((at) => records.subarray(at + time, at + time + 2)));
  const requested = voids.length === 0 ? [] : logged.requestedAt(timestamps);
  const zeroVoids = Uint32Array.from(voids.filter((_, i) => requested[i] !== null));
  const contents = runs.flatMap((run) => run.contents);
  yield {
    path: blockFile(unit, block),
    bytes: compressed(encodeBlock({ records, contents, zeroVoids })),
  };
}

/**
 * Compresses with zstd. It is done in the export's thread, because every byte sent passes through
 * the main thread.
 */
function compressed(words: Uint32Array): Uint8Array {
  return zstdCompressSync(bytesOf(words), { params: { [constants.ZSTD_c_compressionLevel]: 1 } });
}
