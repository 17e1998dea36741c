import {
  advance,
  type Code,
  get,
  i32,
  LANES,
  type Procedure,
  range,
  repeat,
  set,
  VECTOR_BYTES,
  v128,
  when,
} from './wasm-code.ts';

// The code makes SHA-256 (FIPS 180-4) of four messages of one length at a time: word i of all four
// lies in one vector. The names are those of the standard.

const H = [
  0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab,
  0x5be0_cd19,
];
// biome-ignore format: eight a line, as in the standard
const K = [
  0x428a_2f98, 0x7137_4491, 0xb5c0_fbcf, 0xe9b5_dba5, 0x3956_c25b, 0x59f1_11f1, 0x923f_82a4, 0xab1c_5ed5,
  0xd807_aa98, 0x1283_5b01, 0x2431_85be, 0x550c_7dc3, 0x72be_5d74, 0x80de_b1fe, 0x9bdc_06a7, 0xc19b_f174,
  0xe49b_69c1, 0xefbe_4786, 0x0fc1_9dc6, 0x240c_a1cc, 0x2de9_2c6f, 0x4a74_84aa, 0x5cb0_a9dc, 0x76f9_88da,
  0x983e_5152, 0xa831_c66d, 0xb003_27c8, 0xbf59_7fc7, 0xc6e0_0bf3, 0xd5a7_9147, 0x06ca_6351, 0x1429_2967,
  0x27b7_0a85, 0x2e1b_2138, 0x4d2c_6dfc, 0x5338_0d13, 0x650a_7354, 0x766a_0abb, 0x81c2_c92e, 0x9272_2c85,
  0xa2bf_e8a1, 0xa81a_664b, 0xc24b_8b70, 0xc76c_51a3, 0xd192_e819, 0xd699_0624, 0xf40e_3585, 0x106a_a070,
  0x19a4_c116, 0x1e37_6c08, 0x2748_774c, 0x34b0_bcb5, 0x391c_0cb3, 0x4ed8_aa4a, 0x5b9c_ca4f, 0x682e_6ff3,
  0x748f_82ee, 0x78a5_636f, 0x84c8_7814, 0x8cc7_0208, 0x90be_fffa, 0xa450_6ceb, 0xbef9_a3f7, 0xc671_78f2,
];

const BLOCK_BYTES = 64;
const HASH_BYTES = 32;
const BLOCK_WORDS = 16;
const ROUNDS = 64;
const BYTE_VALUES = 256;

// The memory begins with each constant four times, the schedule of the block in hand, and the
// schedules of all tails. V8 has too few registers for a schedule, and spills them badly.
const CONSTANTS = 0;
const SCHEDULE = CONSTANTS + ROUNDS * VECTOR_BYTES;
const TAILS = SCHEDULE + ROUNDS * VECTOR_BYTES;
export const SHA256_BYTES = TAILS + BYTE_VALUES * ROUNDS * 4;

