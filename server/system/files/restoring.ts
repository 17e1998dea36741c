import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { EvenkeelError } from '../../core/error.ts';

/**
 * The subfolder in which a restore builds the new cluster's books. While it exists, the restore is
 * incomplete.
 */
export const RESTORING_FOLDER = 'restoring';

/** Throws `folder_in_use` if a restore into this folder is running or was interrupted. */
export function assertNotRestoring(folder: string): void {
  if (!existsSync(join(folder, RESTORING_FOLDER))) return;
  const text = `folder_in_use: a restore into ${folder} is running, or was killed; nothing was changed. Wait for it, or remove the folder and restore again`;
  throw new EvenkeelError('folder_in_use', text);
}
