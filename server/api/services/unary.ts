import { type handleUnaryCall, type Metadata, status } from '@grpc/grpc-js';
import {
  decodeAccountBalance,
  decodeAccountTransfers,
  decodeQueryAccounts,
  decodeQueryTransfers,
  decodeStatements,
} from '../../core/codec/read-requests.ts';
import {
  encodeAccountBalance,
  encodeAccounts,
  encodeAccountTransfers,
  encodeQueriedAccounts,
  encodeQueriedTransfers,
  encodeStatements,
  encodeTransfers,
  rowsOf,
  statementRows,
} from '../../core/codec/read-responses.ts';
import {
  decodeCreateAccounts,
  decodeCreateTransfers,
  decodeLookup,
  decodeTransferLookup,
} from '../../core/codec/requests.ts';
import { encodeAccountResults, encodeTransferResults } from '../../core/codec/responses.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { AdmissionTicket } from '../../core/gateway/admission.ts';
import type {
  Gateway,
  GatewayDone,
  NotesDone,
  PageDone,
  RequestHandle,
  RowNotes,
  StatementsDone,
} from '../../core/gateway/api.ts';
import { mayShowNote } from '../../core/gateway/note-lookup.ts';
import type { Slab } from '../../core/gateway/slab.ts';
import { readStatements } from '../../core/gateway/statements.ts';
import type { Caller } from '../access/caller.ts';
import type { RateLimits } from '../access/rate-limit.ts';
import { withTransfersLogged } from '../access/transfer-log.ts';
import { type AdmissionQueue, type AdmissionQueues, requesterOf } from './admission-queues.ts';
import { callerOf } from './authorizer.ts';
import { type ChainLookups, withChainRetries } from './chain-retries.ts';
import { RESPONSE_BYTES_MAX } from './limits.ts';
import { type CallStatus, toCallStatus } from './status.ts';

/**
 * Completes a call with `error` or, if that is null, with the response that `encode` builds. If
 * `encode` throws, only this call fails.
 */
type Reply = (error: EvenkeelError | null, encode?: () => Buffer) => void;
/** Decodes a request and starts it. Throws EvenkeelError if it is malformed or refused. */
type Start = (request: Buffer, reply: Reply, caller: Caller) => RequestHandle;
type NoteReader = Pick<Gateway, 'readNotes'>;

/** Returns the unary handlers of the service Ledger, except EraseNotes. */
export function unaryHandlers(
  queues: AdmissionQueues,
  gateway: NoteReader & ChainLookups,
  rateLimits: RateLimits,
  slab: Slab,
  report: OnDefect,
) {
  return {
    CreateAccounts: unaryHandler(queues.writes, report, (request, reply, caller) => {
      const { records, count } = decodeCreateAccounts(request);
      const answer = answerWith(reply, encodeAccountResults);
      return withChainRetries(gateway, 'lookupAccounts', { records, count }, answer, (done) =>
        caller.gateway().createAccounts(records, count, done),
      );
    }),
    CreateTransfers: unaryHandler(queues.writes, report, (request, reply, caller) => {
      const rateLimit = rateLimits.of(caller);
      rateLimit?.check();
      const { records, count, balances } = decodeCreateTransfers(request, slab);
      rateLimit?.take(count);
      const answer = answerWith(reply, (words) => encodeTransferResults(words, balances));
      const own = caller.gateway();
      return withChainRetries(gateway, 'lookupTransfers', { records, count }, answer, (done) =>
        withTransfersLogged(caller, records, count, done, (asOf) =>
          own.createTransfers(records, count, balances, asOf),
        ),
      );
    }),
    LookupAccounts: unaryHandler(queues.reads, report, (request, reply, caller) => {
      const { ids, count, consistent } = decodeLookup(request);
      return caller
        .gateway()
        .lookupAccounts(ids, count, answerWith(reply, encodeAccounts), consistent);
    }),
    LookupTransfers: unaryHandler(queues.reads, report, (request, reply, caller) => {
      const { ids, count, consistent, notes } = decodeTransferLookup(request);
      const read = new RowsRead(gateway, reply, notes);
      const done: GatewayDone = (error, words) =>
        read.answer(
          error,
          () => rowsOf(words),
          (found) => encodeTransfers(words, found),
        );
      return read.add(caller.gateway().lookupTransfers(ids, count, done, consistent));
    }),
    GetAccountTransfers: unaryHandler(queues.reads, report, (request, reply, caller) => {
      const query = decodeAccountTransfers(request);
      const balances = query.balances === true;
      const read = new RowsRead(gateway, reply, query.notes);
      const done: PageDone = (error, words, token) =>
        read.answer(
          error ??
            (words.length > 0 ? null : new EvenkeelError('account_not_found', 'no such account')),
          () => statementRows(words, balances),
          (found) => encodeAccountTransfers(words, balances, token, found),
        );
      return read.add(caller.gateway().accountTransfers(query, done));
    }),
    GetStatements: unaryHandler(queues.reads, report, (request, reply, caller) => {
      const { queries, consistent } = decodeStatements(request);
      const balances = queries[0]!.balances === true;
      const read = new RowsRead(gateway, reply, queries[0]!.notes);
      const done: StatementsDone = (error, pages) =>
        read.answer(
          error,
          () => pages.flatMap(({ words }) => statementRows(words, balances)),
          (found) => encodeStatements(pages, balances, found),
        );
      return read.add(
        consistent
          ? caller.gateway().consistentStatements(queries, done)
          : readStatements(caller.gateway(), queries, done),
      );
    }),
    GetAccountBalance: unaryHandler(queues.reads, report, (request, reply, caller) => {
      const { accountId, timestamp } = decodeAccountBalance(request);
      return caller.gateway().accountBalance(accountId, timestamp, (error, words) => {
        if (error !== null || words.length > 0) reply(error, () => encodeAccountBalance(words));
        else reply(new EvenkeelError('account_not_found', `no such account${asOf(timestamp)}`));
      });
    }),
    QueryAccounts: unaryHandler(queues.reads, report, (request, reply, caller) =>
      caller
        .gateway()
        .queryAccounts(decodeQueryAccounts(request), (error, words, token) =>
          reply(error, () => encodeQueriedAccounts(words, token)),
        ),
    ),
    QueryTransfers: unaryHandler(queues.reads, report, (request, reply, caller) => {
      const query = decodeQueryTransfers(request);
      const read = new RowsRead(gateway, reply, query.notes);
      const done: PageDone = (error, words, token) =>
        read.answer(
          error,
          () => rowsOf(words),
          (found) => encodeQueriedTransfers(words, token, found),
        );
      return read.add(caller.gateway().queryTransfers(query, done));
    }),
  };
}

