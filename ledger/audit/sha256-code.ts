import {
  BLOCK_WORDS,
  HASH_WORDS,
  HASHES,
  ROUNDS,
  ROUNDS_BYTES,
  SCHEDULE,
  WORD_SLOT_BYTES,
  writeConstants,
} from './sha256-rounds-code.ts';
import {
  advance,
  call,
  get,
  i32,
  range,
  repeat,
  set,
  VECTOR_BYTES,
  VECTOR_LANES,
  v128,
  type WasmCode,
  type WasmFunction,
  when,
} from './wasm-code.ts';

// Generates WebAssembly that computes SHA-256 (FIPS 180-4) of 4 or 8 equally long messages at a
// time. This part pads the messages, and transposes their blocks for the rounds.

const H = [
  0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab,
  0x5be0_cd19,
];

const BLOCK_BYTES = BLOCK_WORDS * 4;
const HASH_BYTES = HASH_WORDS * 4;
const BYTE_VALUES = 256;

/**
 * Address of a table of 256 precomputed SHA-256 message schedules. The second block (tail) of a
 * 65-byte message has only 1 data byte, which indexes the table.
 */
const TAILS = ROUNDS_BYTES;
export const SHA256_BYTES = TAILS + BYTE_VALUES * ROUNDS * 4;

/**
 * Writes the constant tables that the generated SHA-256 code expects in the first SHA256_BYTES of
 * its memory.
 */
export function writeTables(memory: Uint32Array): void {
  writeConstants(memory);
  for (let byte = 0; byte < BYTE_VALUES; byte += 1) {
    memory.set(tailSchedule(byte), TAILS / 4 + byte * ROUNDS);
  }
}

/**
 * Returns the SHA-256 message schedule of the second block (tail) of a 65-byte message that ends in
 * `byte`. Most messages are a prefix and 2 hashes, so all 256 such schedules are precomputed.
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

// Indexes of the WebAssembly parameters of `Hasher.hash`.
const prefix = 0;
const length = 1;
const from = 2;
const to = 3;
const left = 4;
// i32 locals with the address of the current block of each message in a vector. The address is 1
// byte before the data, to leave space for the prefix.
const next = range(5, VECTOR_LANES);
const block = 9;
const lastBlock = 10;
const isTail = 11;
/** WebAssembly local: index of the first message in the current SIMD vector. */
const firstLane = 12;
/**
 * Index of a WebAssembly local. SHA-256 runs on up to 8 messages at once, but a SIMD vector holds a
 * word of only 4. The local is the byte offset of the current vector: 0 for the first 4 messages,
 * and 16 for the others.
 */
const offset = 13;
const I32_LOCALS = 9;
// v128 locals: 4 words of the current vector, and scratch space for transposing them.
const w = range(14, VECTOR_LANES);
const [abLow, abHigh, cdLow, cdHigh] = range(18, 4) as [number, number, number, number];
const V128_LOCALS = 8;

/**
 * Generates the WebAssembly function that computes SHA-256 of many equally long messages, each
 * preceded by a prefix byte (passed in the top 8 bits). `rounds` is the function index of the
 * compression function for `lanes` messages, and `singleRounds` of its variant for a last single
 * message.
 */
