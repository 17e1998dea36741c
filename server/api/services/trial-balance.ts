import type { MessageInitShape } from '@bufbuild/protobuf';
import type { handleUnaryCall } from '@grpc/grpc-js';
import type { CodeSums, TrialSums } from '../../../ledger/books/trial-balance.ts';
import {
  Cluster,
  type CodeBalanceSchema,
  type GetTrialBalanceResponseSchema,
} from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { holdsWhole, type Rights } from '../../core/access/rights.ts';
import { wireBytes } from '../../core/codec/values.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { TrialBalanceDone } from '../../core/gateway/api.ts';
import { refusal } from '../access/refusals.ts';
import type { ServiceDeps } from './deps.ts';
import { methodHandler } from './method-handler.ts';
import { trialBalancePage, trialBalanceQuery } from './trial-balance-page.ts';

/**
 * Minimum interval between new trial balances for a caller that is neither operator nor auditor.
 * Each one takes a snapshot of all balances and drops the oldest snapshot, which others may be
 * reading.
 */
const NEW_EPOCH_MS = 1_000;

/**
 * Serves Cluster/GetTrialBalance. Operators and auditors see all ledgers; other callers see those
 * in which they may read and write all account codes.
 */
export function trialBalanceHandler({
  gateway,
  onDefect,
}: ServiceDeps): handleUnaryCall<Buffer, Buffer> {
  /**
   * When each caller last took a new trial balance. Bounded, because only names with a grant are
   * added.
   */
  const sealedMs = new Map<string, number>();
  const checkRate = (name: string) => {
    const nowMs = performance.now();
    if (nowMs - (sealedMs.get(name) ?? -NEW_EPOCH_MS) < NEW_EPOCH_MS) {
      const text = `overloaded: ${name} may take one new trial balance a second; try again`;
      throw new EvenkeelError('overloaded', text, { nothingDone: true });
    }
    sealedMs.set(name, nowMs);
  };
  return methodHandler(Cluster.method.getTrialBalance, onDefect, (request, reply, caller) => {
    const { epoch, limit, pageToken, ledger } = request;
    const query = trialBalanceQuery(epoch, limit, pageToken, ledger);
    const rights = caller.rights();
    const seesAll = rights.roles.has('operator') || rights.roles.has('auditor');
    if (!seesAll) {
      const wanted = ledger === 0 ? rights.grants.map((grant) => grant.ledger) : [ledger];
      if (!wanted.some((one) => ownsLedger(rights, one))) throw denied(caller.name, ledger);
      if (query.epoch === 0) checkRate(caller.name);
    }
    const done: TrialBalanceDone = (error, whole) =>
      reply(error, () => {
        const shown = seesAll ? whole! : visibleTo(rights, whole!);
        const { balance, nextPageToken } = trialBalancePage(shown, query);
        return { ...trialBalanceMessage(balance), nextPageToken };
      });
    return gateway.trialBalance(query.epoch, done, ledger);
  });
}

/** Whether the caller may read and write all account codes of the ledger. */
function ownsLedger(rights: Rights, ledger: number): boolean {
  return holdsWhole(rights, 'reader', ledger) && holdsWhole(rights, 'writer', ledger);
}

function visibleTo(rights: Rights, balance: TrialSums): TrialSums {
  return {
    ...balance,
    ledgers: balance.ledgers.filter(({ ledger }) => ownsLedger(rights, ledger)),
    // The real lines may contain amounts of any ledger.
    wrong:
      balance.wrong.length === 0 ? [] : ["an operator's trial balance shows what does not add up"],
  };
}

function denied(name: string, ledger: number): EvenkeelError {
  const which = ledger === 0 ? 'a ledger' : `ledger ${ledger}`;
  return refusal(
    'permission_denied',
    `${name} may not take a trial balance: ask an administrator for the roles reader and writer in all codes of ${which}, or for operator or auditor`,
  );
}

export function trialBalanceMessage({
  epoch,
  cuts,
  ledgers,
  wrong,
}: TrialSums): MessageInitShape<typeof GetTrialBalanceResponseSchema> {
  return {
    epoch,
    cuts: [...cuts],
    wrong: [...wrong],
    ledgers: ledgers.map(({ ledger, codes, settled = [], pairs }) => ({
      ledger,
      codes: codes.map(codeMessage),
      settled: settled.map(codeMessage),
      pairs: pairs.map((one) => ({
        fromUnitId: one.fromUnit,
        toUnitId: one.toUnit,
        crossings: BigInt(one.crossings),
        sentPending: wireBytes(one.sentPending),
        sentPosted: wireBytes(one.sentPosted),
        receivedPending: wireBytes(one.receivedPending),
        receivedPosted: wireBytes(one.receivedPosted),
      })),
    })),
  };
}

function codeMessage(one: CodeSums): MessageInitShape<typeof CodeBalanceSchema> {
  return {
    code: one.code,
    accounts: BigInt(one.accounts),
    debitsPending: wireBytes(one.debitsPending),
    debitsPosted: wireBytes(one.debitsPosted),
    creditsPending: wireBytes(one.creditsPending),
    creditsPosted: wireBytes(one.creditsPosted),
  };
}
