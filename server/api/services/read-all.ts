import {
  type DescMessage,
  type DescMethodUnary,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import { Bank, BankStatus, type InstitutionInfo } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { ALL_LEDGERS } from '../../core/access/grant.ts';
import { encodeMessage } from '../../core/codec/messages.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { Caller } from '../access/caller.ts';
import { headersFor } from './authorizer.ts';
import type { BankDeps } from './bank.ts';
import { RelayedAgent } from './bank-agent.ts';
import { firstResponse } from './first-response.ts';

/**
 * Makes an in-process call to this server as a reader of all ledgers. Rejects with `unavailable` if
 * it fails.
 */
export type ReadAll = <Input extends DescMessage, Output extends DescMessage>(
  method: DescMethodUnary<Input, Output>,
  request: MessageInitShape<Input>,
) => Promise<MessageShape<Output>>;

export type ReadAllDeps = Pick<BankDeps, 'access' | 'handlerOf'>;

/**
 * Returns a reader of all ledgers, with which the server validates a request against books that its
 * caller may not read. Never pass its results on to the caller.
 */
export function readAllFor(
  { access, handlerOf }: ReadAllDeps,
  caller: Caller,
  signal: AbortSignal,
): ReadAll {
  return readAs(new RelayedAgent(access, caller, [ALL_LEDGERS]), handlerOf, signal);
}

/** Returns a function that makes in-process calls to this server's handlers as `reader`. */
export function readAs(
  reader: Caller,
  handlerOf: ReadAllDeps['handlerOf'],
  signal: AbortSignal,
): ReadAll {
  const metadata = headersFor(reader);
  const getDeadline = () => Number.POSITIVE_INFINITY;
  return async (method, message) => {
    signal.throwIfAborted();
    const parts = { request: encodeMessage(method.input, message), metadata, getDeadline };
    const outcome = await firstResponse(handlerOf(method), parts, signal);
    if (Buffer.isBuffer(outcome)) return fromBinary(method.output, outcome);
    throw new EvenkeelError('unavailable', `the books can't be read: ${outcome.details}`);
  };
}

export async function readInstitutions(
  read: ReadAll,
): Promise<{ institutions: InstitutionInfo[]; unreadableLedgers: number[] }> {
  const institutions: InstitutionInfo[] = [];
  const unreadableLedgers: number[] = [];
  let pageToken = '';
  do {
    const page = await read(Bank.method.listInstitutions, { pageToken });
    if (page.status !== BankStatus.OK) throw new EvenkeelError('unavailable', page.message);
    institutions.push(...page.institutions);
    unreadableLedgers.push(...page.unreadableLedgers);
    pageToken = page.nextPageToken;
  } while (pageToken !== '');
  return { institutions, unreadableLedgers };
}
