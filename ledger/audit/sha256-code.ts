import {
  BLOCK_WORDS,
  HASH_WORDS,
  HASHES,
  ROUNDS,
  ROUNDS_BYTES,
  SCHEDULE,
  WORD_ROOM_BYTES,
  writeConstants,
} from './sha256-rounds-code.ts';
import {
  advance,
  type Code,
  call,
  get,
  i32,
  type Procedure,
  range,
  repeat,
  set,
  VECTOR_BYTES,
  VECTOR_LANES,
  v128,
  when,
} from './wasm-code.ts';

// The code makes SHA-256 (FIPS 180-4) of four or eight messages of one length at a time. It pads
// them, and turns their blocks into the form that the rounds take.

const H = [
  0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab,
  0x5be0_cd19,
];

const BLOCK_BYTES = BLOCK_WORDS * 4;
const HASH_BYTES = HASH_WORDS * 4;
const BYTE_VALUES = 256;

/** The schedules of all tails lie after the memory of the rounds. */
const TAILS = ROUNDS_BYTES;
export const SHA256_BYTES = TAILS + BYTE_VALUES * ROUNDS * 4;

/** Writes what the code expects in the first SHA256_BYTES of its memory. */
export function writeTables(memory: Uint32Array): void {
  writeConstants(memory);
  for (let byte = 0; byte < BYTE_VALUES; byte += 1) {
    memory.set(tailSchedule(byte), TAILS / 4 + byte * ROUNDS);
  }
}

/**
 * Most messages are a prefix and two hashes. Their second block, the tail, has only one byte before
 * the padding, so there are few enough schedules to work them all out once.
 */
function tailSchedule(byte: number): Uint32Array {
  const words = new Uint32Array(ROUNDS);
  const rotated = (x: number, bits: number) => (x >>> bits) | (x << (32 - bits));
  words[0] = (byte << 24) | 0x0080_0000;
  words[BLOCK_WORDS - 1] = (BLOCK_BYTES + 1) * 8;
  for (let t = BLOCK_WORDS; t < ROUNDS; t += 1) {
    const x = words[t - 15]!;
    const y = words[t - 2]!;
    const sigma0 = rotated(x, 7) ^ rotated(x, 18) ^ (x >>> 3);
    const sigma1 = rotated(y, 17) ^ rotated(y, 19) ^ (y >>> 10);
    words[t] = words[t - 16]! + sigma0 + words[t - 7]! + sigma1;
  }
  return words;
}

// These are parameters of Hasher.hash.
const prefix = 0;
const length = 1;
const from = 2;
const to = 3;
const left = 4;
// These i32 locals have the address of the block in hand, for each message of a vector: one byte
// before its data, for the prefix takes one.
const next = range(5, VECTOR_LANES);
const block = 9;
const lastBlock = 10;
const isTail = 11;
/** The messages of the vector in hand begin with this one. */
const firstLane = 12;
/** The vector in hand lies so many bytes into the room of each word. */
const offset = 13;
const I32_LOCALS = 9;
// These v128 locals are four words of the vector in hand, and room to turn them round.
const w = range(14, VECTOR_LANES);
const [abLow, abHigh, cdLow, cdHigh] = range(18, 4) as [number, number, number, number];
const V128_LOCALS = 8;

/**
 * The procedure is Hasher.hash, with the prefix in the highest byte. `rounds` is the number of the
 * `roundsProcedure` for as many lanes, and `singleRounds` that of the one for a last single message.
 */
export function sha256Procedure(lanes: number, rounds: number, singleRounds: number): Procedure {
  const oneBlock = [
    ...set(isTail, i32.and(get(block), i32.equal(get(length), i32.const(BLOCK_BYTES)))),
    ...forEachVector(lanes, [...findBlocks(), ...when(get(isTail), loadTail(), loadBlock())]),
    ...when(
      i32.equal(get(left), i32.const(1)),
      call(singleRounds, get(isTail)),
      call(rounds, get(isTail)),
    ),
    ...advance(block, 1),
  ];
  const beginHashes = H.flatMap((h, i) =>
    v128.store(get(offset), HASHES + i * WORD_ROOM_BYTES, number(h)),
  );
  const allLanes = [
    ...forEachVector(lanes, beginHashes),
    ...set(block, i32.const(0)),
    ...repeat(oneBlock, i32.greater(get(lastBlock), i32.sub(get(block), i32.const(1)))),
    ...forEachVector(lanes, [...storeHashes(), ...advance(to, VECTOR_LANES * HASH_BYTES)]),
    ...set(from, i32.add(get(from), i32.mul(get(length), i32.const(lanes)))),
    ...advance(left, -lanes),
  ];
  const body = [
    ...set(lastBlock, i32.shiftRight(get(length), 6)),
    ...repeat(allLanes, i32.greater(get(left), i32.const(0))),
  ];
  return { parameters: 5, i32Locals: I32_LOCALS, v128Locals: V128_LOCALS, body };
}

