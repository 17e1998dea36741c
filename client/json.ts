import { formatId } from './id.ts';

/**
 * Lets `JSON.stringify(result, jsonReplacer)` write what this client gives. Amounts, balances and
 * times become decimal texts, however small they are, because JSON's numbers are rounded by most
 * readers. Ids become texts that `parseId` reads, and bytes such as a cursor base64.
 */
export function jsonReplacer(
  this: Readonly<Record<string, unknown>>,
  key: string,
  value: unknown,
): unknown {
  // A Buffer has written itself in a form of its own before `value` gets here.
  const given = this[key];
  if (given instanceof Uint8Array) return Buffer.from(given).toString('base64');
  if (typeof value !== 'bigint') return value;
  return key === 'id' || key.endsWith('Id') ? formatId(value) : value.toString();
}

/**
 * Gives a copy of a result with the texts of `jsonReplacer`, for code that calls `JSON.stringify`
 * by itself: `Response.json(toJson(account))`.
 */
export function toJson<T extends object>(result: T): Json<T> {
  // Results have no `toJSON`, because that would hide their bigints from a program's own replacer.
  return JSON.parse(JSON.stringify(result, jsonReplacer));
}

/** A result with texts in place of its bigints and bytes. */
export type Json<T> = T extends bigint | Uint8Array
  ? string
  : T extends object
    ? { [Name in keyof T]: Json<T[Name]> }
    : T;
