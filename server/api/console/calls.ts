import type { handleUnaryCall } from '@grpc/grpc-js';
import { Bank } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import type { Audit } from '../../audit/audit.ts';
import type { CheckpointsResponse, ServerMetrics, Viewer } from '../../console/wire/metrics.ts';
import { decodeRequest } from '../../core/codec/messages.ts';
import { invalid } from '../../core/codec/reader.ts';
import { pathOf } from '../../system/net/server-calls.ts';
import type { Caller } from '../access/caller.ts';
import {
  AUTHOR_RULE,
  type CallRule,
  CHECKPOINTS_RULE,
  HISTORY_RULE,
  METRICS_POLL_RULE,
  ruleOf,
} from '../access/rules.ts';
import type { AccessLog } from '../access-log/access-log.ts';
import { callerOf } from '../services/authorizer.ts';
import type { ServicesHandle } from '../services/register.ts';
import { type OnDefect, toReportedStatus } from '../services/unary.ts';
import { authorLines } from './author.ts';
import { CHECKPOINTS_CACHE_MS, METRICS_CACHE_MS } from './limits.ts';
import type { HistoryRecorder } from './recorder.ts';

/** The allowlist of API methods that the web console may call. All are read-only. */
const READS = [
  Ledger.method.lookupAccounts,
  Ledger.method.lookupTransfers,
  Ledger.method.getAccountTransfers,
  Ledger.method.getAccountBalance,
  Ledger.method.queryAccounts,
  Ledger.method.queryTransfers,
  Cluster.method.listLedgers,
  Cluster.method.listOpenCrossings,
  Cluster.method.getTrialBalance,
  Bank.method.listInstitutions,
  Bank.method.getInstitution,
  Bank.method.listDays,
  Bank.method.getReport,
  Bank.method.getCustomer,
  Bank.method.getDeposit,
  Bank.method.getLoan,
  Bank.method.listLoans,
  Bank.method.getLoanBook,
  Bank.method.resolveNames,
];

type Handler = handleUnaryCall<Buffer, Buffer>;

export interface ConsoleCall {
  readonly rule: CallRule;
  readonly handler: Handler;
  /**
   * Whether the console page polls this call while it is open. The response is then JSON, not
   * protobuf.
   */
  readonly isPolled: boolean;
}

export interface ConsoleCallDeps {
  readonly services: Pick<ServicesHandle, 'handlerOf'>;
  readonly audit: Audit | null;
  readonly accessLog: AccessLog;
  readonly figures: () => ServerMetrics;
  readonly recorder: HistoryRecorder;
  readonly onDefect: OnDefect;
}

/** Returns all calls of the web console by name, such as Ledger/LookupAccounts. */
export function consoleCalls(deps: ConsoleCallDeps): ReadonlyMap<string, ConsoleCall> {
  const reads = READS.map((method): ConsoleCall => {
    const handler = deps.services.handlerOf(method);
    const isTrialBalance = method === Cluster.method.getTrialBalance;
    return {
      rule: ruleOf(pathOf(method)),
      handler: isTrialBalance ? withoutNewEpoch(handler, deps.onDefect) : handler,
      isPolled: false,
    };
  });
  const figures = cached(METRICS_CACHE_MS, async () => JSON.stringify(deps.figures()));
  const checkpoints = cached(CHECKPOINTS_CACHE_MS, async () =>
    JSON.stringify(await checkpointsOf(deps.audit)),
  );
  const polled = (
    rule: CallRule,
    json: (caller: Caller, request: Buffer) => Promise<string>,
  ): ConsoleCall => ({
    rule,
    isPolled: true,
    handler: (call, reply) =>
      void json(callerOf(call), call.request).then(
        (text) => reply(null, Buffer.from(text)),
        (error: unknown) => reply(toReportedStatus(error, deps.onDefect)),
      ),
  });
  const all = [
    ...reads,
    polled(
      METRICS_POLL_RULE,
      async (caller) =>
        `{"viewer":${JSON.stringify(viewerOf(caller))},"figures":${await figures()}}`,
    ),
    polled(HISTORY_RULE, async (_, request) => deps.recorder.toJson(timeOf(request))),
    polled(CHECKPOINTS_RULE, checkpoints),
    polled(AUTHOR_RULE, async (caller, request) =>
      JSON.stringify(await authorLines(deps.accessLog, caller, request)),
    ),
  ];
  return new Map(all.map((call) => [call.rule.call, call]));
}

/**
 * Wraps the trial balance handler to refuse epoch 0. That would take a new snapshot of all units
 * and drop their oldest one, and the console must only read.
 */
function withoutNewEpoch(handler: Handler, report: OnDefect): Handler {
  return (call, reply) => {
    try {
      if (decodeRequest(Cluster.method.getTrialBalance.input, call.request).epoch === 0) {
        throw invalid("epoch: the console starts no new epoch; run 'evenkeel trial-balance'");
      }
    } catch (error) {
      reply(toReportedStatus(error, report));
      return;
    }
    handler(call, reply);
  };
}

function timeOf(request: Buffer): number {
  const text = request.toString('latin1');
  if (/^\d{0,15}$/.test(text)) return Number(text);
  throw invalid('the request must be empty, or the untilMs of the previous answer in decimal');
}

function viewerOf(caller: Caller): Viewer {
  const { roles, grants } = caller.rights();
  const reads = grants.filter(({ role }) => role === 'reader');
  return {
    name: caller.name,
    roles: [...roles],
    reads: reads.map(({ ledger, codes }) => ({ ledger, codes })),
  };
}

/**
 * Collects the latest signed checkpoint of each audit log. It requests one at a time, so that the
 * audit thread's own work never queues behind hundreds.
 */
async function checkpointsOf(audit: Audit | null): Promise<CheckpointsResponse> {
  const found: CheckpointsResponse[number][] = [];
  for (const { log } of audit?.progress ?? []) {
    const note = await audit!.checkpoint(log);
    if (note !== null) found.push({ log, note });
  }
  return found;
}

/**
 * Memoizes `make`: all callers share one result while it is being computed, and for `keptMs`
 * afterwards.
 */
function cached(keptMs: number, make: () => Promise<string>): () => Promise<string> {
  let text: Promise<string>;
  let untilMs = 0;
  return () => {
    if (performance.now() < untilMs) return text;
    untilMs = Number.POSITIVE_INFINITY;
    text = make().finally(() => {
      untilMs = performance.now() + keptMs;
    });
    return text;
  };
}
