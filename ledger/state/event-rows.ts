import { EVENT_ROW_WORDS } from '../layout.ts';
import { WordBuffer } from '../words.ts';

/**
 * Buffers the state changes other than transfers, such as new accounts, until they are written to
 * the database, from which the audit log reads them.
 */
export class EventRows {
  readonly rows = new WordBuffer();
  /** Sequence number of the newest row for the audit log, or 0 if there has been none. */
  last = 0;

  get length(): number {
    return this.rows.length;
  }

  /** Rolls back the newest rows, so that `length` words remain. */
  truncate(length: number): void {
    this.last -= (this.rows.length - length) / EVENT_ROW_WORDS;
    this.rows.truncate(length);
  }
}
