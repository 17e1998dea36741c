import {
  closeSync,
  constants,
  fdatasyncSync,
  fsyncSync,
  openSync,
  readSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { syncPath } from '../../system/files/sync-path.ts';

/**
 * Bytes per log in the file: its signed size (u64), stored twice to detect corruption. A slot never
 * spans 2 sectors.
 */
const SLOT_BYTES = 16;

/**
 * Durably records the largest size of each audit log that this server has signed, because a
 * cosignature promises that its tree was the largest seen. The file is separate from the logs' own
 * files, which may be deleted and rebuilt.
 */
export class SignedSizes {
  readonly #fd: number;
  readonly #sizes: number[];

  /**
   * Opens the file for `logs` logs, creating it if necessary. A corrupt file is reset to zeros, and
   * the stored checkpoints then show what was signed.
   */
  constructor(file: string, logs: number, onRepair: (file: string) => void = () => {}) {
    this.#fd = openSync(file, constants.O_RDWR | constants.O_CREAT, 0o600);
    const bytes = Buffer.alloc(logs * SLOT_BYTES);
    readSync(this.#fd, bytes, 0, bytes.length, 0);
    const sizeAt = (at: number): number => Number(bytes.readBigUInt64LE(at));
    const slots = Array.from({ length: logs }, (_, log) => log * SLOT_BYTES);
    const isIntact = (at: number): boolean =>
      Number.isSafeInteger(sizeAt(at)) && sizeAt(at) === sizeAt(at + SLOT_BYTES / 2);
    if (!slots.every(isIntact)) {
      bytes.fill(0);
      onRepair(file);
    }
    this.#sizes = slots.map(sizeAt);
    // After an earlier process's failed sync, data may read back that is not on disk, so rewrite
    // everything. Later writes then never change the file's length, and need only one sync.
    writeSync(this.#fd, bytes, 0, bytes.length, 0);
    fsyncSync(this.#fd);
    syncPath(dirname(file));
  }

  of(log: number): number {
    return this.#sizes[log]!;
  }

  /**
   * Raises the recorded sizes to those of `heads`, and syncs them. Only then may a signature leave
   * this server.
   */
  raise(heads: readonly { readonly log: number; readonly size: number }[]): void {
    const higher = heads.filter(({ log, size }) => size > this.of(log));
    if (higher.length === 0) return;
    for (const { log, size } of higher) {
      const slot = Buffer.alloc(SLOT_BYTES);
      slot.writeBigUInt64LE(BigInt(size));
      slot.writeBigUInt64LE(BigInt(size), SLOT_BYTES / 2);
      writeSync(this.#fd, slot, 0, SLOT_BYTES, log * SLOT_BYTES);
    }
    fdatasyncSync(this.#fd);
    // Update memory last, so that the next call writes the sizes again after an error.
    for (const { log, size } of higher) this.#sizes[log] = size;
  }

  close(): void {
    closeSync(this.#fd);
  }
}
