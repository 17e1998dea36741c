import { open, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { ServerId } from '../../../consensus/types.ts';
import type { LogLine } from '../../core/log-line.ts';
import { readPeerNotes, withChecksum } from './peer-notes.ts';

const FILE = 'peer-logs.json';

/**
 * Notes in the data folder how far each peer's log has gone.
 *
 * A running server knows that by itself, so these notes are for the time after all servers were
 * down. A peer that comes back with a shorter log was partly wiped, or restored from an older copy,
 * and has forgotten votes and entries (C142). The notes are some seconds behind, and never ahead.
 */
export class KnownLogs {
  readonly #folder: string;
  readonly #ends: Map<string, number>;
  #written = '';
  #writing = Promise.resolve();

  /** Throws `data_folder_foreign` if the file can't be read. */
  constructor(folder: string, log: LogLine) {
    this.#folder = folder;
    this.#ends = readPeerNotes(join(folder, FILE), z.int().min(0), log);
  }

  /**
   * Tells whether the log has become shorter. Peers send `logEnd` when they connect. It is 0 if a
   * peer knows itself that something is lost, and may then start lower.
   */
  hasOlder(peer: ServerId, logEnd: number): boolean {
    if (logEnd === 0) this.#ends.delete(`${peer}`);
    return logEnd < (this.#ends.get(`${peer}`) ?? 0);
  }

  /**
   * Notes what peers have told since. The sync takes long, so the file is written in the
   * background. After a failure the next call writes it again.
   */
  note(peers: readonly { readonly server: ServerId; readonly logEnd: number }[]): Promise<void> {
    for (const { server, logEnd } of peers) this.#ends.set(`${server}`, logEnd);
    this.#writing = this.#writing.then(() => this.#write()).catch(() => {});
    return this.#writing;
  }

  async #write(): Promise<void> {
    const text = JSON.stringify(withChecksum(Object.fromEntries(this.#ends), Number));
    if (text === this.#written) return;
    const draft = join(this.#folder, `${FILE}.tmp`);
    const file = await open(draft, 'w');
    try {
      await file.writeFile(text);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(draft, join(this.#folder, FILE));
    this.#written = text;
  }
}
