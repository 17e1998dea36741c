import { hasherModule, type Lanes, RESERVED_BYTES } from './hasher-code.ts';
import { writeTables } from './sha256-code.ts';

/**
 * Only this little of WebAssembly is used. The language's types don't have it without those of
 * browsers.
 */
declare const WebAssembly: {
  readonly Memory: new (size: { initial: number }) => { readonly buffer: ArrayBuffer };
  readonly Module: new (code: Uint8Array<ArrayBuffer>) => object;
  readonly Instance: new (module: object, imports: object) => { readonly exports: Procedures };
};

type Procedures = Pick<Hasher, 'hash' | 'hashEntries' | 'link' | 'linkSingly'>;

const MEMORY_PAGES = 20;
/** A hasher's memory is free from this byte on. Its tables lie before it. */
export const HASHER_START = RESERVED_BYTES;
/**
 * This many bytes are free. Beyond them messages may be read, and hashes written, that nobody has
 * asked for.
 */
export const HASHER_BYTES = 1_200_000;

/**
 * A hasher hashes many short messages at once, in memory of its own: one in each lane of the vector
 * registers, which takes less than half of what a call of node:crypto for each takes. Making a
 * hasher takes some 20 ms: a thread needs one, whose memory belongs to whoever is calling.
 */
export class Hasher {
  /** HASHER_BYTES from byte HASHER_START on are free for messages and hashes. */
  readonly words: Uint32Array;
  readonly bytes: Uint8Array;
  readonly lanes: Lanes;
  readonly #run: Procedures;

  /** Eight lanes take half the time where V8 joins vectors, and a little more than four elsewhere. */
  constructor(lanes: Lanes = 4) {
    this.lanes = lanes;
    const memory = new WebAssembly.Memory({ initial: MEMORY_PAGES });
    const module = new WebAssembly.Module(hasherModule(lanes));
    this.#run = new WebAssembly.Instance(module, { env: { memory } }).exports;
    this.words = new Uint32Array(memory.buffer);
    this.bytes = new Uint8Array(memory.buffer);
    writeTables(this.words);
  }

  /**
   * Makes SHA-256 of the byte `prefix` and `length` bytes, for `count` messages that lie one after
   * the other from byte `from` on. Their hashes go to byte `to` on, in the same order; `to` may be
   * `from`. `length` is a multiple of 64, or 48 more. Up to seven hashes after the last one are
   * written over with anything.
   */
  hash(prefix: number, length: number, from: number, to: number, count: number): void {
    if (count > 0) this.#run.hash(prefix << 24, length, from, to, count);
  }

  /** Does as `hash` for entries of the log, whose salts lie in one row and records in another. */
  hashEntries(prefix: number, salts: number, records: number, to: number, count: number): void {
    if (count > 0) this.#run.hashEntries(prefix << 24, salts, records, to, count);
  }

  /**
   * Takes steps of one link (LinkWord) for each lane, which lie from byte `links` on. A link replaces
   * its head by SHA-256 of `prefix`, the head and the added hash. It sees what earlier steps have
   * made, but not what its own step makes.
   */
  link(prefix: number, links: number, steps: number): void {
    if (steps > 0) this.#run.link(prefix << 24, links, steps);
  }

  /** Does as `link` for the first lane of each step alone, in two thirds of the time. */
  linkSingly(prefix: number, links: number, steps: number): void {
    if (steps > 0) this.#run.linkSingly(prefix << 24, links, steps);
  }
}