/**
 * Answers a read of transfers. If their notes were requested, it first fetches those for the
 * returned rows, which the caller is already allowed to see.
 */
class RowsRead implements RequestHandle {
  readonly #gateway: NoteReader;
  readonly #reply: Reply;
  readonly #wantsNotes: boolean;
  readonly #sent: RequestHandle[] = [];

  constructor(gateway: NoteReader, reply: Reply, wantsNotes = false) {
    this.#gateway = gateway;
    this.#reply = reply;
    this.#wantsNotes = wantsNotes;
  }

  add(sent: RequestHandle): this {
    this.#sent.push(sent);
    return this;
  }

  cancel(): void {
    for (const sent of this.#sent) sent.cancel();
  }

  answer(
    error: EvenkeelError | null,
    rows: () => readonly Uint32Array[],
    encode: (notes: RowNotes) => Buffer,
  ): void {
    const done: NotesDone = (failure, notes) => this.#reply(failure, () => encode(notes));
    const all = error === null && this.#wantsNotes ? rows() : [];
    if (all.some(mayShowNote)) this.add(this.#gateway.readNotes(all, done));
    else done(error, []);
  }
}

function asOf(timestamp: bigint): string {
  return timestamp === 0n ? '' : ' at that time';
}

/**
 * Receives unexpected errors. Clients see them only as INTERNAL, because their text must stay on
 * the server.
 */
export type OnDefect = (error: unknown) => void;

export function toReportedStatus(error: unknown, report: OnDefect): CallStatus {
  const callStatus = toCallStatus(error);
  if (callStatus.code === status.INTERNAL) report(error);
  return callStatus;
}

function answerWith(reply: Reply, encode: (words: Uint32Array) => Buffer): GatewayDone {
  return (error, words) => reply(error, () => encode(words));
}

/**
 * Builds a unary gRPC handler that waits in the admission queue, unless that is null, and then runs
 * `start`. It cancels the work if the client goes away.
 */
export function unaryHandler(
  queue: AdmissionQueue | null,
  report: OnDefect,
  start: Start,
): handleUnaryCall<Buffer, Buffer> {
  return (call, callback) => {
    const caller = callerOf(call);
    let finished = false;
    let handle: RequestHandle | null = null;
    let ticket: AdmissionTicket | null = null;
    const refuse = (error: unknown) => callback(toReportedStatus(error, report));
    const answer = (encode: () => Buffer) => {
      let response: Buffer;
      try {
        response = encode();
        if (response.length > RESPONSE_BYTES_MAX && !takesLargeResponses(call.metadata))
          throw tooLong(response);
      } catch (error) {
        refuse(error);
        return;
      }
      callback(null, response);
    };
    // grpc-js emits this when the client hangs up, when its deadline passes, and after the
    // response.
    call.on('cancelled', () => {
      if (finished) return;
      finished = true;
      handle?.cancel();
      ticket?.leave(false);
    });
    const finish = (error: unknown, encode?: () => Buffer) => {
      if (finished) return;
      finished = true;
      // The call object lives until V8's next major GC, and would keep the whole request alive.
      handle = null;
      if (error === null) answer(encode!);
      else refuse(error);
      ticket?.leave(error === null);
    };
    const begin = (begun: AdmissionTicket | null) => {
      ticket = begun;
      caller.begunMs = performance.now();
      try {
        handle = start(call.request, finish, caller);
      } catch (error) {
        finish(error);
      }
    };
    if (queue === null) begin(null);
    else {
      const leftMs = Number(call.getDeadline()) - Date.now();
      caller.begunMs = null;
      ticket = queue.enter(requesterOf(caller), call.request.length, begin, finish, leftMs);
    }
  };
}

/**
 * Whether the caller is Evenkeel's own client, which accepts responses of up to 16 MiB. Its release
 * 0.1.0 doesn't page where other clients must.
 */
function takesLargeResponses(metadata: Metadata): boolean {
  return String(metadata.get('user-agent')[0] ?? '').startsWith('evenkeel-client');
}

function tooLong({ length }: Buffer): EvenkeelError {
  const text = `answer_too_long: the answer has ${length} bytes, and clients accept at most ${RESPONSE_BYTES_MAX} by default; request it in pages, with a limit`;
  return new EvenkeelError('answer_too_long', text);
}
