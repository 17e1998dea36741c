import { h } from 'preact';
import { customerOfId } from '../../../proto/bank/ids.ts';
import { Bank, BankStatus } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { accountsNamed, couldBeName, idOrNull, Rivals } from '../books/names.ts';
import { askBank, isRefused } from '../cluster/bank.ts';
import type { Markup } from '../parts/html.ts';
import { shown, useLoaded } from '../parts/loaded.ts';
import type { Institution } from './frame.ts';

interface Props<Value> {
  readonly institution: Institution;
  /** This is a party's number, or a name of one of its accounts. */
  readonly text: string;
  readonly read: (borrower: bigint, signal: AbortSignal) => Promise<Value>;
  readonly show: (borrower: bigint, value: Value) => Markup;
}

/** Finds a borrower, and reads and shows something of theirs. It reads anew for another `key`. */
export function ofBorrower<Value>(key: string, props: Props<Value>): Markup {
  return h(OfBorrower<Value>, { ...props, key });
}

function OfBorrower<Value>({ institution, text, read, show }: Props<Value>): Markup {
  const { session } = institution;
  const { ledger } = institution.info;
  const loaded = useLoaded(async (signal) => {
    const borrower = await find(institution, text, signal);
    return { borrower, value: await read(borrower, signal) };
  });
  return shown(loaded, ({ borrower, value }) => [
    h(Rivals, { session, text, ledger, isShown: (id) => customerOfId(id, ledger) === borrower }),
    show(borrower, value),
  ]);
}

/** Digits are an account number only if no borrower has them as a party's number. */
async function find(
  { session, info: { ledger } }: Institution,
  text: string,
  signal: AbortSignal,
): Promise<bigint> {
  const party = idOrNull(text, 64);
  if (party !== null) {
    if (!couldBeName(text)) return party;
    try {
      await askBank(
        session.consoles,
        Bank.method.getCustomer,
        { ledger, customer: `${party}` },
        signal,
      );
      return party;
    } catch (error) {
      if (!isRefused(error, BankStatus.ACCOUNT_UNKNOWN)) throw error;
    }
  }
  const [named = 0n] = await accountsNamed(session, text, signal, ledger);
  const borrower = customerOfId(named, ledger);
  if (borrower === null) throw new RangeError('No customer has this number or name.');
  return borrower;
}
