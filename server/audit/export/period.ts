import type { BundleRequest, BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { parseCheckpoint } from '../../../ledger/audit/checkpoint.ts';
import { epochEntry } from '../../../ledger/audit/epochs.ts';
import { parseNote } from '../../../ledger/audit/note.ts';
import { EvenkeelError } from '../../core/error.ts';
import { archived } from '../log/base.ts';
import type { StoredSeal } from '../log/records.ts';
import type { AuditStore, StoredCheckpoint } from '../log/store.ts';
import type { ClusterLogs, ExportedLogs } from './cluster-logs.ts';
import { isClearing } from './scope.ts';
import { collect } from './unit-requests.ts';

/**
 * The period that an audit export covers, as numbers of cluster-wide snapshots (epochs), and the
 * state of the replicas from which it is exported.
 */
export interface ExportPeriod {
  /**
   * Number of the cluster-wide snapshot after which the period starts. 0 means the very beginning.
   */
  readonly from: number;
  readonly to: number;
  /**
   * Number of the newest cluster-wide snapshot that signed checkpoints cover, in the cluster-wide
   * audit log and in all the exported units.
   */
  readonly newest: number;
  /** The generation of signing keys that all the exported units have reached. */
  readonly generation: number;
  /**
   * For each exported unit: the number of the snapshot up to which its replica has archived and
   * deleted transfers, or 0.
   */
  readonly horizons: readonly number[];
}

/**
 * Resolves the start and end of an audit export to numbers of cluster-wide snapshots (epochs). The
 * replicas of `units` must have reached the snapshot `sealed`. Throws `no_checkpoint`, `no_seal`,
 * `archived` and `bad_range`.
 */
export function periodOf(
  { epochs, ask }: ClusterLogs,
  units: readonly number[],
  request: BundleRequest,
  sealed: number,
): ExportPeriod {
  const timeOf = (point: BundleRequest['to']) =>
    point && 'timeNs' in point ? point.timeNs : undefined;
  const isPeriod = ['all', 'ledger', 'account'].includes(request.scope.kind);
  const times = { fromNs: timeOf(isPeriod ? request.from : null), toNs: timeOf(request.to) };
  const epoch = sealed === 0 ? 0 : promisedCheckpoint(epochs, sealed).size;
  const surveys = units.map((unit) => collect(ask(unit, { kind: 'survey', epoch, ...times }))[0]);
  const newest = newestWithin(epochs, Math.min(...surveys.map(({ covered }) => covered)));
  if (newest < sealed) throw lostCheckpoint(sealed);
  const at = (side: 'from' | 'to') => {
    const around = surveys.map((survey) => survey[side] ?? newest + 1);
    return epochOf(request[side], side, around, newest);
  };
  const to = at('to');
  const [base] = surveys.flatMap(({ base }) => base ?? []).sort((a, b) => b.epoch - a.epoch);
  let from = 0;
  if (isPeriod && request.from !== null) from = at('from');
  else if (isPeriod && base !== undefined) {
    if (to <= base.epoch) throw archived(base, `ask with a --to after epoch ${base.epoch}`);
    from = base.epoch;
  }
  const isAtSeal = ['balance', 'trial-balance'].includes(request.scope.kind);
  if (base !== undefined && (isPeriod ? from : to) <= base.after && (isPeriod || isAtSeal))
    throw archived(base, `ask with ${isPeriod ? '--from' : '--at'} ${base.epoch} or later`);
  if (from > to) throw new EvenkeelError('bad_range', `bad_range: epoch ${from} is after ${to}`);
  // An empty period would verify, and suggest that nothing was booked in a time that it does not
  // cover.
  if (from === to) {
    throw new EvenkeelError(
      'no_seal',
      `no_seal: nothing is sealed between --from and --to: both are epoch ${to}`,
    );
  }
  const generation = Math.min(...surveys.map((one) => one.generation));
  return { from, to, newest, generation, horizons: surveys.map((one) => one.base?.epoch ?? 0) };
}

/**
 * Throws `ledger_not_found` for an unknown ledger, and `account_not_found` for a clearing account,
 * whose id denotes a different account in each unit.
 */
export function assertScope({ ledgers }: ClusterLogs, scope: BundleScope): void {
  if (isClearing(scope)) {
    const message =
      'account_not_found: this is a clearing account, of which each unit has its own: export its ledger';
    throw new EvenkeelError('account_not_found', message);
  }
  if (scope.kind !== 'ledger' || ledgers.some(({ ledger }) => ledger === scope.ledger)) return;
  const names = ledgers.map(({ ledger, currency }) => `${ledger} (${currency})`).join(', ');
  const message = `ledger_not_found: there is no ledger ${scope.ledger}; known are ${names}`;
  throw new EvenkeelError('ledger_not_found', message);
}

/**
 * Groups an auditor's older checkpoints by the folder name of their log. A restored cluster also
 * accepts another cluster's, because it continues those logs under new names. Throws `log_unknown`.
 */
export function sinceOf(logs: ClusterLogs, notes: readonly string[]): Map<string, string[]> {
  const folders = ['epochs', ...logs.unitsOf(null).map((unit) => `unit-${unit}`)];
  return Map.groupBy(notes, (note) => {
    const { origin } = parseCheckpoint(parseNote(note).text);
    const [, cluster, folder = ''] = /^evenkeel\/([^/]+)\/(.+)$/.exec(origin) ?? [];
    if (folders.includes(folder) && (cluster === logs.clusterId || logs.isRestored)) return folder;
    throw unknownLog(origin);
  });
}

/**
 * Returns the log size in an auditor's older checkpoint. A checkpoint of a predecessor cluster must
 * be a prefix of this log, or it throws `log_unknown`.
 */
export function sizeSince(store: AuditStore, clusterId: string, note: string): number {
  const { origin, size, root } = parseCheckpoint(parseNote(note).text);
  if (origin.split('/')[1] === clusterId) return size;
  if (size > 0 && size <= store.checkpointSize && Buffer.compare(store.rootAt(size), root) === 0)
    return size;
  throw unknownLog(origin);
}

function unknownLog(origin: string): EvenkeelError {
  const message = `log_unknown: the checkpoint belongs to ${origin}, and this cluster does not continue it: it is either of another bank, or newer than the point to which this cluster was restored or promoted`;
  return new EvenkeelError('log_unknown', message);
}

/**
 * Returns the cluster-wide audit log's entry for a snapshot (epoch), which has the size and root of
 * every unit's log. Older releases stored no entries, and then it is rebuilt by querying the units.
 */
export function entryOf({ epochs, unitsOf, ask }: ClusterLogs, epoch: number): Uint8Array {
  const headOf = (unit: number) => {
    const [{ size, root }] = collect(ask(unit, { kind: 'head', epoch }));
    return { size, root: Buffer.from(root, 'base64') };
  };
  return epochs.provedEntry(epoch) ?? epochEntry(epoch, unitsOf(null).map(headOf));
}

/**
 * Returns the first checkpoint of the cluster-wide audit log that covers a snapshot (epoch) which
 * this server has already reported as signed. Throws `unavailable` if it is gone, as during a
 * rebuild of the log.
 */
export function promisedCheckpoint(epochs: AuditStore, epoch: number): StoredCheckpoint {
  const checkpoint = epochs.checkpointOver(epoch);
  if (checkpoint !== null) return checkpoint;
  throw lostCheckpoint(epoch);
}

function lostCheckpoint(epoch: number): EvenkeelError {
  return new EvenkeelError('unavailable', `this server has lost its checkpoint of epoch ${epoch}`);
}

export function sealAt(store: AuditStore, epoch: number): StoredSeal {
  const seal = store.provedSeal(epoch);
  if (seal !== null) return seal;
  throw new EvenkeelError('no_seal', `no_seal: epoch ${epoch} is not sealed in all units yet`);
}

/**
 * Resolves one end of an exported period to a snapshot number (epoch). A start time means the last
 * snapshot before it, and an end time the first after it, so that the export has everything in
 * between. `around` has that snapshot for each unit, because their times differ.
 */
function epochOf(
  point: BundleRequest['to'],
  side: 'from' | 'to',
  around: readonly number[],
  newest: number,
): number {
  if (newest === 0) {
    const message =
      'no_checkpoint: no checkpoint covers a seal of all units yet: a running cluster makes one when you export up to the present';
    throw new EvenkeelError('no_checkpoint', message);
  }
  if (point === null) return newest;
  const epochs = 'epoch' in point ? [point.epoch] : around;
  const epoch = side === 'from' ? Math.min(...epochs) : Math.max(...epochs);
  if (epoch >= (side === 'from' ? 0 : 1) && epoch <= newest) return epoch;
  const what =
    'epoch' in point ? `epoch ${point.epoch} is not sealed` : 'nothing is sealed after that time';
  const last = `the newest epoch that has checkpoints is ${newest}`;
  throw new EvenkeelError('no_seal', `no_seal: ${what} yet; ${last}`);
}

/**
 * Returns the number of the newest cluster-wide snapshot (epoch) that signed checkpoints cover in
 * all audit logs, or 0 if there is none.
 */
export function newestEpoch({ epochs, units }: Pick<ExportedLogs, 'epochs' | 'units'>): number {
  return newestWithin(epochs, Math.min(...units.map(({ store }) => coveredEpoch(store))));
}

/**
 * Returns the newest snapshot number (epoch), at most `covered`, at which a checkpoint of the
 * cluster-wide audit log ends, or 0. `covered` is how far the units' own checkpoints reach, and an
 * export can't use a cluster-wide checkpoint that goes further.
 */
function newestWithin(epochs: AuditStore, covered: number): number {
  let epoch = Math.min(covered, epochs.checkpointSize);
  while (epoch > 0 && epochs.checkpointOver(epoch)!.size > covered) epoch -= 1;
  return epoch;
}

/**
 * Returns the number (epoch) of the unit's newest balance snapshot that a signed checkpoint of its
 * audit log covers, or 0 if there is none.
 */
export function coveredEpoch(store: AuditStore): number {
  if (store.checkpointSize <= (store.base()?.seal.leaf ?? 0)) return 0;
  let epoch = store.newestSeal()?.epoch ?? 0;
  while (epoch > 0 && store.provedSeal(epoch)!.leaf >= store.checkpointSize) epoch -= 1;
  return epoch;
}
