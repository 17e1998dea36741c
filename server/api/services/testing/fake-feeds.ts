import { RECORD_WORDS, TRANSFER_ROW_WORDS } from '../../../../ledger/layout.ts';
import { EvenkeelError } from '../../../core/error.ts';
import { encodeCursor, type FeedPosition } from '../../../core/feed/cursor.ts';
import { EventKind, EventSide, type FeedEvent } from '../../../core/feed/event.ts';
import type { EventFeed, EventFeeds } from '../watch.ts';

/**
 * Fake event feeds. Every unit has an event for each time from 1 to `last`, and returns 3 at once.
 */
export class FakeFeeds implements EventFeeds {
  readonly units = 2;
  isStale = false;
  readonly opened: { unit: number; after: FeedPosition }[] = [];
  /** The time of the newest event. */
  last = 0;
  /** Number of batches requested. */
  asked = 0;
  /** Whether some batches are empty. */
  gaps = false;
  failure: Error | null = null;
  /** Whether `findEnd` gets an answer from a unit's leader. */
  hasLeader = true;
  /** Number of calls of `findEnd`. */
  endsAsked = 0;

  open(unit: number, after: FeedPosition): EventFeed {
    this.opened.push({ unit, after });
    let time = Number(after.row);
    const hasNews = () => time < this.last;
    return {
      get hasEvents() {
        return hasNews();
      },
      cursor: new Uint8Array(0),
      staleError: () => (this.isStale ? new EvenkeelError('unavailable', 'stale') : null),
      findEnd: (found) => {
        const { last, hasLeader } = this;
        this.endsAsked += 1;
        found(hasLeader ? () => time >= last : null);
      },
      next: () => {
        if (this.failure !== null) throw this.failure;
        this.asked += 1;
        if (this.gaps && this.asked % 2 === 0) return [];
        const from = time;
        time = Math.min(time + 3, this.last);
        return Array.from({ length: time - from }, (_, i) => eventAt(unit, from + 1 + i));
      },
    };
  }
}

function eventAt(unit: number, time: number): FeedEvent {
  const timestamp = BigInt(time);
  const transfer = new Uint32Array(TRANSFER_ROW_WORDS);
  transfer[0] = time;
  return {
    kind: EventKind.transfer,
    timestamp,
    cursor: encodeCursor(unit, { account: 0n, row: timestamp }),
    account: null,
    transfer,
    requested: null,
    pending: null,
    side: EventSide.both,
    debitBalances: new Uint32Array(RECORD_WORDS),
    creditBalances: null,
    debitAccount: null,
    creditAccount: null,
  };
}
