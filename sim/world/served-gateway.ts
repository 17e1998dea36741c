import { NO_WORDS } from '../../ledger/words.ts';
import type { EvenkeelError } from '../../server/core/error.ts';
import type { AdmissionTicket } from '../../server/core/gateway/admission.ts';
import type {
  AdmissionQueue,
  AdmissionQueues,
} from '../../server/core/gateway/admission-queues.ts';
import type {
  Callback,
  CrossingsQuery,
  EarlyResults,
  ErasureDone,
  ErasureRequest,
  Gateway,
  GatewayDone,
  NotesDone,
  PageDone,
  RequestHandle,
  StatementsDone,
  TrialBalanceDone,
} from '../../server/core/gateway/api.ts';
import type {
  AccountFilter,
  AccountTransfersRequest,
  TransferFilter,
} from '../../server/core/reads/query.ts';
import type { StreamReader } from './stream-reader.ts';

const NO_TOKEN = new Uint8Array(0);

/** A simulated client, as a server's admission control identifies it. */
export interface SimCaller {
  /** Name of the client's connection. */
  readonly peer: string;
  /**
   * Whether the client sends on a stream, whose requests wait for admission indefinitely. A unary
   * call is refused after a while.
   */
  readonly isStream: boolean;
}

export interface ServedOptions {
  readonly gateway: Gateway;
  readonly queues: AdmissionQueues;
  /** The client, or null for a caller that bypasses admission control, such as a checker. */
  readonly caller: SimCaller | null;
  /** The reader of the client's stream, or null for a unary call. */
  readonly reader: StreamReader | null;
  /**
   * Called for each request that is read, with its number of accounts, transfers or ids, to charge
   * CPU time.
   */
  readonly onRequest: (events: number) => void;
  /** Runs `send` when the server's current event-loop round ends, which is when responses leave. */
  readonly respond: (send: () => void) => void;
}

/**
 * A server's gateway as a simulated client sees it: behind admission control, as in the real gRPC
 * services, and with the CPU time of requests charged.
 */
export class ServedGateway implements Gateway {
  readonly #options: ServedOptions;
  readonly #gateway: Gateway;

  constructor(options: ServedOptions) {
    this.#options = options;
    this.#gateway = options.gateway;
  }

  get hasCapacity(): boolean {
    return this.#gateway.hasCapacity;
  }

  get coalescesByDebitUnit(): boolean {
    return this.#gateway.coalescesByDebitUnit === true;
  }

  onCapacity(callback: () => void): void {
    this.#gateway.onCapacity(callback);
  }

  limitParts(bytesMax: number): void {
    this.#gateway.limitParts(bytesMax);
  }

