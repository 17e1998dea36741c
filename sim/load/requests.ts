import type { RequestLog } from './request-log.ts';
import type { Succession } from './succession.ts';

export const RequestKind = {
  /** A plain transfer may go over two units. */
  transfer: 0,
  pending: 1,
  /** A post stands alone, or is the payment of a chain. */
  post: 2,
  void: 3,
  /** The members of a chain are told in wire.ts. */
  chain: 4,
  /** A client looks up the account that stands as `debit`. */
  look: 5,
  /** A statement has the newest rows of an account. */
  statement: 6,
  /** Balancing transfers move as much as there is on that side, and the amount at most. */
  balancingDebit: 7,
  balancingCredit: 8,
  balancingBoth: 12,
  /** A transfer that balances its credit side, and stays pending until it expires. */
  pendingCredit: 11,
  /** Closing transfers are pending, and close that account until they expire. */
  closingDebit: 9,
  closingCredit: 10,
  /** A chain opens `amount` new accounts, see new-accounts.ts. */
  accounts: 13,
  /** A client looks up all transfers of the request `of` by their ids. */
  find: 14,
  /** A chain reserves its payment, and its last member posts a part of that. */
  bothPhases: 15,
  /** The request lists its own `events`. */
  events: 16,
  /** These read notes: of the transfers of `of`, of a statement, or by the reference of `of`. */
  notesById: 17,
  notesOfAccount: 18,
  byReference: 19,
  /** A client erases the notes of the request `of`. */
  erasure: 20,
} as const;
export type RequestKind = (typeof RequestKind)[keyof typeof RequestKind];

export const NOTE_READS = [
  RequestKind.notesById,
  RequestKind.notesOfAccount,
  RequestKind.byReference,
] as const;

/** An event is named by the row of its request and its place in that. */
export interface EventPlace {
  readonly row: number;
  readonly member: number;
}

/** This amount is sent as 2^128 - 1. */
export const ALL = -1;

export interface NewEvent {
  readonly debit: number;
  readonly credit: number;
  readonly amount: number;
  readonly flags: number;
  readonly timeout: number;
  /** The hold of a post or void. */
  readonly ends?: EventPlace;
  readonly isUnnamed?: boolean;
  /** The event takes the id of this one, and its debit account or both its accounts. */
  readonly idOf?: EventPlace;
}

export interface NewRequest {
  readonly kind: RequestKind;
  readonly debit: number;
  readonly credit: number;
  readonly amount: number;
  /** Only pending transfers have a time-out, in seconds. */
  readonly timeout?: number;
  /** A read, and a request for accounts, has 0 transfers, a chain more than 1, and all others 1. */
  readonly transfers?: number;
  /**
   * This row is the request whose pending transfer is resolved, whose accounts are asked for too,
   * or whose transfers are looked up.
   */
  readonly of?: number;
  /** An unnamed post or void leaves its accounts out. */
  readonly isUnnamed?: boolean;
  /** A client has used the id of this request by mistake. */
  readonly idOf?: number;
  /** This request is sent once more. */
  readonly again?: number;
  /** Any client may send a request that names none. */
  readonly client?: number;
  readonly events?: readonly NewEvent[];
  /** Nothing else touches the request's accounts until it is answered. */
  readonly isAlone?: boolean;
  readonly isConsistent?: boolean;
  /** A statement has only rows from this timestamp on. */
  readonly since?: bigint;
  /** A consistent read is of these accounts, not of `debit` alone. */
  readonly accounts?: readonly number[];
}

/** No client was told a status yet. */
export const NO_STATUS = 0;
export const NONE = -1;

const ROWS_AT_FIRST = 1 << 14;

/**
 * A load may have millions of requests, so each fact has a column. Rows are in the order in which
 * requests fell due.
 */
export class Requests {
  count = 0;
  /** Transfers of earlier rows are imported. */
  firstOfNow = 0;
  dueMs = new Float64Array(ROWS_AT_FIRST);
  answeredMs = new Float64Array(ROWS_AT_FIRST);
  unit = new Uint16Array(ROWS_AT_FIRST);
  zone = new Uint8Array(ROWS_AT_FIRST);
  client = new Uint16Array(ROWS_AT_FIRST);
  /** Requests that were sent more often count as sent 255 times. */
  tries = new Uint8Array(ROWS_AT_FIRST);
  sentMs = new Float64Array(ROWS_AT_FIRST);
  sentAgainMs = new Float64Array(ROWS_AT_FIRST);
  outcome = new Uint8Array(ROWS_AT_FIRST);
  transfers = new Uint8Array(ROWS_AT_FIRST);
  kind = new Uint8Array(ROWS_AT_FIRST);
  /** Accounts stand by their numbers. */
  debit = new Uint32Array(ROWS_AT_FIRST);
  credit = new Uint32Array(ROWS_AT_FIRST);
  amount = new Uint32Array(ROWS_AT_FIRST);
  timeout = new Uint8Array(ROWS_AT_FIRST);
  longestTimeoutSeconds = 0;
  /** These columns hold rows, or NONE. */
  of = new Int32Array(ROWS_AT_FIRST);
  again = new Int32Array(ROWS_AT_FIRST);
  isUnnamed = new Uint8Array(ROWS_AT_FIRST);
  /** A request has its own row as its id, unless a client made a mistake. */
  idOf = new Int32Array(ROWS_AT_FIRST);
  /** These rows have an id that is another row's too. */
  readonly clashing = new Set<number>();
  /**
   * The client was told this status, or NO_STATUS, and this timestamp. A chain has those of the
   * member that failed.
   */
  status = new Uint32Array(ROWS_AT_FIRST);
  timestampLo = new Uint32Array(ROWS_AT_FIRST);
  timestampHi = new Uint32Array(ROWS_AT_FIRST);
  /** Requests of several transfers were told these statuses. */
  readonly statuses = new Map<number, readonly number[]>();
  /** Requests of several events were told these timestamps. */
  readonly timestamps = new Map<number, readonly bigint[]>();
  /** These reads and erasures were told that something is archived. */
  readonly archived = new Set<number>();
  /** Null until a server was promoted. */
  succession: Succession | null = null;
  /** Requests with their own events, and consistent reads, have more than the columns hold. */
  readonly asked = new Map<number, NewRequest>();

