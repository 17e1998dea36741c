import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { MOUNTED, mountOf } from '../../server/system/files/mounts.ts';
import { type DoctorFinding, ok, warn } from './finding.ts';

/** Matches the device-mapper UUID of a cryptsetup device, except the kinds that don't encrypt. */
const CRYPT_ID = /^CRYPT-(?!VERITY|INTEGRITY|SUBDEV)/;

/**
 * Checks whether the data folder is on a dm-crypt device. It only ever warns, because encryption by
 * a drive, an array or a cloud can't be detected.
 */
export function encryptionFinding(
  dataDir: string,
  { mounted, devices } = { mounted: MOUNTED, devices: '/sys/class/block' },
): DoctorFinding {
  const path = resolve(dataDir);
  const source = mountOf(path, mounted)?.source ?? '';
  // Names in /dev/mapper are symlinks to the kernel's device names.
  const name = source.startsWith('/') && existsSync(source) ? realpathSync(source) : source;
  if (source.startsWith('/') && isEncrypted(join(devices, basename(name))))
    return ok('encryption', `${path} is on a disk that dm-crypt encrypts`);
  return warn(
    'encryption',
    `the server writes all books to ${path} in the clear, and no dm-crypt was found beneath it`,
    'put dataDir on an encrypted disk, unless the drive, the file system or the cloud encrypts it',
  );
}

/**
 * Whether the block device with this sysfs folder is encrypted by dm-crypt. An LVM or RAID volume
 * is if all its underlying devices are.
 */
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