  createAccounts(records: Uint32Array, count: number, done: GatewayDone): RequestHandle {
    return this.#write(records, count, done, (finish) =>
      this.#gateway.createAccounts(records, count, finish),
    );
  }

  createTransfers(
    records: Uint32Array,
    count: number,
    balances: boolean,
    done: GatewayDone,
    bundle?: EarlyResults,
  ): RequestHandle {
    const progress: EarlyResults | undefined =
      bundle && ((ended, results) => this.#options.respond(() => bundle(ended, results)));
    return this.#write(records, count, done, (finish) =>
      this.#gateway.createTransfers(records, count, balances, finish, progress),
    );
  }

  lookupAccounts(
    ids: Uint32Array,
    count: number,
    done: GatewayDone,
    consistent = false,
  ): RequestHandle {
    return this.#read(count, done, (finish) =>
      this.#gateway.lookupAccounts(ids, count, finish, consistent),
    );
  }

  lookupTransfers(
    ids: Uint32Array,
    count: number,
    done: GatewayDone,
    consistent = false,
  ): RequestHandle {
    return this.#read(count, done, (finish) =>
      this.#gateway.lookupTransfers(ids, count, finish, consistent),
    );
  }

  consistentStatements(
    queries: readonly AccountTransfersRequest[],
    done: StatementsDone,
  ): RequestHandle {
    return this.#admit(this.#options.queues.reads, 0, queries.length, [], done, (finish) =>
      this.#gateway.consistentStatements(queries, finish),
    );
  }

  accountTransfers(query: AccountTransfersRequest, done: PageDone): RequestHandle {
    return this.#readPage(done, (finish) => this.#gateway.accountTransfers(query, finish));
  }

  /**
   * Reads transfer notes without admission control, because the call that read the rows still holds
   * its admission.
   */
  readNotes(rows: readonly Uint32Array[], done: NotesDone): RequestHandle {
    return this.#gateway.readNotes(rows, done);
  }

  /** Erases transfer notes. Erasures bypass admission control. */
  eraseNotes(request: ErasureRequest, done: ErasureDone): RequestHandle {
    return this.#gateway.eraseNotes(request, done);
  }

  accountBalance(accountId: Uint32Array, timestamp: bigint, done: GatewayDone): RequestHandle {
    return this.#read(1, done, (finish) =>
      this.#gateway.accountBalance(accountId, timestamp, finish),
    );
  }

  queryAccounts(query: AccountFilter, done: PageDone): RequestHandle {
    return this.#readPage(done, (finish) => this.#gateway.queryAccounts(query, finish));
  }

  queryTransfers(query: TransferFilter, done: PageDone): RequestHandle {
    return this.#readPage(done, (finish) => this.#gateway.queryTransfers(query, finish));
  }

  openCrossings(query: CrossingsQuery, done: GatewayDone): RequestHandle {
    return this.#admit(null, 0, 1, NO_WORDS, done, (finish) =>
      this.#gateway.openCrossings(query, finish),
    );
  }

  trialBalance(epoch: number, done: TrialBalanceDone): RequestHandle {
    return this.#admit(null, 0, 1, null, done, (finish) =>
      this.#gateway.trialBalance(epoch, finish),
    );
  }

  #write(records: Uint32Array, count: number, done: GatewayDone, start: Start): RequestHandle {
    return this.#admit(
      this.#options.queues.writes,
      records.byteLength,
      count,
      NO_WORDS,
      done,
      start,
    );
  }

  #read(count: number, done: GatewayDone, start: Start): RequestHandle {
    return this.#admit(this.#options.queues.reads, 0, count, NO_WORDS, done, start);
  }

  #readPage(done: PageDone, start: (finish: PageDone) => RequestHandle): RequestHandle {
    let nextPageToken: Uint8Array = NO_TOKEN;
    const onDone: GatewayDone = (error, words) => done(error, words, nextPageToken);
    return this.#read(1, onDone, (finish) =>
      start((error, words, token) => {
        nextPageToken = token;
        finish(error, words);
      }),
    );
  }

  /**
   * Admits a request through `queue`, unless that is null, and then runs it. `none` is the empty
   * result that accompanies a refusal.
   */
  #admit<Result>(
    queue: AdmissionQueue | null,
    bytes: number,
    events: number,
    none: NoInfer<Result>,
    done: Callback<Result>,
    start: Start<Result>,
  ): RequestHandle {
    const { caller, reader, onRequest, respond } = this.#options;
    let cancelled = false;
    let ticket: AdmissionTicket | null = null;
    let handle: RequestHandle | null = null;
    const reply: Callback<Result> = (error, answer) =>
      respond(() => {
        if (!cancelled) done(error, answer);
      });
    const begin = (begun: AdmissionTicket | null) => {
      ticket = begun;
      handle = start((error, answer) => {
        reply(error, answer);
        ticket?.leave(error === null || reader !== null);
      });
      reader?.admitted();
    };
    const refuse = reader === null ? (error: EvenkeelError) => reply(error, none) : null;
    const read = () => {
      if (cancelled) return;
      onRequest(events);
      if (queue === null || caller === null) begin(null);
      else
        ticket = queue.enter(
          { caller: caller.peer, connection: caller.peer },
          bytes,
          begin,
          refuse,
        );
    };
    if (reader === null) read();
    else reader.push(read);
    return {
      cancel: () => {
        if (cancelled) return;
        cancelled = true;
        handle?.cancel();
        ticket?.leave(false);
      },
    };
  }
}

type Start<Result = Uint32Array> = (finish: Callback<Result>) => RequestHandle;
