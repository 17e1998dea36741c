import { EvenkeelError } from '../error.ts';

/** Requests name zones, currencies and addresses, which are all far shorter. */
const TEXT_BYTES_MAX = 1_024;

/**
 * Reads protobuf bytes that anyone may have sent. It checks every length and position, never
 * recurses, and refuses by an EvenkeelError 'invalid_request' that names field and event.
 */
export class Reader {
  readonly bytes: Uint8Array;
  pos = 0;
  /** Where the message ends that is being read: the whole request, or one event in it. */
  end: number;

  #tag = 0;
  /** The index of the event that is being read in the field `#list`. Outside of events it is -1. */
  #event = -1;
  #list = '';
  /** The path within the event of the message that is being read, if it is not the event itself. */
  #inner = '';
  #names: readonly string[];

  /** `names` has the names of the fields by number, for the text of refusals. */
  constructor(bytes: Uint8Array, names: readonly string[]) {
    this.bytes = bytes;
    this.end = bytes.length;
    this.#names = names;
  }

  /** Goes into event `index` of the field `list`, which is next in the bytes. */
  enterEvent(list: string, index: number, names: readonly string[]): void {
    this.end = this.length();
    this.#list = list;
    this.#event = index;
    this.#names = names;
    this.#tag = 0;
  }

  leaveEvent(names: readonly string[]): void {
    this.#event = -1;
    this.#names = names;
    this.end = this.bytes.length;
  }

  /** Goes into a message within an event, and returns the end of the one around it for `leave`. */
  enter(path: string, names: readonly string[]): number {
    const { end } = this;
    this.leave(this.length(), path, names);
    return end;
  }

  leave(end: number, path: string, names: readonly string[]): void {
    this.end = end;
    this.#inner = path;
    this.#names = names;
    this.#tag = 0;
  }

  /** A tag is field number << 3 | wire type. */
  tag(): number {
    const byte = this.pos < this.end ? this.bytes[this.pos]! : 0x80;
    if (byte < 0x80) {
      this.pos += 1;
      this.#tag = byte;
    } else {
      this.#tag = 0;
      this.#tag = this.varint();
    }
    return this.#tag;
  }

  /** Reads on to the next field with that tag. Hints may stand before it. */
  skipTo(tag: number, wireTypes: readonly number[]): void {
    while (this.tag() !== tag) this.skipUnknown(wireTypes);
  }

