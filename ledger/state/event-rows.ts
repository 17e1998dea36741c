import { EVENT_ROW_WORDS } from '../layout.ts';
import { WordBuffer } from '../words.ts';

/**
 * These EVENT rows came since the last fold. A chain that is undone takes its own back, as it does
 * its rows.
 */
export class EventRows {
  readonly rows = new WordBuffer();
  /** The newest row has this sequence. */
  last = 0;

  get length(): number {
    return this.rows.length;
  }

  /** The newest rows are undone: so many words stay. */
  truncate(length: number): void {
    this.last -= (this.rows.length - length) / EVENT_ROW_WORDS;
    this.rows.truncate(length);
  }
}
