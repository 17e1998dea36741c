import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Database } from 'better-sqlite3';
import { TransferRowWord } from '../../../ledger/layout.ts';
import { slotOf } from '../../../ledger/slot.ts';
import { booksFile, openToRead } from '../../books/file/connection.ts';
import { AuditReader } from '../../books/read/audit-reader.ts';
import { BooksReader } from '../../books/read/reader.ts';
import { converting } from '../../books/upgrade/convert.ts';
import { EvenkeelError } from '../../core/error.ts';
import { slotOwners } from '../../core/topology.ts';
import { u64At } from '../../core/words.ts';
import { blamingBooks, inBooks } from '../log/corruption.ts';
import { attachBooks, type LoggedUnit } from '../log/entries.ts';
import { provedSeal } from '../log/proved-seal.ts';
import { AuditStore, EPOCHS_LOG, storeFile } from '../log/store.ts';
import { AuditKeys, bundleName, originOf } from '../signing/keys.ts';
import type { ClusterLogs, ExportedLogs } from './cluster-logs.ts';
import { readLedgers } from './ledgers-file.ts';
import { wordsOfId } from './scope.ts';
import { localRequests } from './serve-request.ts';

/** Where one server's audit logs and secret are stored, and the cluster to which they belong. */
export interface LogsLocation {
  readonly clusterId: string;
  readonly units: number;
  /**
   * The number of nearly empty units that the cluster keeps for growth. It affects which unit an
   * account id hashes to, so it is needed only for an export of one account.
   */
  readonly spareUnits?: number | undefined;
  readonly dataDir: string;
  readonly secretFile: string;
  /**
   * A running server's current ledgers. If missing, they are read from the file that it last saved.
   */
  readonly ledgers?: ClusterLogs['ledgers'] | undefined;
}

type Connect = (file: string) => Database;

type Closing<Log> = Log & { close(): void };
export type OpenLogs = Closing<ExportedLogs>;

/**
 * Opens all audit logs from the data folders of stopped servers, each from the folder whose
 * checkpoints reach furthest. `connect` overrides how the SQLite files are opened. Throws
 * `no_audit_log` and `other_secret`.
 */
export function openLogs(locations: readonly LogsLocation[], connect?: Connect): OpenLogs {
  const logs = furthest(
    locations,
    (location) => openEpochs(location, connect),
    ({ epochs }) => epochs,
  );
  const units: Closing<LoggedUnit>[] = [];
  const close = () => {
    for (const one of [logs, ...units]) one.close();
  };
  try {
    for (const unit of logs.unitsOf(null))
      units.push(
        furthest(
          locations,
          (location) => openUnit(location, unit, connect, converting(connect ?? openToRead)),
          ({ store }) => store,
        ),
      );
    return { ...logs, units, ask: localRequests(units), close };
  } catch (error) {
    close();
    throw error;
  }
}

/**
 * Opens a log in each location, and returns the one with the largest checkpoint. Throws only if no
 * location can be opened.
 */
function furthest<Log extends Closing<object>>(
  locations: readonly LogsLocation[],
  open: (location: LogsLocation) => Log,
  storeOf: (log: Log) => AuditStore,
): Log {
  const found: Log[] = [];
  const errors: EvenkeelError[] = [];
  for (const location of locations) {
    try {
      found.push(open(location));
    } catch (error) {
      errors.push(error as EvenkeelError);
    }
  }
  const [best, ...others] = found.sort(
    (a, b) => storeOf(b).checkpointSize - storeOf(a).checkpointSize,
  );
  for (const other of others) other.close();
  if (best !== undefined) return best;
  throw errors.find(({ code }) => code !== 'no_audit_log') ?? errors[0]!;
}

/**
 * Opens a server's cluster-wide audit log (one entry for each snapshot of all units) read-only,
 * whether or not the server is running.
 */
export function openEpochs(
  location: LogsLocation,
  connect?: Connect,
): Closing<Omit<ClusterLogs, 'ask'>> {
  const { clusterId, units, spareUnits } = location;
  const keys = AuditKeys.read(location.secretFile);
  const ledgers = location.ledgers ?? readLedgers(location.dataDir);
  const epochs = openStore(location, keys, EPOCHS_LOG, connect);
  const all = Array.from({ length: units }, (_, i) => i + 1);
  return {
    clusterId,
    isRestored: keys.isRestored,
    epochs,
    unitsOf: (id) =>
      id === null ? all : [slotOwners(units, spareUnits)[slotOf(wordsOfId(id), 0)]!],
    ledgers,
    policy: ownPolicy(keys.verifierKeys(clusterId, units)),
    keyOf: (generation) => keys.logKey(bundleName(clusterId), generation),
    made: new Date(),
    close: () => epochs.close(),
  };
}

/**
 * Opens a server's audit log and database of one unit read-only, whether or not the server is
 * running.
 */
export function openUnit(
  location: LogsLocation,
  unit: number,
  connect?: Connect,
  connectBooks: Connect | undefined = connect,
): Closing<LoggedUnit> {
  const keys = AuditKeys.read(location.secretFile);
  const saltKey = keys.saltKey(originOf(location.clusterId, unit));
  const store = openStore(location, keys, unit, connect);
  const file = booksFile(join(location.dataDir, 'books'), unit);
  const source = blamingBooks(file, new AuditReader(file, connectBooks));
  attachBooks({ store, source, saltKey });
  store.provedSeal = (epoch) => provedSeal({ store, source, saltKey }, epoch);
  // Opened lazily, because only some exports look anything up.
  let reader: BooksReader | undefined;
  const books = () =>
    (reader ??= blamingBooks(
      file,
      inBooks(file, () => new BooksReader(file, connectBooks)),
    ));
  return {
    unit,
    store,
    source,
    saltKey,
    rowOf: (id) => rowOf(books(), id),
    handleOf: (id) => source.handleOf(id),
    requestedAt: (timestamps) => books().requestedAt(timestamps),
    notes: {
      notesAt: (keys) => books().notes.at(keys),
      notesBetween: (after, through, limit) => books().notes.between(after, through, limit),
      erasuresAfter: (after, limit) => books().notes.erasuresAfter(after, limit),
    },
    transfersAfter: (row) => source.transfersAfter(row),
    close: () => {
      for (const one of [reader, source, store]) one?.close();
    },
  };
}

function openStore(
  location: LogsLocation,
  keys: AuditKeys,
  log: number,
  connect?: Connect,
): AuditStore {
  const file = storeFile(location.dataDir, log);
  if (!existsSync(file)) {
    throw new EvenkeelError('no_audit_log', `no_audit_log: there is no audit log at ${file}`);
  }
  const firstKey = keys.verifierKey(originOf(location.clusterId, log), 0);
  return AuditStore.openToRead(file, firstKey, connect);
}

/**
 * Returns the file of public keys (C2SP tlog-policy) that an audit export carries. It names no
 * cosigners, because the export's maker could name any.
 */
function ownPolicy(keys: readonly string[]): string {
  return `# The keys that this bundle names itself: they prove nothing of whose books it holds.
${keys.map((key) => `log ${key}\n`).join('')}quorum none
`;
}

function rowOf(books: BooksReader, transfer: bigint): bigint | null {
  const [found] = books.lookUp(wordsOfId(transfer));
  if (found === 'archived') return 0n;
  return found instanceof Uint32Array ? u64At(found, TransferRowWord.rowTimestamp) : null;
}