  /** Reads at most 32 bits, in up to 5 bytes: some encoders pad lengths. */
  varint(): number {
    const { bytes, end } = this;
    let { pos } = this;
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      if (pos >= end) this.fail('truncated');
      const byte = bytes[pos]!;
      pos += 1;
      if (shift === 28 && (byte & 0x7f) > 0x0f) this.fail('more than 32 bits');
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.pos = pos;
        return value >>> 0;
      }
    }
    return this.fail('varint of more than 5 bytes');
  }

  /** Reads 64 bits that a double holds exactly. */
  uint53(): number {
    let value = 0;
    for (let unit = 1; unit <= 2 ** 63; unit *= 128) {
      if (this.pos >= this.end) this.fail('truncated');
      const byte = this.bytes[this.pos]!;
      this.pos += 1;
      value += (byte & 0x7f) * unit;
      if (byte > 0x7f) continue;
      if (value > Number.MAX_SAFE_INTEGER) this.fail('above 2^53-1');
      return value;
    }
    return this.fail('varint of more than 10 bytes');
  }

  uint16(): number {
    const value = this.varint();
    if (value > 0xffff) this.fail(`${value}, at most 65535`);
    return value;
  }

  bool(): boolean {
    return this.varint() !== 0;
  }

  /** Reads a length and returns where that many bytes end. */
  length(): number {
    const length = this.varint();
    const end = this.pos + length;
    if (end > this.end)
      this.fail(`truncated: ${length} bytes announced, ${this.end - this.pos} left`);
    return end;
  }

  string(bytesMax = TEXT_BYTES_MAX): string {
    const end = this.length();
    const bytes = this.bytes.subarray(this.pos, end);
    if (bytes.length > bytesMax) this.fail(`${bytes.length} bytes, at most ${bytesMax}`);
    this.pos = end;
    try {
      return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
    } catch {
      return this.fail('not UTF-8');
    }
  }

  /** Reads at most 16 bytes, big-endian, into four words, the lowest first. */
  u128(words: Uint32Array, offset: number): void {
    const end = this.length();
    const { bytes, pos } = this;
    const length = end - pos;
    this.pos = end;
    if (length === 16) {
      words[offset + 3] = word(bytes, pos);
      words[offset + 2] = word(bytes, pos + 4);
      words[offset + 1] = word(bytes, pos + 8);
      words[offset] = word(bytes, pos + 12);
      return;
    }
    if (length > 16) this.fail(`${length} bytes, at most 16`);
    words[offset] = 0;
    words[offset + 1] = 0;
    words[offset + 2] = 0;
    words[offset + 3] = 0;
    let i = 0;
    for (; i + 4 <= length; i += 4) words[offset + (i >> 2)] = word(bytes, end - 4 - i);
    for (; i < length; i += 1) {
      words[offset + (i >> 2)]! |= bytes[end - 1 - i]! << ((i & 3) << 3);
    }
  }

  /** Reads eight bytes, little-endian, into two words, the lowest first. */
  fixed64(words: Uint32Array, offset: number): void {
    const { bytes, pos } = this;
    if (pos + 8 > this.end) this.fail('truncated');
    words[offset] = wordLittleEndian(bytes, pos);
    words[offset + 1] = wordLittleEndian(bytes, pos + 4);
    this.pos = pos + 8;
  }

  /**
   * Skips the field of the last tag if it is a hint, and refuses any other: one that asks for
   * something must never be passed over.
   */
  skipUnknown(wireTypes: readonly number[]): void {
    const field = this.#tag >>> 3;
    if (field >= FIRST_HINT && wireTypes[field] === undefined) {
      this.#skip();
      return;
    }
    const expected = wireTypes[field];
    if (expected === SET_BY_LEDGER) this.fail('set by the ledger; leave it out');
    if (expected === undefined || expected < 0) {
      const where = this.#path(false);
      const why = field === 0 ? '' : NEWER_CLIENT;
      throw invalid(`${where === '' ? '' : `${where}: `}unknown field ${field}${why}`);
    }
    this.fail(`wire type ${this.#tag & 7}, expected ${expected}`);
  }

  /** Skips the value of the last tag, which may be a group of fields. */
  #skip(): void {
    const groups: number[] = [];
    do {
      if (groups.length > 0) this.tag();
      const field = this.#tag >>> 3;
      switch (this.#tag & 7) {
        case 0:
          this.skipVarint();
          break;
        case 1:
          this.#skipBytes(8);
          break;
        case 2:
          this.pos = this.length();
          break;
        case 3:
          if (groups.push(field) > GROUPS_MAX)
            this.fail(`more than ${GROUPS_MAX} groups in groups`);
          break;
        case 4:
          if (groups.pop() !== field) this.fail(`the end of a group ${field} that has not begun`);
          break;
        case 5:
          this.#skipBytes(4);
          break;
        default:
          this.fail(`wire type ${this.#tag & 7}, which does not exist`);
      }
    } while (groups.length > 0);
  }

  skipVarint(): void {
    for (let i = 0; i < 10; i += 1) {
      if (this.pos >= this.end) this.fail('truncated');
      this.pos += 1;
      if (this.bytes[this.pos - 1]! < 0x80) return;
    }
    this.fail('varint of more than 10 bytes');
  }

  #skipBytes(count: number): void {
    if (this.pos + count > this.end) this.fail('truncated');
    this.pos += count;
  }

  /** Refuses a message for a field that it lacks. */
  failMissing(field: number, reason: string): never {
    this.#tag = field << 3;
    return this.fail(reason);
  }

  fail(reason: string): never {
    const path = this.#path(true);
    throw invalid(path === '' ? reason : `${path}: ${reason}`);
  }

  #path(withField: boolean): string {
    const name = withField ? (this.#names[this.#tag >>> 3] ?? '') : '';
    if (this.#event < 0) return name;
    const event = `${this.#list}[${this.#event}]${this.#inner === '' ? '' : `.${this.#inner}`}`;
    return name === '' ? event : `${event}.${name}`;
  }
}

/**
 * A server ignores fields that it doesn't know from this number on: they are hints. Those below may
 * ask for something.
 */
export const FIRST_HINT = 1_000;
/** Clients look for "older than your client". */
const NEWER_CLIENT =
  ': this server is older than your client, which asks for something new; upgrade the servers first';
/** Nobody nests groups, which protobuf itself has given up. */
const GROUPS_MAX = 100;

/** This wire type stands for a field that requests must not have. */
export const SET_BY_LEDGER = -2;

export function invalid(message: string): EvenkeelError {
  return new EvenkeelError('invalid_request', message);
}

function word(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}

function wordLittleEndian(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}
