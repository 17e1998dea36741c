// New terms change only the fields that they name. This works on terms as the file writes them, so it
// holds for every field that the file has.
import { isDeepStrictEqual } from 'node:util';

/** Terms in the file's form, with all fields of their kind. `from` is written as 2026-01-31. */
export interface WrittenTerms extends Readonly<Record<string, unknown>> {
  readonly product: number;
  readonly from: string;
}

/** A file has changed this field of a product from a day on, or of a code of the chart. */
export interface FieldChange {
  readonly product?: number;
  readonly from?: string;
  readonly code?: number;
  readonly field: string;
  /** The values are written as in the file: a text as it is, and anything else as JSON. */
  readonly was: string;
  readonly now: string;
}

/**
 * Gives the fields that each of `asked` leaves out the values of the terms before it. If it replaces
 * known terms that had changed such a field, their value stays. So a file that is entered again changes
 * nothing, also if an earlier release has taken what it leaves out for the defaults.
 */
export function completed(
  asked: readonly WrittenTerms[],
  leftOut: readonly (readonly string[])[],
  known: readonly WrittenTerms[],
): WrittenTerms[] {
  const [all, result] = [[...known], [...asked]];
  for (const [i, terms] of [...asked.entries()].sort(([, a], [, b]) => byDay(a, b))) {
    const [same, former, before] = [sameDay(known, terms), last(known, terms), last(all, terms)];
    const kept = leftOut[i]!.map((field): [string, unknown] => {
      const follows = !same || (former && isDeepStrictEqual(same[field], former[field]));
      const source = follows ? before : same;
      return [field, source && field in source ? source[field] : terms[field]];
    });
    result[i] = { ...terms, ...Object.fromEntries(kept) };
    all.push(result[i]);
  }
  return result;
}

/**
 * Compares added terms with those that they replace, or else with those before them. Known terms that
 * follow them are compared too, since they may take a change back.
 */
export function changesOf(
  added: readonly WrittenTerms[],
  known: readonly WrittenTerms[],
): FieldChange[] {
  const all = [...known.filter((one) => !sameDay(added, one)), ...added].sort(byDay);
  return all.flatMap((terms) => {
    const before = last(all, terms);
    const was = added.includes(terms)
      ? (sameDay(known, terms) ?? before)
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

/** Gives the product's terms of the day before. Of those with one first day, the last in the list hold. */
function last(all: readonly WrittenTerms[], { product, from }: WrittenTerms) {
  return all
    .filter((one) => one.product === product && one.from < from)
    .sort(byDay)
    .at(-1);
}

function byDay(a: WrittenTerms, b: WrittenTerms): number {
  return Number(a.from > b.from) - Number(a.from < b.from);
}
