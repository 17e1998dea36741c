import { ENTRY_BYTES, HASH_BYTES, SALT_BYTES } from '../audit-layout.ts';
import { SHA256_BYTES, sha256Procedure } from './sha256-code.ts';
import { roundsProcedure } from './sha256-rounds-code.ts';
import {
  advance,
  call,
  get,
  i32,
  moduleOf,
  range,
  repeat,
  VECTOR_BYTES,
  v128,
  type WasmCode,
  type WasmFunction,
} from './wasm-code.ts';

// Generates the hasher's WebAssembly module. Two-part messages are concatenated in WebAssembly, one
// per SIMD lane, because copying them in JavaScript would take a third as long as hashing them.

/** The number of messages that a hasher processes in parallel (SIMD lanes). */
export type Lanes = 4 | 8;
export const LANES_MAX = 8;

// Indexes of the WebAssembly functions that other functions of the module call.
const ROUNDS = 0;
const SINGLE_ROUNDS = 1;
const SHA256 = 2;

const RECORD_BYTES = ENTRY_BYTES - SALT_BYTES;
const PAIR_BYTES = 2 * HASH_BYTES;
/**
 * Address in the WebAssembly memory of the buffer in which two-part messages are concatenated
 * before they are hashed.
 */
const MESSAGES = SHA256_BYTES;
/**
 * Bytes at the start of the WebAssembly memory that the generated code uses for its tables and
 * scratch space.
 */
export const RESERVED_BYTES = MESSAGES + LANES_MAX * ENTRY_BYTES;

/**
 * Layout of one instruction (link) for the hasher to extend a hash chain, as word offsets. `head`
 * has the address of the chain's current hash, and `added` the address of the hash to append.
 */
export const LinkWord = { head: 0, added: 1 } as const;
export const LINK_WORDS = 2;

/**
 * Returns the WebAssembly binary of the SIMD SHA-256 hasher. The 2 `rounds` functions are internal.
 * The others implement the `Hasher` methods of the same name, and expect the byte that precedes
 * each message in the top 8 bits of their first argument.
 */
export function hasherModule(lanes: Lanes): Uint8Array<ArrayBuffer> {
  return moduleOf({
    rounds: roundsProcedure(lanes),
    singleRounds: roundsProcedure(1),
    hash: sha256Procedure(lanes, ROUNDS, SINGLE_ROUNDS),
    hashEntries: hashEntries(lanes),
    link: link(lanes, lanes),
    linkSingly: link(lanes, 1),
  });
}

function hashEntries(lanes: Lanes): WasmFunction {
  const [prefix, salts, records, to, left] = [0, 1, 2, 3, 4];
  const allLanes = [
    ...range(0, lanes).flatMap((lane) => [
      ...copy(get(salts), messages(lane * ENTRY_BYTES), SALT_BYTES),
      ...copy(get(records), messages(lane * ENTRY_BYTES + SALT_BYTES), RECORD_BYTES),
      ...advance(salts, SALT_BYTES),
      ...advance(records, RECORD_BYTES),
    ]),
    ...call(SHA256, get(prefix), i32.const(ENTRY_BYTES), messages(0), get(to), i32.const(lanes)),
    ...advance(to, lanes * HASH_BYTES),
    ...advance(left, -lanes),
  ];
  const body = repeat(allLanes, i32.greater(get(left), i32.const(0)));
  return { parameters: 5, i32Locals: 0, v128Locals: 0, body };
}

/**
 * Generates the WebAssembly function that extends several hash chains in parallel. Its input is a
 * list of groups, each of `lanes` pairs of addresses: a chain's head, and the hash to append to it.
 * Only the first `used` pairs of each group are processed.
 */
function link(lanes: Lanes, used: number): WasmFunction {
  const [prefix, links, left] = [0, 1, 2];
  const address = (lane: number, word: number) =>
    i32.load(get(links), (lane * LINK_WORDS + word) * 4);
  const step = [
    ...range(0, used).flatMap((lane) => [
      ...copy(address(lane, LinkWord.head), messages(lane * PAIR_BYTES), HASH_BYTES),
      ...copy(address(lane, LinkWord.added), messages(lane * PAIR_BYTES + HASH_BYTES), HASH_BYTES),
    ]),
    ...call(SHA256, get(prefix), i32.const(PAIR_BYTES), messages(0), messages(0), i32.const(used)),
    ...range(0, used).flatMap((lane) =>
      copy(messages(lane * HASH_BYTES), address(lane, LinkWord.head), HASH_BYTES),
    ),
    ...advance(links, lanes * LINK_WORDS * 4),
    ...advance(left, -1),
  ];
  return { parameters: 3, i32Locals: 0, v128Locals: 0, body: repeat(step, get(left)) };
}

function messages(offset: number): WasmCode {
  return i32.const(MESSAGES + offset);
}

function copy(from: WasmCode, to: WasmCode, bytes: number): WasmCode {
  return range(0, bytes / VECTOR_BYTES).flatMap((i) =>
    v128.store(to, i * VECTOR_BYTES, v128.load(from, i * VECTOR_BYTES)),
  );
}
