import { formatId } from './id.ts';

/**
 * A replacer for this client's results: `JSON.stringify(result, jsonReplacer)`. Amounts, balances
 * and timestamps become decimal strings, however small, because most JSON parsers round large
 * numbers. Ids become strings that `parseId` reads, and bytes such as a cursor become base64.
 */
export function jsonReplacer(
  this: Readonly<Record<string, unknown>>,
  key: string,
  value: unknown,
): unknown {
  // `value` is already the result of `toJSON`, which a Buffer has, so read the original.
  const given = this[key];
  if (given instanceof Uint8Array) return Buffer.from(given).toString('base64');
  if (typeof value !== 'bigint') return value;
  return key === 'id' || key.endsWith('Id') ? formatId(value) : value.toString();
}

/**
 * Returns a JSON-safe copy of a result, converted as by `jsonReplacer`, for code that calls
 * `JSON.stringify` itself: `Response.json(toJson(account))`.
 */
export function toJson<T extends object>(result: T): Json<T> {
  // Results have no `toJSON`, because that would hide their bigints from a program's own replacer.
  return JSON.parse(JSON.stringify(result, jsonReplacer));
}

/** The type that `toJson` returns: `T` with strings in place of bigints and bytes. */
export type Json<T> = T extends bigint | Uint8Array
  ? string
  : T extends object
    ? { [Name in keyof T]: Json<T[Name]> }
    : T;
