import { CutFile } from '../../ledger/backup/cut.ts';
import { type CutSettings, cutSettingsSchema } from '../../server/audit/export/cut-settings.ts';
import { parseJson } from '../../server/core/json-text.ts';
import { backupChanged } from './errors.ts';

/**
 * Parses the cluster settings stored with a backup increment. Throws `backup_changed` if they are
 * malformed.
 */
export function parseSettings(folder: string, bytes: Uint8Array): CutSettings {
  try {
    return cutSettingsSchema.parse(parseJson(Buffer.from(bytes).toString()));
  } catch (error) {
    throw backupChanged(`${folder}/${CutFile.settings} is malformed`, error);
  }
}
