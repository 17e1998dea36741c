import { hash } from 'node:crypto';
import { PARTY_MAX } from '../../client/id.ts';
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
import { assertOpen, closingOf, isClosed, voidClosing } from './closed.ts';

export interface NewCurrentAccount {
  /**
   * The customer's number. It is the high 64 bits of all the customer's account ids, which places
   * them in one unit.
   */
  readonly party: bigint;
  /**
   * An IBAN or account number to register for the account. Case, spaces and hyphens are ignored.
   */
  readonly name?: string | undefined;
  /**
   * Whether to reopen an account that `closeAccount` has closed. Otherwise a closed account causes
   * `account_closed`.
   */
  readonly reopen?: boolean | undefined;
}

export interface OpenedAccount {
  readonly accountId: bigint;
  /** The normalized IBAN or account number, or null if none was given. */
  readonly name: string | null;
  /** False if the call changed nothing, because the account was already open with that name. */
  readonly isNew: boolean;
}

/**
 * Opens the customer's current account, which loans and deposits pay into and collect from, and
 * registers its IBAN or account number. Idempotent: a retry completes an interrupted call.
 */
export async function openAccount(
  institution: Institution,
  { party, name: typed, reopen }: NewCurrentAccount,
): Promise<OpenedAccount> {
  assertParty('customer', party);
  const { client, ledger } = institution;
  const name = typed === undefined ? null : parseName('name', typed);
  const existing = await findCurrent(institution, party);
  if (!reopen) assertOpen('customer', existing);
  if (name !== null) {
    const names = existing === undefined ? [] : await namesOf(client, existing.id);
    if (names.some((one) => one.name !== null) && !names.some((one) => one.name === name))
      throw new BankError(
        'account_differs',
        `name: the current account of customer ${formatId(party)} has another IBAN or account number; a customer has only one current account, and 'evenkeel account claim' adds further names to it`,
      );
    await assertClaimable(
      client,
      typed!,
      ledger.number,
      existing?.id ?? currentIdsOf(institution, party)[0],
    );
  }
  const accountId = existing?.id ?? (await createCurrent(institution, party));
  const closing = existing && isClosed(existing) ? await closingOf(institution, existing) : null;
  const isReopened = closing !== null && (await voidClosing(institution, closing));
  const claim = name === null ? null : await claimName(client, { name: typed!, accountId });
  return { accountId, name, isNew: existing === undefined || isReopened || claim?.isNew === true };
}

/**
 * Returns the 2 possible ids of a borrower's principal account: the usual one, and a fallback for
 * when another ledger has taken it (all ledgers share one id space). The fallback is a salted hash,
 * so other ledgers' writers can't predict it.
 */
export function principalIdsOf({ ledger, secret }: Institution, party: bigint): [bigint, bigint] {
  const usual = borrowerAccountId(ledger.number, party, BorrowerCode.principal);
  const key = hash(
    'sha256',
    `${secret}/the accounts of borrower ${party}`,
    'buffer',
  ).readUInt32BE();
  return [usual, spareAccountId(usual, key)];
}

/**
 * Returns the 2 possible ids of a customer's current account: the usual one, and a fallback for
 * when another ledger has taken it (all ledgers share one id space).
 */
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

/**
 * Creates a customer's current account unless it exists, and returns its id: the fallback id if a
 * writer of another ledger has taken the usual one.
 */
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
    throw new BankError('bad_input', `${field}: must be a party number, 1 to 2^64-3`);
}
