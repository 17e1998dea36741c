import { CONNECTIONS_MAX } from '../../server/api/services/limits.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { ARRIVALS_MAX } from '../../server/system/net/limits.ts';
import { type DoctorFinding, ok, warn } from './finding.ts';

/**
 * File descriptors that a server may need for connections that have not completed their TLS
 * handshake. Each of its 3 ports accepts up to `ARRIVALS_MAX` that have sent nothing yet, and as
 * many again that wait for a handshake.
 */
const ARRIVING_FILES = 3 * 2 * ARRIVALS_MAX;
/**
 * File descriptors per unit. Several threads open its books and its audit log, each with SQLite's 3
 * files.
 */
const UNIT_FILES = 16;
/**
 * Upper bound on the file descriptors for log segments, peers, metrics scrapers and Node itself.
 */
const OTHER_FILES = 1_024;

/**
 * Returns this process's limit on open files. Node has already raised it to the hard limit, as it
 * does in a server.
 */
export function openFilesMax(): number {
  // Without `excludeNetwork`, the report would do a reverse DNS lookup for each open connection.
  const report = Object.assign(process.report, { excludeNetwork: true }).getReport();
  const { userLimits } = report as { userLimits?: { open_files: { soft: number | string } } };
  const limit = userLimits?.open_files.soft;
  return typeof limit === 'number' ? limit : Number.POSITIVE_INFINITY;
}

export function openFilesFinding({ units, tls }: ServerConfig, limit: number): DoctorFinding {
  const arriving = tls === undefined ? 0 : ARRIVING_FILES;
  const needed = CONNECTIONS_MAX + arriving + units * UNIT_FILES + OTHER_FILES;
  const text = `a process started from here may open ${limit} files, and a server at full load needs ${needed}`;
  if (limit >= needed) return ok('open_files', text);
  return warn('open_files', text, "start the server by its systemd unit, or raise 'ulimit -Hn'");
}
