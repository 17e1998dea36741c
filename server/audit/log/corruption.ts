import { AuditError } from '../../../ledger/audit/error.ts';
import { BooksDamage } from '../../books/file/checksums/corruption-error.ts';
import { isCorruption } from '../../books/file/corruption.ts';

/**
 * A report of corruption in a unit's `books` or in an audit log's `store`. A store that is only
 * `suspect` is checked, not rebuilt.
 */
export interface CorruptionReport {
  readonly log: number;
  readonly what: 'books' | 'store' | 'suspect';
  readonly message: string;
}

/**
 * Thrown when the books have fewer records than their audit store, which can be the case for a
 * while after a power cut.
 */
export class BooksBehind extends Error {}

/**
 * Runs `prove`, ignoring `BooksBehind`. Books that are behind their audit store can't confirm it
 * yet, and the background check does so later.
 */
export function unlessBehind(prove: () => unknown): void {
  try {
    prove();
  } catch (error) {
    if (!(error instanceof BooksBehind)) throw error;
  }
}

/** Throws `audit_damaged` unless the condition on data read from an audit store holds. */
export function assertIntact(isIntact: boolean, text: string): asserts isIntact {
  if (!isIntact) throw new AuditError('audit_damaged', text);
}

export function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}

/**
 * Returns which file an error shows to be corrupt or suspect, or null for errors such as a full
 * disk, a lock or a refusal.
 */
export function blameOf(error: Error): CorruptionReport['what'] | null {
  if (error instanceof BooksDamage) return isCorruption(error) ? 'books' : null;
  const { code = '' } = error as { code?: string };
  if (isCorruption(error) || /^audit_(damaged|differs)$/.test(code)) return 'store';
  if (/allocation failed|memory/i.test(error.message)) return null;
  // SQLite may return a corrupt schema, or values of the wrong type or length, without an error.
  const isOdd = /^(Type|Range|Syntax|Invariant)Error$/.test(error.name) || code === 'other_release';
  return isOdd ? 'suspect' : null;
}

/**
 * Whether an error means that the audit store is corrupt, counting a `suspect` one too. Use it only
 * where no caller's input could have caused the error.
 */
export function isStoreCorrupt(error: Error): boolean {
  const what = blameOf(error);
  return what === 'store' || what === 'suspect';
}

/**
 * Runs a read of the books, and rethrows corruption errors as `BooksDamage`. Otherwise they would
 * be blamed on the audit store, which raises the same SQLite errors.
 */
export function inBooks<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (blameOf(error as Error) !== 'store') throw error;
    throw new BooksDamage(file, 'unknown', (error as Error).message);
  }
}

/**
 * Wraps a reader of the books so that corruption errors from any method are blamed on the books,
 * and not on the audit store.
 */
export function blamingBooks<Reader extends object>(file: string, reader: Reader): Reader {
  return new Proxy(reader, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== 'function') return value;
      return (...values: unknown[]): unknown => inBooks(file, () => value.apply(target, values));
    },
  });
}
