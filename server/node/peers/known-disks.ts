import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { ServerId } from '../../../consensus/types.ts';
import type { LogLine } from '../../core/log-line.ts';
import { writeAtomic } from '../../system/files/atomic-file.ts';
import { type HelloRefusal, otherDiskRefusal } from './handshake.ts';
import { readPeerRecords, withChecksum } from './peer-records.ts';

const FILE = 'peer-disks.json';

const DISK = z.string().regex(/^[0-9a-f]{32}$/);

/**
 * Whether the server in this data folder has ever accepted a peer. The configuration can't tell,
 * because a founder's need not list the servers that joined later.
 */
export function hasMetPeers(folder: string): boolean {
  return existsSync(join(folder, FILE));
}

/**
 * Records in the data folder which disk each peer had at first contact.
 * A peer whose disk was wiped has forgotten its votes and acknowledged entries. A quorum that
 * counts it could lose committed entries, so it is refused for good under its old id (C142 in
 * `consensus/scenarios.md`).
 */
export class KnownDisks {
  readonly #folder: string;
  readonly #disks: Map<string, string>;

  /**
   * Loads the recorded disks. Throws `data_folder_foreign` if the file is unreadable, because a
   * wiped peer could then go unnoticed.
   */
  constructor(folder: string, log: LogLine) {
    this.#folder = folder;
    this.#disks = readPeerRecords(join(folder, FILE), DISK, log);
    try {
      // Rewrite the file, because an earlier release wrote it without a checksum.
      if (this.#disks.size > 0) this.#write(Object.fromEntries(this.#disks));
    } catch {
      // A server must be able to start on a full disk.
    }
  }

  /**
   * Returns a refusal if the peer has another disk than recorded, or else null. A new peer's disk
   * is durably recorded first, and the peer is refused if that fails.
   */
  refusalOf(peer: ServerId, disk: string): HelloRefusal | null {
    const recorded = this.#disks.get(`${peer}`);
    if (recorded === disk) return null;
    if (recorded !== undefined)
      return otherDiskRefusal(
        `server ${peer} had disk ${recorded} before and has disk ${disk} now; its votes and acknowledged entries are lost. Run 'evenkeel member replace ${peer}' on its machine to add it under a new id`,
      );
    if (disk === '') return { text: `no disk: server ${peer} does not report which disk it has` };
    try {
      this.#write({ ...Object.fromEntries(this.#disks), [`${peer}`]: disk });
    } catch (error) {
      // The local disk may be full. The peer will retry, and this server continues with the peers
      // that it knows.
      const { message } = error as Error;
      return { text: `the disk of server ${peer} can't be recorded: ${message}` };
    }
    this.#disks.set(`${peer}`, disk);
    return null;
  }

  #write(disks: Record<string, string>): void {
    const asDisk = (checksum: number): string => `${checksum}`.padStart(32, '0');
    writeAtomic(this.#folder, FILE, withChecksum(disks, asDisk));
  }
}
