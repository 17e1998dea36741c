import type { EvenkeelError } from '../../server/core/error.ts';
import type { AdmissionTicket } from '../../server/core/gateway/admission.ts';
import type {
  AdmissionQueue,
  AdmissionQueues,
} from '../../server/core/gateway/admission-queues.ts';
import type {
  BundleProgress,
  CrossingsQuery,
  Done,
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
  AccountQuery,
  AccountTransfersRequest,
  TransferQuery,
} from '../../server/core/reads/query.ts';
import type { StreamReader } from './stream-reader.ts';

const NO_WORDS = new Uint32Array(0);
const NO_TOKEN = new Uint8Array(0);

/** A server knows a client as its caller. */
export interface Caller {
  /** The peer is the client's connection. */
  readonly peer: string;
  /**
   * What comes on a stream waits for its turn however long that takes, while a call is refused
   * after a while.
   */
  readonly isStream: boolean;
}

export interface ServedOptions {
  readonly gateway: Gateway;
  readonly queues: AdmissionQueues;
  /** Null means that whoever asks need not wait for a turn, as an auditor. */
  readonly caller: Caller | null;
  /** Only a stream has a reader. */
  readonly reader: StreamReader | null;
  /** A request of so many events was read. */
  readonly asked: (events: number) => void;
  /** Answers leave when they may. */
  readonly leave: (answer: () => void) => void;
}

/**
 * Clients see a server's gateway over the network, through its doors, as server/api/services lets
 * them in.
 */
export class ServedGateway implements Gateway {
  readonly #options: ServedOptions;
  readonly #gateway: Gateway;

  constructor(options: ServedOptions) {
    this.#options = options;
    this.#gateway = options.gateway;
  }

  get hasRoom(): boolean {
    return this.#gateway.hasRoom;
  }

  get bundlesByDebitUnit(): boolean {
    return this.#gateway.bundlesByDebitUnit === true;
  }

  onRoom(callback: () => void): void {
    this.#gateway.onRoom(callback);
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
    bundle?: BundleProgress,
  ): RequestHandle {
    const progress: BundleProgress | undefined =
      bundle && ((ended, results) => this.#options.leave(() => bundle(ended, results)));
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
    return this.#ask(this.#options.queues.reads, 0, queries.length, [], done, (finish) =>
      this.#gateway.consistentStatements(queries, finish),
    );
  }

  accountTransfers(query: AccountTransfersRequest, done: PageDone): RequestHandle {
    return this.#readPage(done, (finish) => this.#gateway.accountTransfers(query, finish));
  }

  /** The call that has read the rows holds its place at the door meanwhile. */
  readNotes(rows: readonly Uint32Array[], done: NotesDone): RequestHandle {
    return this.#gateway.readNotes(rows, done);
  }

  /** Erasures pass no door. */
  eraseNotes(request: ErasureRequest, done: ErasureDone): RequestHandle {
    return this.#gateway.eraseNotes(request, done);
  }

  accountBalance(accountId: Uint32Array, timestamp: bigint, done: GatewayDone): RequestHandle {
    return this.#read(1, done, (finish) =>
      this.#gateway.accountBalance(accountId, timestamp, finish),
    );
  }

  queryAccounts(query: AccountQuery, done: PageDone): RequestHandle {
    return this.#readPage(done, (finish) => this.#gateway.queryAccounts(query, finish));
  }

  queryTransfers(query: TransferQuery, done: PageDone): RequestHandle {
    return this.#readPage(done, (finish) => this.#gateway.queryTransfers(query, finish));
  }

  openCrossings(query: CrossingsQuery, done: GatewayDone): RequestHandle {
    return this.#ask(null, 0, 1, NO_WORDS, done, (finish) =>
      this.#gateway.openCrossings(query, finish),
    );
  }

  trialBalance(epoch: number, done: TrialBalanceDone): RequestHandle {
    return this.#ask(null, 0, 1, null, done, (finish) => this.#gateway.trialBalance(epoch, finish));
  }

  #write(records: Uint32Array, count: number, done: GatewayDone, ask: Ask): RequestHandle {
    return this.#ask(this.#options.queues.writes, records.byteLength, count, NO_WORDS, done, ask);
  }

  #read(count: number, done: GatewayDone, ask: Ask): RequestHandle {
    return this.#ask(this.#options.queues.reads, 0, count, NO_WORDS, done, ask);
  }

  #readPage(done: PageDone, ask: (finish: PageDone) => RequestHandle): RequestHandle {
    let nextPageToken: Uint8Array = NO_TOKEN;
    const told: GatewayDone = (error, words) => done(error, words, nextPageToken);
    return this.#read(1, told, (finish) =>
      ask((error, words, token) => {
        nextPageToken = token;
        finish(error, words);
      }),
    );
  }

  /** `none` is the answer that goes with a refusal. */
  #ask<Answer>(
    queue: AdmissionQueue | null,
    bytes: number,
    events: number,
    none: NoInfer<Answer>,
    done: Done<Answer>,
    ask: Ask<Answer>,
  ): RequestHandle {
    const { caller, reader, asked, leave } = this.#options;
    let cancelled = false;
    let place: AdmissionTicket | null = null;
    let handle: RequestHandle | null = null;
    const tell: Done<Answer> = (error, answer) =>
      leave(() => {
        if (!cancelled) done(error, answer);
      });
    const begin = (begun: AdmissionTicket | null) => {
      place = begun;
      handle = ask((error, answer) => {
        tell(error, answer);
        place?.leave(error === null || reader !== null);
      });
      reader?.begun();
    };
    const refuse = reader === null ? (error: EvenkeelError) => tell(error, none) : null;
    const read = () => {
      if (cancelled) return;
      asked(events);
      if (queue === null || caller === null) begin(null);
      else
        place = queue.enter({ caller: caller.peer, connection: caller.peer }, bytes, begin, refuse);
    };
    if (reader === null) read();
    else reader.come(read);
    return {
      cancel: () => {
        if (cancelled) return;
        cancelled = true;
        handle?.cancel();
        place?.leave(false);
      },
    };
  }
}

type Ask<Answer = Uint32Array> = (finish: Done<Answer>) => RequestHandle;
