import { AuditError } from '../../../ledger/audit/error.ts';
import { BooksCorruption } from '../../books/file/checksums/corruption-error.ts';
import { isCorruption } from '../../books/file/corruption.ts';

/**
 * A report of corruption in a unit's database (`books`) or in an audit log's SQLite file (`store`).
 * `suspect` means that the audit log's file may be corrupt, and is to be checked, not rebuilt.
 */
export interface CorruptionReport {
  readonly log: number;
  readonly what: 'books' | 'store' | 'suspect';
  readonly message: string;
}

/**
 * Thrown when a unit's database (books) has fewer records than the audit log that was derived from
 * it, which can be the case for a while after a power cut.
 */
export class BooksBehind extends Error {}

/**
 * Runs a check of the audit log against the unit's database, and ignores the failure if the
 * database merely lags behind the log, as after a power cut. The background scrub repeats the check
 * later.
 */
export function unlessBehind(prove: () => unknown): void {
  try {
    prove();
  } catch (error) {
    if (!(error instanceof BooksBehind)) throw error;
  }
}

/**
 * Throws `audit_damaged` unless a condition holds on data that was read from an audit log's file.
 */
export function assertIntact(isIntact: boolean, text: string): asserts isIntact {
  if (!isIntact) throw new AuditError('audit_damaged', text);
}

export function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}

/**
 * Returns which file an error shows to be corrupt: the unit's database ('books'), or the audit
 * log's file ('store', or 'suspect' if unsure). Null for errors such as a full disk, a lock or a
 * refusal.
 */
export function blameOf(error: Error): CorruptionReport['what'] | null {
  if (error instanceof BooksCorruption) return isCorruption(error) ? 'books' : null;
  const { code = '' } = error as { code?: string };
  if (isCorruption(error) || /^audit_(damaged|differs)$/.test(code)) return 'store';
  if (/allocation failed|memory/i.test(error.message)) return null;
  // SQLite may return a corrupt schema, or values of the wrong type or length, without an error.
  const isOdd = /^(Type|Range|Syntax|Invariant)Error$/.test(error.name) || code === 'other_release';
  return isOdd ? 'suspect' : null;
}

/**
 * Whether an error means that the audit log's file is certainly or possibly corrupt. Use it only
 * where no caller's input could have caused the error.
 */
export function isStoreCorrupt(error: Error): boolean {
  const what = blameOf(error);
  return what === 'store' || what === 'suspect';
}

/**
 * Runs a read of the unit's database (books), and rethrows corruption errors as `BooksCorruption`.
 * Otherwise they would be blamed on the audit log's file, which raises the same SQLite errors.
 */
export function inBooks<T>(file: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (blameOf(error as Error) !== 'store') throw error;
    throw new BooksCorruption(file, 'unknown', (error as Error).message);
  }
}

/**
 * Wraps a reader of the unit's database (books) so that corruption errors from any method are
 * blamed on that database, and not on the audit log's SQLite file.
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
