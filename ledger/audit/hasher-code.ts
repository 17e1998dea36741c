import { ENTRY_BYTES, HASH_BYTES, SALT_BYTES } from '../audit-layout.ts';
import { SHA256_BYTES, sha256Procedure } from './sha256-code.ts';
import { roundsProcedure } from './sha256-rounds-code.ts';
import {
  advance,
  type Code,
  call,
  get,
  i32,
  moduleOf,
  type Procedure,
  range,
  repeat,
  VECTOR_BYTES,
  v128,
} from './wasm-code.ts';

// Messages of two parts are put together here, one for each lane, and hashed. JavaScript would
// take a third as long to copy their words as it takes to hash them.

/** A hasher works on so many messages at once. */
export type Lanes = 4 | 8;
export const LANES_MAX = 8;

// These are the numbers of the procedures that others call.
const ROUNDS = 0;
const SINGLE_ROUNDS = 1;
const SHA256 = 2;

const RECORD_BYTES = ENTRY_BYTES - SALT_BYTES;
const PAIR_BYTES = 2 * HASH_BYTES;
/** The messages in hand lie here. */
const MESSAGES = SHA256_BYTES;
/** The code keeps so much at the start of the memory for itself. */
export const RESERVED_BYTES = MESSAGES + LANES_MAX * ENTRY_BYTES;

/** A link is the address of a chain's head, and that of the hash which is added to the chain. */
export const LinkWord = { head: 0, added: 1 } as const;
export const LINK_WORDS = 2;

/** All procedures but the first two are methods of Hasher, with the prefix in the highest byte. */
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

function hashEntries(lanes: Lanes): Procedure {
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

/** Each step has room for `lanes` links, of which the first `used` are made. */
function link(lanes: Lanes, used: number): Procedure {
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

function messages(offset: number): Code {
  return i32.const(MESSAGES + offset);
}

function copy(from: Code, to: Code, bytes: number): Code {
  return range(0, bytes / VECTOR_BYTES).flatMap((i) =>
    v128.store(to, i * VECTOR_BYTES, v128.load(from, i * VECTOR_BYTES)),
  );
}
