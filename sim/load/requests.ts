import type { PromotionCutover } from './promotion-cutover.ts';
import type { RequestLog } from './request-log.ts';

/** The kinds of request that the simulated clients send. */
export const RequestKind = {
  /** A single ordinary transfer, within one unit or between two. */
  transfer: 0,
  pending: 1,
  /**
   * The post of the pending transfer of an earlier request, alone or as the main transfer of a
   * chain.
   */
  post: 2,
  void: 3,
  /** A chain of linked transfers: a payment and 1 or 2 fees, as built in wire.ts. */
  chain: 4,
  /** A lookup of the account in the request's `debit`. */
  getAccount: 5,
  /** A read of an account with its newest transfers. */
  statement: 6,
  /** A balancing transfer, which moves as much as the debit account has, up to the amount. */
  balancingDebit: 7,
  balancingCredit: 8,
  balancingBoth: 12,
  /** A pending transfer that balances its credit account, and is left to expire. */
  pendingCredit: 11,
  /** A pending transfer that closes its debit account until it expires. */
  closingDebit: 9,
  closingCredit: 10,
  /** A chain that creates `amount` new accounts, as built in new-accounts.ts. */
  accounts: 13,
  /** A lookup, by id, of all transfers of an earlier request. */
  getTransfers: 14,
  /** A chain that starts with a pending transfer, and whose last transfer posts a part of it. */
  bothPhases: 15,
  /** A request whose transfers are listed explicitly in its `events`. */
  events: 16,
  /** A lookup of an earlier request's transfers with their remittance information (notes). */
  notesById: 17,
  /** A statement of an account with the remittance information (notes) of its transfers. */
  notesOfAccount: 18,
  /** A query for transfers and notes by the payment reference of an earlier request. */
  byReference: 19,
  /** An erasure of the remittance information of an earlier request's transfers. */
  erasure: 20,
  /** Some booked transfers of an earlier request, sent again in another order (resends.ts). */
  resend: 21,
} as const;
export type RequestKind = (typeof RequestKind)[keyof typeof RequestKind];

export const NOTE_READS = [
  RequestKind.notesById,
  RequestKind.notesOfAccount,
  RequestKind.byReference,
] as const;

/**
 * Identifies a transfer of the load by the index of its request (`row`) and its index in that
 * request (`member`).
 */
export interface EventRef {
  readonly row: number;
  readonly member: number;
}

/** Sentinel amount that is sent as 2^128 - 1, which means "as much as possible". */
export const ALL_AMOUNT = -1;

/** One explicitly listed transfer of a request. `debit` and `credit` are account numbers. */
export interface NewEvent {
  readonly debit: number;
  readonly credit: number;
  readonly amount: number;
  readonly flags: number;
  readonly timeout: number;
  /** For a post or void, the pending transfer that it resolves. */
  readonly ends?: EventRef;
  readonly omitsAccounts?: boolean;
  /**
   * An earlier transfer whose id this one deliberately reuses. The two share the debit account or
   * both accounts.
   */
  readonly idOf?: EventRef;
}

/** A request that the load has drawn. `debit` and `credit` are account numbers. */
export interface NewRequest {
  readonly kind: RequestKind;
  readonly debit: number;
  readonly credit: number;
  readonly amount: number;
  /** Timeout of a pending transfer, in seconds. */
  readonly timeout?: number;
  /**
   * Number of transfers: 0 for a read or new accounts, and more than 1 for a chain or batch. The
   * default is 1.
   */
  readonly transfers?: number;
  /**
   * Index of the earlier request that this one refers to: whose pending transfer it resolves, whose
   * accounts it also creates, or whose transfers it reads.
   */
  readonly target?: number;
  /** Whether a post or void omits its accounts, and so inherits them from its pending transfer. */
  readonly omitsAccounts?: boolean;
  /** Index of an earlier request whose id this one reuses, to simulate a client's mistake. */
  readonly idOf?: number;
  /** Index of the earlier request that this one repeats, with the same ids and transfers. */
  readonly repeatOf?: number;
  /** Number of the client that must send the request. The default is a random one. */
  readonly client?: number;
  readonly events?: readonly NewEvent[];
  /** For a resend, the indexes of its transfers in the request `target`, and their records. */
  readonly resent?: { readonly members: readonly number[]; readonly records: Uint32Array };
  /**
   * Whether nothing else touches the request's accounts until it is answered, so that its events
   * must apply in order.
   */
  readonly isAlone?: boolean;
  readonly isConsistent?: boolean;
  /** For a statement, the earliest timestamp to include, in ns. */
  readonly since?: bigint;
  /** For a consistent read, the numbers of the accounts to read instead of `debit`. */
  readonly accounts?: readonly number[];
}

/** Generates the requests of a load. */
export interface RequestSource {
  /** Draws the request that falls due at `dueMs`, in ms from the start of the load. */
  next(dueMs: number): NewRequest;
  /** Called for each request that has succeeded. */
  booked(row: number): void;
}

/** Returns a request without transfers, such as a read, that concerns one account. */
export function requestAbout(kind: RequestKind, account: number): NewRequest {
  return { kind, debit: account, credit: account, amount: 0, transfers: 0 };
}

/** Returns a request with explicitly listed transfers. */
export function requestOf(events: readonly NewEvent[]): NewRequest {
  const { debit, credit } = events[0]!;
  return { kind: RequestKind.events, debit, credit, amount: 0, transfers: events.length, events };
}

/** Value of the `status` column while a request has no response. */
export const NO_STATUS = 0;
/** Value of a column of request indexes that refers to no request. */
export const NO_ROW = -1;

