import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { ServerId } from '../../../consensus/types.ts';
import type { LogLine } from '../../core/log-line.ts';
import { readPeerRecords, withChecksum } from './peer-records.ts';

const FILE = 'peer-logs.json';

/**
 * Records in the data folder how far each peer's write-ahead log has reached.
 * A peer that returns with a shorter log was partly wiped or restored from an older copy, and has
 * forgotten votes and entries (C142 in `consensus/scenarios.md`). A running server detects that
 * from memory, so this file covers the case in which all servers were down. It lags by some
 * seconds, and is never ahead.
 */
export class KnownLogs {
  readonly #folder: string;
  readonly #ends: Map<string, number>;
  #written = '';
  #writing = Promise.resolve();

  /** Loads the recorded log positions. Throws `data_folder_foreign` if the file is unreadable. */
  constructor(folder: string, log: LogLine) {
    this.#folder = folder;
    this.#ends = readPeerRecords(join(folder, FILE), z.int().min(0), log);
  }

  /**
   * Whether `logEnd`, from a peer's handshake, is below the position recorded for it. A peer that
   * knows it has lost entries sends 0, which clears the record.
   */
  hasOlder(peer: ServerId, logEnd: number): boolean {
    if (logEnd === 0) this.#ends.delete(`${peer}`);
    return logEnd < (this.#ends.get(`${peer}`) ?? 0);
  }

  /**
   * Records the log positions that peers have reported, and writes the file in the background,
   * because the sync is slow. A failed write is retried by the next call.
   */
  record(peers: readonly { readonly server: ServerId; readonly logEnd: number }[]): Promise<void> {
    for (const { server, logEnd } of peers) this.#ends.set(`${server}`, logEnd);
    this.#writing = this.#writing.then(() => this.#write()).catch(() => {});
    return this.#writing;
  }

  async #write(): Promise<void> {
    const text = JSON.stringify(withChecksum(Object.fromEntries(this.#ends), Number));
    if (text === this.#written) return;
    const draft = join(this.#folder, `${FILE}.tmp`);
    await writeFile(draft, text, { flush: true });
    await rename(draft, join(this.#folder, FILE));
    this.#written = text;
  }
}
