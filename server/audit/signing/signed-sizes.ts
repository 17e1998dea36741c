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

/** A slot holds the size of a log twice. Slots never cross the end of a sector. */
const SLOT_BYTES = 16;

/**
 * Counts how many leaves of each audit log this server has signed at most. A cosignature promises
 * that its tree was the largest that the cosigner had seen. The file lies beside the audit logs,
 * for these may be removed and made anew from the books.
 */
export class SignedSizes {
  readonly #fd: number;
  readonly #sizes: number[];

  /**
   * There are `logs` logs. Makes the file if there is none, and empties a corrupt one. The stored
   * checkpoints then tell what was signed.
   */
  constructor(file: string, logs: number, onRepair: (file: string) => void = () => {}) {
    this.#fd = openSync(file, constants.O_RDWR | constants.O_CREAT, 0o600);
    const bytes = Buffer.alloc(logs * SLOT_BYTES);
    readSync(this.#fd, bytes, 0, bytes.length, 0);
    const sizeAt = (at: number): number => Number(bytes.readBigUInt64LE(at));
    const slots = Array.from({ length: logs }, (_, log) => log * SLOT_BYTES);
    const isSound = (at: number): boolean =>
      Number.isSafeInteger(sizeAt(at)) && sizeAt(at) === sizeAt(at + SLOT_BYTES / 2);
    if (!slots.every(isSound)) {
      bytes.fill(0);
      onRepair(file);
    }
    this.#sizes = slots.map(sizeAt);
    // After a failed sync of an earlier process the disk may lack what reads back, so everything is
    // written anew. Later writes then never change the length of the file, and need only one sync.
    writeSync(this.#fd, bytes, 0, bytes.length, 0);
    fsyncSync(this.#fd);
    syncPath(dirname(file));
  }

  of(log: number): number {
    return this.#sizes[log]!;
  }

  /** Makes the sizes durable before it returns. Only then may a signature leave this server. */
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
    // After an error the next call must write the sizes again, so they change only now.
    for (const { log, size } of higher) this.#sizes[log] = size;
  }

  close(): void {
    closeSync(this.#fd);
  }
}
