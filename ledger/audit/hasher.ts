import { HASH_BYTES } from '../audit-layout.ts';
import { hasherModule, type Lanes, RESERVED_BYTES } from './hasher-code.ts';
import { writeTables } from './sha256-code.ts';

/**
 * The subset of the WebAssembly API that is used here. TypeScript declares it only together with
 * the browser's types.
 */
declare const WebAssembly: {
  readonly Memory: new (size: { initial: number }) => { readonly buffer: ArrayBuffer };
  readonly Module: new (code: Uint8Array<ArrayBuffer>) => object;
  readonly Instance: new (module: object, imports: object) => { readonly exports: Procedures };
};

type Procedures = Pick<Hasher, 'hash' | 'hashEntries' | 'link' | 'linkSingly'>;

/** The byte that precedes a leaf in its hash (RFC 6962). */
export const LEAF = 0;
/** The byte that precedes the two children of an inner node in its hash (RFC 6962). */
export const NODE = 1;

const MEMORY_PAGES = 20;
/** First byte of a hasher's memory that callers may use. The hasher's tables come before it. */
export const HASHER_START = RESERVED_BYTES;
/**
 * Bytes of a hasher's memory that callers may use. The rest is padding, which idle SIMD lanes may
 * read and overwrite.
 */
export const HASHER_BYTES = 1_200_000;

/**
 * Computes SHA-256 of many short messages at once with WebAssembly SIMD, in less than half the time
 * of one node:crypto call each. Construction takes about 20 ms, so a thread shares one hasher,
 * whose memory belongs to the current caller.
 */
export class Hasher {
  /**
   * The hasher's memory. Callers may use HASHER_BYTES bytes from byte HASHER_START for messages and
   * hashes.
   */
  readonly words: Uint32Array;
  readonly bytes: Uint8Array;
  readonly lanes: Lanes;
  readonly #run: Procedures;

  /**
   * `lanes` is the number of messages hashed in parallel. 8 takes half the time of 4 where V8
   * merges vectors into 256 bits, and slightly longer elsewhere.
   */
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
   * Hashes `count` consecutive messages of `length` bytes at address `from`, each preceded by the
   * byte `prefix`. Writes the SHA-256 hashes in order to address `to`, which may equal `from`.
   * `length % 64` must be 0 or 48. Up to 7 hashes after the last one are overwritten with garbage.
   */
  hash(prefix: number, length: number, from: number, to: number, count: number): void {
    if (count > 0) this.#run.hash(prefix << 24, length, from, to, count);
  }

  /**
   * Hashes `count` audit log entries as `prefix`, salt and record, and writes the hashes to address
   * `to`. `salts` and `records` are the addresses of 2 separate arrays.
   */
  hashEntries(prefix: number, salts: number, records: number, to: number, count: number): void {
    if (count > 0) this.#run.hashEntries(prefix << 24, salts, records, to, count);
  }

  /**
   * Returns the Merkle root over the `count` hashes at HASHER_START, which it overwrites. `count`
   * must be a power of 2.
   */
  reduceToRoot(count: number): Uint8Array {
    for (let pairs = count / 2; pairs >= 1; pairs /= 2) {
      this.hash(NODE, 2 * HASH_BYTES, HASHER_START, HASHER_START, pairs);
    }
    return this.bytes.slice(HASHER_START, HASHER_START + HASH_BYTES);
  }

  /**
   * Appends hashes to hash chains, in parallel. Address `links` has `steps` groups of links, one
   * link per SIMD lane. A link is the address of a chain's head and of a hash to add, and replaces
   * the head by SHA-256(`prefix`, head, added hash). A link sees the results of earlier groups, but
   * not of its own.
   */
  link(prefix: number, links: number, steps: number): void {
    if (steps > 0) this.#run.link(prefix << 24, links, steps);
  }

  /**
   * Appends hashes to hash chains one at a time: of each of the `steps` groups at address `links`,
   * computes only the first (chain head, added hash) pair. Takes two thirds of the time of `link`,
   * which computes whole groups with SIMD.
   */
  linkSingly(prefix: number, links: number, steps: number): void {
    if (steps > 0) this.#run.linkSingly(prefix << 24, links, steps);
  }
}
