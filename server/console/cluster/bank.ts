import type { DescMessage, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { Bank, BankStatus, type GetCustomerResponse } from '../../../proto/evenkeel/v1/bank_pb.ts';
import type { Viewer } from '../wire/metrics.ts';
import { ApiError, type ApiMethod, type ConsoleClient } from './console-client.ts';

/**
 * The `Bank` service refused a call or its arguments. It is a RangeError, so that the page offers
 * no retry.
 */
export class BankRefusal extends RangeError {
  readonly status: BankStatus;

  constructor(status: BankStatus, message: string) {
    super(message);
    this.status = status;
  }
}

/**
 * Calls the `Bank` service. Throws BankRefusal for an invalid argument, or if the response's status
 * is not OK.
 */
export async function callBank<Input extends DescMessage, Output extends DescMessage>(
  consoles: ConsoleClient,
  method: ApiMethod<Input, Output>,
  request: MessageInitShape<Input>,
  signal: AbortSignal,
): Promise<MessageShape<Output>> {
  const response = await consoles.call(method, request, signal).catch((error: unknown) => {
    const isBadInput = error instanceof ApiError && error.code === 'invalid_argument';
    throw isBadInput ? new BankRefusal(BankStatus.UNSPECIFIED, error.message) : error;
  });
  const { status, message } = response as unknown as { status: BankStatus; message: string };
  if (status !== BankStatus.OK) throw new BankRefusal(status, message);
  return response;
}

/** Reads the customer with this party number, or returns null if the institution has none. */
export async function findCustomer(
  consoles: ConsoleClient,
  ledger: number,
  party: bigint,
  signal: AbortSignal,
): Promise<GetCustomerResponse | null> {
  const request = { ledger, customer: `${party}` };
  try {
    return await callBank(consoles, Bank.method.getCustomer, request, signal);
  } catch (error) {
    if (isRefused(error, BankStatus.ACCOUNT_UNKNOWN)) return null;
    throw error;
  }
}

export function isRefused(error: unknown, status: BankStatus): boolean {
  return error instanceof BankRefusal && error.status === status;
}

/**
 * Whether the viewer may read every account code of a ledger. Views check this before optional
 * lookups, such as names, to keep refusals out of the access log.
 */
export function readsAllCodes({ reads }: Viewer, ledger: number): boolean {
  return reads.some((one) => (one.ledger === 0 || one.ledger === ledger) && one.codes.length === 0);
}
