import { constants, zstdCompressSync } from 'node:zlib';
import { toBase64 } from '../../../../ledger/audit/base64.ts';
import { Manifest } from '../../../../ledger/audit/bundle/files.ts';
import type { BundlePart } from '../../../../ledger/audit/bundle/request.ts';
import { bytesOf } from '../../../../ledger/audit/sum-node.ts';
import { frontierAt, inclusionProof } from '../../../../ledger/audit/tree.ts';
import { AuditRecordWord } from '../../../../ledger/audit-layout.ts';
import { encodeBlock, voidsIn } from '../../../../ledger/backup/block.ts';
import {
  BackupFormat,
  blockFile,
  CutFile,
  encodeCrossings,
  erasuresFile,
  notesFile,
} from '../../../../ledger/backup/cut.ts';
import { contentsOf, erasuresOf, notesOf } from '../../../../ledger/backup/notes.ts';
import type { CrossingRows } from '../../../../ledger/state/channels.ts';
import { joinRows } from '../../../../ledger/state/seals.ts';
import { EvenkeelError } from '../../../core/error.ts';
import { entriesOf, type LoggedEntries, type LoggedUnit } from '../log/entries.ts';
import { headOf } from '../log/epochs-log.ts';
import type { ExportedLogs } from './bundle.ts';
import type { CutAbout } from './cut-about.ts';
import type { CutSettings } from './cut-settings.ts';
import { sealAt } from './period.ts';

/** What a running server adds to its logs for one cut of a backup. */
export interface CutTask {
  readonly fromEpoch: number;
  /** The cut is that of the first checkpoint that covers this epoch. */
  readonly epoch: number;
  /** Each unit, from unit 1 on, has its crossings as of its newest seals. */
  readonly crossings: readonly ReadonlyMap<number, CrossingRows>[];
  readonly registry: CutAbout['registry'];
  readonly settings?: CutSettings | undefined;
}

/** A block ends once it has this many bytes. */
const BLOCK_BYTES = 8 << 20;
const NS_PER_MS = 1_000_000n;

/**
 * Yields the files of a cut, each in one part. Throws `bad_range` if the backup so far goes beyond
 * these logs, and `unavailable` if this server no longer knows the crossings of the cut.
 */
export function* exportCut(
  logs: ExportedLogs,
  task: CutTask,
  blockBytes = BLOCK_BYTES,
): Generator<BundlePart> {
  const manifest = new Manifest();
  for (const part of filesOf(logs, task, blockBytes)) {
    manifest.add(part);
    yield part;
  }
  yield text(CutFile.manifest, manifest.sign(logs.key));
}

function* filesOf(logs: ExportedLogs, task: CutTask, blockBytes: number): Generator<BundlePart> {
  const { fromEpoch } = task;
  // A checkpoint that ends with the cut is the beginning of a restored cluster's log as well.
  const { size: epoch, note } = logs.epochs.checkpointOver(task.epoch)!;
  if (fromEpoch >= epoch) {
    const text = `bad_range: the backup ends with epoch ${fromEpoch}, and the cluster has only come to ${epoch}`;
    throw new EvenkeelError('bad_range', text);
  }
  const units = logs.units.map((logged) => {
    const seal = sealAt(logged.store, epoch);
    const crossings = task.crossings[logged.unit - 1]!.get(seal.epoch);
    if (crossings === undefined) {
      const text = `this server does not know the crossings of unit ${logged.unit} at epoch ${epoch}; ask again`;
      throw new EvenkeelError('unavailable', text);
    }
    const first = fromEpoch === 0 ? 0 : sealAt(logged.store, fromEpoch).leaf + 1;
    return { logged, seal, crossings, first };
  });
  const newestMs = Math.max(...units.map(({ seal }) => Number(seal.timestamp / NS_PER_MS)));
  const about: CutAbout = {
    format: formatOf(logs, task),
    cluster: logs.clusterId,
    fromEpoch,
    epoch,
    time: new Date(newestMs).toISOString(),
    proof: inclusionProof(logs.epochs.tiles, epoch - 1, epoch).map(toBase64),
    units: units.map(({ logged: { store, saltKey }, seal, first }) => ({
      saltKey: toBase64(saltKey),
      fromSize: first,
      frontier: frontierAt(store.tiles, first).map(toBase64),
      size: seal.leaf + 1,
      root: toBase64(headOf(store, seal).root),
    })),
    registry: task.registry,
  };
  yield text(CutFile.about, `${JSON.stringify(about, null, 2)}\n`);
  yield text(CutFile.checkpoint, note);
  yield text(CutFile.policy, logs.policy);
  if (task.settings) yield text(CutFile.settings, `${JSON.stringify(task.settings, null, 2)}\n`);
  for (const { logged, seal, crossings, first } of units) {
    yield* blocksOf(logged, entriesOf(logged, first, seal.leaf + 1), blockBytes);
    yield { path: CutFile.crossings(logged.unit), bytes: packed(encodeCrossings(crossings)) };
  }
}

