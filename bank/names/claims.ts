import { hash } from 'node:crypto';
import {
  type Account,
  type CallOptions,
  type EvenkeelClient,
  type Transfer,
  TransferFlag,
  type TransferQuery,
} from '../../client/index.ts';
import { hasOwnId, NameCode, TransferCode } from '../basics/chart.ts';
import { derivedId } from '../basics/derived-id.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { unitsOf } from '../basics/units.ts';
import { controlUnitOf } from '../control-records/control-records.ts';
import { parseName } from './name.ts';

// Looks up account names (IBANs and account numbers). A name is registered by a claim: a transfer
// of 0 from the ledger's account with the code `NameCode.names`. `userData128` is the named
// account, `userData64` and `userData32` hold 96 bits of the name's hash, and the note's text is
// the name.
// One unit books all claims, and a ledger's oldest claim of a name wins. So a name depends neither
// on its note, which may be erased, nor on a transfer id, which another program may take.

export type NameReader = Pick<EvenkeelClient, 'queryTransfers' | 'lookupAccounts' | 'topology'>;

export interface NamedAccount {
  readonly name: string;
  readonly ledger: number;
  readonly accountId: bigint;
}

export interface ClaimedName extends Omit<NamedAccount, 'name'> {
  /**
   * The IBAN or account number, or null if its text was erased from the transfer that registered
   * it. Lookups use its hash, so they still find the account.
   */
  readonly name: string | null;
  /**
   * The zero-amount transfer that registered the IBAN or account number. The text is stored in that
   * transfer's erasable remittance information (note).
   */
  readonly transferId: bigint;
  readonly timestamp: bigint;
}

export type NameKey = Pick<Transfer, 'userData64' | 'userData32'>;

const NAMES_AT_ONCE = 16;
/**
 * Batch size when listing registered IBANs and account numbers: the accounts of this many are
 * verified in one lookup.
 */
const CLAIMS_AT_ONCE = 2_000;

/**
 * Returns the transfer user data under which an IBAN or account number is registered and looked up:
 * 96 bits of its hash. Stored data depends on this format, so it must never change.
 */
export function nameKey(name: string): NameKey {
  const hashed = hash('sha256', `name/${name}`, 'buffer');
  return { userData64: hashed.readBigUInt64BE(0), userData32: hashed.readUInt32BE(8) };
}

/**
 * Returns the deterministic transfer id for registering an IBAN or account number, so that the
 * ledger books only one of several concurrent registrations.
 */
export function claimId(ledger: number, { userData64, userData32 }: NameKey): bigint {
  return derivedId(0, `the name ${userData64}/${userData32} of ledger ${ledger}`, 0);
}

/**
 * Resolves IBANs or account numbers. Returns, for each, its account in every ledger that the caller
 * may read, or only in `ledger`. Throws `bad_input` before any call if a text is not a valid name.
 */
export async function resolveNames(
  client: NameReader,
  texts: readonly string[],
  { ledger, ...options }: { readonly ledger?: number | undefined } & CallOptions = {},
): Promise<NamedAccount[][]> {
  const names = texts.map((text, i) => parseName(`names[${i}]`, text));
  const found: NamedAccount[][] = [];
  await inParallel([...names.entries()], NAMES_AT_ONCE, async ([i, name]) => {
    const claims = await claimsInForce(client, nameKey(name), ledger, options);
    found[i] = claims.map((claim) => ({
      name,
      ledger: claim.ledger,
      accountId: claim.userData128,
    }));
  });
  return found;
}

/** Returns the IBANs and account numbers registered for an account, oldest first. */
export function namesOf(
  client: NameReader,
  accountId: bigint,
  options: CallOptions = {},
): Promise<ClaimedName[]> {
  return Array.fromAsync(listed(client, { userData128: accountId }, options));
}

/**
 * Yields all registered IBANs and account numbers of a ledger, or of all ledgers that the caller
 * may read, oldest first.
 */
