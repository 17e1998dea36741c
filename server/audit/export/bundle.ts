import { readFileSync } from 'node:fs';
import { toBase64 } from '../../../ledger/audit/base64.ts';
import { currencyCodeLines, Manifest } from '../../../ledger/audit/bundle/files.ts';
import type {
  BundlePart,
  BundleRequest,
  BundleScope,
} from '../../../ledger/audit/bundle/request.ts';
import { BUNDLE_README, VERIFIER } from '../../../package/files.ts';
import { EvenkeelError } from '../../core/error.ts';
import { type ArchiveReach, archived } from '../log/base.ts';
import type { ClusterLogs } from './cluster-logs.ts';
import { LogFolder } from './log-folder.ts';
import { NotesExport } from './notes.ts';
import { assertScope, type ExportPeriod, entryOf, periodOf, sinceOf, sizeSince } from './period.ts';
import { isSpread } from './scope.ts';
import { tapChunks, toJson } from './unit-requests.ts';

const VERSION = 1;

/**
 * Format version of an audit export (bundle) with several clearing accounts per pair of units. An
 * older verifier then reports that it is too old, and not that the balances are wrong.
 */
const VERSION_MORE_CLEARING = 2;
/**
 * Format version of an audit export (bundle) with transfers' remittance information (notes). Older
 * verifiers refuse it, so it is used only if notes are requested.
 */
const VERSION_NOTES = 3;
/**
 * Format version of an audit export (bundle) with extra proofs that link it to an auditor's older
 * checkpoint. Used only when they are needed.
 */
const VERSION_LINKED = 4;
/**
 * Format version of an audit export (bundle) of all books that lists the cross-unit transfers in flight
 * at the start of its period, so that the verifier can match each one.
 */
const VERSION_OPENING = 5;

/**
 * Streams the files of an audit export (bundle) as chunks, each file's in order, in bounded memory.
 * Waits for replicas that have not reached the cluster-wide snapshot with the number `sealed`.
 * Throws `EvenkeelError`: `no_checkpoint`, `no_seal` for a time that no snapshot covers,
 * `bad_range`, `archived`, `account_not_found`, `transfer_not_found`, `ledger_not_found`,
 * `log_unknown` for a checkpoint of another log in `request.since`, and `unavailable` if the caller
 * should start over. Throws `AuditError` if a text in `request.since` is not a checkpoint.
 */
export function* exportBundle(
  logs: ClusterLogs,
  request: BundleRequest,
  sealed = 0,
): Generator<BundlePart> {
  const { scope } = request;
  assertScope(logs, scope);
  const since = sinceOf(logs, request.since);
  const scopeUnits = logs.unitsOf('account' in scope && !isSpread(scope) ? scope.account : null);
  const period = periodOf(logs, scopeUnits, request, sealed);
  const manifest = new Manifest();
  try {
    yield* tapChunks(partsOf(logs, request, { since, scopeUnits, period }), (part) =>
      manifest.add(part),
    );
  } catch (error) {
    if ((error as EvenkeelError).code !== 'archived') throw error;
    // Replicas archive old records one by one. A request that is still valid after that must start
    // over.
    const { horizons } = periodOf(logs, scopeUnits, request, sealed);
    if (horizons.every((epoch, i) => epoch === period.horizons[i])) throw error;
    throw new EvenkeelError('unavailable', 'records were archived during the export');
  }
  yield { path: 'MANIFEST', bytes: Buffer.from(manifest.sign(logs.keyOf(period.generation))) };
}

interface BundlePlan {
  /** The auditor's older checkpoints, by the folder name of their log. */
  readonly since: ReadonlyMap<string, string[]>;
  /** The units that may have accounts or transfers which the export asks for. */
  readonly scopeUnits: readonly number[];
  readonly period: ExportPeriod;
}

