import { AuditError } from '../../../ledger/audit/error.ts';
import { BooksDamage } from '../../books/file/checksums/damage.ts';
import { isCorruption } from '../../books/file/corruption.ts';

/** A reader has met a corrupt file. A store that is only `suspect` is checked, and not rebuilt. */
export interface Finding {
  readonly log: number;
  readonly what: 'books' | 'store' | 'suspect';
  readonly message: string;
}

/** The books end before the store does, which they may for a while after a power cut. */
export class BooksBehind extends Error {}

/** Books that are behind their store can't confirm it. The check does so later. */
export function unlessBehind(prove: () => unknown): void {
  try {
    prove();
  } catch (error) {
    if (!(error instanceof BooksBehind)) throw error;
  }
}

/** Throws `audit_damaged` unless what was read from a store can be true. */
export function assertSound(isSound: boolean, text: string): asserts isSound {
  if (!isSound) throw new AuditError('audit_damaged', text);
}

export function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}

/** Tells what an error says about the files. A full disk, a lock or a refusal says nothing. */
export function blameOf(error: Error): Finding['what'] | null {
  if (error instanceof BooksDamage) return isCorruption(error) ? 'books' : null;
  const { code = '' } = error as { code?: string };
  if (isCorruption(error) || /^audit_(damaged|differs)$/.test(code)) return 'store';
  if (/allocation failed|memory/i.test(error.message)) return null;
  // SQLite returns a wrong schema, or values of the wrong type or length, without complaint.
  const isOdd = /^(Type|Range|Syntax|Invariant)Error$/.test(error.name) || code === 'other_release';
  return isOdd ? 'suspect' : null;
}

/** Where no caller's input is involved, a suspect store is a corrupt one. */
export function isDamage(error: Error): boolean {
  const what = blameOf(error);
  return what === 'store' || what === 'suspect';
}

/** Books and stores raise the same errors of SQLite, so those of the books become `BooksDamage`. */
export function inBooks<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (blameOf(error as Error) !== 'store') throw error;
    throw new BooksDamage(file, 'unknown', (error as Error).message);
  }
}

/** Runs every method of a reader of the books within `inBooks`. */
export function blamingBooks<Reader extends object>(file: string, reader: Reader): Reader {
  return new Proxy(reader, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== 'function') return value;
      return (...values: unknown[]): unknown => inBooks(file, () => value.apply(target, values));
    },
  });
}
