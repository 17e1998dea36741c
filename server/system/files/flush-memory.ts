import type { DiskWrite } from '../../core/disk.ts';

/** A flush of more bytes takes so long that a few more trips between threads don't count. */
export const FLUSH_BYTES_MAX = 1 << 20;
const WRITES_MAX = 2;
const TEXT_BYTES_MAX = 1_024;

export const Phase = { starting: 0, idle: 1, asked: 2, failed: 3 } as const;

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
 * The logic thread and the flush thread share this memory. While the phase is `asked` it belongs
 * to the flush thread, and else to the logic thread.
 */
export class FlushMemory {
  readonly buffer: SharedArrayBuffer;
  /** This array has one number, a Phase, which is touched through Atomics alone. */
  readonly phase: Int32Array;
  readonly #fields: Float64Array;
  readonly #bytes: Buffer;

  constructor(buffer = new SharedArrayBuffer(BYTES_AT + FLUSH_BYTES_MAX)) {
    this.buffer = buffer;
    this.phase = new Int32Array(buffer, 0, 1);
    this.#fields = new Float64Array(buffer, FIELDS_AT, FIELDS);
    this.#bytes = Buffer.from(buffer, BYTES_AT);
  }

  /** Gives false if the writes don't fit. */
  putWrites(fd: number, writes: readonly DiskWrite[]): boolean {
    let bytes = 0;
    for (const { chunks } of writes) for (const chunk of chunks) bytes += chunk.length;
    if (writes.length > WRITES_MAX || bytes > FLUSH_BYTES_MAX) return false;
    const fields = this.#fields;
    fields[Field.fd] = fd;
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

  /** The last flush has taken this long. The logic thread may hear of its end much later. */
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

  /** This says what went wrong while the phase is `failed`, and takes the place of the writes. */
  get failure(): string {
    return this.#bytes.toString('utf8', 0, this.#fields[Field.textBytes]);
  }

  set failure(text: string) {
    this.#fields[Field.textBytes] = this.#bytes.write(text, 0, TEXT_BYTES_MAX);
  }
}
