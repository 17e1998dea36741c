import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Database } from 'better-sqlite3';
import { formatVerifierKey } from '../../../../ledger/audit/key.ts';
import { TransferRowWord } from '../../../../ledger/layout.ts';
import { EvenkeelError } from '../../../core/error.ts';
import { u64At } from '../../../core/words.ts';
import { booksFile } from '../../books/file/connection.ts';
import { AuditReader } from '../../books/read/audit-reader.ts';
import { BooksReader } from '../../books/read/reader.ts';
import { hashLeaves, type LoggedUnit } from '../log/entries.ts';
import { AuditStore, EPOCHS_LOG, storeFile } from '../log/store.ts';
import { AuditKeys, bundleName, originOf } from '../signing/keys.ts';
import type { ExportedLogs } from './bundle.ts';
import { readLedgers } from './ledgers-file.ts';

/** The folder of one server, and the cluster that it belongs to. */
export interface LogsPlace {
  readonly clusterId: string;
  readonly units: number;
  readonly dataDir: string;
  readonly secretFile: string;
}

type Connect = (file: string) => Database;

export interface OpenLogs extends ExportedLogs {
  close(): void;
}

/**
 * Opens all logs of a server to be read, whether the server runs or not. `connect` opens their files
 * in another way than usual. Throws `no_audit_log` and `other_secret`.
 */
export function openLogs(
  { clusterId, units, dataDir, secretFile }: LogsPlace,
  connect?: Connect,
): OpenLogs {
  const keys = AuditKeys.read(secretFile);
  const open: { close(): void }[] = [];
  const close = () => {
    for (const one of open.splice(0)) one.close();
  };
  const openStore = (log: number) => {
    const file = storeFile(dataDir, log);
    if (!existsSync(file)) {
      throw new EvenkeelError('no_audit_log', `no_audit_log: there is no audit log at ${file}`);
    }
    const firstKey = formatVerifierKey(keys.logKey(originOf(clusterId, log), 0));
    const store = AuditStore.openToRead(file, firstKey, connect);
    open.push(store);
    return store;
  };
  const openUnit = (unit: number): LoggedUnit => {
    const file = booksFile(join(dataDir, 'books'), unit);
    const source = new AuditReader(file, connect);
    open.push(source);
    const saltKey = keys.saltKey(originOf(clusterId, unit));
    const store = openStore(unit);
    store.tiles.hashLeaves = (from, to) => hashLeaves({ store, source, saltKey }, from, to);
    // Only some exports look anything up.
    let reader: BooksReader | undefined;
    const books = () => (reader ??= new BooksReader(file, connect));
    open.push({ close: () => reader?.close() });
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
    };
  };
  try {
    const epochs = openStore(EPOCHS_LOG);
    const logged = Array.from({ length: units }, (_, i) => openUnit(i + 1));
    const generations = logged.map(({ store }) => store.newestSeal()?.generation ?? 0);
    return {
      clusterId,
      isRestored: keys.isRestored,
      epochs,
      units: logged,
      ledgers: readLedgers(dataDir),
      policy: ownPolicy(keys.verifierKeys(clusterId, units)),
      key: keys.logKey(bundleName(clusterId), Math.min(...generations)),
      made: new Date(),
      close,
    };
  } catch (error) {
    close();
    throw error;
  }
}

/** Whoever makes a bundle could name any witnesses, so the bundle's own policy names none. */
function ownPolicy(keys: readonly string[]): string {
  return `# The keys that this bundle names itself: they prove nothing of whose books it holds.
${keys.map((key) => `log ${key}\n`).join('')}quorum none
`;
}

function rowOf(books: BooksReader, transfer: bigint): bigint | null {
  const words = [0n, 32n, 64n, 96n].map((bits) => Number((transfer >> bits) & 0xffff_ffffn));
  const [found] = books.lookUp(Uint32Array.from(words));
  return found instanceof Uint32Array ? u64At(found, TransferRowWord.rowTimestamp) : null;
}
