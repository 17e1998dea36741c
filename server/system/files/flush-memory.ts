import type { DiskWrite } from '../../core/disk.ts';

/**
 * Largest log write that goes through the dedicated flush thread, which saves thread switches. A
 * larger one uses Node's thread pool, because it takes so long that the switches don't matter.
 */
export const FLUSH_BYTES_MAX = 1 << 20;
const WRITES_MAX = 2;
const TEXT_BYTES_MAX = 1_024;

export const FlushPhase = { starting: 0, idle: 1, requested: 2, failed: 3 } as const;

const Field = {
  fd: 0,
  writes: 1,
  textBytes: 2,
  tookMs: 3,
  offsets: 4,
  ends: 4 + WRITES_MAX,
} as const;
const FIELDS = Field.ends + WRITES_MAX;
const FIELDS_AT = 8;
const BYTES_AT = FIELDS_AT + 8 * FIELDS;

/**
 * The shared memory through which the main thread passes log writes to the flush thread. The flush
 * thread owns it during the phase `requested`, and the main thread otherwise.
 */
export class FlushMemory {
  readonly buffer: SharedArrayBuffer;
  /** One element, the current `FlushPhase`. Access it only through Atomics. */
  readonly phase: Int32Array;
  readonly #fields: Float64Array;
  readonly #bytes: Buffer;

  constructor(buffer = new SharedArrayBuffer(BYTES_AT + FLUSH_BYTES_MAX)) {
    this.buffer = buffer;
    this.phase = new Int32Array(buffer, 0, 1);
    this.#fields = new Float64Array(buffer, FIELDS_AT, FIELDS);
    this.#bytes = Buffer.from(buffer, BYTES_AT);
  }

  /** Copies the writes into the shared memory. Returns false if they don't fit. */
  putWrites(fd: number, writes: readonly DiskWrite[]): boolean {
    let bytes = 0;
    for (const { chunks } of writes) for (const chunk of chunks) bytes += chunk.length;
    if (writes.length > WRITES_MAX || bytes > FLUSH_BYTES_MAX) return false;
    const fields = this.#fields;
    fields[Field.fd] = fd;
    fields[Field.textBytes] = 0;
    fields[Field.writes] = writes.length;
    let end = 0;
    for (const [i, { offset, chunks }] of writes.entries()) {
      for (const chunk of chunks) {
        this.#bytes.set(chunk, end);
        end += chunk.length;
      }
      fields[Field.offsets + i] = offset;
      fields[Field.ends + i] = end;
    }
    return true;
  }

  get fd(): number {
    return this.#fields[Field.fd]!;
  }

  /**
   * Duration of the last flush, measured by the flush thread. The main thread may notice its end
   * much later.
   */
  get tookMs(): number {
    return this.#fields[Field.tookMs]!;
  }

  set tookMs(ms: number) {
    this.#fields[Field.tookMs] = ms;
  }

  forEachWrite(write: (offset: number, bytes: Uint8Array) => void): void {
    const fields = this.#fields;
    for (let i = 0, from = 0; i < fields[Field.writes]!; i += 1) {
      const end = fields[Field.ends + i]!;
      write(fields[Field.offsets + i]!, this.#bytes.subarray(from, end));
      from = end;
    }
  }

  /** The last flush's error message, or '' if it succeeded. It is stored in place of the writes. */
  get failure(): string {
    return this.#bytes.toString('utf8', 0, this.#fields[Field.textBytes]);
  }

  set failure(text: string) {
    this.#fields[Field.textBytes] = this.#bytes.write(text, 0, TEXT_BYTES_MAX);
  }
}
