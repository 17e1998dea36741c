import { join } from 'node:path';
import { z } from 'zod';
import type { ServerId } from '../../../consensus/types.ts';
import { writeWhole } from '../../system/files/whole-file.ts';
import { type HelloRefusal, otherDisk } from './handshake.ts';
import { readPeerNotes } from './peer-notes.ts';

const FILE = 'peer-disks.json';

const DISK = z.string().regex(/^[0-9a-f]{32}$/);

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
  constructor(folder: string) {
    this.#folder = folder;
    this.#disks = readPeerNotes(join(folder, FILE), DISK);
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
    const disks = { ...Object.fromEntries(this.#disks), [`${peer}`]: disk };
    try {
      writeWhole(this.#folder, FILE, disks);
    } catch (error) {
      // The disk may be full. The peer asks again, and this server goes on with the peers that it
      // knows.
      const { message } = error as Error;
      return { text: `the disk of server ${peer} can't be recorded: ${message}` };
    }
    this.#disks.set(`${peer}`, disk);
    return null;
  }
}
