import { readFileSync } from 'node:fs';
import { currencyCodeLines, Manifest } from '../../../../ledger/audit/bundle/files.ts';
import type { BundlePart, BundleRequest } from '../../../../ledger/audit/bundle/request.ts';
import { epochEntry } from '../../../../ledger/audit/epochs.ts';
import type { SignerKey } from '../../../../ledger/audit/key.ts';
import { BUNDLE_README, VERIFIER } from '../../../../package/files.ts';
import { EvenkeelError } from '../../../core/error.ts';
import type { LoggedUnit } from '../log/entries.ts';
import type { AuditStore } from '../log/store.ts';
import { LogFolder } from './log-folder.ts';
import { NotesExport } from './notes.ts';
import { assertScope, headsAt, newestEpoch, periodOf, sealAt, sinceOf } from './period.ts';
import { isSpread } from './scope.ts';
import { findTransfer } from './transfer.ts';
import { exportUnit, hasAccount, hasMoreClearing } from './unit.ts';

/** Everything that a bundle is made of. */
export interface ExportedLogs {
  readonly clusterId: string;
  /** The cluster was founded from a backup, so its logs begin with those of another one. */
  readonly isRestored: boolean;
  readonly epochs: AuditStore;
  /** The first one is unit 1. */
  readonly units: readonly LoggedUnit[];
  readonly ledgers: readonly {
    ledger: number;
    currency: string;
    scale: number;
    currencyCode?: string | undefined;
  }[];
  /** The keys that the bundle names itself, in the form of C2SP tlog-policy. */
  readonly policy: string;
  /** The key of the log `bundle` signs the manifest. */
  readonly key: SignerKey;
  /** The date is for people who read the files. */
  readonly made: Date;
}

const VERSION = 1;

/**
 * An older verifier knows only one clearing account for each pair of units. With this version it
 * says that it is too old, and not that the books are wrong.
 */
const VERSION_MORE_CLEARING = 2;
/** Older verifiers refuse this version, so only a request for notes gets it. */
const VERSION_NOTES = 3;

/**
 * Yields the parts of a bundle's files, where those of one file come in order. It reads as it goes,
 * so memory stays bounded.
 *
 * Throws `EvenkeelError`: `no_checkpoint`, `no_seal` for a time that no seal covers, `bad_range`,
 * `account_not_found`, `transfer_not_found`, `ledger_not_found`, and `log_unknown` for a checkpoint
 * of another log in `since`. Throws `AuditError` if a text in `since` is no checkpoint.
 */
export function* exportBundle(logs: ExportedLogs, request: BundleRequest): Generator<BundlePart> {
  const manifest = new Manifest();
  for (const part of partsOf(logs, request)) {
    manifest.add(part);
    yield part;
  }
  yield { path: 'MANIFEST', bytes: Buffer.from(manifest.sign(logs.key)) };
}

function* partsOf(logs: ExportedLogs, request: BundleRequest): Generator<BundlePart> {
  const { scope } = request;
  assertScope(logs, scope);
  const since = request.since.map((note) => sinceOf(logs, note));
  const sizesSince = (log: string) =>
    since.filter(({ folder }) => folder === log).map(({ size }) => size);
  const [fromEpoch, toEpoch] = periodOf(logs, request);

  // The newest checkpoint is taken even for an old period: a policy of today does not name servers
  // that have left since.
  const size = Math.max(newestEpoch(logs), ...sizesSince('epochs'));
  const epochs = new LogFolder('epochs', logs.epochs, size);
  yield epochs.checkpoint();
  const entry = (name: string, epoch: number) =>
    epochs.entry(name, epochEntry(epoch, headsAt(logs, epoch)), epoch - 1);
  const bound = new Set([epochs.size, ...sizesSince('epochs')]);
  bound.delete(0);
  for (const epoch of bound) {
    yield* epochs.consistency(epoch);
    yield entry(`epoch-${epoch}`, epoch);
  }
  const hasCut = scope.kind !== 'transfer' && scope.kind !== 'consistency';
  if (fromEpoch > 0) yield entry('epoch-from', fromEpoch);
  if (hasCut) yield entry('epoch-to', toEpoch);

  const units = [];
  const notes = request.notes === true ? new NotesExport(logs.units) : null;
  let version = VERSION;
  for (const logged of logs.units) {
    const { unit, store } = logged;
    const to = sealAt(store, toEpoch);
    const from = fromEpoch === 0 ? null : sealAt(store, fromEpoch);
    if (!hasAccount(logged, to, scope)) continue;
    if (hasMoreClearing(to, scope)) version = VERSION_MORE_CLEARING;
    const sizes = [...bound].map((epoch) => sealAt(store, epoch).leaf + 1);
    sizes.push(...sizesSince(`unit-${unit}`));
    const log = new LogFolder(`unit-${unit}`, store, Math.max(...sizes));
    if (scope.kind === 'transfer') {
      const found = findTransfer(logged, log.size, scope.transfer);
      if (found === null) continue;
      notes?.add(unit, found.entry);
      yield log.entry('transfer-0', found.entry, found.leaf);
    }
    yield log.checkpoint();
    for (const one of sizes) yield* log.consistency(one);
    for (const part of hasCut ? exportUnit(logged, log, scope, from, to) : []) {
      if (part.path.endsWith('/records.bin')) notes?.add(unit, part.bytes);
      yield part;
    }
    const [fromTime, toTime] = hasCut ? [from?.timestamp ?? 0, to.timestamp] : [0, 0];
    units.push({ unit, fromTime: `${fromTime}`, toTime: `${toTime}` });
  }
  if (units.length < (isSpread(scope) ? logs.units.length : 1)) {
    const what = scope.kind === 'transfer' ? 'transfer' : 'account';
    const code = `${what}_not_found`;
    throw new EvenkeelError(code, `${code}: there was no such ${what} at epoch ${toEpoch}`);
  }
  const lastEpoch = hasCut ? toEpoch : epochs.size;
  const about = { scope, fromEpoch, toEpoch: lastEpoch, units };
  if (notes === null) return yield* aboutIt(logs, version, about);
  yield* notes.parts(epochs.size);
  yield* aboutIt(logs, VERSION_NOTES, { ...about, notes: notes.units });
}

/** Yields bundle.json and the files that people read. */
function* aboutIt(logs: ExportedLogs, version: number, about: object): Generator<BundlePart> {
  const { clusterId: cluster } = logs;
  // Verifiers refuse fields that their version lacks.
  const ledgers = logs.ledgers.map(({ ledger, currency, scale, currencyCode }) => {
    return { ledger, currency, scale, ...(version === VERSION_NOTES && { currencyCode }) };
  });
  const info = { version, cluster, made: logs.made.toISOString(), ledgers, ...about };
  const plain = (_: string, value: unknown) => (typeof value === 'bigint' ? `${value}` : value);
  yield { path: 'bundle.json', bytes: Buffer.from(`${JSON.stringify(info, plain, 2)}\n`) };
  yield { path: 'policy', bytes: Buffer.from(logs.policy) };
  const codes = version === VERSION_NOTES ? '' : currencyCodeLines(logs.ledgers);
  yield { path: 'README.txt', bytes: Buffer.from(readFileSync(BUNDLE_README, 'utf8') + codes) };
  yield { path: 'verify.mjs', bytes: readFileSync(VERIFIER) };
}
