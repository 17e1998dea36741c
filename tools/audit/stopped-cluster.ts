import { existsSync } from 'node:fs';
import { type OpenLogs, openLogs } from '../../server/audit/export/open-logs.ts';
import { EPOCHS_LOG, storeFile } from '../../server/audit/log/store.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { auditLocations } from '../local/cluster-folder.ts';

/**
 * Opens the audit logs in the folder of a stopped local cluster. Throws `no_audit_log` and
 * `data_folder_read_only`.
 */
export function openStoppedCluster(folder: string): OpenLogs {
  const places = auditLocations(folder);
  if (!places.some(({ dataDir }) => existsSync(storeFile(dataDir, EPOCHS_LOG))))
    throw new EvenkeelError('no_audit_log', `no_audit_log: no server in ${folder} has kept one`);
  try {
    return openLogs(places);
  } catch (cause) {
    // SQLite needs to create files beside a database even to read it, and its own error doesn't say
    // so.
    const { code } = cause as { code?: unknown };
    if (!/^SQLITE_(READONLY|CANTOPEN)/.test(String(code))) throw cause;
    const text = `${folder} is not writable, which SQLite needs in order to read it: use a copy of the whole folder, or run as another user`;
    throw new EvenkeelError('data_folder_read_only', `data_folder_read_only: ${text}`, { cause });
  }
}
