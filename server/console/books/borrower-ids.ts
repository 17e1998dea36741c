import { BorrowerCode } from '../../../proto/bank/codes.ts';
import { customerOfId, endOf, isDepositId, siblingId } from '../../../proto/bank/ids.ts';
import type { Account } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import { idText, numberOf } from '../text/u128.ts';

/**
 * Returns the party number of the customer who holds this account of the bank, or null if there is
 * none. The guard account, a principal account without a product that exists only to stop earlier
 * releases' end-of-day job, belongs to no customer.
 */
export function borrowerOf({ id, ledger, code, userData32, userData64 }: Account): bigint | null {
  const isGuard = code === BorrowerCode.principal && userData32 === 0 && userData64 >> 32n === 0n;
  const hasCode = endOf(numberOf(id)) === code || isDepositId(numberOf(id));
  return hasCode && !isGuard ? customerOfId(numberOf(id), ledger) : null;
}

/**
 * Returns the id of the principal account of the loan that an account belongs to. A loan's account
 * ids differ only in their code, except for the memo accounts of loan 0.
 */
export function principalIdOf({ id }: Account): bigint {
  return siblingId(numberOf(id), BorrowerCode.principal);
}

/**
 * Extracts the loan's number from its principal account, whose user data stores the contract.
 * `bank/loans/contract.ts` defines the layout.
 */
export function loanNumberOf(principal: Account): number {
  return Number(BigInt.asUintN(10, numberOf(principal.userData128) >> 41n));
}

export function borrowerLink(ledger: number, borrower: bigint): Markup {
  return html`<a class="id" href="#/borrower/${ledger}/${idText(borrower)}">${idText(borrower)}</a>`;
}

export function loanPath(ledger: number, borrower: bigint, number: number): string {
  return `#/loan/${ledger}/${idText(borrower)}/${number}`;
}

export function loanLink(ledger: number, borrower: bigint, number: number): Markup {
  return html`<a href=${loanPath(ledger, borrower, number)}>${`No. ${number}`}</a>`;
}
