import { BorrowerCode } from '../../../proto/bank/codes.ts';
import { customerOfId, idSuffix, isDepositId, siblingId } from '../../../proto/bank/ids.ts';
import type { Account } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import { decodeU128, idText } from '../text/u128.ts';

/**
 * Returns the number of the customer who holds this account, or null if it is not a customer's
 * account. That includes a dummy account that looks like a loan's principal account but has no
 * product. It exists only to stop the end-of-day job of earlier releases.
 */
export function borrowerOf({ id, ledger, code, userData32, userData64 }: Account): bigint | null {
  const isGuard = code === BorrowerCode.principal && userData32 === 0 && userData64 >> 32n === 0n;
  const hasCode = idSuffix(decodeU128(id)) === code || isDepositId(decodeU128(id));
  return hasCode && !isGuard ? customerOfId(decodeU128(id), ledger) : null;
}

/**
 * A loan consists of several accounts. Given one, returns the id of the loan's principal account,
 * by replacing the account code within the id. That doesn't hold for the memo accounts of a
 * customer's loan number 0.
 */
export function principalIdOf({ id }: Account): bigint {
  return siblingId(decodeU128(id), BorrowerCode.principal);
}

/**
 * Extracts the loan's number from its principal account, whose user data stores the contract.
 * `bank/loans/contract.ts` defines the layout.
 */
export function loanNumberOf(principal: Account): number {
  return Number(BigInt.asUintN(10, decodeU128(principal.userData128) >> 41n));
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
