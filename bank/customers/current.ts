import { hash } from 'node:crypto';
import { type Account, formatId } from '../../client/index.ts';
import {
  BORROWER_FLAGS,
  BorrowerCode,
  borrowerAccountId,
  siblingId,
  spareAccountId,
} from '../basics/chart.ts';
import { createUnlessTaken } from '../basics/create-accounts.ts';
import { BankError } from '../basics/error.ts';
import type { Institution } from '../institution/institution.ts';
import { assertClaimable, claimName } from '../names/claim.ts';
import { namesOf } from '../names/claims.ts';
import { parseName } from '../names/name.ts';
import { assertOpen, closingOf, isClosed, release } from './closed.ts';

export interface NewCurrentAccount {
  /** The customer's party number. All accounts of a customer have it, and so lie in one unit. */
  readonly party: bigint;
  /** An IBAN or account number, as people write it. */
  readonly name?: string | undefined;
  /** Opens the account again if `closeAccount` has closed it. Without this, a closed account is refused. */
  readonly reopen?: boolean | undefined;
}

export interface OpenedAccount {
  readonly accountId: bigint;
  /** The name as it is stored, or null if none was given. */
  readonly name: string | null;
  /** False if the account and its name were there before. */
  readonly isNew: boolean;
}

/** Higher parties belong to the ledger itself. */
const PARTY_MAX = 2n ** 64n - 3n;

/**
 * Opens the customer's current account, which loans and deposits pay into and collect from, and gives it
 * its name. A repeated call changes nothing, and completes a call that broke off.
 */
export async function openAccount(
  institution: Institution,
  { party, name: typed, reopen }: NewCurrentAccount,
): Promise<OpenedAccount> {
  assertParty('customer', party);
  const { client, ledger } = institution;
  const name = typed === undefined ? null : parseName('name', typed);
  const known = await findCurrent(institution, party);
  if (!reopen) assertOpen('customer', known);
  if (name !== null) {
    const names = known === undefined ? [] : await namesOf(client, known.id);
    if (names.some((one) => one.name !== null) && !names.some((one) => one.name === name))
      throw new BankError(
        'account_differs',
        `name: the current account of customer ${formatId(party)} has another one; a customer has one such account, to which 'evenkeel account claim' gives further names`,
      );
    await assertClaimable(
      client,
      typed!,
      ledger.number,
      known?.id ?? currentIdsOf(institution, party)[0],
    );
  }
  const accountId = known?.id ?? (await createCurrent(institution, party));
  const closing = known && isClosed(known) ? await closingOf(institution, known) : null;
  const isReopened = closing !== null && (await release(institution, closing));
  const claim = name === null ? null : await claimName(client, { name: typed!, accountId });
  return { accountId, name, isNew: known === undefined || isReopened || claim?.isNew === true };
}

/** Gives the usual id of a borrower's principal, and the spare one. One borrower's tells no other's. */
export function principalIdsOf({ ledger, secret }: Institution, party: bigint): [bigint, bigint] {
  const usual = borrowerAccountId(ledger.number, party, BorrowerCode.principal);
  const key = hash(
    'sha256',
    `${secret}/the accounts of borrower ${party}`,
    'buffer',
  ).readUInt32BE();
  return [usual, spareAccountId(usual, key)];
}

/** Gives the usual id of a customer's current account, and the spare one. */
export function currentIdsOf(institution: Institution, party: bigint): [bigint, bigint] {
  const [usual, spare] = principalIdsOf(institution, party);
  return [siblingId(usual, BorrowerCode.current), siblingId(spare, BorrowerCode.current)];
}

export async function findCurrent(
  institution: Institution,
  party: bigint,
): Promise<Account | undefined> {
  const { client, ledger } = institution;
  const accounts = await client.lookupAccounts(currentIdsOf(institution, party));
  return accounts.find((one) => one.ledger === ledger.number && one.code === BorrowerCode.current);
}

export async function loadCurrent(institution: Institution, party: bigint): Promise<Account> {
  const current = await findCurrent(institution, party);
  if (current !== undefined) return current;
  throw new BankError(
    'account_unknown',
    `customer: ${formatId(party)} has no current account with ${institution.ledger.currency}; 'evenkeel account open' makes one`,
  );
}

/** Gives the id of the account, which is the spare one if a writer of another ledger has taken the usual. */
export async function createCurrent(institution: Institution, party: bigint): Promise<bigint> {
  const { client, ledger } = institution;
  for (const [i, id] of currentIdsOf(institution, party).entries()) {
    const account = {
      id,
      ledger: ledger.number,
      code: BorrowerCode.current,
      flags: BORROWER_FLAGS.current,
    };
    if (await createUnlessTaken(client, 'the current account', [account], { isSpare: i > 0 }))
      return id;
  }
  return idsTaken(party);
}

export function idsTaken(party: bigint): never {
  throw new BankError(
    'ids_taken',
    `borrower: the ids of the accounts of ${formatId(party)} are taken; use another party`,
  );
}

export function assertParty(field: string, party: bigint): void {
  if (party < 1n || party > PARTY_MAX)
    throw new BankError('bad_input', `${field}: must be a party, 1 to 2^64-3`);
}
