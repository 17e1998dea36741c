// New terms of a product change only the fields that they name, and inherit the rest. This file
// works on terms in the JSON form of the bank's configuration file, so that it covers every field.
import { isDeepStrictEqual } from 'node:util';

/**
 * A product's terms in the JSON form of the bank's configuration file, with all fields present.
 * `from` has the form 2026-01-31.
 */
export interface WrittenTerms extends Readonly<Record<string, unknown>> {
  readonly product: number;
  readonly from: string;
}

/**
 * One field that applying the bank's configuration file has changed: of a product's terms
 * (`product`, `from`) or of an account code (`code`).
 */
export interface FieldChange {
  readonly product?: number;
  readonly from?: string;
  readonly code?: number;
  readonly field: string;
  /** The old value as text: a string as it is, anything else as JSON. `now` is the new value. */
  readonly was: string;
  readonly now: string;
}

/**
 * Fills each field that the `wanted` terms omit (`leftOut`) from the product's preceding terms.
 * Exception: if `stored` terms for the same day had changed that field, their value is kept. So
 * applying a configuration file again changes nothing, even if an earlier release filled its
 * omissions with defaults.
 */
export function withInherited(
  wanted: readonly WrittenTerms[],
  leftOut: readonly (readonly string[])[],
  stored: readonly WrittenTerms[],
): WrittenTerms[] {
  const [all, result] = [[...stored], [...wanted]];
  for (const [i, terms] of [...wanted.entries()].sort(([, a], [, b]) => byDay(a, b))) {
    const [same, older, before] = [sameDay(stored, terms), last(stored, terms), last(all, terms)];
    const kept = leftOut[i]!.map((field): [string, unknown] => {
      const follows = !same || (older && isDeepStrictEqual(same[field], older[field]));
      const source = follows ? before : same;
      return [field, source && field in source ? source[field] : terms[field]];
    });
    result[i] = { ...terms, ...Object.fromEntries(kept) };
    all.push(result[i]);
  }
  return result;
}

/**
 * Lists the fields that `added` product terms change, for a report. Each is compared with the
 * stored terms of the same day, or else with the preceding terms. Stored terms that follow added
 * ones are compared too, because they may revert a change.
 */
export function changesOf(
  added: readonly WrittenTerms[],
  stored: readonly WrittenTerms[],
): FieldChange[] {
  const all = [...stored.filter((one) => !sameDay(added, one)), ...added].sort(byDay);
  return all.flatMap((terms) => {
    const before = last(all, terms);
    const was = added.includes(terms)
      ? (sameDay(stored, terms) ?? before)
      : added.find((one) => one === before);
    const { product, from, ...fields } = terms;
    return was === undefined ? [] : differences({ product, from }, was, fields);
  });
}

export function differences(
  subject: Pick<FieldChange, 'product' | 'from' | 'code'>,
  was: object,
  now: object,
): FieldChange[] {
  const text = (value: unknown) => (typeof value === 'string' ? value : JSON.stringify(value));
  return Object.entries(now)
    .map(([field, value]) => ({
      ...{ ...subject, field },
      ...{ was: text(Reflect.get(was, field)), now: text(value) },
    }))
    .filter((change) => change.was !== change.now);
}

function sameDay(all: readonly WrittenTerms[], { product, from }: WrittenTerms) {
  return all.findLast((one) => one.product === product && one.from === from);
}

/**
 * Returns the product's terms in force on the day before `from`. Among terms with the same first
 * day, the last in `all` wins.
 */
function last(all: readonly WrittenTerms[], { product, from }: WrittenTerms) {
  return all
    .filter((one) => one.product === product && one.from < from)
    .sort(byDay)
    .at(-1);
}

function byDay(a: WrittenTerms, b: WrittenTerms): number {
  return Number(a.from > b.from) - Number(a.from < b.from);
}
