// Runs one call of the Bank service in the worker thread: decodes the request, calls its handler
// and encodes the response. services/bank.ts is the other end, which authorizes callers and
// executes the job's ledger calls.

import { AsyncLocalStorage } from 'node:async_hooks';
import type { DescMessage } from '@bufbuild/protobuf';
import { BankError, BusyError } from '../../../bank/index.ts';
import { ClientError, finalError } from '../../../client/error.ts';
import { RelayedClient } from '../../../client/relayed.ts';
import { Bank, BankStatus } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { decodeRequest, encodeMessage } from '../../core/codec/messages.ts';
import { invalid } from '../../core/codec/reader.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { AskMain } from '../jobs/serve.ts';
import { CUSTOMER_CALLS } from './customers.ts';
import { DAY_CALLS } from './days.ts';
import { type BankHandler, type BankHandlers, noteIn } from './fields.ts';
import { IMPORT_CALLS } from './imports.ts';
import { Institutions } from './institutions.ts';
import { LOAN_READS } from './loan-reads.ts';
import { LOAN_CALLS } from './loans.ts';
import type { BankJob, BankResult, LedgerAnswer, LedgerCall } from './messages.ts';
import { NAME_CALLS } from './names.ts';
import { SERVICING_CALLS } from './servicing.ts';

interface RunningJob {
  readonly ask: AskMain<LedgerCall, LedgerAnswer>;
  /**
   * Maps each error of this job's ledger calls to an id. If the job fails with such an error it
   * returns the id, by which the main thread finds the original gRPC status for the client.
   */
  readonly failures: Map<unknown, number>;
}

/**
 * Maximum number of field values in a request. An import of 512 loans with all their fields has
 * about half as many.
 */
const VALUES_MAX = 512 * 48;

const CALLS: BankHandlers = {
  ...CUSTOMER_CALLS,
  ...LOAN_CALLS,
  ...LOAN_READS,
  ...SERVICING_CALLS,
  ...IMPORT_CALLS,
  ...DAY_CALLS,
  ...NAME_CALLS,
};

/**
 * The job on whose behalf the current code runs. All jobs share the cached institutions and their
 * client, so this attributes each ledger call to the right caller.
 */
const running = new AsyncLocalStorage<RunningJob>();
const institutions = new Institutions(new RelayedClient(relay));

export async function runBankJob(job: BankJob, ask: RunningJob['ask']): Promise<BankResult> {
  const { localName, input, output } = Bank.methods.find(({ name }) => name === job.method)!;
  const answer = CALLS[localName as keyof BankHandlers] as BankHandler<never>;
  const failures: RunningJob['failures'] = new Map();
  const context = {
    institutions,
    ledgers: job.ledgers,
    institution: () => institutions.get(job.ledgers[0]!),
    note: () => noteIn(input, job.request),
  };
  try {
    const request = requestOf(input, job.request) as never;
    const response = await running.run({ ask, failures }, () => answer(request, context));
    return encodeMessage(output, { status: BankStatus.OK, ...response });
  } catch (error) {
    return failures.get(error) ?? encodeMessage(output, refusalOf(error));
  }
}

function requestOf(schema: DescMessage, bytes: Uint8Array): object {
  try {
    const isFile = schema === Bank.method.openInstitution.input;
    return decodeRequest(schema, bytes, isFile ? bytes.length : undefined, VALUES_MAX);
  } catch (error) {
    // The decoder indexes every nested message, as if it were in a list.
    throw invalid((error as Error).message.replace(/^note\[0\]/, 'note'));
  }
}

async function relay(method: string, request: Uint8Array): Promise<Buffer> {
  const { ask, failures } = running.getStore()!;
  // Copy it, because a view would be cloned together with its whole underlying buffer.
  const answer = await ask({ method, request: new Uint8Array(request) });
  if (answer instanceof Uint8Array) return Buffer.from(answer.buffer);
  const error = finalError(answer, 'this server') ?? new ClientError('unavailable', answer.details);
  failures.set(error, answer.number);
  throw error;
}

/**
 * Converts a business refusal (`BankError`) to a response's status and message. Throws for any
 * error that must fail the RPC itself.
 */
function refusalOf(error: unknown): { status: BankStatus; message: string } {
  if (error instanceof BusyError) throw new EvenkeelError('unavailable', error.message);
  if (error instanceof ClientError) {
    if (error.code === 'invalid_argument') throw invalid(error.message);
    // Jobs may share the read of a closed day, and this read failed for another caller.
    throw new EvenkeelError('unavailable', 'a read that this call waited for failed; ask again');
  }
  if (!(error instanceof BankError)) throw error;
  if (error.code === 'bad_input') throw invalid(error.message);
  const statuses: Readonly<Record<string, BankStatus | undefined>> = BankStatus;
  return {
    status: statuses[error.code.toUpperCase()] ?? BankStatus.REFUSED,
    message: error.message,
  };
}