/** A cut has the oldest format that holds it, so that older backup jobs go on for as long as they can. */
function formatOf({ units }: ExportedLogs, { registry }: CutTask): CutAbout['format'] {
  const isNewer =
    units.some(({ notes }) => notes.notesBetween(0, Number.MAX_SAFE_INTEGER, 1).length > 0) ||
    registry.ledgers.some(({ currencyCode }) => currencyCode !== undefined) ||
    registry.grants.some(({ role }) => role === 'lender' || role === 'compliance');
  return isNewer ? BackupFormat.notes : BackupFormat.first;
}

function* blocksOf(
  logged: LoggedUnit,
  entries: Iterable<LoggedEntries>,
  blockBytes: number,
): Generator<BundlePart> {
  const runs: LoggedEntries[] = [];
  let [bytes, count] = [0, 0];
  const take = (): Iterable<BundlePart> => {
    bytes = 0;
    count += 1;
    return filesOfBlock(logged, count, runs.splice(0));
  };
  for (const run of entries) {
    runs.push(run);
    for (const { byteLength } of [run.records, ...run.contents]) bytes += byteLength;
    if (bytes >= blockBytes) yield* take();
  }
  if (runs.length > 0) yield* take();
}

function* filesOfBlock(
  logged: LoggedUnit,
  block: number,
  runs: readonly LoggedEntries[],
): Generator<BundlePart> {
  const { unit } = logged;
  const records = joinRows(runs.map((run) => run.records));
  const notes = contentsOf(records, (keys) => logged.notes.notesAt(keys));
  const checked = notesOf(records, notes);
  if (checked === null)
    throw new Error(`a note in the books of unit ${unit} does not fit its hash`);
  const erasures = erasuresOf(records, checked, runs[0]!.first);
  if (notes.length > 0) yield { path: notesFile(unit, block), bytes: packed(notes) };
  if (erasures.length > 0) yield { path: erasuresFile(unit, block), bytes: packed(erasures) };
  const voids = voidsIn(records);
  const { time } = AuditRecordWord;
  const timestamps = joinRows(voids.map((at) => records.subarray(at + time, at + time + 2)));
  const requested = voids.length === 0 ? [] : logged.requestedAt(timestamps);
  const zeroVoids = Uint32Array.from(voids.filter((_, i) => requested[i] !== null));
  const contents = runs.flatMap((run) => run.contents);
  yield {
    path: blockFile(unit, block),
    bytes: packed(encodeBlock({ records, contents, zeroVoids })),
  };
}

/** Every byte of a cut passes the thread that answers clients, so it is packed before. */
function packed(words: Uint32Array): Uint8Array {
  return zstdCompressSync(bytesOf(words), { params: { [constants.ZSTD_c_compressionLevel]: 1 } });
}

function text(path: string, content: string): BundlePart {
  return { path, bytes: Buffer.from(content) };
}
