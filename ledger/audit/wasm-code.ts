// A minimal WebAssembly assembler, with only the instructions that the hasher needs. Code is a list
// of bytes: an expression leaves 1 value on the stack, and a statement none.

export type WasmCode = readonly number[];

/** Encodes a number as LEB128. */
export function unsigned(value: number): WasmCode {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)];
}

function signed(value: number): WasmCode {
  if (value >= -0x40 && value < 0x40) return [value & 0x7f];
  return [(value & 0x7f) | 0x80, ...signed(value >> 7)];
}

export const get = (local: number): WasmCode => [0x20, ...unsigned(local)];
export const set = (local: number, value: WasmCode): WasmCode => [
  ...value,
  0x21,
  ...unsigned(local),
];

export const i32 = {
  const: (value: number): WasmCode => [0x41, ...signed(value | 0)],
  load: (address: WasmCode, offset: number): WasmCode => [...address, 0x28, 0, ...unsigned(offset)],
  store: (address: WasmCode, offset: number, value: WasmCode): WasmCode => [
    ...address,
    ...value,
    0x36,
    0,
    ...unsigned(offset),
  ],
  loadByte: (address: WasmCode): WasmCode => [...address, 0x2d, 0, 0],
  add: (a: WasmCode, b: WasmCode): WasmCode => [...a, ...b, 0x6a],
  sub: (a: WasmCode, b: WasmCode): WasmCode => [...a, ...b, 0x6b],
  mul: (a: WasmCode, b: WasmCode): WasmCode => [...a, ...b, 0x6c],
  and: (a: WasmCode, b: WasmCode): WasmCode => [...a, ...b, 0x71],
  xor: (a: WasmCode, b: WasmCode): WasmCode => [...a, ...b, 0x73],
  shiftRight: (a: WasmCode, bits: number): WasmCode => [...a, ...i32.const(bits), 0x76],
  rotateRight: (a: WasmCode, bits: number): WasmCode => [...a, ...i32.const(bits), 0x78],
  equal: (a: WasmCode, b: WasmCode): WasmCode => [...a, ...b, 0x46],
  /** Signed comparison `a > b`. */
  greater: (a: WasmCode, b: WasmCode): WasmCode => [...a, ...b, 0x4a],
};

export const VECTOR_LANES = 4;
export const VECTOR_BYTES = 16;

/** WebAssembly SIMD instructions on a v128, treated as a vector of 4 32-bit integers. */
export const v128 = {
  load: (address: WasmCode, offset: number): WasmCode => [
    ...address,
    ...vector(0x00),
    0,
    ...unsigned(offset),
  ],
  store: (address: WasmCode, offset: number, value: WasmCode): WasmCode => [
    ...address,
    ...value,
    ...vector(0x0b),
    0,
    ...unsigned(offset),
  ],
  /** Emits a vector with `value` in all 4 elements. */
  splat: (value: WasmCode): WasmCode => [...value, ...vector(0x11)],
  /** Picks bytes of a (0 to 15) and b (16 to 31), in the order of `bytes`. */
  shuffle: (a: WasmCode, b: WasmCode, bytes: WasmCode): WasmCode => [
    ...a,
    ...b,
    ...vector(0x0d),
    ...bytes,
  ],
  and: (a: WasmCode, b: WasmCode): WasmCode => [...a, ...b, ...vector(0x4e)],
  or: (a: WasmCode, b: WasmCode): WasmCode => [...a, ...b, ...vector(0x50)],
  xor: (a: WasmCode, b: WasmCode): WasmCode => [...a, ...b, ...vector(0x51)],
  add: (a: WasmCode, b: WasmCode): WasmCode => [...a, ...b, ...vector(0xae)],
  shiftLeft: (a: WasmCode, bits: number): WasmCode => [...a, ...i32.const(bits), ...vector(0xab)],
  shiftRight: (a: WasmCode, bits: number): WasmCode => [...a, ...i32.const(bits), ...vector(0xad)],
  /**
   * Rotates with 2 shifts, because there is no vector rotate instruction. `a` is evaluated twice.
   */
  rotateRight: (a: WasmCode, bits: number): WasmCode =>
    v128.xor(v128.shiftRight(a, bits), v128.shiftLeft(a, 32 - bits)),
};

function vector(instruction: number): WasmCode {
  return [0xfd, ...unsigned(instruction)];
}

export function when(condition: WasmCode, then: WasmCode, otherwise: WasmCode = []): WasmCode {
  return [...condition, 0x04, 0x40, ...then, 0x05, ...otherwise, 0x0b];
}

/** Emits a do-while loop: runs `body` once, and repeats it while `again` is true. */
export function repeat(body: WasmCode, again: WasmCode): WasmCode {
  return [0x03, 0x40, ...body, ...again, 0x0d, 0, 0x0b];
}

/** Adds a constant to an i32 local. */
export function advance(local: number, by: number): WasmCode {
  return set(local, i32.add(get(local), i32.const(by)));
}

/** Emits a call of the function with index `procedure`, counted from 0 in the module's order. */
export function call(procedure: number, ...values: readonly WasmCode[]): WasmCode {
  return [...values.flat(), 0x10, ...unsigned(procedure)];
}

/**
 * A WebAssembly function that takes `parameters` i32 values and returns nothing. Its locals are
 * numbered after the parameters, i32 before v128.
 */
export interface WasmFunction {
  readonly parameters: number;
  readonly i32Locals: number;
  readonly v128Locals: number;
  readonly body: WasmCode;
}

/**
 * Assembles a WebAssembly module that exports the functions under their names, and imports its
 * memory as `env.memory`.
 */
export function moduleOf(named: Readonly<Record<string, WasmFunction>>): Uint8Array<ArrayBuffer> {
  const procedures = Object.values(named);
  const memory = [...name('env'), ...name('memory'), 2, 0, 1];
  const typeNumbers = procedures.map((_, i) => [i]);
  const exported = Object.keys(named).map((text, i) => [...name(text), 0, i]);
  return Uint8Array.from([
    ...[0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
    ...section(1, procedures.map(typeOf)),
    ...section(2, [memory]),
    ...section(3, typeNumbers),
    ...section(7, exported),
    ...section(10, procedures.map(codeOf)),
  ]);
}

function typeOf({ parameters }: WasmFunction): WasmCode {
  return [0x60, parameters, ...new Array<number>(parameters).fill(0x7f), 0];
}

function codeOf({ i32Locals, v128Locals, body }: WasmFunction): WasmCode {
  return sized([2, ...unsigned(i32Locals), 0x7f, ...unsigned(v128Locals), 0x7b, ...body, 0x0b]);
}

function section(id: number, items: readonly WasmCode[]): WasmCode {
  return [id, ...sized([...unsigned(items.length), ...items.flat()])];
}

function sized(code: WasmCode): WasmCode {
  return [...unsigned(code.length), ...code];
}

export function range(first: number, count: number): readonly number[] {
  return Array.from({ length: count }, (_, i) => first + i);
}

function name(text: string): WasmCode {
  return [text.length, ...Buffer.from(text)];
}
