import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { ServerId } from '../../../consensus/types.ts';
import type { LogLine } from '../../core/log-line.ts';
import { writeWhole } from '../../system/files/whole-file.ts';
import { type HelloRefusal, otherDisk } from './handshake.ts';
import { readPeerNotes, withChecksum } from './peer-notes.ts';

const FILE = 'peer-disks.json';

const DISK = z.string().regex(/^[0-9a-f]{32}$/);

/** The configuration of a founder need not name the servers that were added later. */
export function hasMetPeers(folder: string): boolean {
  return existsSync(join(folder, FILE));
}

/**
 * Remembers in the data folder which disk each peer had when this server first met it.
 *
 * A peer whose disk was wiped has forgotten its votes and what it has acknowledged. A quorum that
 * counts it could lose committed entries, so it is never heard again under its old id (C142).
 */
export class KnownDisks {
  readonly #folder: string;
  readonly #disks: Map<string, string>;

  /**
   * Throws `data_folder_foreign` if the file can't be read, for nobody could then tell a wiped peer
   * from another.
   */
  constructor(folder: string, log: LogLine) {
    this.#folder = folder;
    this.#disks = readPeerNotes(join(folder, FILE), DISK, log);
    try {
      // The file of an earlier release has no checksum.
      if (this.#disks.size > 0) this.#write(Object.fromEntries(this.#disks));
    } catch {
      // A server must start on a full disk too.
    }
  }

  /**
   * Gives null if the peer has its known disk. The disk of a new peer is durably noted before this
   * returns.
   */
  refusalOf(peer: ServerId, disk: string): HelloRefusal | null {
    const known = this.#disks.get(`${peer}`);
    if (known === disk) return null;
    if (known !== undefined)
      return otherDisk(
        `server ${peer} came with disk ${known} before and has ${disk} now; its votes and acknowledged entries are lost. Run 'evenkeel member replace ${peer}' on its machine to add it under a new id`,
      );
    if (disk === '') return { text: `no disk: server ${peer} does not say which one it has` };
    try {
      this.#write({ ...Object.fromEntries(this.#disks), [`${peer}`]: disk });
    } catch (error) {
      // The disk may be full. The peer asks again, and this server goes on with the peers that it
      // knows.
      const { message } = error as Error;
      return { text: `the disk of server ${peer} can't be recorded: ${message}` };
    }
    this.#disks.set(`${peer}`, disk);
    return null;
  }

  #write(disks: Record<string, string>): void {
    const asDisk = (checksum: number): string => `${checksum}`.padStart(32, '0');
    writeWhole(this.#folder, FILE, withChecksum(disks, asDisk));
  }
}