  add(request: NewRequest, dueMs: number, unit: number, client: number, zone: number): number {
    const row = this.count;
    if (row === this.dueMs.length) this.#grow();
    this.count += 1;
    this.dueMs[row] = dueMs;
    this.answeredMs[row] = NaN;
    this.sentMs[row] = NaN;
    this.sentAgainMs[row] = NaN;
    this.unit[row] = unit;
    this.zone[row] = zone;
    this.client[row] = client;
    this.kind[row] = request.kind;
    this.transfers[row] = request.transfers ?? 1;
    this.debit[row] = request.debit;
    this.credit[row] = request.credit;
    this.amount[row] = request.amount;
    this.timeout[row] = request.timeout ?? 0;
    this.longestTimeoutSeconds = Math.max(this.longestTimeoutSeconds, this.timeout[row]!);
    this.of[row] = request.of ?? NONE;
    this.again[row] = request.again ?? NONE;
    this.isUnnamed[row] = Number(request.isUnnamed ?? false);
    this.idOf[row] = request.idOf ?? row;
    if (request.idOf !== undefined) this.clashing.add(row).add(request.idOf);
    if (request.events || request.isConsistent || request.since) this.asked.set(row, request);
    return row;
  }

  sent(row: number, nowMs: number): void {
    if (this.tries[row] === 0) this.sentMs[row] = nowMs;
    if (this.tries[row] === 1) this.sentAgainMs[row] = nowMs;
    if (this.tries[row]! < 255) this.tries[row]! += 1;
  }

  /** The first row of a request says what its repetitions send. */
  origin(row: number): number {
    const again = this.again[row]!;
    return again === NONE ? row : again;
  }

  /** Gives the timestamp that was told for each event of a request. */
  timestampsOf(row: number): readonly bigint[] {
    const one = (BigInt(this.timestampHi[row]!) << 32n) | BigInt(this.timestampLo[row]!);
    return this.timestamps.get(row) ?? [one];
  }

  isConsistent(row: number): boolean {
    return this.asked.get(row)?.isConsistent === true;
  }

  /** Lists the accounts that a look-up or a statement asks for. */
  accountsRead(row: number): readonly number[] {
    return this.asked.get(row)?.accounts ?? [this.debit[row]!];
  }

  log(): RequestLog {
    const { count } = this;
    return {
      count,
      dueMs: this.dueMs.slice(0, count),
      answeredMs: this.answeredMs.slice(0, count),
      unit: this.unit.slice(0, count),
      zone: this.zone.slice(0, count),
      client: this.client.slice(0, count),
      retries: this.tries.slice(0, count).map((tries) => Math.max(0, tries - 1)),
      sentMs: this.sentMs.slice(0, count),
      sentAgainMs: this.sentAgainMs.slice(0, count),
      transfers: this.transfers.slice(0, count),
      outcome: this.outcome.slice(0, count),
    };
  }

  #grow(): void {
    const rows = this.dueMs.length * 2;
    this.dueMs = longer(this.dueMs, new Float64Array(rows));
    this.answeredMs = longer(this.answeredMs, new Float64Array(rows));
    this.unit = longer(this.unit, new Uint16Array(rows));
    this.zone = longer(this.zone, new Uint8Array(rows));
    this.client = longer(this.client, new Uint16Array(rows));
    this.tries = longer(this.tries, new Uint8Array(rows));
    this.sentMs = longer(this.sentMs, new Float64Array(rows));
    this.sentAgainMs = longer(this.sentAgainMs, new Float64Array(rows));
    this.outcome = longer(this.outcome, new Uint8Array(rows));
    this.transfers = longer(this.transfers, new Uint8Array(rows));
    this.kind = longer(this.kind, new Uint8Array(rows));
    this.debit = longer(this.debit, new Uint32Array(rows));
    this.credit = longer(this.credit, new Uint32Array(rows));
    this.amount = longer(this.amount, new Uint32Array(rows));
    this.timeout = longer(this.timeout, new Uint8Array(rows));
    this.of = longer(this.of, new Int32Array(rows));
    this.again = longer(this.again, new Int32Array(rows));
    this.isUnnamed = longer(this.isUnnamed, new Uint8Array(rows));
    this.idOf = longer(this.idOf, new Int32Array(rows));
    this.status = longer(this.status, new Uint32Array(rows));
    this.timestampLo = longer(this.timestampLo, new Uint32Array(rows));
    this.timestampHi = longer(this.timestampHi, new Uint32Array(rows));
  }
}

function longer<T extends Float64Array | Int32Array | Uint32Array | Uint16Array | Uint8Array>(
  column: T,
  into: T,
): T {
  into.set(column);
  return into;
}
