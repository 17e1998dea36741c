import { AccountFlag, availableOf, formatId, type NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { createUnlessTaken } from '../basics/create-accounts.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { isDerivedFrom, sendOnce } from '../basics/derived-id.ts';
import { BankError, reasonOf, refused } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { assertParty, currentIdsOf, findCurrent, idsTaken } from '../customers/current.ts';
import { businessDay } from '../institution/calendar.ts';
import type { Institution } from '../institution/institution.ts';
import { tierOf } from '../interest/deposit-interest.ts';
import { RATE_MAX, type Terms, termsOn } from '../interest/terms.ts';
import { assertAmount } from '../loans/loan.ts';
import { termsToOpenWith } from '../loans/open.ts';
import { Deposit } from './deposit.ts';
import { assertTerm } from './plan.ts';
import { lockOf } from './posting.ts';

export interface NewDeposit {
  /** The customer's party number. The customer must have a current account. */
  readonly party: bigint;
  /** The customer's deposits have different numbers, 1 to 999. */
  readonly number: number;
  readonly product: number;
  /** This much is taken from the current account. A term deposit needs it. @default 0 */
  readonly amount?: bigint | undefined;
  /** Makes it a term deposit, which is paid out on this day. */
  readonly maturity?: Day | undefined;
  /** A yearly rate in millionths, in place of the product's. A term deposit otherwise keeps that of its first day. */
  readonly fixedRate?: number | undefined;
  /** The term deposit follows its product's rates, as savings do. */
  readonly isVariable?: boolean | undefined;
}

/** Opens a deposit. A repeated call changes nothing, also on a later day, and completes a call that broke off. */
export async function openDeposit(
  institution: Institution,
  asked: NewDeposit,
): Promise<{ deposit: Deposit; isNew: boolean }> {
  const { party, number, amount = 0n } = asked;
  assertValid(asked);
  const known = await Deposit.find(institution, party, number);
  if (known !== null) {
    assertSame(known, asked);
    const query = { code: TransferCode.depositOpened };
    const opened = await findRow(
      institution.client,
      known.account('interestDue'),
      query,
      ({ id }) => isDerivedFrom(id, known.contract.firstDay),
    );
    if (opened?.userData128 === amount) return { deposit: known, isNew: false };
    if (opened !== undefined) throw differs(known, 'amount');
  }
  const current = await findCurrent(institution, party);
  if (current === undefined)
    throw new BankError(
      'account_unknown',
      `customer: ${formatId(party)} has no current account with ${institution.ledger.currency}; 'evenkeel account open' makes one`,
    );
  const hasSpareCurrent = current.id !== currentIdsOf(institution, party)[0];
  const made =
    known ??
    new Deposit(institution, party, {
      ...(await contractOf(institution, asked)),
      number,
      hasSpareCurrent,
    });
  if (amount > 0n && current.flags & AccountFlag.debitsBlocked)
    throw refused('the deposit', [{ status: 'debit_account_blocked' }]);
  if (amount > availableOf(current)) throw lacks(institution, availableOf(current));
  await institution.fixFirstDay();
  await createUnlessTaken(institution.client, "the deposit's accounts", made.newAccounts, {
    isSpare: true,
  });
  // Another call may have made them first.
  const deposit = known ?? (await Deposit.find(institution, party, number)) ?? idsTaken(party);
  assertSame(deposit, asked);
  await assertTier(deposit, asked);
  return { deposit, isNew: await payIn(deposit, amount) };
}

function assertValid({ party, amount = 0n, maturity, fixedRate, isVariable }: NewDeposit): void {
  assertParty('customer', party);
  if (amount !== 0n || maturity !== undefined) assertAmount('amount', amount);
  if (fixedRate === undefined) return;
  if (isVariable)
    throw new BankError(
      'bad_input',
      'rate: a variable deposit has none of its own; leave one of the two out',
    );
  if (!Number.isInteger(fixedRate) || fixedRate < 0 || fixedRate > RATE_MAX)
    throw new BankError('bad_input', 'rate: must be 0% to 1000%');
}

async function contractOf(institution: Institution, asked: NewDeposit) {
  const { product, maturity = null } = asked;
  const present = await institution.present();
  const terms = termsToOpenWith(institution, present, product, 'deposit');
  const firstDay = businessDay(institution, present.today);
  if (maturity !== null) assertTerm(firstDay, maturity);
  else if (terms.deposit!.post === 'maturity')
    throw new BankError(
      'bad_input',
      `until: product ${product} posts at maturity, so name the day on which the deposit ends`,
    );
  return { product, firstDay, maturity, fixedRate: asked.fixedRate ?? fixedRateOf(terms, asked) };
}

function fixedRateOf(
  { rate, deposit }: Terms,
  { amount, maturity, isVariable, product }: NewDeposit,
): number | null {
  if (maturity === undefined || isVariable) return null;
  if (deposit!.bands && deposit!.tiers.length > 0)
    throw new BankError(
      'bad_input',
      `rate: product ${product} has bands, and so no single rate to fix; give one, or make the deposit variable`,
    );
  return tierOf([{ above: 0n, rate }, ...deposit!.tiers], amount!).rate;
}

function assertSame(
  deposit: Deposit,
  { product, maturity, fixedRate, isVariable }: NewDeposit,
): void {
  const { contract } = deposit;
  if (contract.product !== product) throw differs(deposit, 'product');
  if (contract.maturity !== (maturity ?? null)) throw differs(deposit, 'until');
  const isFixed = fixedRate !== undefined || (maturity !== undefined && !isVariable);
  if (
    isFixed !== (contract.fixedRate !== null) ||
    (fixedRate ?? contract.fixedRate) !== contract.fixedRate
  )
    throw differs(deposit, 'rate');
}

/** A call that broke off, or lacked the money, may have fixed the rate of another amount's tier. */
async function assertTier(deposit: Deposit, asked: NewDeposit): Promise<void> {
  const { product, firstDay, fixedRate } = deposit.contract;
  const terms = termsOn((await deposit.institution.present()).terms, product, firstDay)!;
  if (fixedRate !== (asked.fixedRate ?? fixedRateOf(terms, asked))) throw differs(deposit, 'rate');
}

/** The chain begins with a transfer of 0, so that a lack of money does not burn its derived id. */
async function payIn(deposit: Deposit, amount: bigint): Promise<boolean> {
  const { institution, contract, rules } = deposit;
  const account = deposit.account('interestDue');
  const accrued = institution.coded('accrued', rules.codes.accrued);
  const transfers: NewTransfer[] = [
    { ...deposit.transfer(TransferCode.depositOpened, accrued, account, 0n), userData128: amount },
  ];
  if (amount > 0n)
    transfers.push(
      deposit.transfer(
        TransferCode.deposited,
        deposit.account('current'),
        deposit.account('principal'),
        amount,
      ),
    );
  if (contract.maturity !== null) {
    if (contract.maturity <= businessDay(institution, await institution.today()))
      throw new BankError(
        'bad_input',
        `until: ${formatDay(contract.maturity)} has come, and nothing was paid in; open another deposit`,
      );
    transfers.push(lockOf(deposit));
  }
  const once = { day: contract.firstDay, name: `the opening of account ${account}`, account };
  const results = await sendOnce(institution, once, transfers, 0);
  const reason = reasonOf(results);
  if (reason === 'created' || reason === 'exists') return reason === 'created';
  if (reason.startsWith('exists')) throw differs(deposit, 'amount');
  if (reason !== 'exceeds_credits') throw refused('the deposit', results);
  throw lacks(institution, availableOf((await findCurrent(institution, deposit.party))!));
}

function lacks(institution: Institution, available: bigint): BankError {
  return new BankError(
    'insufficient_funds',
    `amount: more than the ${institution.amountText(available)} that are available on the current account; pay it in first`,
  );
}

export function differs({ party, number }: Deposit, field: string): BankError {
  return new BankError(
    'deposit_differs',
    `${field}: deposit ${number} of customer ${formatId(party)} has a different value; 'evenkeel deposit show' shows it`,
  );
}
