import { toBase64 } from '../../../ledger/audit/base64.ts';
import { Manifest } from '../../../ledger/audit/bundle/files.ts';
import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { inclusionProof } from '../../../ledger/audit/tree.ts';
import { BackupFormat, CutFile } from '../../../ledger/backup/cut.ts';
import { isGroup } from '../../core/access/grant.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { ClusterLogs } from './cluster-logs.ts';
import type { CutAbout } from './cut-about.ts';
import type { CutSettings } from './cut-settings.ts';
import { promisedCheckpoint } from './period.ts';
import { collect, tapChunks } from './unit-requests.ts';

/**
 * The parameters of one backup increment (cut), and the data for it that only a running server has.
 */
export interface CutTask {
  readonly fromEpoch: number;
  /**
   * Number of the cluster-wide snapshot (epoch) that the increment must include. It ends at the
   * first signed checkpoint that covers this snapshot.
   */
  readonly epoch: number;
  readonly registry: CutAbout['registry'];
  readonly settings?: CutSettings | undefined;
}

/**
 * Uncompressed size at which a backup's file of audit records is closed, and the next one begun.
 */
const BLOCK_BYTES = 8 << 20;

/**
 * Yields the files of a backup increment (cut), one after the other. Throws `bad_range` if the
 * existing backup is not behind these logs, and `unavailable` if the caller should retry.
 */
export function* exportCut(
  logs: ClusterLogs,
  task: CutTask,
  blockBytes = BLOCK_BYTES,
): Generator<BundlePart> {
  const manifest = new Manifest();
  const generation = yield* tapChunks(filesOf(logs, task, blockBytes), (part) =>
    manifest.add(part),
  );
  yield text(CutFile.manifest, manifest.sign(logs.keyOf(generation)));
}

/**
 * Yields a backup increment's files except the manifest. Returns the generation of signing keys
 * that all units have reached, with which the manifest is to be signed.
 */
function* filesOf(
  logs: ClusterLogs,
  task: CutTask,
  blockBytes: number,
): Generator<BundlePart, number> {
  const { fromEpoch } = task;
  // A checkpoint that ends exactly where the increment does is also a prefix of a restored
  // cluster's log.
  const { size: epoch, note } = promisedCheckpoint(logs.epochs, task.epoch);
  logs.epochs.assertLeadsTo({ size: epoch, note });
  if (fromEpoch >= epoch) {
    const text = `bad_range: the backup ends with epoch ${fromEpoch}, but the cluster has only reached epoch ${epoch}; if its servers were restored to an earlier state, keep this backup, and begin a new one in another place`;
    throw new EvenkeelError('bad_range', text);
  }
  // Fetch these first: replicas know the in-flight transfers of only their newest snapshots, and an
  // increment may take hours.
  const units = logs.unitsOf(null).map((unit) => {
    const [result, crossings] = collect(logs.ask(unit, { kind: 'cutEnd', fromEpoch, epoch }));
    return { unit, crossings, ...result };
  });
  const about: CutAbout = {
    format: formatOf(units, task),
    cluster: logs.clusterId,
    fromEpoch,
    epoch,
    time: new Date(Math.max(...units.map(({ timeMs }) => timeMs))).toISOString(),
    proof: inclusionProof(logs.epochs.tiles, epoch - 1, epoch).map(toBase64),
    units: units.map(({ end }) => end),
    registry: task.registry,
  };
  yield text(CutFile.about, `${JSON.stringify(about, null, 2)}\n`);
  yield text(CutFile.checkpoint, note);
  yield text(CutFile.policy, logs.policy);
  if (task.settings) yield text(CutFile.settings, `${JSON.stringify(task.settings, null, 2)}\n`);
  for (const { unit, crossings } of units) {
    yield* logs.ask(unit, { kind: 'blocks', fromEpoch, epoch, blockBytes });
    yield { path: CutFile.crossings(unit), bytes: crossings };
  }
  return Math.min(...units.map(({ generation }) => generation));
}

/**
 * Returns the oldest format version that can represent the backup increment, so that older backup
 * jobs keep working for as long as possible.
 */
function formatOf(
  units: readonly { hasNotes: boolean }[],
  { registry }: CutTask,
): CutAbout['format'] {
  const hasNewGrant = registry.grants.some(({ role, logging }) => role === 'onboarder' || logging);
  if (registry.revokedNames !== undefined || hasNewGrant) return BackupFormat.accessControls;
  if (registry.reserved !== undefined) return BackupFormat.reserved;
  if (registry.grants.some(({ name }) => isGroup(name))) return BackupFormat.groups;
  if (registry.grants.some(({ role }) => role === 'overdrawer')) return BackupFormat.overdrawer;
  if (registry.horizon !== undefined) return BackupFormat.horizon;
  const isNewer =
    units.some(({ hasNotes }) => hasNotes) ||
    registry.ledgers.some(({ currencyCode }) => currencyCode !== undefined) ||
    registry.grants.some(({ role }) => role === 'lender' || role === 'compliance');
  return isNewer ? BackupFormat.notes : BackupFormat.first;
}

function text(path: string, content: string): BundlePart {
  return { path, bytes: Buffer.from(content) };
}
