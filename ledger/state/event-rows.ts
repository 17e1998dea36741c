import { EVENT_ROW_WORDS } from '../layout.ts';
import { WordBuffer } from '../words.ts';

/**
 * The EVENT rows since the last write batch: state changes for the audit log that have no transfer
 * row.
 */
export class EventRows {
  readonly rows = new WordBuffer();
  /** Sequence of the newest EVENT row, or 0 if there has been none. */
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
