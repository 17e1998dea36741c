import { expect } from 'vitest';
import {
  type Account,
  AccountFlag,
  accountId,
  type EvenkeelClient,
  id,
  type NewTransfer,
  spreadAccountId,
} from '../../../client/index.ts';

export const EUR = 978;
export const { debitsMustNotExceedCredits: NO_OVERDRAFT, creditsMustNotExceedDebits: NO_CREDIT } =
  AccountFlag;

export interface Opening {
  readonly unit: number;
  readonly flags?: number;
  readonly ledger?: number;
  /** Credits less debits. */
  readonly balance?: bigint;
}

export function payment(from: bigint, to: bigint, amount: bigint, flags = 0): NewTransfer {
  const accounts = { debitAccountId: from, creditAccountId: to };
  return { id: id(), ...accounts, amount, ledger: EUR, code: 1, flags };
}

/** Draws the id of an account that would live in this unit. */
export async function idIn(client: EvenkeelClient, unit: number): Promise<bigint> {
  return accountId(await client.partyIn(unit));
}

/**
 * Opens accounts in the given units. Their money comes from a spread account, so nothing crosses.
 */
export async function openPlaced<Name extends string>(
  client: EvenkeelClient,
  openings: Readonly<Record<Name, Opening>>,
): Promise<Record<Name, bigint>> {
  const ids: Record<string, bigint> = {};
  const accounts = [];
  const deposits = [];
  for (const [name, opening] of Object.entries<Opening>(openings)) {
    const { unit, flags = 0, ledger = EUR, balance = 0n } = opening;
    const [account, bank] = [await idIn(client, unit), spreadAccountId(BigInt(ledger))];
    ids[name] = account;
    accounts.push({ id: account, ledger, code: 1, flags });
    if (balance > 0n) deposits.push({ ...payment(bank, account, balance), ledger });
    if (balance < 0n) deposits.push({ ...payment(account, bank, -balance), ledger });
  }
  expectAllOk(await client.createAccounts(accounts));
  if (deposits.length > 0) expectAllOk(await client.createTransfers(deposits));
  return ids;
}

/** Opens the account from which `openPlaced` takes the money of a ledger. */
export async function openBank(client: EvenkeelClient, ledger = EUR): Promise<void> {
  const bank = { id: spreadAccountId(BigInt(ledger)), ledger, code: 2, flags: AccountFlag.spread };
  expectAllOk(await client.createAccounts([bank]));
}

export function expectAllOk(results: readonly { readonly ok: boolean }[]): void {
  expect(results.filter(({ ok }) => !ok)).toEqual([]);
}

export function balanceOf({ creditsPosted, debitsPosted }: Account): bigint {
  return creditsPosted - debitsPosted;
}

export async function balancesOf(client: EvenkeelClient, ids: bigint[]): Promise<bigint[]> {
  return (await client.lookupAccounts(ids)).map(balanceOf);
}