export function sha256Procedure(lanes: number, rounds: number, singleRounds: number): WasmFunction {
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
    v128.store(get(offset), HASHES + i * WORD_SLOT_BYTES, number(h)),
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

/**
 * Generates a loop that runs `body` for each SIMD vector of 4 messages, skipping vectors after the
 * last message.
 */
function forEachVector(lanes: number, body: WasmCode): WasmCode {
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

function findBlocks(): WasmCode {
  const first = i32.add(
    i32.add(get(from), i32.mul(get(length), get(firstLane))),
    i32.sub(i32.mul(get(block), i32.const(BLOCK_BYTES)), i32.const(1)),
  );
  return next.flatMap((local, lane) =>
    set(local, lane === 0 ? first : i32.add(get(next[lane - 1]!), get(length))),
  );
}

function loadBlock(): WasmCode {
  return [
    ...loadWords(BLOCK_WORDS, reverseBytes),
    ...when(i32.equal(get(block), i32.const(0)), addPrefix()),
    // `length % 64` is 0 or 48, so the padding begins at one of 2 positions.
    ...when(
      i32.equal(get(block), get(lastBlock)),
      when(i32.and(get(length), i32.const(BLOCK_BYTES - 1)), pad(12), pad(0)),
    ),
  ];
}

/**
 * Generates code that loads the SHA-256 message schedule for the final block of a 65-byte message.
 * That block has only 1 data byte, so its schedule is looked up in a precomputed table. This
 * overwrites the pointers into the messages, which are not needed again.
 */
function loadTail(): WasmCode {
  const scheduleOf = (local: number) =>
    i32.add(i32.const(TAILS), i32.mul(i32.loadByte(get(local)), i32.const(ROUNDS * 4)));
  return [...next.flatMap((local) => set(local, scheduleOf(local))), ...loadWords(ROUNDS, get)];
}

/**
 * Generates code that fills the first `count` words of SHA-256's message schedule for 4 messages,
 * reading from their pointers (`next`) and passing each vector through `convert`.
 */
function loadWords(count: number, convert: (local: number) => WasmCode): WasmCode {
  return range(0, count / VECTOR_LANES).flatMap((part) => [
    ...w.flatMap((local, lane) => [
      ...set(local, v128.load(get(next[lane]!), part * VECTOR_BYTES)),
      ...set(local, convert(local)),
    ]),
    ...transpose(w),
    ...w.flatMap((local, i) => setWord(part * VECTOR_LANES + i, get(local))),
  ]);
}

/**
 * Generates code that puts the prefix byte (such as RFC 6962's 0 or 1) at the start of a message's
 * first block. The block was loaded from 1 byte before the data to leave space for it.
 */
function addPrefix(): WasmCode {
  const rest = v128.and(word(0), number(0x00ff_ffff));
  return setWord(0, v128.or(rest, v128.splat(get(prefix))));
}

/**
 * Generates code that adds SHA-256's padding and length to a block whose last data byte is in word
 * `end`.
 */
function pad(end: number): WasmCode {
  const last = v128.and(word(end), number(0xff00_0000));
  const bits = i32.add(i32.mul(get(length), i32.const(8)), i32.const(8));
  return [
    ...setWord(end, v128.or(last, number(0x0080_0000))),
    ...range(end + 1, BLOCK_WORDS - end - 2).flatMap((i) => setWord(i, number(0))),
    ...setWord(BLOCK_WORDS - 1, v128.splat(bits)),
  ];
}

function word(i: number): WasmCode {
  return v128.load(get(offset), SCHEDULE + i * WORD_SLOT_BYTES);
}

function setWord(i: number, value: WasmCode): WasmCode {
  return v128.store(get(offset), SCHEDULE + i * WORD_SLOT_BYTES, value);
}

function storeHashes(): WasmCode {
  return range(0, HASH_WORDS / VECTOR_LANES).flatMap((half) => [
    ...w.flatMap((local, i) =>
      set(local, v128.load(get(offset), HASHES + (half * VECTOR_LANES + i) * WORD_SLOT_BYTES)),
    ),
    ...transpose(w),
    ...w.flatMap((local, lane) =>
      v128.store(get(to), lane * HASH_BYTES + half * VECTOR_BYTES, reverseBytes(local)),
    ),
  ]);
}

/** Generates code that transposes a 4 x 4 matrix: word i of vector j becomes word j of vector i. */
function transpose([a, b, c, d]: readonly number[]): WasmCode {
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

/** Generates code that swaps the bytes of each word, because SHA-256's words are big-endian. */
function reverseBytes(local: number): WasmCode {
  const bytes = [3, 2, 1, 0, 7, 6, 5, 4, 11, 10, 9, 8, 15, 14, 13, 12];
  return v128.shuffle(get(local), get(local), bytes);
}

function number(value: number): WasmCode {
  return v128.splat(i32.const(value));
}
