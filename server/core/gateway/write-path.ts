/**
 * The path of a write through the gateway, once admission control has let it in:
 * 1. Track it as load, and hold it until the cluster's units are known (request-tracker.ts).
 * 2. Salt and hash its transfers' remittance information (`beginWrite`).
 * 3. Check that its ledgers exist (`beginWrite`).
 * 4. Choose how it travels (`dispatch`): as an `EventRequest`, or as a `CoalescedRequest`.
 * 5. Route its events, and send each unit's leader its share (event-request.ts).
 * 6. Collect the results, and repeat step 5 for the events that no unit could decide yet.
 * 7. Read what the results are missing, release the load, and answer the client.
 */

import { invariant } from '../../../consensus/invariant.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import type { EarlyResults, RequestHandle } from './api.ts';
import { CoalescedRequest } from './coalesced-request.ts';
import { debitUnitIfMixed } from './coalescing.ts';
import type { GatewayContext } from './context.ts';
import { EventRequest } from './event-request.ts';
import { type LedgerCheck, unknownLedger } from './ledger-check.ts';
import { hasNotes, saltNotes } from './noted-records.ts';
import type { TrackedRequest } from './request-tracker.ts';
import type { CreateKind } from './routing.ts';

/** A client's request to create accounts or transfers. */
export interface ClientWrite {
  readonly kind: CreateKind;
  /**
   * The packed accounts or transfers, followed by the transfers' remittance information, if any.
   */
  readonly records: Uint32Array;
  readonly count: number;
  /** Whether each result is to include the balances of the transfer's accounts. */
  readonly balances: boolean;
  /**
   * Receives the results of transfers that end before the rest. Set only if the request combines
   * independent single transfers.
   */
  readonly progress?: EarlyResults | undefined;
}

/** The gateway's services that a write needs before it is sent to the units. */
export interface WriteContext extends GatewayContext {
  readonly ledgerCheck: LedgerCheck;
  /**
   * Returns unpredictable u32 words, which salt the hashes of transfers' remittance information.
   */
  readonly randomWords: (count: number) => Uint32Array;
}

/**
 * Salts and hashes a write's remittance information, checks that its ledgers exist, and then sends
 * it to the units.
 */
export function beginWrite(
  context: WriteContext,
  write: ClientWrite,
  tracked: TrackedRequest<Uint32Array>,
): RequestHandle {
  const { kind, records, count } = write;
  if (kind === 'transfers' && hasNotes(records, count))
    saltNotes(records, count, context.randomWords);
  return context.ledgerCheck.beginIfKnown(
    (knows) => unknownLedger(kind, records, count, knows),
    () => dispatch(context, write, tracked),
    (error) => tracked.finish(error, NO_WORDS),
  );
}

/**
 * Starts sending a write to the units. Independent transfers that were combined into one request
 * and credit several units need their results one by one, and get a `CoalescedRequest`. Every other
 * write gets an `EventRequest`.
 */
function dispatch(
  context: GatewayContext,
  { kind, records, count, balances, progress }: ClientWrite,
  tracked: TrackedRequest<Uint32Array>,
): RequestHandle {
  const unit = progress && debitUnitIfMixed(context, records, count);
  if (progress === undefined || unit === undefined) {
    const request = new EventRequest(context, kind, records, count, balances, tracked.finish);
    return request.start(progress !== undefined);
  }
  invariant(kind === 'transfers', 'a coalesced request has accounts');
  invariant(!balances, 'a coalesced request with balances has several routes');
  const report: EarlyResults = (ended, results) => {
    tracked.releaseEarly(ended, results);
    progress(ended, results);
  };
  return new CoalescedRequest(context, records, count, report, tracked.finish).start(unit);
}