function* partsOf(
  logs: ClusterLogs,
  request: BundleRequest,
  { since, scopeUnits, period }: BundlePlan,
): Generator<BundlePart> {
  const { clusterId } = logs;
  const { scope } = request;
  const { from: fromEpoch, to: toEpoch, newest } = period;
  const older = (since.get('epochs') ?? []).map((note) => sizeSince(logs.epochs, clusterId, note));

  // Use the newest checkpoint even for an old period, because a current policy does not name
  // servers that have since left.
  const epochs = new LogFolder('epochs', logs.epochs, Math.max(newest, ...older));
  yield epochs.checkpoint();
  const entry = (name: string, epoch: number) =>
    epochs.entry(name, entryOf(logs, epoch), epoch - 1);
  const bound = new Set([epochs.size, ...older]);
  bound.delete(0);
  for (const epoch of bound) {
    yield* epochs.consistency(epoch);
    yield entry(`epoch-${epoch}`, epoch);
  }
  const frontiers = request.frontiers === true && !logs.hasOlderReplicas;
  if (frontiers) yield* epochs.frontiers([...bound]);
  const hasCut = scope.kind !== 'transfer' && scope.kind !== 'consistency';
  if (fromEpoch > 0) yield entry('epoch-from', fromEpoch);
  if (hasCut) yield entry('epoch-to', toEpoch);

  const continued = [...bound].filter((epoch) => epoch < epochs.size);
  const lastEpoch = hasCut ? toEpoch : epochs.size;
  const linked = continued.filter((epoch) => needsSeal(scope, fromEpoch, lastEpoch, epoch));
  const withOpening =
    scope.kind === 'all' && fromEpoch > 0 && scopeUnits.length > 1 && !logs.hasOlderReplicas;
  const units: { unit: number; fromTime: string; toTime: string }[] = [];
  const notes = request.notes === true ? new NotesExport() : null;
  let version = VERSION;
  let base: ArchiveReach | null = null;
  const common = { epoch: newest, clusterId, scope, fromEpoch, toEpoch, bound: [...bound] };
  for (const unit of scopeUnits) {
    const given = request.archived?.find((one) => one.unit === unit);
    const own = {
      since: since.get(`unit-${unit}`) ?? [],
      ...(linked.length > 0 && { linked }),
      ...(withOpening && { withOpening }),
      ...(frontiers && { frontiers }),
      archived: given && {
        leaf: given.leaf,
        entry: toBase64(given.entry),
        tile: toBase64(given.tile),
      },
    };
    const folder = yield* tapChunks(
      logs.ask(unit, { kind: 'folder', ...common, ...own }),
      ({ path, bytes }) => path.endsWith('/records.bin') && notes?.add(unit, bytes),
    );
    if (folder === null) continue;
    if ('after' in folder) {
      base = folder;
      continue;
    }
    if (folder.hasMoreClearing) version = VERSION_MORE_CLEARING;
    notes?.add(unit, Buffer.from(folder.transfer, 'latin1'));
    units.push({ unit, fromTime: folder.fromTime, toTime: folder.toTime });
  }
  if (units.length < (isSpread(scope) ? scopeUnits.length : 1)) {
    if (base !== null) throw archived(base, 'the transfer may be among them: give --backup PLACE');
    const what = scope.kind === 'transfer' ? 'transfer' : 'account';
    const code = `${what}_not_found`;
    throw new EvenkeelError(code, `${code}: there was no such ${what} at epoch ${toEpoch}`);
  }
  // The auditor replaces the older checkpoint by the new one, so it must extend the old one in
  // every unit.
  const others = logs.unitsOf(null).filter((unit) => !units.some((one) => one.unit === unit));
  const isLinked = linked.length > 0 || (continued.length > 0 && others.length > 0);
  for (const unit of isLinked ? others : []) {
    const own = { scope: { kind: 'consistency' }, since: since.get(`unit-${unit}`) ?? [] } as const;
    yield* logs.ask(unit, { kind: 'folder', ...common, ...own });
  }
  const noted = notes === null ? undefined : yield* notes.parts(logs, epochs.size);
  const about = { scope, fromEpoch, toEpoch: lastEpoch, units, notes: noted };
  const withLinks = { ...about, since: continued.sort((a, b) => a - b) };
  if (withOpening) yield* infoFiles(logs, VERSION_OPENING, withLinks);
  else if (isLinked) yield* infoFiles(logs, VERSION_LINKED, withLinks);
  else yield* infoFiles(logs, notes === null ? version : VERSION_NOTES, about);
}

/**
 * Whether an audit export must include a unit's balance snapshot (seal) number `older`, at which
 * the auditor's previous checkpoint ends. Its timestamp shows that later records are not backdated.
 * Not needed if the exported period contains that snapshot anyway, or ends before it.
 */
function needsSeal(
  { kind }: BundleScope,
  fromEpoch: number,
  toEpoch: number,
  older: number,
): boolean {
  if (kind === 'consistency' || older === fromEpoch) return false;
  return older < (kind === 'all' ? fromEpoch : toEpoch);
}

/**
 * Yields an audit export's descriptive files: bundle.json, the public keys (policy), README.txt and
 * the verifier program.
 */
function* infoFiles(logs: ClusterLogs, version: number, about: object): Generator<BundlePart> {
  const { clusterId: cluster } = logs;
  // Verifiers refuse fields that the bundle's version does not have.
  const ledgers = logs.ledgers.map(({ ledger, currency, scale, currencyCode }) => {
    return { ledger, currency, scale, ...(version >= VERSION_NOTES && { currencyCode }) };
  });
  const info = { version, cluster, made: logs.made.toISOString(), ledgers, ...about };
  yield { path: 'bundle.json', bytes: Buffer.from(`${toJson(info, 2)}\n`) };
  yield { path: 'policy', bytes: Buffer.from(logs.policy) };
  const codes = version >= VERSION_NOTES ? '' : currencyCodeLines(logs.ledgers);
  yield { path: 'README.txt', bytes: Buffer.from(readFileSync(BUNDLE_README, 'utf8') + codes) };
  yield { path: 'verify.mjs', bytes: readFileSync(VERIFIER) };
}
