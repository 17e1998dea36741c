import { setMaxListeners } from 'node:events';
import { type DescMethod, fromBinary } from '@bufbuild/protobuf';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { type handleUnaryCall, type ServerUnaryCall, status } from '@grpc/grpc-js';
import {
  Bank,
  BankStatus,
  BankStatusSchema,
  GetInstitutionRequestSchema,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { parseServers, Trailer } from '../../../proto/trailers.ts';
import { decodeRequest, encodeMessage } from '../../core/codec/messages.ts';
import { invalid } from '../../core/codec/reader.ts';
import { overloaded } from '../../core/gateway/admission.ts';
import { FairSlots } from '../../system/net/fair-slots.ts';
import type { GrpcCalls } from '../../system/net/server-calls.ts';
import type { Caller, CallerDeps } from '../access/caller.ts';
import { detailsOfBankCall, PAYMENT_ORDERS } from '../access/loan-log.ts';
import { PairedLines } from '../access/paired-lines.ts';
import type { RateLimits } from '../access/rate-limit.ts';
import type { BankJob, BankResult, LedgerAnswer, LedgerCall } from '../bank/messages.ts';
import type { JobThread } from '../jobs/thread.ts';
import { requesterOf } from './admission-queues.ts';
import { callerOf, headersFor } from './authorizer.ts';
import {
  assertMayOpen,
  assertMayReopen,
  BankAgent,
  isWrite,
  OPENING,
  RelayedAgent,
} from './bank-agent.ts';
import { firstResponse } from './first-response.ts';
import {
  BANK_CALLS_MAX,
  BANK_REQUEST_BYTES_MAX,
  CALLS_RESERVE,
  IMPORT_REQUEST_BYTES_MAX,
  OPENING_REQUEST_BYTES_MAX,
} from './limits.ts';
import { type CallStatus, toCallStatus, withTrailer } from './status.ts';
import { type OnDefect, toReportedStatus } from './unary.ts';

type Handler = handleUnaryCall<Buffer, Buffer>;
type Call = ServerUnaryCall<Buffer, Buffer>;

export interface BankDeps {
  readonly access: CallerDeps;
  readonly rateLimits: RateLimits;
  readonly jobs: JobThread;
  readonly handlerOf: (method: DescMethod) => Handler;
  readonly calls: Pick<GrpcCalls, 'call'>;
  readonly onDefect: OnDefect;
}

/** Timeout for a peer's RelayEvents call, which may have to scan far for a ledger's first event. */
const RELAY_MS_MAX = 60_000;

const LARGER_REQUESTS = new Map<DescMethod, number>([
  [Bank.method.importLoans, IMPORT_REQUEST_BYTES_MAX],
  [Bank.method.importDeposits, IMPORT_REQUEST_BYTES_MAX],
  [Bank.method.importAccounts, IMPORT_REQUEST_BYTES_MAX],
  [Bank.method.importCreditLines, IMPORT_REQUEST_BYTES_MAX],
  [Bank.method.openInstitution, OPENING_REQUEST_BYTES_MAX],
]);

const WRITES: readonly DescMethod[] = [
  Ledger.method.createAccounts,
  Ledger.method.createTransfers,
  Cluster.method.createLedger,
];
/** The allowlist of API methods that the bank library may call from its worker. */
const LEDGER_CALLS: ReadonlyMap<string, DescMethod> = new Map(
  [
    ...WRITES,
    Ledger.method.lookupAccounts,
    Ledger.method.lookupTransfers,
    Ledger.method.getAccountTransfers,
    Ledger.method.getStatements,
    Ledger.method.getAccountBalance,
    Ledger.method.queryAccounts,
    Ledger.method.queryTransfers,
    Ledger.method.watchEvents,
    Cluster.method.getTopology,
    Cluster.method.listLedgers,
    Cluster.method.getTrialBalance,
  ].map((method) => [`${method.parent.name}/${method.name}`, method]),
);

/**
 * Returns the handlers of the service Bank. They authorize, limit and log each call on the main
 * thread; a worker runs the code in ../bank/.
 */
export function bankHandlers(deps: BankDeps): Record<string, Handler> {
  const slots = new FairSlots<Call>(BANK_CALLS_MAX, BANK_CALLS_MAX * CALLS_RESERVE);
  const answer = async (method: DescMethod, call: Call, signal: AbortSignal) => {
    const caller = callerOf(call);
    if (method === Bank.method.openInstitution && call.request.length > BANK_REQUEST_BYTES_MAX)
      assertMayOpen(caller);
    const agent = new BankAgent(deps.access, caller, ledgerOf(method, call.request));
    if (isWrite(caller.rule)) deps.rateLimits.of(caller)?.check();
    const name = requesterOf(caller).caller;
    if (!slots.canTake(name))
      throw overloaded(`${name} has used its share of this server's ${BANK_CALLS_MAX} Bank calls`);
    slots.take(name, call);
    try {
      const run = () => runJob(deps, method, call, agent, signal);
      return await logged(linesOf(caller, method, call.request), run, signal);
    } finally {
      slots.release(name, call);
    }
  };
  const handlers = Bank.methods.map((method): [string, Handler] => [
    method.name,
    handlerWith((call, signal) => answer(method, call, signal), deps.onDefect),
  ]);
  return Object.fromEntries(handlers);
}

/** Begins the access-log lines of a call. It has none if it only reads. */
function linesOf(caller: Caller, method: DescMethod, request: Buffer): PairedLines {
  const details = detailsOfBankCall(method, request);
  // The request is known to be well-formed only now.
  if (method === Bank.method.openAccount) assertMayReopen(caller, request);
  if (!PAYMENT_ORDERS.includes(method)) return new PairedLines(caller.writeLine, details);
  return new PairedLines(caller.writeActivity, caller.rights().logging === 'off' ? [] : details);
}

/**
 * Runs a call between two sets of access-log lines: `begun` before it starts, and its outcome
 * afterwards.
 */
async function logged(
  lines: PairedLines,
  run: () => Promise<Buffer | CallStatus>,
  signal: AbortSignal,
): Promise<Buffer | CallStatus> {
  const end = (outcome: string) => lines.end(() => outcome.toLowerCase());
  const answer = await lines.begun.then(run).catch(async (error: unknown) => {
    await end(status[signal.aborted ? status.CANCELLED : toCallStatus(error).code]);
    throw error;
  });
  await end(Buffer.isBuffer(answer) ? outcomeOf(answer) : status[answer.code]);
  return answer;
}

/**
 * Returns the access-log outcome of a response of the service Bank. All of them have their status
 * in field 1.
 */
function outcomeOf(response: Buffer): string {
  const reader = new BinaryReader(response);
  reader.tag();
  const code = reader.int32() as BankStatus;
  return code === BankStatus.CREATED ? 'ok' : BankStatusSchema.value[code]!.localName;
}

function handlerWith(
  answer: (call: Call, signal: AbortSignal) => Promise<Buffer | CallStatus>,
  onDefect: OnDefect,
): Handler {
  return (call, reply) => {
    const aborter = new AbortController();
    setMaxListeners(0, aborter.signal);
    // grpc-js emits this when the client hangs up, when its deadline passes, and after the answer.
    call.on('cancelled', () => aborter.abort());
    answer(call, aborter.signal).then(
      (outcome) => (Buffer.isBuffer(outcome) ? reply(null, outcome) : reply(outcome)),
      (error: unknown) => aborter.signal.aborted || reply(toReportedStatus(error, onDefect)),
    );
  };
}

/**
 * Returns the ledger that a request to the service Bank names, or null for all ledgers that the
 * caller may use. Throws if the request is too large or malformed. Only field 1, the ledger, is
 * decoded here.
 */
function ledgerOf(method: DescMethod, request: Buffer): number | null {
  const bytesMax = LARGER_REQUESTS.get(method) ?? BANK_REQUEST_BYTES_MAX;
  if (request.length > bytesMax)
    throw invalid(
      `the request: ${request.length} bytes, at most ${bytesMax}; shorten its note or its lists`,
    );
  if (method.input.field.ledger === undefined) return null;
  let ledger: number;
  try {
    ({ ledger } = fromBinary(GetInstitutionRequestSchema, request, { readUnknownFields: false }));
  } catch {
    throw invalid(`the request is not a valid ${method.input.name}`);
  }
  if (ledger === 0 && method === Bank.method.resolveNames) return null;
  if (ledger === 0) throw invalid("ledger: missing; give the number of the institution's ledger");
  return ledger;
}

/**
 * Runs a call of the service Bank in the worker, and serves the ledger calls that it makes as
 * `agent`.
 */
export async function runJob(
  { jobs, handlerOf, calls, onDefect }: BankDeps,
  { name: method }: DescMethod,
  call: Call,
  agent: BankAgent,
  signal: AbortSignal,
): Promise<Buffer | CallStatus> {
  const metadata = headersFor(agent);
  // The bank uses Evenkeel's own client, which accepts larger responses than other clients.
  metadata.set('user-agent', 'evenkeel-client');
  const failures: CallStatus[] = [];
  let hasWritten = false;
  let hasBooked = false;
  const answer = async (query: LedgerCall): Promise<LedgerAnswer> => {
    let outcome: Buffer | CallStatus;
    try {
      agent.rights();
      const wanted = LEDGER_CALLS.get(query.method);
      const isAllowed = wanted !== Cluster.method.createLedger || agent.rule.call === OPENING;
      if (wanted === undefined || !isAllowed)
        throw new Error(`the bank may not call ${query.method}`);
      hasWritten ||= WRITES.includes(wanted);
      const request = Buffer.from(query.request.buffer);
      const parts = { request, metadata, getDeadline: () => call.getDeadline() };
      outcome = await firstResponse(handlerOf(wanted), parts, signal);
      hasBooked ||= WRITES.includes(wanted) && Buffer.isBuffer(outcome);
      if (wanted === Ledger.method.watchEvents && !Buffer.isBuffer(outcome))
        outcome = await eventsFromPeer(calls, outcome, { request, ledgers: [...agent.ledgers] });
    } catch (error) {
      outcome = toReportedStatus(error, onDefect);
    }
    // Copy the bytes, because posting a view would clone its whole buffer.
    if (Buffer.isBuffer(outcome)) return new Uint8Array(outcome);
    const { code, details, metadata: trailers } = outcome;
    const horizon = trailers?.get(Trailer.horizon)[0]?.toString();
    const failure = { number: failures.push(outcome) - 1, code, details };
    return horizon === undefined ? failure : { ...failure, horizon: BigInt(horizon) };
  };
  const job: BankJob = { method, request: new Uint8Array(call.request), ledgers: agent.ledgers };
  const { caller } = requesterOf(agent);
  const result = await jobs.run<BankResult, LedgerCall>('bank', job, { caller, signal, answer });
  if (typeof result !== 'number')
    return Buffer.from(result.buffer, result.byteOffset, result.byteLength);
  const failure = hasWritten ? withoutNothingDone(failures[result]!) : failures[result]!;
  return hasBooked ? withTrailer(failure, Trailer.partlyDone, '1') : failure;
}

/**
 * Reads a unit's change events from another server, after the local read failed for lack of a
 * replica. `refusal` is that error, and lists the servers to try. Returns the first response, or
 * the first error that says the events are archived. If no server gives either, returns `refusal`.
 */
export async function eventsFromPeer(
  calls: BankDeps['calls'],
  refusal: CallStatus,
  query: { readonly request: Buffer; readonly ledgers: number[] },
): Promise<Buffer | CallStatus> {
  for (const address of parseServers(String(refusal.metadata?.get(Trailer.servers)[0]))) {
    try {
      const relayed = await calls.call(address, Cluster.method.relayEvents, query, RELAY_MS_MAX);
      return Buffer.from(relayed.response);
    } catch (error) {
      const { code, details, metadata } = error as CallStatus;
      const [horizon] = metadata?.get(Trailer.horizon) ?? [];
      if (horizon !== undefined)
        return withTrailer({ code, details }, Trailer.horizon, horizon.toString());
    }
  }
  return refusal;
}

/**
 * Serves Cluster/RelayEvents, by which another server's service Bank reads the events of a unit
 * that has a replica here.
 */
export function relayEventsHandler({ access, handlerOf, onDefect }: BankDeps): Handler {
  const { input, output } = Cluster.method.relayEvents;
  const answer = async (call: Call, signal: AbortSignal): Promise<Buffer | CallStatus> => {
    const { request, ledgers } = decodeRequest(input, call.request);
    const metadata = headersFor(new RelayedAgent(access, callerOf(call), ledgers));
    const getDeadline = () => call.getDeadline();
    const parts = { request: Buffer.from(request), metadata, getDeadline };
    const response = await firstResponse(handlerOf(Ledger.method.watchEvents), parts, signal);
    return Buffer.isBuffer(response) ? encodeMessage(output, { response }) : response;
  };
  return handlerWith(answer, onDefect);
}

/**
 * Removes the "nothing done" trailer from a step's error, because earlier steps of the same call
 * may have written.
 */
function withoutNothingDone(failure: CallStatus): CallStatus {
  if (failure.metadata === undefined) return failure;
  const metadata = failure.metadata.clone();
  metadata.remove(Trailer.nothingDone);
  return { ...failure, metadata };
}
