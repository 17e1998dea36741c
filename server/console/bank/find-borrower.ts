import { h } from 'preact';
import { customerOfId } from '../../../proto/bank/ids.ts';
import { AmbiguityWarning, accountsNamed, couldBeName, idOrNull } from '../books/names.ts';
import { findCustomer } from '../cluster/bank.ts';
import type { Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import type { InstitutionContext } from './institution-context.ts';

interface Props<Value> {
  readonly institution: InstitutionContext;
  /** The customer's party number, or the IBAN or number of one of their accounts, as typed. */
  readonly text: string;
  readonly read: (borrower: bigint, signal: AbortSignal) => Promise<Value>;
  readonly show: (borrower: bigint, value: Value) => Markup;
}

/**
 * Resolves `props.text` to a customer, loads data about them with `read`, and renders it with
 * `show`. It loads again when `key` changes.
 */
export function withBorrower<Value>(key: string, props: Props<Value>): Markup {
  return h(BorrowerLoader<Value>, { ...props, key });
}

function BorrowerLoader<Value>({ institution, text, read, show }: Props<Value>): Markup {
  const { session } = institution;
  const { ledger } = institution.info;
  const loaded = useLoaded(async (signal) => {
    const borrower = await findBorrower(institution, text, signal);
    return { borrower, value: await read(borrower, signal) };
  });
  return showLoaded(loaded, ({ borrower, value }) => [
    h(AmbiguityWarning, {
      session,
      text,
      ledger,
      isShown: (id) => customerOfId(id, ledger) === borrower,
    }),
    show(borrower, value),
  ]);
}

/**
 * Resolves a typed party number, IBAN or account number to the customer's party number. Digits
 * count as an account number only if no customer has them as a party number. Throws RangeError if
 * nothing matches.
 */
async function findBorrower(
  { session, info: { ledger } }: InstitutionContext,
  text: string,
  signal: AbortSignal,
): Promise<bigint> {
  const party = idOrNull(text, 64);
  if (party !== null) {
    if (!couldBeName(text)) return party;
    if ((await findCustomer(session.consoles, ledger, party, signal)) !== null) return party;
  }
  const [named = 0n] = await accountsNamed(session, text, signal, ledger);
  const borrower = customerOfId(named, ledger);
  if (borrower === null) throw new RangeError('No customer has this number or name.');
  return borrower;
}