/** Vectors after the last message are left out. */
function forEachVector(lanes: number, body: Code): Code {
  return [
    ...set(firstLane, i32.const(0)),
    ...repeat(
      [
        ...set(offset, i32.mul(get(firstLane), i32.const(4))),
        ...body,
        ...advance(firstLane, VECTOR_LANES),
      ],
      i32.and(
        i32.greater(i32.const(lanes), get(firstLane)),
        i32.greater(get(left), get(firstLane)),
      ),
    ),
  ];
}

function findBlocks(): Code {
  const first = i32.add(
    i32.add(get(from), i32.mul(get(length), get(firstLane))),
    i32.sub(i32.mul(get(block), i32.const(BLOCK_BYTES)), i32.const(1)),
  );
  return next.flatMap((local, lane) =>
    set(local, lane === 0 ? first : i32.add(get(next[lane - 1]!), get(length))),
  );
}

function loadBlock(): Code {
  return [
    ...loadWords(BLOCK_WORDS, reverseBytes),
    ...when(i32.equal(get(block), i32.const(0)), addPrefix()),
    // Lengths are 0 or 48 more than whole blocks, so the padding begins at one of two places.
    ...when(
      i32.equal(get(block), get(lastBlock)),
      when(i32.and(get(length), i32.const(BLOCK_BYTES - 1)), pad(12), pad(0)),
    ),
  ];
}

/** No block follows a tail, so `next` is free to point at its schedule. */
function loadTail(): Code {
  const scheduleOf = (local: number) =>
    i32.add(i32.const(TAILS), i32.mul(i32.loadByte(get(local)), i32.const(ROUNDS * 4)));
  return [...next.flatMap((local) => set(local, scheduleOf(local))), ...loadWords(ROUNDS, get)];
}

/** Fills the first `count` words of the schedule from where `next` points. */
function loadWords(count: number, convert: (local: number) => Code): Code {
  return range(0, count / VECTOR_LANES).flatMap((part) => [
    ...w.flatMap((local, lane) => [
      ...set(local, v128.load(get(next[lane]!), part * VECTOR_BYTES)),
      ...set(local, convert(local)),
    ]),
    ...transpose(w),
    ...w.flatMap((local, i) => setWord(part * VECTOR_LANES + i, get(local))),
  ]);
}

/** The byte before the data may be anything, for the prefix takes its place. */
function addPrefix(): Code {
  const rest = v128.and(word(0), number(0x00ff_ffff));
  return setWord(0, v128.or(rest, v128.splat(get(prefix))));
}

/** Word `end` has the last byte of the data. */
function pad(end: number): Code {
  const last = v128.and(word(end), number(0xff00_0000));
  const bits = i32.add(i32.mul(get(length), i32.const(8)), i32.const(8));
  return [
    ...setWord(end, v128.or(last, number(0x0080_0000))),
    ...range(end + 1, BLOCK_WORDS - end - 2).flatMap((i) => setWord(i, number(0))),
    ...setWord(BLOCK_WORDS - 1, v128.splat(bits)),
  ];
}

function word(i: number): Code {
  return v128.load(get(offset), SCHEDULE + i * WORD_ROOM_BYTES);
}

function setWord(i: number, value: Code): Code {
  return v128.store(get(offset), SCHEDULE + i * WORD_ROOM_BYTES, value);
}

function storeHashes(): Code {
  return range(0, HASH_WORDS / VECTOR_LANES).flatMap((half) => [
    ...w.flatMap((local, i) =>
      set(local, v128.load(get(offset), HASHES + (half * VECTOR_LANES + i) * WORD_ROOM_BYTES)),
    ),
    ...transpose(w),
    ...w.flatMap((local, lane) =>
      v128.store(get(to), lane * HASH_BYTES + half * VECTOR_BYTES, reverseBytes(local)),
    ),
  ]);
}

/** Word i of vector j becomes word j of vector i. */
function transpose([a, b, c, d]: readonly number[]): Code {
  const low = [0, 1, 2, 3, 16, 17, 18, 19, 4, 5, 6, 7, 20, 21, 22, 23];
  const high = low.map((byte) => byte + 8);
  const lowHalves = [...range(0, 8), ...range(16, 8)];
  const highHalves = lowHalves.map((byte) => byte + 8);
  return [
    ...set(abLow, v128.shuffle(get(a!), get(b!), low)),
    ...set(abHigh, v128.shuffle(get(a!), get(b!), high)),
    ...set(cdLow, v128.shuffle(get(c!), get(d!), low)),
    ...set(cdHigh, v128.shuffle(get(c!), get(d!), high)),
    ...set(a!, v128.shuffle(get(abLow), get(cdLow), lowHalves)),
    ...set(b!, v128.shuffle(get(abLow), get(cdLow), highHalves)),
    ...set(c!, v128.shuffle(get(abHigh), get(cdHigh), lowHalves)),
    ...set(d!, v128.shuffle(get(abHigh), get(cdHigh), highHalves)),
  ];
}

/** The standard's words are big-endian. */
function reverseBytes(local: number): Code {
  const bytes = [3, 2, 1, 0, 7, 6, 5, 4, 11, 10, 9, 8, 15, 14, 13, 12];
  return v128.shuffle(get(local), get(local), bytes);
}

function number(value: number): Code {
  return v128.splat(i32.const(value));
}
