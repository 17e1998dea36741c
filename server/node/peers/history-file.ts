import { existsSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { ServerId } from '../../../consensus/types.ts';
import type { HistoryStore } from '../../core/history/history-guard.ts';
import type { ServerHistory } from '../../core/history/incarnations.ts';
import type { LogLine } from '../../core/log-line.ts';
import { writeAtomicText } from '../../system/files/atomic-file.ts';
import {
  endReadmission,
  isReadmitted,
  markQuarantined,
  quarantinedUnitOf,
} from '../../system/files/refused-folder.ts';
import { readPeerRecords, withChecksum } from './peer-records.ts';

const FILE = 'histories.json';
/** The file in which release 0.5.0 keeps only the position of each peer's log. */
const POSITIONS_FILE = 'peer-logs.json';

const POSITION = z.int().min(0);

export const SERVER_HISTORY = z.object({
  epoch: z.int(),
  incarnations: z.array(
    z.object({ epoch: z.int(), startPosition: POSITION, isReadmitted: z.literal(true).optional() }),
  ),
  logEnd: POSITION,
});

type Histories = ReadonlyMap<ServerId, ServerHistory>;

/**
 * Keeps this server's history, and what it has seen of its peers', in the data folder. If the file
 * is lost or stale, a rollback may go unnoticed, and a readmission may have to be repeated.
 */
export class HistoryFile implements HistoryStore {
  readonly stored: Histories;
  readonly isReadmitted: boolean;
  readonly quarantinedUnit: number | null;
  readonly #folder: string;
  #writtenText = '';
  #writing: Promise<void> | null = null;

  /** Loads the histories. Throws `data_folder_foreign` if the file is unreadable. */
  constructor(folder: string, log: LogLine) {
    this.#folder = folder;
    this.isReadmitted = isReadmitted(folder);
    this.quarantinedUnit = quarantinedUnitOf(folder);
    const path = join(folder, existsSync(join(folder, FILE)) ? FILE : POSITIONS_FILE);
    const records = readPeerRecords(path, z.union([SERVER_HISTORY, POSITION]), log);
    this.stored = new Map(
      [...records].map(([id, record]) => [
        Number(id),
        typeof record === 'number' ? { epoch: 0, incarnations: [], logEnd: record } : record,
      ]),
    );
  }

  save(histories: Histories): void {
    try {
      writeAtomicText(this.#folder, FILE, textOf(histories));
      endReadmission(this.#folder);
    } catch {
      // A server must be able to start on a full disk. `saveInBackground` tries again.
    }
  }

  saveQuarantine(unit: number): void {
    markQuarantined(this.#folder, unit);
  }

  /**
   * Writes the histories if they have changed, without blocking on the sync. While a write is in
   * progress, it returns that one. A failed write is retried by the next call.
   */
  saveInBackground(histories: Histories): Promise<void> {
    this.#writing ??= this.#write(textOf(histories))
      .catch(() => {})
      .finally(() => {
        this.#writing = null;
      });
    return this.#writing;
  }

  async #write(text: string): Promise<void> {
    if (text === this.#writtenText) return;
    const draft = join(this.#folder, `${FILE}.tmp`);
    await writeFile(draft, text, { flush: true });
    await rename(draft, join(this.#folder, FILE));
    this.#writtenText = text;
  }
}

function textOf(histories: Histories): string {
  return JSON.stringify(
    withChecksum<ServerHistory | number>(Object.fromEntries(histories), Number),
  );
}
