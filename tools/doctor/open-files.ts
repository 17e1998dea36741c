import { CONNECTIONS_MAX } from '../../server/api/services/limits.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { ARRIVALS_MAX } from '../../server/system/net/limits.ts';
import { type Finding, ok, warn } from './finding.ts';

/** Each of the three ports holds connections that are silent, and as many that wait for TLS. */
const ARRIVING_FILES = 3 * 2 * ARRIVALS_MAX;
/** Several threads have a unit's books and its audit log open, each with SQLite's three files. */
const UNIT_FILES = 16;
/** The log's segments, peers, scrapers and Node itself take fewer than these. */
const OTHER_FILES = 1_024;

/** Gives this process's limit. Node has raised it as far as it may, as it does in a server. */
export function openFilesMax(): number {
  // A report would otherwise look up the names of all hosts that this process is connected to.
  const report = Object.assign(process.report, { excludeNetwork: true }).getReport();
  const { userLimits } = report as { userLimits?: { open_files: { soft: number | string } } };
  const limit = userLimits?.open_files.soft;
  return typeof limit === 'number' ? limit : Number.POSITIVE_INFINITY;
}

export function openFilesFinding({ units, tls }: ServerConfig, limit: number): Finding {
  const arriving = tls === undefined ? 0 : ARRIVING_FILES;
  const needed = CONNECTIONS_MAX + arriving + units * UNIT_FILES + OTHER_FILES;
  const text = `a process started from here may open ${limit}, and a full server needs ${needed}`;
  if (limit >= needed) return ok('open_files', text);
  return warn('open_files', text, "start the server by its systemd unit, or raise 'ulimit -Hn'");
}
