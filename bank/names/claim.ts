import { randomInt } from 'node:crypto';
import { AccountFlag, type EvenkeelClient, formatId } from '../../client/index.ts';
import {
  BorrowerCode,
  borrowerAccountId,
  hasOwnId,
  NameCode,
  ownAccountId,
  siblingId,
  spareAccountId,
  TransferCode,
} from '../basics/chart.ts';
import { ClusterClock } from '../basics/clock.ts';
import { createUnlessTaken } from '../basics/create-accounts.ts';
import { BankError, refused } from '../basics/error.ts';
import { claimId, claimsInForce, type NamedAccount, nameKey } from './claims.ts';
import { assertNoMistypedIban } from './mistyped.ts';
import { parseName } from './name.ts';

/** A request to register a name (IBAN or account number) for an account. */
export interface Claim {
  /** The IBAN or account number. Case, spaces and hyphens are ignored. */
  readonly name: string;
  readonly accountId: bigint;
  /** If given, an account of any other ledger is treated as unknown. */
  readonly ledger?: number | undefined;
}

/**
 * Permanently registers a name (IBAN or account number) for an account. Names are unique within a
 * ledger. `isNew` is false if the account already had it. Rejects with `bad_input`,
 * `account_unknown` or `name_taken`.
 */
export async function claimName(
  client: EvenkeelClient,
  { accountId, ...claim }: Claim,
): Promise<NamedAccount & { readonly isNew: boolean }> {
  const name = parseName('name', claim.name);
  const [account] = await client.lookupAccounts([accountId]);
  if (account === undefined || account.ledger !== (claim.ledger ?? account.ledger))
    throw new BankError(
      'account_unknown',
      `account: there is no account ${formatId(accountId)}${claim.ledger === undefined ? '' : ` in ledger ${claim.ledger}`}; check the id, or create the account first`,
    );
  const { ledger } = account;
  const key = nameKey(name);
  const holder = async () => (await claimsInForce(client, key, ledger))[0];
  let held = await holder();
  let isNew = false;
  if (held === undefined) {
    assertNoMistypedIban('name', claim.name, name);
    await assertNoId(client, name, ledger, accountId);
    const names = await namesAccount(client, ledger);
    const transfer = {
      ...key,
      debitAccountId: names,
      creditAccountId: siblingId(names, NameCode.namesContra),
      amount: 0n,
      ledger,
      code: TransferCode.name,
      userData128: accountId,
      note: { text: name },
    };
    const clock = ClusterClock.of(client);
    await clock.read();
    // If an unrelated transfer has the derived id, fall back to a random one.
    for (const transferId of [claimId(ledger, key), clock.newId()]) {
      const result = await client.transfer({ ...transfer, id: transferId });
      held = await holder();
      isNew = result.status === 'created' && held?.id === transferId;
      if (held !== undefined) break;
      if (!/^(exists|id_already_failed)/.test(result.status)) throw refused('the name', [result]);
    }
  }
  if (held?.userData128 === accountId) return { name, ledger, accountId, isNew };
  if (held === undefined)
    throw new BankError('ids_taken', 'the ids for the name are taken; ask again');
  throw taken(held.userData128, ledger);
}

/**
 * Throws if `claimName` would refuse this IBAN or account number, for an account that need not
 * exist yet. Books nothing.
 */
export async function assertClaimable(
  client: EvenkeelClient,
  typed: string,
  ledger: number,
  accountId: bigint,
): Promise<void> {
  const name = parseName('name', typed);
  const [held] = await claimsInForce(client, nameKey(name), ledger);
  if (held?.userData128 === accountId) return;
  if (held !== undefined) throw taken(held.userData128, ledger);
  assertNoMistypedIban('name', typed, name);
  await assertNoId(client, name, ledger, accountId);
}

function taken(holder: bigint, ledger: number): BankError {
  return new BankError(
    'name_taken',
    `name: account ${formatId(holder)} of ledger ${ledger} already has this name, and a name never moves to another account; choose another name`,
  );
}

/**
 * Throws `name_taken` if an all-digit account number that is being registered equals another
 * account's id or a borrower's number in this ledger. Commands accept all 3 as digits, so it would
 * shadow them.
 */
async function assertNoId(
  client: EvenkeelClient,
  name: string,
  ledger: number,
  accountId: bigint,
): Promise<void> {
  if (!/^\d+$/.test(name)) return;
  const number = BigInt(name);
  const borrower =
    number < 2n ** 64n ? [borrowerAccountId(ledger, number, BorrowerCode.current)] : [];
  const found = await client.lookupAccounts([number, ...borrower]);
  const other = found.find((one) => one.ledger === ledger && one.id !== accountId);
  if (other === undefined) return;
  throw new BankError(
    'name_taken',
    `name: in ledger ${ledger} these digits are the id of ${other.id === number ? 'another account' : 'a borrower'}; take another name, or put letters in front`,
  );
}

/**
 * Returns the account that is debited by the zero-amount transfers that register a ledger's IBANs
 * and account numbers, and creates it on first use. If another account has its usual id, a random
 * one is used. A race may create several, which is harmless because their transfers are all booked
 * in one unit.
 */
async function namesAccount(client: EvenkeelClient, ledger: number): Promise<bigint> {
  const usual = ownAccountId(ledger, NameCode.names);
  const create = (names: bigint) =>
    createUnlessTaken(
      client,
      'the accounts for names',
      Object.values(NameCode).map((code) => ({
        id: siblingId(names, code),
        ledger,
        code,
        flags: AccountFlag.spread,
      })),
      { isSpare: names !== usual },
    );
  if (await create(usual)) return usual;
  for await (const account of client.queryAccounts({ ledger, code: NameCode.names }))
    if (account.id !== usual && hasOwnId(account.id, ledger, NameCode.names)) return account.id;
  const spare = spareAccountId(usual, randomInt(2 ** 32));
  if (await create(spare)) return spare;
  throw new BankError('ids_taken', 'the ids of the accounts for names are taken; ask again');
}