const INITIAL_ROWS = 1 << 14;

/**
 * Every request of a load with its outcome, in columns, because there may be millions. A request's
 * index (`row`) is its position in the order in which requests fell due.
 */
export class RequestTable {
  count = 0;
  /**
   * Index of the first request after the import phase. Earlier requests import historical
   * transfers.
   */
  importEnd = 0;
  dueMs = new Float64Array(INITIAL_ROWS);
  answeredMs = new Float64Array(INITIAL_ROWS);
  unit = new Uint16Array(INITIAL_ROWS);
  zone = new Uint8Array(INITIAL_ROWS);
  client = new Uint16Array(INITIAL_ROWS);
  /** How often each request was sent, capped at 255. */
  tries = new Uint8Array(INITIAL_ROWS);
  sentMs = new Float64Array(INITIAL_ROWS);
  sentAgainMs = new Float64Array(INITIAL_ROWS);
  outcome = new Uint8Array(INITIAL_ROWS);
  transfers = new Uint8Array(INITIAL_ROWS);
  kind = new Uint8Array(INITIAL_ROWS);
  /** Number of each request's debit account, as in `LoadAccounts`. */
  debit = new Uint32Array(INITIAL_ROWS);
  credit = new Uint32Array(INITIAL_ROWS);
  amount = new Uint32Array(INITIAL_ROWS);
  timeout = new Uint8Array(INITIAL_ROWS);
  longestTimeoutSeconds = 0;
  /** Index of the earlier request that each request resolves, races or reads, or NO_ROW. */
  of = new Int32Array(INITIAL_ROWS);
  /** Index of the original request that each request repeats, or NO_ROW. */
  again = new Int32Array(INITIAL_ROWS);
  omitsAccounts = new Uint8Array(INITIAL_ROWS);
  /**
   * Index of the request from which each request's ids are derived: its own, unless it deliberately
   * reuses an id.
   */
  idOf = new Int32Array(INITIAL_ROWS);
  /**
   * Indexes of the requests that share a transfer id with a different request, because one reuses
   * the other's id.
   */
  readonly clashing = new Set<number>();
  /**
   * The status in each request's response, or NO_STATUS. For a refused chain it is that of the
   * transfer that failed. The two timestamp columns belong to the same transfer.
   */
  status = new Uint32Array(INITIAL_ROWS);
  timestampLo = new Uint32Array(INITIAL_ROWS);
  timestampHi = new Uint32Array(INITIAL_ROWS);
  /**
   * The status of each transfer in a response, by request index. Not set for requests with a single
   * transfer.
   */
  readonly statuses = new Map<number, readonly number[]>();
  /**
   * The timestamp of each event in a response, by request index. Not set for requests with a single
   * transfer.
   */
  readonly timestamps = new Map<number, readonly bigint[]>();
  /** Indexes of the reads and erasures whose response said that something is archived. */
  readonly archived = new Set<number>();
  /**
   * Decides which responses still count after a surviving server has founded a new cluster. Null
   * until that happens.
   */
  cutover: PromotionCutover | null = null;
  /**
   * The full `NewRequest`, by request index, where the columns don't suffice: for explicitly listed
   * transfers, consistent reads, statements with a start time, and resends.
   */
  readonly details = new Map<number, NewRequest>();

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
    this.of[row] = request.target ?? NO_ROW;
    this.again[row] = request.repeatOf ?? NO_ROW;
    this.omitsAccounts[row] = Number(request.omitsAccounts ?? false);
    this.idOf[row] = request.idOf ?? row;
    if (request.idOf !== undefined) this.clashing.add(row).add(request.idOf);
    if (request.events || request.isConsistent || request.since || request.resent)
      this.details.set(row, request);
    return row;
  }

  sent(row: number, nowMs: number): void {
    if (this.tries[row] === 0) this.sentMs[row] = nowMs;
    if (this.tries[row] === 1) this.sentAgainMs[row] = nowMs;
    if (this.tries[row]! < 255) this.tries[row]! += 1;
  }

  /**
   * Returns the index of the original request that `row` repeats, or `row` itself if it is no
   * repeat.
   */
  origin(row: number): number {
    const repeatOf = this.again[row]!;
    return repeatOf === NO_ROW ? row : repeatOf;
  }

  /** Returns the timestamp that the response reported for each event of a request, in ns. */
  timestampsOf(row: number): readonly bigint[] {
    const one = (BigInt(this.timestampHi[row]!) << 32n) | BigInt(this.timestampLo[row]!);
    return this.timestamps.get(row) ?? [one];
  }

  /** Whether a request creates neither transfers nor accounts. */
  isRead(row: number): boolean {
    return this.transfers[row] === 0 && this.kind[row] !== RequestKind.accounts;
  }

  /**
   * Returns a request that repeats the original request `row`, with the same ids. It has only the
   * fields that the table stores in columns, so no explicit list of transfers.
   */
  repeatOf(row: number): NewRequest {
    return {
      kind: this.kind[row]! as RequestKind,
      debit: this.debit[row]!,
      credit: this.credit[row]!,
      amount: this.amount[row]!,
      timeout: this.timeout[row]!,
      transfers: this.transfers[row]!,
      target: this.of[row]!,
      repeatOf: row,
    };
  }

  isConsistent(row: number): boolean {
    return this.details.get(row)?.isConsistent === true;
  }

  /** Returns the numbers of the accounts that a lookup or a statement reads. */
  accountsRead(row: number): readonly number[] {
    return this.details.get(row)?.accounts ?? [this.debit[row]!];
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
    this.omitsAccounts = longer(this.omitsAccounts, new Uint8Array(rows));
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
