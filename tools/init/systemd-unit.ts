import { readFileSync } from 'node:fs';
import { SYSTEMD_UNIT } from '../../package/files.ts';

export const UNIT_FILE = 'evenkeel.service';
export const INSTALL_FILE = 'install.sh';
export const CONFIG_DIR = '/etc/evenkeel';
export const DATA_DIR = '/var/lib/evenkeel';

/**
 * Matches the paths that are safe in a systemd unit file: absolute, and without spaces, quotes, %
 * or $, which systemd interprets.
 */
const PLAIN_PATH = /^\/[\p{L}\p{N}/._@+-]+$/u;
const HOME = /^\/(home|root)(\/|$)/;

/**
 * Returns the text of the systemd unit for these folders, or null if a unit file can't safely name
 * one of them.
 */
export function systemdUnitFor(configDir: string, dataDir: string): string | null {
  const folders = [configDir, dataDir];
  if (!folders.every((folder) => PLAIN_PATH.test(folder) && !folder.includes('/..'))) return null;
  const isInHome = folders.some((folder) => HOME.test(folder));
  return readFileSync(SYSTEMD_UNIT, 'utf8')
    .replace(`MountsFor=${CONFIG_DIR} ${DATA_DIR}`, `MountsFor=${configDir} ${dataDir}`)
    .replace(`--config ${CONFIG_DIR}`, `--config ${configDir}`)
    .replace(`ReadWritePaths=${DATA_DIR}`, `ReadWritePaths=${dataDir}`)
    .replace('ProtectHome=yes', `ProtectHome=${isInHome ? 'read-only' : 'yes'}`);
}
