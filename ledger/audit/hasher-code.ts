import { ENTRY_BYTES, HASH_BYTES, SALT_BYTES } from '../audit-layout.ts';
import { SHA256_BYTES, sha256Procedure } from './sha256-code.ts';
import {
  advance,
  type Code,
  call,
  get,
  i32,
  LANES,
  moduleOf,
  type Procedure,
  range,
  repeat,
  VECTOR_BYTES,
  v128,
} from './wasm-code.ts';

// Messages of two parts are put together here, four at a time, and hashed. JavaScript would take
// a third as long to copy their words as it takes to hash them.

const SHA256 = 0;
const RECORD_BYTES = ENTRY_BYTES - SALT_BYTES;
const PAIR_BYTES = 2 * HASH_BYTES;
/** The four messages in hand lie here. */
const MESSAGES = SHA256_BYTES;
/** The code keeps so much at the start of the memory for itself. */
export const RESERVED_BYTES = MESSAGES + LANES * ENTRY_BYTES;

/** A link is the address of a chain's head, and that of the hash which is added to the chain. */
export const LinkWord = { head: 0, added: 1 } as const;
export const LINK_WORDS = 2;

/** The procedures are the methods of Hasher, with the prefix in the highest byte. */
export function hasherModule(): Uint8Array<ArrayBuffer> {
  return moduleOf({ hash: sha256Procedure(), hashEntries: hashEntries(), link: link() });
}

function hashEntries(): Procedure {
  const [prefix, salts, records, to, left] = [0, 1, 2, 3, 4];
  const four = [
    ...range(0, LANES).flatMap((lane) => [
      ...copy(get(salts), messages(lane * ENTRY_BYTES), SALT_BYTES),
      ...copy(get(records), messages(lane * ENTRY_BYTES + SALT_BYTES), RECORD_BYTES),
      ...advance(salts, SALT_BYTES),
      ...advance(records, RECORD_BYTES),
    ]),
    ...call(SHA256, get(prefix), i32.const(ENTRY_BYTES), messages(0), get(to), i32.const(LANES)),
    ...advance(to, LANES * HASH_BYTES),
    ...advance(left, -LANES),
  ];
  const body = repeat(four, i32.greater(get(left), i32.const(0)));
  return { parameters: 5, i32Locals: 0, v128Locals: 0, body };
}

function link(): Procedure {
  const [prefix, links, left] = [0, 1, 2];
  const address = (lane: number, word: number) =>
    i32.load(get(links), (lane * LINK_WORDS + word) * 4);
  const step = [
    ...range(0, LANES).flatMap((lane) => [
      ...copy(address(lane, LinkWord.head), messages(lane * PAIR_BYTES), HASH_BYTES),
      ...copy(address(lane, LinkWord.added), messages(lane * PAIR_BYTES + HASH_BYTES), HASH_BYTES),
    ]),
    ...call(SHA256, get(prefix), i32.const(PAIR_BYTES), messages(0), messages(0), i32.const(LANES)),
    ...range(0, LANES).flatMap((lane) =>
      copy(messages(lane * HASH_BYTES), address(lane, LinkWord.head), HASH_BYTES),
    ),
    ...advance(links, LANES * LINK_WORDS * 4),
    ...advance(left, -1),
  ];
  return { parameters: 3, i32Locals: 0, v128Locals: 0, body: repeat(step, get(left)) };
}

function messages(offset: number): Code {
  return i32.const(MESSAGES + offset);
}

function copy(from: Code, to: Code, bytes: number): Code {
  return range(0, bytes / VECTOR_BYTES).flatMap((i) =>
    v128.store(to, i * VECTOR_BYTES, v128.load(from, i * VECTOR_BYTES)),
  );
}
