// This repeats what the page needs of bank/basics/chart.ts and bank/loans/contract.ts.

import type { Account } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { isDepositId } from '../../../proto/statement.ts';
import { html, type Markup } from '../parts/html.ts';
import { idText, numberOf } from '../text/u128.ts';

/** Every borrower has one account with this code, which all their loans share. */
export const CURRENT_CODE = 2010;
/** Every loan has one account with this code, whose user data is the contract. */
export const PRINCIPAL_CODE = 1110;
/** An id of the bank is `party << 64 | ledger << 32 | MARK << 16 | code`. */
const MARK = 0xba4bn;
/** An id with this mark has a key in place of the ledger. */
const SPARE_MARK = 0xba4cn;
/** The institution's own accounts are spread, and so have a greater party than this. */
const PARTY_MAX = 2n ** 64n - 3n;

/** Gives the borrower for whom a ledger's institution makes this id, or null for any other id. */
export function borrowerOfId(id: bigint, ledger: number): bigint | null {
  const [party, mark] = [id >> 64n, BigInt.asUintN(16, id >> 16n)];
  const isUsual = mark === MARK && BigInt.asUintN(32, id >> 32n) === BigInt(ledger);
  return (isUsual || mark === SPARE_MARK) && party > 0n && party <= PARTY_MAX ? party : null;
}

/** The account that stops runners of earlier releases is a principal without a product, and nobody's. */
export function borrowerOf({ id, ledger, code, userData32, userData64 }: Account): bigint | null {
  const isGuard = code === PRINCIPAL_CODE && userData32 === 0 && userData64 >> 32n === 0n;
  const hasCode = BigInt.asUintN(16, numberOf(id)) === BigInt(code) || isDepositId(numberOf(id));
  return hasCode && !isGuard ? borrowerOfId(numberOf(id), ledger) : null;
}

export function usualCurrentId(ledger: number, party: bigint): bigint {
  return (party << 64n) | (BigInt(ledger) << 32n) | (MARK << 16n) | BigInt(CURRENT_CODE);
}

/** A loan's accounts differ only in their codes, except for the memo accounts of loan 0. */
export function principalIdOf({ id }: Account): bigint {
  return ((numberOf(id) >> 16n) << 16n) | BigInt(PRINCIPAL_CODE);
}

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