export function allNames(client: NameReader, ledger?: number): AsyncGenerator<ClaimedName> {
  return listed(client, ledger === undefined ? {} : { ledger }, {});
}

/**
 * Returns the transfer that registered an IBAN or account number, given its hash, in `ledger` or
 * else in each ledger that has one. If a ledger has several, the oldest wins.
 */
export async function claimsInForce(
  client: NameReader,
  key: NameKey,
  ledger: number | undefined,
  options: CallOptions = {},
): Promise<Transfer[]> {
  const oldest = new Map<number, Transfer>();
  for await (const claim of genuine(
    client,
    { ...key, ...(ledger !== undefined && { ledger }) },
    options,
  ))
    if (!oldest.has(claim.ledger)) oldest.set(claim.ledger, claim);
  return [...oldest.values()];
}

/**
 * Whether a transfer that has the code for registering an IBAN or account number also has the right
 * amount (0), flags and debit account. Other programs may use the same code.
 */
export function isClaim(
  row: Pick<Transfer, 'amount' | 'flags' | 'debitAccountId' | 'ledger'>,
): boolean {
  const isPlain = row.amount === 0n && (row.flags & ~TransferFlag.noted) === 0;
  return isPlain && hasOwnId(row.debitAccountId, row.ledger, NameCode.names);
}

/**
 * Returns the IBAN or account number in the remittance text (note) of the transfer that registered
 * it. Null if the text is erased, or doesn't match the hash in `userData64`.
 */
export function nameIn({ note, userData64 }: Pick<Transfer, 'note' | 'userData64'>): string | null {
  const text = note?.text ?? '';
  return /^[A-Z\d]+$/.test(text) && nameKey(text).userData64 === userData64 ? text : null;
}

async function* listed(
  client: NameReader,
  query: TransferQuery,
  options: CallOptions,
): AsyncGenerator<ClaimedName> {
  for await (const claim of genuine(client, { ...query, notes: true }, options)) {
    const { id, ledger, userData64, userData32, timestamp } = claim;
    const key = { userData64, userData32 };
    // Only a claim that doesn't have the derived id can be a later duplicate.
    if (
      id !== claimId(ledger, key) &&
      (await claimsInForce(client, key, ledger, options))[0]?.id !== id
    )
      continue;
    const name = nameIn(claim);
    yield { name, ledger, accountId: claim.userData128, transferId: id, timestamp };
  }
}

/**
 * Yields the transfers matching `query` that really register an IBAN or account number: they debit
 * the bank's account for that purpose, and name an account in the same ledger. Any program may use
 * the same transfer code and user data, or a similar account id.
 */
async function* genuine(
  client: NameReader,
  query: TransferQuery,
  options: CallOptions,
): AsyncGenerator<Transfer> {
  const checked = async (claims: readonly Transfer[]) => {
    const ids = new Set(claims.flatMap((one) => [one.debitAccountId, one.userData128]));
    const found = ids.size === 0 ? [] : await client.lookupAccounts([...ids], options);
    const accounts = new Map<bigint, Account>(found.map((account) => [account.id, account]));
    return claims.filter(
      ({ debitAccountId, userData128, ledger }) =>
        accounts.get(debitAccountId)?.code === NameCode.names &&
        accounts.get(userData128)?.ledger === ledger,
    );
  };
  const claims: Transfer[] = [];
  for await (const row of rowsOf(client, query, options)) {
    if (isClaim(row)) claims.push(row);
    if (claims.length === CLAIMS_AT_ONCE) yield* await checked(claims.splice(0));
  }
  yield* await checked(claims);
}

async function* rowsOf(
  client: NameReader,
  query: TransferQuery,
  options: CallOptions,
): AsyncGenerator<Transfer> {
  const unit = controlUnitOf(await unitsOf(client, options));
  yield* client.queryTransfers({ ...query, unit, code: TransferCode.name }, options);
}
