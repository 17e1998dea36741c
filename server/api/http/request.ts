import { isUtf8 } from 'node:buffer';
import type { DescEnum, DescField, DescMessage } from '@bufbuild/protobuf';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { FeatureSet_FieldPresence } from '@bufbuild/protobuf/wkt';
import { EVENTS_PER_REQUEST_MAX } from '../../../ledger/layout.ts';
import { TransferSchema } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { endOfString } from '../../core/json-text.ts';
import {
  enumName,
  flagsOf,
  formFields,
  formOf,
  type IntegerForm,
  isIgnored,
  isOfBank,
  mayBeUuid,
  needsAmount,
  numberFormOf,
  perMessage,
  requiredOf,
} from './forms.ts';

/**
 * Tokenizes already validated JSON into brackets, literals, numbers and the opening quote of a
 * string. Matching a whole string would overflow the stack at millions of escapes.
 */
const TOKEN = /["[\]{}]|[^\s,:[\]{}"]+/g;
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
const BASE64 = /^(?:[A-Za-z\d+/]{4})*(?:[A-Za-z\d+/]{2}==|[A-Za-z\d+/]{3}=)?$/;

type Range = readonly [least: bigint, most: bigint, text: string];
const RANGES: Readonly<Record<IntegerForm | 'u128', Range>> = {
  uint32: [0n, 2n ** 32n - 1n, '0 to 2^32-1'],
  int32: [-(2n ** 31n), 2n ** 31n - 1n, '-2^31 to 2^31-1'],
  uint64: [0n, 2n ** 64n - 1n, '0 to 2^64-1'],
  fixed64: [0n, 2n ** 64n - 1n, '0 to 2^64-1'],
  int64: [-(2n ** 63n), 2n ** 63n - 1n, '-2^63 to 2^63-1'],
  u128: [0n, 2n ** 128n - 1n, '0 to 2^128-1'],
};

const required = perMessage(requiredOf);
const fieldsByName = perMessage(
  (message) =>
    new Map(
      formFields(message).flatMap((field) => [
        [field.jsonName, field],
        [field.name, field],
      ]),
    ),
);

/**
 * Translates a request from JSON to protobuf. Throws only `invalid_request`, naming the field and
 * the fix. No error quotes a value, because it may be personal data from a transfer note.
 */
export function jsonToProto(schema: DescMessage, body: Uint8Array): Uint8Array {
  return new RequestTranslator(checkedText(body)).whole(schema);
}

function checkedText(body: Uint8Array): string {
  const decoded = new TextDecoder().decode(body);
  // Invalid bytes become a lone surrogate, so that the error can name their field.
  const text = isUtf8(body) ? decoded : decoded.replaceAll('\ufffd', '\ud800 ');
  try {
    JSON.parse(text);
  } catch (error) {
    const position = / at position \d+(?: \(line \d+ column \d+\))?$/.exec(
      (error as Error).message,
    );
    throw invalid(`the body: not valid JSON${position?.[0] ?? ''}; send one JSON object in UTF-8`);
  }
  return text;
}

/**
 * Translates one JSON request to protobuf, token by token, because `JSON.parse` rounds numbers and
 * hides duplicate fields.
 */
class RequestTranslator {
  readonly #text: string;
  readonly #tokens = new RegExp(TOKEN);
  readonly #out = new BinaryWriter();
  readonly #path: (string | number)[] = [];

  constructor(text: string) {
    this.#text = text;
  }

  whole(schema: DescMessage): Uint8Array {
    this.#message(schema, this.#next());
    return this.#out.finish();
  }

