import { type Account, ArchivedError, formatId } from '../../client/index.ts';
import { debitBalance } from '../basics/chart.ts';
import { Deposit } from '../deposits/deposit.ts';
import { depositStandingOf } from '../deposits/standing.ts';
import { readDeposit } from '../deposits/state.ts';
import { readSchedule } from '../instalments/schedule.ts';
import type { Institution } from '../institution/institution.ts';
import { readCredit } from '../loans/credit.ts';
import { findGrant } from '../loans/limit.ts';
import { loansOf } from '../loans/of-borrower.ts';
import { standingOfLine } from '../loans/standing.ts';
import { nextVersion } from '../loans/version.ts';

/**
 * Maximum number of an account's newest transfers that are searched for open holds, to name those
 * that prevent closing it. Holds have no index by account.
 */
const ROWS_MAX = 10_000;
const HOLDS_NAMED_MAX = 100;

/**
 * Returns a message for each loan, deposit, hold or freeze that prevents closing a current account,
 * with its remedy.
 */
export async function obstaclesOf(institution: Institution, account: Account): Promise<string[]> {
  const lists = [loansAgainst, depositsAgainst, holdsAgainst];
  return (await Promise.all(lists.map((list) => list(institution, account)))).flat();
}

async function loansAgainst(institution: Institution, { id }: Account): Promise<string[]> {
  const text = (minor: bigint) => institution.amountText(minor);
  const found: string[] = [];
  for (const loan of await loansOf(institution, id >> 64n)) {
    const name = `loan ${loan.number}`;
    // A loan is fully opened once a transfer has granted its limit. An imported loan has no such
    // transfer, and is open once it has a version number.
    const isOpen = loan.contract.isImported
      ? (await nextVersion(loan)).number > 0
      : (await findGrant(loan)) !== undefined;
    if (!isOpen) {
      found.push(`${name} is being opened (if interrupted, repeat that; then cancel the loan)`);
      continue;
    }
    const { undrawn, claim } = await readCredit(loan);
    // The schedule ignores a write-off, so its pay-off amount doesn't apply after one.
    const payOff = async () => (claim === null ? (await readSchedule(loan)).payOff : 0n);
    const owed = loan.contract.instalments ? await payOff() : (await standingOfLine(loan)).owed;
    if (claim) found.push(`${name} is written off with a claim of ${text(claim)} (have it paid)`);
    if (owed > 0n) found.push(`${name} has ${text(owed)} to pay (repay it)`);
    if (owed < 0n) found.push(`${name} has ${text(-owed)} to refund (wait for its due day)`);
    const remedy = loan.contract.instalments ? 'cancel it' : 'set its limit to 0';
    if (undrawn > 0n) found.push(`${name} has ${text(undrawn)} to draw (${remedy})`);
  }
  return found;
}

async function depositsAgainst(institution: Institution, { id }: Account): Promise<string[]> {
  const found: string[] = [];
  for (const deposit of await Deposit.allOf(institution, id >> 64n)) {
    const { account, hasEnded, opened, lock } = await readDeposit(deposit);
    const isOver = hasEnded || (opened === null && lock !== null);
    const { accrued } = await depositStandingOf(deposit);
    const value = institution.amountText(accrued - debitBalance(account));
    if (!isOver || accrued > 0n || debitBalance(account) !== 0n)
      found.push(`deposit ${deposit.number} has ${value} (close it)`);
  }
  return found;
}

async function holdsAgainst(institution: Institution, account: Account): Promise<string[]> {
  const { client } = institution;
  const text = (minor: bigint) => institution.amountText(minor);
  const blocks = await Array.fromAsync(client.statement(account.id, { blocks: true }));
  const holds: string[] = [];
  const reserved = account.debitsPending + account.creditsPending;
  let left = blocks.reduce((sum, { amount }) => sum - amount, reserved);
  const query = { reversed: true, limit: ROWS_MAX };
  try {
    for await (const row of left > 0n ? client.statement(account.id, query) : []) {
      const { id, amount, pendingState } = row;
      if (pendingState !== 'pending' || amount === 0n || blocks.some((one) => one.id === id))
        continue;
      holds.push(`hold ${formatId(id)} reserves ${text(amount)} (post or void it)`);
      left -= amount;
      if (left <= 0n || holds.length === HOLDS_NAMED_MAX) break;
    }
  } catch (error) {
    if (!(error instanceof ArchivedError)) throw error;
  }
  if (left > 0n) holds.push(`older holds reserve ${text(left)} (post or void them)`);
  return [...holds, ...blocks.map(({ id }) => `block ${formatId(id)} is active (have it lifted)`)];
}
