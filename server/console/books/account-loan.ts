import { h } from 'preact';
import { BorrowerCode, OverdraftCode } from '../../../proto/bank/codes.ts';
import { isDepositId } from '../../../proto/bank/ids.ts';
import { type Account, Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { readsAllCodes } from '../cluster/bank.ts';
import type { Markup } from '../parts/html.ts';
import { useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { decodeU128, u128Bytes } from '../text/u128.ts';
import { borrowerLink, borrowerOf, loanLink, loanNumberOf, principalIdOf } from './borrower-ids.ts';

interface Props {
  readonly session: Session;
  readonly account: Account;
  readonly borrower: bigint;
}

/** Returns label-value rows that link an account to its customer and its loan, if it has them. */
export function loanFacts(session: Session, account: Account): [string, Markup][] {
  const borrower = borrowerOf(account);
  if (borrower === null) return [];
  // Without access to all codes the principal account may be hidden, which would be misread as loan
  // 0.
  const hasLoan =
    account.code !== BorrowerCode.current &&
    account.code !== OverdraftCode.overdraftInterest &&
    !isDepositId(decodeU128(account.id)) &&
    readsAllCodes(session.viewer, account.ledger);
  return [
    ['Customer', borrowerLink(account.ledger, borrower)],
    ['Loan', hasLoan ? h(LoanOf, { session, account, borrower }) : null],
  ];
}

function LoanOf({ session, account, borrower }: Props): Markup {
  const { value, error } = useLoaded(async (signal) => {
    const ids = [u128Bytes(principalIdOf(account))];
    const { accounts } = await session.consoles.call(Ledger.method.lookupAccounts, { ids }, signal);
    const principal = accounts.find(({ ledger }) => ledger === account.ledger);
    return principal === undefined ? 0 : loanNumberOf(principal);
  });
  if (error !== null) return `could not be read: ${error.message}`;
  return value === undefined ? '…' : loanLink(account.ledger, borrower, value);
}
