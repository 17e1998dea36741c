import { existsSync } from 'node:fs';
import { MOUNTED, mountOf } from '../../../server/system/files/mounts.ts';

/** Scripts name folders after the time of day, and its colons name no host. */
const TIME_OF_DAY = /(?<![\d.a-zA-SU-Z])\d\d(:\d\d)+(?!\d)/g;
const URL_LOGIN = /(?<=:\/+)[^/]*@|(?<=^[^/:@]+):[^/@]*(?=@)/;

/** The tables of what should be mounted, and of what is. */
export interface MountTables {
  readonly wanted: string;
  readonly mounted: string;
}

/**
 * Any text is a valid name for a local folder. This tells why a path is meant to lead to another
 * machine or disk, which writing to it would not reach, and what to do. It gives null for all others.
 */
export function whyNotLocal(
  path: string,
  tables: MountTables = { wanted: '/etc/fstab', mounted: MOUNTED },
): string | null {
  if (looksRemote(path)) {
    const shown = path.replace(URL_LOGIN, '');
    return `'${shown}' looks like an address, not a path on this machine; mount a share and name its folder, or put ./ before a local name`;
  }
  const wanted = mountOf(path, tables.wanted);
  const mounted = mountOf(path, tables.mounted);
  if (wanted === null || mounted === null || mounted.point.length >= wanted.point.length)
    return null;
  return `${path} lies in ${wanted.point}, which ${tables.wanted} lists and which is not mounted; mount it`;
}

/** Knows URLs with a slash or colon lost, the HOST:PATH of scp, and Windows' shares and drives. */
function looksRemote(path: string): boolean {
  if (process.platform === 'win32' && /^([a-z]:|[\\/]{2})/i.test(path)) return false;
  // Joining paths may leave two slashes before a local folder.
  const host = /^\/\/[^/]+/.exec(path)?.[0];
  if (host !== undefined) return !existsSync(host);
  // In backup@nas01:22 no time of day ends the host's name.
  if (/^[^/]*@[^/]*:/.test(path)) return true;
  return /^([^/]*:|\\|s3\/\/)/i.test(path.replace(TIME_OF_DAY, ''));
}
