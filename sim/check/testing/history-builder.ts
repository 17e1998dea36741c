import {
  AccountBit,
  accountOf,
  Flag,
  type TransferFields,
  transferOf,
} from '../../../ledger/model/fields.ts';
import { TransferStatus } from '../../../ledger/status.ts';
import type {
  AssumedBooking,
  ClientHistory,
  ClientResponse,
  HoldExpiry,
  Transaction,
} from '../serial/history.ts';

export const [BANK, A, B, C, CAPPED, NOBODY] = [1n, 2n, 3n, 4n, 5n, 99n];

type Status = keyof typeof TransferStatus;
type Times = readonly [fromMs: number, toMs: number];
type Event = Partial<TransferFields> & { readonly booked?: bigint };
type Written = { -readonly [Field in keyof Transaction]: Transaction[Field] };

/**
 * Builds a client history by hand, for tests of the linearizability search. A and B start with 100
 * each and may not be overdrawn, and CAPPED may not receive more than it has paid. Bookings are
 * hinted in the order in which they are added.
 */
export class HistoryBuilder implements ClientHistory {
  readonly accounts = [
    accountOf({ id: BANK }),
    accountOf({ id: A, flags: AccountBit.debitsLimited }),
    accountOf({ id: B, flags: AccountBit.debitsLimited }),
    accountOf({ id: C }),
    accountOf({ id: CAPPED, flags: AccountBit.creditsLimited }),
  ];
  readonly transactions: Written[] = [];
  readonly expiries: HoldExpiry[] = [];
  readonly assumed: AssumedBooking[] = [];
  #count = 0;

  constructor() {
    for (const credit of [A, B]) this.booked([-2, -1], { debit: BANK, credit, amount: 100n });
  }

  booked(times: Times, ...events: Event[]): Written {
    const transaction = this.#add(times, events);
    const amounts = events.map(({ booked, amount }) => booked ?? amount!);
    transaction.booking = { amounts, rank: this.#count, group: 0 };
    return this.again(transaction, times, ...events.map((): Status => 'created'));
  }

  /** Adds a transaction whose first transfer is refused with `status`. */
  refused(times: Times, status: Status, ...events: Event[]): Written {
    const others = events.slice(1).map((): Status => 'linked_event_failed');
    return this.again(this.#add(times, events), times, status, ...others);
  }

  again(transaction: Written, [fromMs, toMs]: Times, ...names: Status[]): Written {
    const answer: ClientResponse = {
      client: 0,
      fromMs,
      toMs,
      statuses: names.map((name) => TransferStatus[name]),
    };
    transaction.responses = [...transaction.responses, answer];
    return transaction;
  }

  expires({ events }: Transaction, fromMs: number): void {
    this.expiries.push({ hold: events[0]!, fromMs, rank: this.#count + 0.5, group: 0 });
  }

  assume([fromMs, toMs]: Times, event: Event): void {
    this.assumed.push({
      records: this.#records([event]),
      fromMs,
      toMs,
      rank: this.#count,
      group: 0,
    });
  }

  #add([fromMs]: Times, events: readonly Event[]): Written {
    const transaction = {
      events: this.#records(events),
      fromMs,
      responses: [],
      booking: null,
      follows: null,
    };
    this.transactions.push(transaction);
    return transaction;
  }

  #records(events: readonly Event[]): TransferFields[] {
    return events.map(({ flags = 0, ...fields }, i) => {
      const id = BigInt(100 + this.#count);
      this.#count += 1;
      return transferOf({
        id,
        ...fields,
        flags: flags | (i < events.length - 1 ? Flag.linked : 0),
      });
    });
  }
}
