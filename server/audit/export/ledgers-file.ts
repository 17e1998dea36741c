import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { LogLine } from '../../core/log-line.ts';
import type { LedgerDefinition } from '../../core/topology.ts';
import { writeAtomic } from '../../system/files/atomic-file.ts';

const RETRY_MS = 10_000;

const FILE = 'ledgers.json';
const fileIn = (dataDir: string) => join(dataDir, 'audit', FILE);

/**
 * Saves the cluster's list of ledgers to a file, so that exports can name them even after the
 * cluster has stopped.
 */
export class LedgersFile {
  readonly #file: string;
  readonly #log: LogLine;
  #written: readonly LedgerDefinition[] | null = null;
  #dueMs = 0;

  constructor(dataDir: string, log: LogLine) {
    this.#file = fileIn(dataDir);
    this.#log = log;
  }

  /**
   * Writes the ledgers if they have changed. A failure, such as a full disk, is logged and retried
   * later, and does not stop the server.
   */
  keep(ledgers: readonly LedgerDefinition[]): void {
    if (ledgers === this.#written || performance.now() < this.#dueMs) return;
    try {
      const folder = dirname(this.#file);
      mkdirSync(folder, { recursive: true });
      writeAtomic(folder, FILE, ledgers);
      this.#written = ledgers;
    } catch (error) {
      this.#dueMs = performance.now() + RETRY_MS;
      this.#log('warn', "can't write the list of ledgers for auditors", { error: String(error) });
    }
  }
}

/** Reads the saved list of ledgers. Returns none if the file does not exist. */
export function readLedgers(dataDir: string): readonly LedgerDefinition[] {
  const file = fileIn(dataDir);
  if (!existsSync(file)) return [];
  return JSON.parse(readFileSync(file, 'utf8')) as LedgerDefinition[];
}
