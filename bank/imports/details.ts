// The name and the blocks with which a current account or a deposit is imported.
import { block, blockAccount, blockAmount, type NewTransfer } from '../../client/index.ts';
import { noteProblem } from '../../client/note.ts';
import { DAY_MS, type Day } from '../basics/dates.ts';
import { BankError, refuse } from '../basics/error.ts';
import type { Institution } from '../institution/institution.ts';
import { assertAmount } from '../loans/loan.ts';
import { assertClaimable, claimName } from '../names/claim.ts';
import { namesOf } from '../names/claims.ts';
import { parseName } from '../names/name.ts';

export const BLOCKED_SIDES = ['debits', 'credits', 'both'] as const;

export interface AccountDetails {
  /** An IBAN or account number to register for the account. */
  readonly name?: string | undefined;
  /** The sides that are blocked. Any block needs the role `compliance`. */
  readonly blocked?: (typeof BLOCKED_SIDES)[number] | undefined;
  /** An amount that is blocked, as for a garnishment, in minor units. */
  readonly blockedAmount?: bigint | undefined;
  readonly blockReason?: string | undefined;
  /** The last day of the blocks, in UTC. Without it they last until they are lifted. */
  readonly blockedUntil?: Day | undefined;
}

const DEFAULT_REASON = 'Imported from another system';
const TIMEOUT_MAX = 2 ** 32 - 1;

export function hasBlock({ blocked, blockedAmount }: AccountDetails): boolean {
  return blocked !== undefined || Boolean(blockedAmount);
}

/** Throws unless the account, which need not exist yet, can get this name and these blocks. */
export async function assertDetails(
  institution: Institution,
  accountId: bigint,
  details: AccountDetails,
  exists: boolean,
): Promise<void> {
  const { client, ledger } = institution;
  const { name, blocked, blockedAmount, blockReason, blockedUntil } = details;
  if (blocked !== undefined && !BLOCKED_SIDES.includes(blocked))
    refuse('blocked', `must be ${BLOCKED_SIDES.join(', or ')}`);
  if (blockedAmount) assertAmount('blocked-amount', blockedAmount);
  if (blockReason !== undefined) {
    const problem = noteProblem({ text: blockReason });
    if (problem !== null) refuse('block-reason', problem.text);
  }
  if ((blockReason ?? blockedUntil) !== undefined && !hasBlock(details))
    refuse('blocked', 'missing, although the row describes a block; say what is blocked');
  if (name === undefined) return;
  await assertClaimable(client, name, ledger.number, accountId);
  const known = exists ? (await namesOf(client, accountId)).flatMap((one) => one.name ?? []) : [];
  if (known.length > 0 && !known.includes(parseName('name', name)))
    throw new BankError(
      'account_differs',
      'name: the account has another IBAN or number already; check the customer and the number of this row',
    );
}

/**
 * Registers the name of an account that exists, and builds its blocks. Book them in one chain with
 * the balance, so that frozen money is never free. A block that has run out is left out.
 */
export async function prepareDetails(
  { client, clock, ledger: { number: ledger } }: Institution,
  accountId: bigint,
  { name, blocked, blockedAmount, blockReason, blockedUntil }: AccountDetails,
): Promise<() => NewTransfer[]> {
  if (name !== undefined) await claimName(client, { name, accountId });
  const seconds = blockedUntil && Math.ceil(((blockedUntil + 1) * DAY_MS - clock.nowMs()) / 1_000);
  if (!hasBlock({ blocked, blockedAmount }) || (seconds ?? 1) <= 0) return () => [];
  await client.createAccounts([blockAccount(ledger)]);
  const timeout = Math.min(seconds ?? 0, TIMEOUT_MAX);
  const shared = { accountId, ledger, reason: blockReason?.trim() || DEFAULT_REASON, timeout };
  return () => [
    ...(blockedAmount
      ? [blockAmount({ ...shared, id: clock.newId(), amount: blockedAmount })]
      : []),
    ...(blocked ? [block({ ...shared, id: clock.newId(), sides: blocked })] : []),
  ];
}
