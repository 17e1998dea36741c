import type { BundleRequest, BundleScope } from '../../../../ledger/audit/bundle/request.ts';
import { parseCheckpoint } from '../../../../ledger/audit/checkpoint.ts';
import { parseNote } from '../../../../ledger/audit/note.ts';
import type { TreeHead } from '../../../../ledger/audit/tree.ts';
import { EvenkeelError } from '../../../core/error.ts';
import { headOf } from '../log/epochs-log.ts';
import type { AuditStore, StoredSeal } from '../log/store.ts';
import type { ExportedLogs } from './bundle.ts';
import { isClearing } from './scope.ts';

/**
 * Gives the epochs that a request means in these logs, where 0 is the beginning of the books.
 * Throws `no_checkpoint`, `no_seal` and `bad_range`.
 */
export function periodOf(logs: ExportedLogs, request: BundleRequest): [from: number, to: number] {
  const to = epochOf(logs, request.to, 'to');
  const isPeriod = ['all', 'ledger', 'account'].includes(request.scope.kind);
  const from = isPeriod && request.from !== null ? epochOf(logs, request.from, 'from') : 0;
  if (from > to) throw new EvenkeelError('bad_range', `bad_range: epoch ${from} is after ${to}`);
  // An empty period would verify, and look as if nothing had been booked in a time that nothing
  // covers.
  if (from === to) {
    throw new EvenkeelError(
      'no_seal',
      `no_seal: nothing is sealed between --from and --to: both are epoch ${to}`,
    );
  }
  return [from, to];
}

/**
 * Throws `ledger_not_found` for an unknown ledger, and `account_not_found` for an account that is
 * another one in each unit.
 */
export function assertScope({ ledgers }: ExportedLogs, scope: BundleScope): void {
  if (isClearing(scope)) {
    const message =
      'account_not_found: this is a clearing account, of which each unit has its own: export its ledger';
    throw new EvenkeelError('account_not_found', message);
  }
  if (scope.kind !== 'ledger' || ledgers.some(({ ledger }) => ledger === scope.ledger)) return;
  const known = ledgers.map(({ ledger, currency }) => `${ledger} (${currency})`).join(', ');
  const message = `ledger_not_found: there is no ledger ${scope.ledger}; known are ${known}`;
  throw new EvenkeelError('ledger_not_found', message);
}

/**
 * Tells which log an older checkpoint belongs to, and the size of that log then. A cluster that was
 * restored from a backup goes on with the logs of the former one, under names of its own.
 */
export function sinceOf(
  { clusterId, isRestored, epochs, units }: ExportedLogs,
  note: string,
): { folder: string; size: number } {
  const { origin, size, root } = parseCheckpoint(parseNote(note).text);
  const [, cluster, folder = ''] = /^evenkeel\/([^/]+)\/(.+)$/.exec(origin) ?? [];
  const store =
    folder === 'epochs' ? epochs : units.find(({ unit }) => folder === `unit-${unit}`)?.store;
  if (store !== undefined) {
    const isBeginning = () =>
      size > 0 && size <= store.checkpointSize && Buffer.compare(store.rootAt(size), root) === 0;
    if (cluster === clusterId || (isRestored && isBeginning())) return { folder, size };
  }
  const message = `log_unknown: the checkpoint is of ${origin}, which is neither a log of this cluster nor a prefix of one`;
  throw new EvenkeelError('log_unknown', message);
}

/** Gives the head of each unit's log up to the seal of this epoch. */
export function headsAt({ units }: ExportedLogs, epoch: number): TreeHead[] {
  return units.map(({ store }) => headOf(store, sealAt(store, epoch)));
}

export function sealAt(store: AuditStore, epoch: number): StoredSeal {
  const seal = store.sealOf(epoch);
  if (seal !== null) return seal;
  throw new EvenkeelError('no_seal', `no_seal: epoch ${epoch} is not sealed in all units yet`);
}

/**
 * A time `from` means the last epoch before it, and a time `to` the first epoch after it, so that
 * the bundle has everything in between.
 */
function epochOf(logs: ExportedLogs, point: BundleRequest['to'], side: 'from' | 'to'): number {
  const newest = newestEpoch(logs);
  if (newest === 0) {
    const message =
      'no_checkpoint: no checkpoint covers a seal of all units yet: a running cluster makes one when you export up to the present';
    throw new EvenkeelError('no_checkpoint', message);
  }
  if (point === null) return newest;
  const epochs =
    'epoch' in point
      ? [point.epoch]
      : logs.units.map(({ store }) => store.epochAround(point.timeNs, side) ?? newest + 1);
  const epoch = side === 'from' ? Math.min(...epochs) : Math.max(...epochs);
  if (epoch >= (side === 'from' ? 0 : 1) && epoch <= newest) return epoch;
  const what =
    'epoch' in point ? `epoch ${point.epoch} is not sealed` : 'nothing is sealed after that time';
  const last = `the newest epoch that has checkpoints is ${newest}`;
  throw new EvenkeelError('no_seal', `no_seal: ${what} yet; ${last}`);
}

/** Gives the newest epoch that checkpoints of all logs cover, or 0 if there is none. */
export function newestEpoch({ epochs, units }: Pick<ExportedLogs, 'epochs' | 'units'>): number {
  const isCovered = (epoch: number) => {
    // A checkpoint binds all epochs in it, so the units' checkpoints must cover the last of these.
    const last = epochs.checkpointOver(epoch)!.size;
    return units.every(
      ({ store }) => store.checkpointSize > (store.sealOf(last)?.leaf ?? Infinity),
    );
  };
  let epoch = epochs.checkpointSize;
  while (epoch > 0 && !isCovered(epoch)) epoch -= 1;
  return epoch;
}
