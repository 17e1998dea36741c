import { hash, randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SEED_BYTES } from '../../../ledger/audit/key.ts';
import { EvenkeelError } from '../../core/error.ts';
import { writeAtomicText } from '../../system/files/atomic-file.ts';
import { syncPath } from '../../system/files/sync-path.ts';

const KEY_FILE = 'cosigner.key';
/**
 * A checksummed copy of the cosigning key's file. Any 64 hex digits are a valid key, so corruption
 * would otherwise go unnoticed.
 */
const COPY_FILE = 'cosigner.key.copy';

/**
 * Returns the seed of this server's private cosigning key, and generates one if its file is
 * missing. Repairs the file from its copy, or the copy from the file. Throws `audit_damaged` if
 * neither is intact.
 */
export function cosignerSeed(folder: string, onRepair: (file: string) => void): Uint8Array {
  const [key, copy] = [KEY_FILE, COPY_FILE].map((name) =>
    existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8').trim() : undefined,
  );
  const copied = copy?.split('\n')[0] ?? '';
  let seed = randomBytes(SEED_BYTES).toString('hex');
  if (key !== undefined) seed = copy === withChecksum(copied) ? copied : key;
  if (!/^[0-9a-f]{64}$/i.test(seed)) {
    const text = `audit_damaged: ${join(folder, KEY_FILE)} is corrupt and has no intact copy: remove it, start the server again, and give auditors the new policy`;
    throw new EvenkeelError('audit_damaged', text);
  }
  const keep = (name: string, found: string | undefined, text: string): void => {
    if (found === text) return;
    writeAtomicText(folder, name, `${text}\n`, 0o600);
    if (key !== undefined && found !== undefined) onRepair(join(folder, name));
  };
  // Write the copy first, so that a crash never leaves a new key next to the copy of an old one.
  try {
    keep(COPY_FILE, copy, withChecksum(seed));
  } catch (error) {
    // On a full disk an intact key file is enough. The next start tries again.
    if (key !== seed) throw error;
  }
  keep(KEY_FILE, key, seed);
  // The process that created the files may have ended before their directory entries were durable.
  syncPath(folder);
  return new Uint8Array(Buffer.from(seed, 'hex'));
}

function withChecksum(seed: string): string {
  return `${seed}\n${hash('sha256', seed)}`;
}