  #message(schema: DescMessage, first: string): void {
    if (first !== '{') this.#fail('must be a JSON object');
    const given = new Set<unknown>();
    let flags = 0;
    for (let token = this.#next(); token !== '}'; token = this.#next()) {
      const name = unquoted(token);
      const field = fieldsByName(schema).get(name);
      this.#path.push(/^[\w-]{1,64}$/.test(name) ? name : '?');
      if (field === undefined) {
        if (name === 'id' && isOfBank(schema))
          this.#fail('this call needs no id, and is safe to repeat without one; leave it out');
        const known = formFields(schema).map(({ jsonName }) => jsonName);
        this.#fail(`unknown field; ${schema.name} has ${known.join(', ') || 'no fields'}`);
      }
      if (given.has(field)) this.#fail('given twice; give it once');
      if (given.has(field.oneof ?? field))
        this.#fail(`give only one field of ${field.oneof?.name}`);
      given.add(field).add(field.oneof ?? field);
      const value = this.#next();
      const names = flagsOf(field);
      const plain = names !== undefined && value === '[' ? `${this.#flags(names)}` : value;
      this.#field(field, plain);
      if (field === TransferSchema.field.flags) flags = Number(plain);
      this.#path.pop();
    }
    if (
      schema === TransferSchema &&
      !given.has(TransferSchema.field.amount) &&
      needsAmount(flags)
    ) {
      this.#path.push('amount');
      this.#fail(
        'not given; send minor units such as "1250", or "0" for nothing, or, in a post, 2^128-1 for all that is reserved',
      );
    }
    const missing = required(schema).find((field) => !given.has(field));
    if (missing === undefined) return;
    this.#path.push(missing.jsonName);
    this.#fail('missing; this call needs it');
  }

  #field(field: DescField, first: string): void {
    if (first === 'null') this.#fail('null; give a value, or leave the field out');
    if (field.fieldKind === 'list') this.#list(field, first);
    else if (field.fieldKind === 'map') this.#map(field, first);
    else if (isIgnored(field)) this.#value(field, first, new BinaryWriter(), field.number, true);
    else {
      const isKept = field.presence !== FeatureSet_FieldPresence.IMPLICIT;
      this.#value(field, first, this.#out, field.number, isKept);
    }
  }

  #list(field: DescField, first: string): void {
    if (first !== '[') this.#fail('must be a JSON array');
    for (let i = 0, token = this.#next(); token !== ']'; i += 1, token = this.#next()) {
      this.#enterItem(i);
      this.#value(field, token, this.#out, field.number, true);
      this.#path.pop();
    }
  }

  /**
   * Adds a list index to the path for error messages. Fails early if the list is longer than any
   * call accepts.
   */
  #enterItem(index: number): void {
    if (index === EVENTS_PER_REQUEST_MAX)
      this.#fail(`more than ${EVENTS_PER_REQUEST_MAX} items; split the request`);
    this.#path.push(index);
  }

  #flags(names: DescEnum): number {
    let flags = 0;
    for (let i = 0, token = this.#next(); token !== ']'; i += 1, token = this.#next()) {
      this.#enterItem(i);
      flags |= this.#enum(names, token);
      this.#path.pop();
    }
    return flags;
  }

  #map(field: DescField, first: string): void {
    if (first !== '{') this.#fail('must be a JSON object');
    const keys = new Set<string>();
    for (let token = this.#next(); token !== '}'; token = this.#next()) {
      this.#enterItem(keys.size);
      const key = this.#string(token);
      if (keys.has(key)) this.#fail('this key is given twice; give it once');
      keys.add(key);
      this.#out.tag(field.number, WireType.LengthDelimited).fork();
      this.#out.tag(1, WireType.LengthDelimited).string(key);
      this.#value(field, this.#next(), this.#out, 2, true);
      this.#out.join();
      this.#path.pop();
    }
  }

  /**
   * Writes one JSON value as protobuf field number `at`. A default value is omitted unless
   * `isKept`.
   */
  #value(field: DescField, token: string, out: BinaryWriter, at: number, isKept: boolean): void {
    if (field.message !== undefined) {
      out.tag(at, WireType.LengthDelimited).fork();
      this.#message(field.message, token);
      out.join();
      return;
    }
    if (field.enum !== undefined) {
      const value = this.#enum(field.enum, token);
      if (isKept || value !== 0) out.tag(at, WireType.Varint).int32(value);
      return;
    }
    const form = formOf(field);
    const numberForm = numberFormOf(field);
    if (numberForm !== null) {
      const value = this.#digits(token, RANGES.u128, mayBeUuid(field));
      out.tag(at, WireType.LengthDelimited).string(`${value}`);
    } else if (form === 'id' || form === 'u128') {
      // Encode 0 as one zero byte, because a post of 0 differs from a post without an amount.
      const hex = this.#digits(token, RANGES.u128, mayBeUuid(field)).toString(16);
      const bytes = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
      out.tag(at, WireType.LengthDelimited).bytes(bytes);
    } else if (form === 'text' || form === 'token') {
      const text = this.#string(token);
      if (form === 'token' && !BASE64.test(text)) this.#fail('damaged; send it as it was returned');
      const bytes = Buffer.from(text, form === 'token' ? 'base64' : 'utf8');
      if (isKept || text !== '') out.tag(at, WireType.LengthDelimited).bytes(bytes);
    } else if (form === 'bool') {
      if (token !== 'true' && token !== 'false') this.#fail('must be true or false');
      if (isKept || token === 'true') out.tag(at, WireType.Varint).bool(token === 'true');
    } else if (form === 'uint32' || form === 'int32') {
      const value = this.#number(token, RANGES[form]);
      if (isKept || value !== 0) out.tag(at, WireType.Varint)[form](value);
    } else {
      const value = this.#digits(token, RANGES[form], false);
      const wireType = form === 'fixed64' ? WireType.Bit64 : WireType.Varint;
      if (isKept || value !== 0n) out.tag(at, wireType)[form](value);
    }
  }

  #enum({ values }: DescEnum, token: string): number {
    const word = token.startsWith('"') ? unquoted(token) : null;
    const value = values.find((one) => enumName(one) === word || one.name === word);
    return value?.number ?? this.#fail(`must be one of "${values.map(enumName).join('", "')}"`);
  }

  #string(token: string): string {
    if (!token.startsWith('"')) {
      this.#fail(/^[-\d]/.test(token) ? 'a JSON number; put it in quotes' : 'must be a string');
    }
    const text = unquoted(token);
    if (!text.isWellFormed())
      this.#fail('not UTF-8, or has a lone surrogate; send whole characters in UTF-8');
    return text;
  }

  #digits(token: string, range: Range, mayBeHex: boolean): bigint {
    if (/^[-\d]/.test(token)) {
      this.#fail('a JSON number, which may have been rounded; send a string, such as "1250"');
    }
    const text = this.#string(token);
    if (mayBeHex && UUID.test(text)) return BigInt(`0x${text.replaceAll('-', '')}`);
    if (/^-?\d+[.,]\d+$/.test(text)) {
      this.#fail('a fraction; send a whole number, and amounts in minor units: "1250" for 12.50');
    }
    const digits = range[0] < 0n ? /^-?\d{1,39}$/ : /^\d{1,39}$/;
    if (!digits.test(text) && !(mayBeHex && /^0x[\da-fA-F]{1,32}$/.test(text))) {
      this.#fail(
        `must be a string of digits${mayBeHex ? ', of hex digits after 0x, or a UUID' : ''}, from ${range[2]}`,
      );
    }
    return this.#within(BigInt(text), range);
  }

  #number(token: string, range: Range): number {
    if (!/^-?\d{1,39}$/.test(token)) {
      this.#fail(`must be a JSON number from ${range[2]}, without quotes, fraction or exponent`);
    }
    return Number(this.#within(BigInt(token), range));
  }

  #within(value: bigint, [least, most, text]: Range): bigint {
    return value >= least && value <= most ? value : this.#fail(`must be from ${text}`);
  }

  #next(): string {
    const { 0: token, index } = this.#tokens.exec(this.#text)!;
    if (token !== '"') return token;
    this.#tokens.lastIndex = endOfString(this.#text, index);
    return this.#text.slice(index, this.#tokens.lastIndex);
  }

  #fail(why: string): never {
    const steps = this.#path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`));
    throw invalid(`${steps.join('').slice(1) || 'the body'}: ${why}`);
  }
}

function unquoted(token: string): string {
  return token.includes('\\') ? (JSON.parse(token) as string) : token.slice(1, -1);
}
