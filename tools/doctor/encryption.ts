import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { MOUNTED, mountOf } from '../../server/system/files/mounts.ts';
import { type Finding, ok, warn } from './finding.ts';

/** cryptsetup begins the ids of its devices so. The kinds that are left out don't encrypt. */
const CRYPT_ID = /^CRYPT-(?!VERITY|INTEGRITY|SUBDEV)/;

/**
 * Looks for dm-crypt beneath the data folder. Encryption by a drive, an array or a cloud can't be
 * seen from here, so this never fails.
 */
export function encryptionFinding(
  dataDir: string,
  { mounted, devices } = { mounted: MOUNTED, devices: '/sys/class/block' },
): Finding {
  const path = resolve(dataDir);
  const source = mountOf(path, mounted)?.source ?? '';
  // The names in /dev/mapper are links to those that the kernel uses.
  const name = source.startsWith('/') && existsSync(source) ? realpathSync(source) : source;
  if (source.startsWith('/') && isEncrypted(join(devices, basename(name))))
    return ok('encryption', `${path} is on a disk that dm-crypt encrypts`);
  return warn(
    'encryption',
    `the server writes all books to ${path} in the clear, and no dm-crypt was found beneath it`,
    'put dataDir on an encrypted disk, unless the drive, the file system or the cloud encrypts it',
  );
}

/** Takes a device's folder in sysfs. A volume of LVM or RAID is encrypted if all its parts are. */
function isEncrypted(device: string): boolean {
  try {
    if (existsSync(join(device, 'partition'))) return isEncrypted(dirname(realpathSync(device)));
    const id = join(device, 'dm/uuid');
    if (existsSync(id) && CRYPT_ID.test(readFileSync(id, 'utf8'))) return true;
    const parts = readdirSync(join(device, 'slaves'));
    return parts.length > 0 && parts.every((part) => isEncrypted(join(device, 'slaves', part)));
  } catch {
    return false;
  }
}
