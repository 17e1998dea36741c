import { BorrowerCode } from '../../../proto/bank/codes.ts';
import { customerOfId, endOf, isDepositId, siblingId } from '../../../proto/bank/ids.ts';
import type { Account } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import { idText, numberOf } from '../text/u128.ts';

/** The account that stops runners of earlier releases is a principal without a product, and nobody's. */
export function borrowerOf({ id, ledger, code, userData32, userData64 }: Account): bigint | null {
  const isGuard = code === BorrowerCode.principal && userData32 === 0 && userData64 >> 32n === 0n;
  const hasCode = endOf(numberOf(id)) === code || isDepositId(numberOf(id));
  return hasCode && !isGuard ? customerOfId(numberOf(id), ledger) : null;
}

/** A loan's accounts differ only in their codes, except for the memo accounts of loan 0. */
export function principalIdOf({ id }: Account): bigint {
  return siblingId(numberOf(id), BorrowerCode.principal);
}

/** The principal's user data is the contract, as bank/loans/contract.ts lays it out. */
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
