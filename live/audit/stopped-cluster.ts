import { existsSync } from 'node:fs';
import { EvenkeelError } from '../../server/core/error.ts';
import {
  type LogsPlace,
  type OpenLogs,
  openLogs,
} from '../../server/node/audit/export/open-logs.ts';
import { newestEpoch } from '../../server/node/audit/export/period.ts';
import { EPOCHS_LOG, storeFile } from '../../server/node/audit/log/store.ts';
import { placesOf } from '../cluster/cluster-folder.ts';

/**
 * Opens the audit logs that a cluster on this machine has left in its folder: those of the server
 * whose checkpoints reach furthest.
 */
export function openStoppedCluster(folder: string): OpenLogs {
  const places = placesOf(folder).filter(({ dataDir }) =>
    existsSync(storeFile(dataDir, EPOCHS_LOG)),
  );
  const found: { readonly logs: OpenLogs; readonly epoch: number }[] = [];
  let trouble: unknown = new EvenkeelError(
    'no_audit_log',
    `no_audit_log: no server in ${folder} has kept one`,
  );
  for (const place of places) {
    let logs: OpenLogs | null = null;
    try {
      logs = openWritable(place);
      found.push({ logs, epoch: newestEpoch(logs) });
    } catch (error) {
      // A server that has lost a file does not keep the others' logs from being read.
      logs?.close();
      trouble = error;
    }
  }
  const [best, ...others] = found.sort((a, b) => b.epoch - a.epoch);
  for (const { logs } of others) logs.close();
  if (best === undefined) throw trouble;
  return best.logs;
}

/**
 * Opens one server's logs. SQLite can't read files where it can't write beside them, and says so in
 * words that help nobody.
 */
function openWritable(place: LogsPlace): OpenLogs {
  try {
    return openLogs(place);
  } catch (cause) {
    const { code } = cause as { code?: unknown };
    if (!/^SQLITE_(READONLY|CANTOPEN)/.test(String(code))) throw cause;
    const text = `${place.dataDir} is not writable, which SQLite needs in order to read it: use a copy of the whole folder, or run as another user`;
    throw new EvenkeelError('data_folder_read_only', `data_folder_read_only: ${text}`, { cause });
  }
}