/** Writes what the code expects in the first SHA256_BYTES of its memory. */
export function writeTables(memory: Uint32Array): void {
  const constants = K.flatMap((k) => [k, k, k, k]);
  memory.set(constants, CONSTANTS / 4);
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
// These i32 locals have the address of each message's next block: one byte before its data, for the
// prefix takes one.
const next = range(5, LANES);
const block = 9;
const lastBlock = 10;
/** The rounds in hand begin so many bytes into the constants and the schedule. */
const position = 11;
const I32_LOCALS = 7;
// These v128 locals are the variables a to h, four words of the schedule, and the hashes so far.
const variables = range(12, 8);
const w = range(20, LANES);
const hashes = range(24, 8);
const [t1, aXorB, bXorC, spare] = range(32, 4) as [number, number, number, number];
const V128_LOCALS = 24;

/** The procedure is Hasher.hash, with the prefix in the highest byte. */
export function sha256Procedure(): Procedure {
  const fourMessages = [
    ...next.flatMap((local, lane) => {
      const data = i32.add(get(from), i32.mul(get(length), i32.const(lane)));
      return set(local, i32.sub(data, i32.const(1)));
    }),
    ...hashes.flatMap((local, i) => set(local, number(H[i]!))),
    ...set(lastBlock, i32.shiftRight(get(length), i32.const(6))),
    ...set(block, i32.const(0)),
    ...repeat(oneBlock(), i32.greater(get(lastBlock), i32.sub(get(block), i32.const(1)))),
    ...storeHashes(),
    ...set(from, i32.add(get(from), i32.mul(get(length), i32.const(LANES)))),
    ...advance(to, LANES * HASH_BYTES),
    ...advance(left, -LANES),
  ];
  const body = repeat(fourMessages, i32.greater(get(left), i32.const(0)));
  return { parameters: 5, i32Locals: I32_LOCALS, v128Locals: V128_LOCALS, body };
}

function oneBlock(): Code {
  const isTail = i32.and(get(block), i32.equal(get(length), i32.const(BLOCK_BYTES)));
  const roundAndWord = (i: number) => [...round(i), ...schedule(i + BLOCK_WORDS)];
  return [
    ...set(position, i32.const(0)),
    ...when(isTail, loadTail(), loadBlock()),
    ...variables.flatMap((local, i) => set(local, get(hashes[i]!))),
    ...set(bXorC, v128.xor(get(variables[1]!), get(variables[2]!))),
    ...when(isTail, [], roundsUpTo(ROUNDS - BLOCK_WORDS, roundAndWord)),
    ...roundsUpTo(ROUNDS, round),
    ...hashes.flatMap((local, i) => set(local, v128.add(get(local), get(variables[i]!)))),
    ...next.flatMap((local) => advance(local, BLOCK_BYTES)),
    ...advance(block, 1),
  ];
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
  return range(0, count / LANES).flatMap((part) => [
    ...w.flatMap((local, lane) => [
      ...set(spare, v128.load(get(next[lane]!), part * VECTOR_BYTES)),
      ...set(local, convert(spare)),
    ]),
    ...transpose(w),
    ...w.flatMap((local, i) => setWord(part * LANES + i, get(local))),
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

/** A pass of the loop has eight rounds, after which each variable is back in its place. */
function roundsUpTo(end: number, oneRound: (i: number) => Code): Code {
  return repeat(
    [...range(0, 8).flatMap(oneRound), ...advance(position, 8 * VECTOR_BYTES)],
    i32.sub(get(position), i32.const(end * VECTOR_BYTES)),
  );
}

/** Words of the schedule are counted from `position`. */
function word(i: number): Code {
  return v128.load(get(position), SCHEDULE + i * VECTOR_BYTES);
}

function setWord(i: number, value: Code): Code {
  return v128.store(get(position), SCHEDULE + i * VECTOR_BYTES, value);
}

function schedule(t: number): Code {
  const [x, y] = w as [number, number];
  const sigma0 = xor(rotate(x, 7), rotate(x, 18), v128.shiftRight(get(x), 3));
  const sigma1 = xor(rotate(y, 17), rotate(y, 19), v128.shiftRight(get(y), 10));
  return [
    ...set(x, word(t - 15)),
    ...set(y, word(t - 2)),
    ...setWord(t, v128.add(v128.add(word(t - 16), sigma0), v128.add(word(t - 7), sigma1))),
  ];
}

function round(i: number): Code {
  // In place of moving all variables on by one, each round takes them from one place further back.
  const [a, b, , d, e, f, g, h] = range(0, 8).map((v) => variables[(v - i + 16) % 8]!) as Eight;
  const sum1 = xor(rotate(e, 6), rotate(e, 11), rotate(e, 25));
  const choice = v128.xor(get(g), v128.and(get(e), v128.xor(get(f), get(g))));
  const input = v128.add(word(i), v128.load(get(position), CONSTANTS + i * VECTOR_BYTES));
  const sum0 = xor(rotate(a, 2), rotate(a, 13), rotate(a, 22));
  // What is a ^ b now is b ^ c in the next round.
  const majority = v128.xor(get(b), v128.and(get(aXorB), get(bXorC)));
  return [
    ...set(t1, v128.add(sum1, v128.add(choice, v128.add(get(h), input)))),
    ...set(d, v128.add(get(d), get(t1))),
    ...set(aXorB, v128.xor(get(a), get(b))),
    ...set(h, v128.add(v128.add(sum0, majority), get(t1))),
    ...set(bXorC, get(aXorB)),
  ];
}

type Eight = [number, number, number, number, number, number, number, number];

function storeHashes(): Code {
  return [0, 1].flatMap((half) => {
    const words = hashes.slice(half * LANES, (half + 1) * LANES);
    return [
      ...transpose(words),
      ...words.flatMap((local, lane) => {
        const offset = lane * HASH_BYTES + half * VECTOR_BYTES;
        return v128.store(get(to), offset, reverseBytes(local));
      }),
    ];
  });
}

/** Word i of vector j becomes word j of vector i. */
function transpose([a, b, c, d]: readonly number[]): Code {
  const low = [0, 1, 2, 3, 16, 17, 18, 19, 4, 5, 6, 7, 20, 21, 22, 23];
  const high = low.map((byte) => byte + 8);
  const lowHalves = [...range(0, 8), ...range(16, 8)];
  const highHalves = lowHalves.map((byte) => byte + 8);
  return [
    ...set(t1, v128.shuffle(get(a!), get(b!), low)),
    ...set(spare, v128.shuffle(get(a!), get(b!), high)),
    ...set(aXorB, v128.shuffle(get(c!), get(d!), low)),
    ...set(bXorC, v128.shuffle(get(c!), get(d!), high)),
    ...set(a!, v128.shuffle(get(t1), get(aXorB), lowHalves)),
    ...set(b!, v128.shuffle(get(t1), get(aXorB), highHalves)),
    ...set(c!, v128.shuffle(get(spare), get(bXorC), lowHalves)),
    ...set(d!, v128.shuffle(get(spare), get(bXorC), highHalves)),
  ];
}

/** The standard's words are big-endian. */
function reverseBytes(local: number): Code {
  const bytes = [3, 2, 1, 0, 7, 6, 5, 4, 11, 10, 9, 8, 15, 14, 13, 12];
  return v128.shuffle(get(local), get(local), bytes);
}

function rotate(local: number, bits: number): Code {
  return v128.xor(v128.shiftRight(get(local), bits), v128.shiftLeft(get(local), 32 - bits));
}

function xor(a: Code, b: Code, c: Code): Code {
  return v128.xor(v128.xor(a, b), c);
}

function number(value: number): Code {
  return v128.splat(i32.const(value));
}
