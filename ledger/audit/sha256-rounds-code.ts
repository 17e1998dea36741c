import {
  advance,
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

// Generates WebAssembly for the rounds of SHA-256 (FIPS 180-4, whose names it uses) over one block
// of several messages. One vector holds word i of 4 messages, and the next vector word i of 4 more.
//
// WebAssembly has only 128-bit vectors. V8 can merge 2 into a 256-bit vector, but only where both
// get the same operations, and the results are stored side by side with no other access in between.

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

export const ROUNDS = 64;
export const BLOCK_WORDS = 16;
export const HASH_WORDS = 8;
/** Bytes reserved for one SHA-256 word of all 8 messages that are hashed in parallel. */
export const WORD_SLOT_BYTES = 2 * VECTOR_BYTES;

// Memory layout: the round constants, the current block's message schedule, and the intermediate
// hashes. The schedule is in memory because V8 has too few registers for it, and spills them badly.
const CONSTANTS = 0;
export const SCHEDULE = CONSTANTS + ROUNDS * WORD_SLOT_BYTES;
export const HASHES = SCHEDULE + ROUNDS * WORD_SLOT_BYTES;
export const ROUNDS_BYTES = HASHES + HASH_WORDS * WORD_SLOT_BYTES;

export function writeConstants(memory: Uint32Array): void {
  const constants = K.flatMap((k) => new Array<number>(WORD_SLOT_BYTES / 4).fill(k));
  memory.set(constants, CONSTANTS / 4);
}

/**
 * WebAssembly parameter: nonzero if the message schedule is precomputed, 0 if it has only the
 * block's 16 words.
 */
const isScheduled = 0;
/**
 * Index of the WebAssembly local that is the loop counter over SHA-256's rounds, as a byte offset
 * into the round constants and the message schedule.
 */
const position = 1;
const FIRST_VECTOR_LOCAL = 2;
const LOCALS_A_VECTOR = 13;

type Operations = typeof i32 | typeof v128;
type Eight = [number, number, number, number, number, number, number, number];

/**
 * Allocates the WebAssembly locals of one SIMD vector: SHA-256's variables a to h, and a round's
 * temporaries.
 */
function localsOf(vector: number, ops: Operations) {
  const first = FIRST_VECTOR_LOCAL + vector * LOCALS_A_VECTOR;
  const [t1, aXorB, bXorC, x, y] = range(first + HASH_WORDS, 5) as Eight;
  return {
    ops,
    offset: vector * VECTOR_BYTES,
    variables: range(first, HASH_WORDS),
    t1,
    aXorB,
    bXorC,
    x,
    y,
  };
}

type Vector = ReturnType<typeof localsOf>;

/**
 * Generates SHA-256's compression function, which adds the block at SCHEDULE to HASHES for the
 * first 1, 4 or 8 messages. A single message uses scalar registers, which have a rotate
 * instruction.
 */
export function roundsProcedure(lanes: number): WasmFunction {
  const ops = lanes === 1 ? i32 : v128;
  const all = range(0, Math.ceil(lanes / VECTOR_LANES)).map((vector) => localsOf(vector, ops));
  const roundOfAll = (i: number) => all.flatMap((vector) => round(vector, i));
  const roundAndWord = (i: number) => [
    ...roundOfAll(i),
    ...all.flatMap((vector) => set(vector.x, scheduled(vector, i + BLOCK_WORDS))),
    ...all.flatMap((vector) => setWord(vector, i + BLOCK_WORDS, get(vector.x))),
  ];
  const addToHashes = (i: number) => [
    ...all.flatMap((vector) => set(vector.x, ops.add(hash(vector, i), get(vector.variables[i]!)))),
    ...all.flatMap((vector) => ops.store(i32.const(0), hashAt(vector, i), get(vector.x))),
  ];
  const body = [
    ...all.flatMap(begin),
    ...when(get(isScheduled), [], roundsUpTo(ROUNDS - BLOCK_WORDS, roundAndWord)),
    ...roundsUpTo(ROUNDS, roundOfAll),
    ...range(0, HASH_WORDS).flatMap(addToHashes),
  ];
  const locals = all.length * LOCALS_A_VECTOR;
  const v128Locals = ops === v128 ? locals : 0;
  return { parameters: 1, i32Locals: 1 + locals - v128Locals, v128Locals, body };
}

function begin(vector: Vector): WasmCode {
  const { ops, variables, bXorC } = vector;
  return [
    ...variables.flatMap((local, i) => set(local, hash(vector, i))),
    ...set(bXorC, ops.xor(get(variables[1]!), get(variables[2]!))),
  ];
}

/**
 * Generates the loop over SHA-256's rounds up to `end`. The variables a to h rotate by one local
 * per round, so the loop is unrolled 8 times, after which each is back in its own local.
 */
function roundsUpTo(end: number, oneRound: (i: number) => WasmCode): WasmCode {
  return repeat(
    [...range(0, 8).flatMap(oneRound), ...advance(position, 8 * WORD_SLOT_BYTES)],
    i32.sub(get(position), i32.const(end * WORD_SLOT_BYTES)),
  );
}

function round(vector: Vector, i: number): WasmCode {
  const { ops, offset, variables, t1, aXorB, bXorC } = vector;
  // Instead of shifting all variables by one, each round reads them from one position further back.
  const [a, b, , d, e, f, g, h] = range(0, 8).map((v) => variables[(v - i + 16) % 8]!) as Eight;
  const sum1 = xor(
    ops,
    ops.rotateRight(get(e), 6),
    ops.rotateRight(get(e), 11),
    ops.rotateRight(get(e), 25),
  );
  const choice = ops.xor(get(g), ops.and(get(e), ops.xor(get(f), get(g))));
  const constant = ops.load(get(position), CONSTANTS + i * WORD_SLOT_BYTES + offset);
  const input = ops.add(word(vector, i), constant);
  const sum0 = xor(
    ops,
    ops.rotateRight(get(a), 2),
    ops.rotateRight(get(a), 13),
    ops.rotateRight(get(a), 22),
  );
  // This round's a ^ b is the next round's b ^ c.
  const majority = ops.xor(get(b), ops.and(get(aXorB), get(bXorC)));
  return [
    ...set(t1, ops.add(sum1, ops.add(choice, ops.add(get(h), input)))),
    ...set(d, ops.add(get(d), get(t1))),
    ...set(aXorB, ops.xor(get(a), get(b))),
    ...set(h, ops.add(ops.add(sum0, majority), get(t1))),
    ...set(bXorC, get(aXorB)),
  ];
}

/** Generates code that computes word `t` of the message schedule from earlier words. */
function scheduled(vector: Vector, t: number): WasmCode {
  const { ops, x, y } = vector;
  const sigma0 = xor(
    ops,
    ops.rotateRight(get(x), 7),
    ops.rotateRight(get(x), 18),
    ops.shiftRight(get(x), 3),
  );
  const sigma1 = xor(
    ops,
    ops.rotateRight(get(y), 17),
    ops.rotateRight(get(y), 19),
    ops.shiftRight(get(y), 10),
  );
  return [
    ...set(x, word(vector, t - 15)),
    ...set(y, word(vector, t - 2)),
    ...ops.add(ops.add(word(vector, t - 16), sigma0), ops.add(word(vector, t - 7), sigma1)),
  ];
}

/**
 * Generates code that loads word `i` of SHA-256's message schedule, counted from the round at which
 * the current loop iteration starts.
 */
function word({ ops, offset }: Vector, i: number): WasmCode {
  return ops.load(get(position), SCHEDULE + i * WORD_SLOT_BYTES + offset);
}

function setWord({ ops, offset }: Vector, i: number, value: WasmCode): WasmCode {
  return ops.store(get(position), SCHEDULE + i * WORD_SLOT_BYTES + offset, value);
}

function hash(vector: Vector, i: number): WasmCode {
  return vector.ops.load(i32.const(0), hashAt(vector, i));
}

function hashAt({ offset }: Vector, i: number): number {
  return HASHES + i * WORD_SLOT_BYTES + offset;
}

function xor(ops: Operations, a: WasmCode, b: WasmCode, c: WasmCode): WasmCode {
  return ops.xor(ops.xor(a, b), c);
}
