import { existsSync } from 'node:fs';
import { MOUNTED, mountOf } from '../../../server/system/files/mounts.ts';

/**
 * Matches a time of day such as 23:59 in a folder's name, so that its colons are not mistaken for
 * HOST:PATH.
 */
const TIME_OF_DAY = /(?<![\d.a-zA-SU-Z])\d\d(:\d\d)+(?!\d)/g;
const URL_LOGIN = /(?<=:\/+)[^/]*@|(?<=^[^/:@]+):[^/@]*(?=@)/;

/** Paths of the mount tables: what should be mounted (/etc/fstab), and what is. */
export interface MountTables {
  readonly wanted: string;
  readonly mounted: string;
}

/**
 * Returns a message with advice if a path seems meant for another machine or an unmounted disk, and
 * otherwise null. Any text is a valid folder name, so writing there would silently go to the local
 * disk.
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
  return `${path} is under ${wanted.point}, which is listed in ${tables.wanted} but is not mounted; mount it`;
}

/**
 * Whether a path looks like a mistyped URL, scp's HOST:PATH, or (outside Windows) a Windows share
 * or drive.
 */
function looksRemote(path: string): boolean {
  if (process.platform === 'win32' && /^([a-z]:|[\\/]{2})/i.test(path)) return false;
  // Joining paths may leave two slashes before a local folder.
  const host = /^\/\/[^/]+/.exec(path)?.[0];
  if (host !== undefined) return !existsSync(host);
  // In backup@nas01:22, the "01:22" is not a time of day.
  if (/^[^/]*@[^/]*:/.test(path)) return true;
  return /^([^/]*:|\\|s3\/\/)/i.test(path.replace(TIME_OF_DAY, ''));
}
