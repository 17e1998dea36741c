import { id, type NewTransfer } from '../../client/index.ts';

export const LEDGER = 7_001;
const PAYMENT = 100;

export interface Order {
  readonly what: string;
  /** The id of its first transfer, unless the bank makes that up. */
  readonly id?: bigint;
  /** A block of this customer may refuse it. */
  readonly payer?: bigint;
  /** By the model it must get this status, and book nothing. */
  readonly refusal?: string;
  /** Whether it needs this release's cluster version, and is refused before the upgrade has ended. */
  readonly needsUpgrade?: boolean;
  readonly text?: string | undefined;
  /** Gives the status. */
  readonly send: () => Promise<string>;
  /** Tells the model. */
  readonly book: () => void;
}

export function payment(
  debitAccountId: bigint,
  creditAccountId: bigint,
  amount: bigint,
): NewTransfer {
  return { id: id(), debitAccountId, creditAccountId, amount, ledger: LEDGER, code: PAYMENT };
}

export function bankOrder(
  what: string,
  id: bigint | undefined,
  send: () => Promise<{ readonly isNew: boolean }>,
  book: () => void,
): Order {
  return {
    what: id ? `${what}, ${id}` : what,
    ...(id && { id }),
    send: () => send().then(({ isNew }) => (isNew ? 'created' : 'exists')),
    book,
  };
}
