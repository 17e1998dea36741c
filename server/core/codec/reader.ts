import { EvenkeelError } from '../error.ts';

/**
 * Default length limit of a string field. Requests name zones, currencies and addresses, which are
 * all far shorter.
 */
const TEXT_BYTES_MAX = 1_024;

/**
 * Reads untrusted protobuf bytes. It checks every length and position, and never recurses. On bad
 * input it throws EvenkeelError 'invalid_request', naming the field and the event (list element).
 */
export class ProtoReader {
  readonly bytes: Uint8Array;
  pos = 0;
  /** End offset of the message being read: the whole request, or a message nested in it. */
  end: number;

  #tag = 0;
  /**
   * Index of the element being read in the repeated field `#list`, or -1 outside of one. For error
   * messages.
   */
  #element = -1;
  #list = '';
  /**
   * Path of the nested message being read within a list element, such as 'note', or '' for the
   * element itself. For error messages.
   */
  #inner = '';
  #names: readonly string[];

  /** `names` has the message's field names by number, for error messages. */
  constructor(bytes: Uint8Array, names: readonly string[]) {
    this.bytes = bytes;
    this.end = bytes.length;
    this.#names = names;
  }

  /**
   * Enters the nested message at the current position, which is element `index` of the repeated
   * field `list`.
   */
  enterElement(list: string, index: number, names: readonly string[]): void {
    this.end = this.length();
    this.#list = list;
    this.#element = index;
    this.#names = names;
    this.#tag = 0;
  }

  leaveElement(names: readonly string[]): void {
    this.#element = -1;
    this.#names = names;
    this.end = this.bytes.length;
  }

  /**
   * Enters a message nested in a list element. Returns the end of the enclosing message, to pass to
   * `leave`.
   */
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

  /** Reads a tag: field number << 3 | wire type. */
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

  /**
   * Advances past the next occurrence of `tag`. Skips optional hint fields (numbered from
   * FIRST_HINT) on the way, and throws on any other field.
   */
  skipTo(tag: number, wireTypes: readonly number[]): void {
    while (this.tag() !== tag) this.skipUnknown(wireTypes);
  }

  /** Reads a varint of at most 32 bits, in up to 5 bytes, because some encoders pad lengths. */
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

  /** Reads a 64-bit varint, and refuses values above 2^53-1, which a double can't hold exactly. */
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

  /** Reads a length prefix, and returns the offset at which that many bytes end. */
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

  /** Reads a big-endian number of at most 16 bytes into 4 u32 words, lowest first. */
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

  /** Reads 8 little-endian bytes into 2 u32 words, lowest first. */
  fixed64(words: Uint32Array, offset: number): void {
    const { bytes, pos } = this;
    if (pos + 8 > this.end) this.fail('truncated');
    words[offset] = wordLittleEndian(bytes, pos);
    words[offset + 1] = wordLittleEndian(bytes, pos + 4);
    this.pos = pos + 8;
  }

  /**
   * Handles a tag that the decoder didn't expect. Skips an optional hint (an unknown field numbered
   * from FIRST_HINT). Throws on any other field, because a newer client may rely on its effect.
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

  /** Skips the value of the last tag read, which may be a protobuf group. */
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

  /**
   * Throws `invalid_request` naming the field with number `field`, such as a missing one, instead
   * of the last field read.
   */
  failField(field: number, reason: string): never {
    this.#tag = field << 3;
    return this.fail(reason);
  }

  fail(reason: string): never {
    const path = this.#path(true);
    throw invalid(path === '' ? reason : `${path}: ${reason}`);
  }

  #path(withField: boolean): string {
    const name = withField ? (this.#names[this.#tag >>> 3] ?? '') : '';
    if (this.#element < 0) return name;
    const event = `${this.#list}[${this.#element}]${this.#inner === '' ? '' : `.${this.#inner}`}`;
    return name === '' ? event : `${event}.${name}`;
  }
}

/**
 * The lowest protobuf field number for optional hints, which a server ignores if it doesn't know
 * them. Unknown fields below it are refused, because a newer client may rely on their effect.
 */
export const FIRST_HINT = 1_000;
/**
 * Ends the error message for an unknown field. Clients match on "older than your client", so keep
 * those words.
 */
const NEWER_CLIENT =
  ': this server is older than your client, which asks for something new; upgrade the servers first';
/** Maximum nesting depth of skipped protobuf groups, a deprecated feature. */
const GROUPS_MAX = 100;

/** A pseudo wire type for output-only fields, which requests must not contain. */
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
