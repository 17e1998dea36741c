// A running loan of another system becomes an instalment loan whose first due day is its next one, and
// whose first step brings its debts. Its accounts and that step have ids that follow from the borrower
// and the number, so an import that broke off is simply repeated. If days were closed meanwhile, the step
// counts from the day of the figures, and the loan is worked out from there as after anything backdated.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import {
  type Account,
  chain,
  formatId,
  type NewAccount,
  type NewTransfer,
} from '../../client/index.ts';
import {
  BorrowerCode,
  LOAN_NUMBER_MAX,
  numberedId,
  siblingId,
  TransferCode,
} from '../basics/chart.ts';
import { createSpare } from '../basics/create-accounts.ts';
import { type Day, daysFrom, formatDay } from '../basics/dates.ts';
import { derivedId } from '../basics/derived-id.ts';
import { BankError, reasonOf, refused } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { assertOpen } from '../customers/closed.ts';
import { assertParty, createCurrent, currentIdsOf, principalIdsOf } from '../customers/current.ts';
import { staleDay } from '../institution/calendar.ts';
import type { Institution, Present } from '../institution/institution.ts';
import { assertAgainst } from '../institution/migration.ts';
import { createCoded, needVersion2 } from '../institution/version.ts';
import { costOfDays, type Pricing, UNIT_PARTS } from '../interest/accrual.ts';
import { dueDay, isDueOn } from '../interest/periods.ts';
import { RATE_MAX, termsOn } from '../interest/terms.ts';
import { missingMemoAccounts } from '../loans/claim.ts';
import { assertAmount, assertNumber, Loan } from '../loans/loan.ts';
import { ownAccountsOf, termsToOpenWith } from '../loans/open.ts';
import { recordOf } from '../loans/order.ts';
import { sendMark, type Version } from '../loans/version.ts';
import {
  type Agreement,
  assertAgreement,
  INSTALMENTS_MAX,
  isWithin,
  refuse,
  WAIT_DAYS_MAX,
} from '../schedule/agreement.ts';
import { scheduleOf } from '../schedule/plan.ts';
import { agreementOf, timingIn, userDataOfAgreement } from './agreement.ts';
import { collect } from './collect.ts';
import { readHistory, replay } from './history.ts';
import { dayOfImport, enterImport } from './import-day.ts';
import { assertValid, type NewInstalmentLoan } from './open.ts';
import { repriceStep } from './servicing.ts';
import { type Reading, type Settlement, settle, stepsAfter } from './settle.ts';
import { type NewStep, payoutIn, rowsOfImport } from './steps.ts';

type Shared =
  | 'party'
  | 'number'
  | 'product'
  | 'margin'
  | 'fixedRate'
  | 'every'
  | 'step'
  | 'method'
  | 'balloon'
  | 'dayOfMonth';

/** A loan as another system has it. It needs `count`, `instalment` or both. */
export interface RunningLoan extends Pick<NewInstalmentLoan, Shared> {
  /** All principal that is left, whether it is overdue or not. */
  readonly principal: bigint;
  readonly nextDue: Day;
  /** So many instalments are yet to fall due. */
  readonly count?: number;
  /** The other system would collect this much on the next due day. */
  readonly instalment?: bigint;
  /** The next instalment has the interest from this day on. The default is the due day before. */
  readonly interestFrom?: Day;
  /** Instalments that have fallen due lack this much, of which `arrearsInterest` is interest. */
  readonly arrears?: bigint;
  readonly arrearsInterest?: bigint;
  /** The oldest of them fell due on this day. */
  readonly arrearsSince?: Day;
  readonly fees?: bigint;
  /**
   * The figures are those of this day's morning. The default is the day as of which an import with
   * the same key has begun, and without one the open day.
   */
  readonly asOf?: Day;
}

/** A loan would be imported so. */
export interface ImportPlan {
  /** An earlier import has begun this loan, and may have finished it. */
  readonly isKnown: boolean;
  /** The figures count as those of this day. */
  readonly asOf: Day;
  readonly count: number;
  /** This differs from the other system's if that has moved it off `dayOfMonth`. */
  readonly nextDue: Day;
  /** The sizes of the next instalment and of the last. */
  readonly next: bigint;
  readonly last: bigint;
  /** This interest had accrued by `asOf`, and was not due. */
  readonly running: bigint;
}

/** One call looks up the accounts of so many loans. */
export const IMPORT_BATCH = 512;
/** A last instalment may be this much larger than the others, in place of one more that is tiny. */
const LAST_SHARE_MORE = 0.05;
/** A weekend with holidays moves a due day by up to so many days. */
const MOVED_DAYS_MAX = 4;

/** Imports one file, in batches. */
export class LoanImport {
  readonly #institution: Institution;
  readonly #code: number;
  readonly #key: string | undefined;
  /** This or an earlier run has begun the file as of this day. */
  #begunOn: Day | undefined;

  /**
   * The loans' debts are booked against an account with this code, which the chart must have. `key` is any
   * text that only this file has, such as a hash. A run with the same key goes on as of the first one's day.
   */
  static async against(institution: Institution, code: number, key?: string): Promise<LoanImport> {
    await assertAgainst(institution, code);
    const importing = new LoanImport(institution, code, key);
    if (key !== undefined) importing.#begunOn = await dayOfImport(institution, key);
    return importing;
  }

  private constructor(institution: Institution, code: number, key: string | undefined) {
    this.#institution = institution;
    this.#key = key;
    this.#code = code;
  }

  /** Checks up to `IMPORT_BATCH` loans, and books nothing. Gives for each its plan, or why it can't be imported. */
  async check(loans: readonly RunningLoan[]): Promise<(ImportPlan | BankError)[]> {
    const [present, accounts] = await Promise.all([
      this.#institution.present(),
      this.#accountsOf(loans),
    ]);
    return loans.map((asked) => {
      try {
        const { reading, step, isKnown } = this.#prepare(asked, present, accounts);
        const { history } = reading;
        const nextDue = dueDay(history.agreement, 1);
        const { course } = replay(
          history,
          present,
          stepsAfter(reading, step),
          Math.min(step.day, nextDue - 1),
        );
        const { running, due, last } = course;
        course.advanceTo(nextDue);
        return {
          isKnown,
          asOf: step.day,
          count: history.agreement.count,
          nextDue,
          next: course.due - due,
          last: last.size,
          running,
        };
      } catch (error) {
        if (error instanceof BankError) return error;
        throw error;
      }
    });
  }

  /** Books up to `IMPORT_BATCH` loans. Gives for each true, or false if an earlier call has booked it. */
  async book(loans: readonly RunningLoan[]): Promise<boolean[]> {
    const institution = this.#institution;
    const stale = staleDay(institution, (await institution.present()).today, 'an import', 0);
    if (stale !== null) throw stale;
    await needVersion2(institution);
    await createCoded(institution, [['migration', this.#code]]);
    const [present, accounts] = await Promise.all([institution.present(), this.#accountsOf(loans)]);
    if (this.#key !== undefined && this.#begunOn === undefined && loans.length > 0) {
      await enterImport(institution, this.#key, loans[0]!.asOf ?? present.today);
      this.#begunOn = await dayOfImport(institution, this.#key);
    }
    const booked: boolean[] = [];
    await inParallel([...loans.entries()], LOANS_AT_ONCE, async ([i, asked]) => {
      const { party } = asked;
      const hasCurrent = currentIdsOf(institution, party).some((one) => accounts.has(one));
      const currentId = hasCurrent ? undefined : await createCurrent(institution, party);
      const prepared = this.#prepare(asked, present, accounts, currentId);
      booked[i] = await this.#bookOne(prepared);
      await catchUp(prepared, booked[i]);
    });
    return booked;
  }

  async #bookOne({ reading, step, isKnown, accounts }: Prepared): Promise<boolean> {
    const { loan, version } = reading.history;
    const { client } = this.#institution;
    const migration = this.#institution.coded('migration', this.#code);
    const settled = settleImport(reading, step, migration);
    const debts = [
      loan.transfer(TransferCode.takenOver, loan.account('principal'), migration, step.amount),
      loan.transfer(
        TransferCode.takenOver,
        loan.account('feesDue'),
        migration,
        step.imported!.fees,
      ),
    ].filter(({ amount }) => amount > 0n);
    if (!isKnown) await this.#create(loan, accounts);
    for (const memo of missingMemoAccounts(loan, settled.transfers, []))
      await createSpare(client, `the borrower's account ${memo.code}`, [memo]);
    const rest = [...rowsOfImport(loan, step.imported!), ...debts, ...settled.transfers];
    return sendImport(loan, version, settled.mark, rest);
  }

  /** Another import may have come first, with other figures. */
  async #create(loan: Loan, accounts: readonly NewAccount[]): Promise<void> {
    const { client } = this.#institution;
    if (reasonOf(await client.createAccounts(chain(accounts))) === 'created') return;
    const ours = accounts.find(({ id }) => id === loan.account('undrawn'))!;
    const [theirs] = await client.lookupAccounts([ours.id]);
    if (theirs !== undefined && theirs.userData32 !== ours.userData32) throw importedBefore(loan);
    await createSpare(client, "the borrower's accounts", accounts);
  }

  async #accountsOf(loans: readonly RunningLoan[]): Promise<Map<bigint, Account>> {
    const institution = this.#institution;
    const ids = loans.filter(hasValidName).flatMap(({ party, number }) => {
      const principal = numberedId(principalIdsOf(institution, party)[1], number);
      return [
        principal,
        siblingId(principal, BorrowerCode.undrawn),
        ...currentIdsOf(institution, party),
      ];
    });
    const found = ids.length === 0 ? [] : await institution.client.lookupAccounts(ids);
    const own = found.filter(({ ledger }) => ledger === institution.ledger.number);
    return new Map(own.map((one) => [one.id, one]));
  }

  /** Makes up the reading of a loan without any booking. Throws if the loan can't be imported. */
  #prepare(
    asked: RunningLoan,
    present: Present,
    found: ReadonlyMap<bigint, Account>,
    currentId?: bigint,
  ): Prepared {
    const institution = this.#institution;
    const {
      party,
      number,
      principal,
      instalment = 0n,
      arrears = 0n,
      arrearsInterest = 0n,
      fees = 0n,
    } = asked;
    assertParty('borrower', party);
    assertNumber(number);
    assertValid({ ...asked, count: 1 });
    const principalId = numberedId(principalIdsOf(institution, party)[1], number);
    const [stored, undrawn] = [
      found.get(principalId),
      found.get(siblingId(principalId, BorrowerCode.undrawn)),
    ];
    const known = stored && Loan.of(institution, stored);
    const fingerprint = fingerprintOf(asked);
    if (known && !known.contract.isImported)
      throw new BankError(
        'loan_differs',
        `loan: borrower ${formatId(party)} has a loan ${number} that was opened here; give this one another number`,
      );
    if (known && undrawn!.userData32 !== fingerprint) throw importedBefore(known);
    const asOf = known?.contract.firstDay ?? asked.asOf ?? this.#begunOn ?? present.today;
    const agreement = known
      ? agreementOf(known, undrawn!)
      : agreementFor(institution, onDueDay(asked), presentOn(institution, present, asOf));
    const [usual, spare] = currentIdsOf(institution, party);
    if (!known) assertOpen('borrower', found.get(usual) ?? found.get(spare));
    const loan =
      known ??
      new Loan(institution, party, {
        ...pricingFor(asked, agreement),
        ...{ firstDay: asOf, number, isImported: true },
        hasSpareCurrent: (currentId ?? (found.has(usual) ? usual : spare)) === spare,
      });
    const accounts = ownAccountsOf(loan, {
      ...userDataOfAgreement(agreement),
      userData32: fingerprint,
    });
    const empty = (name: 'undrawn' | 'interestDue' | 'feesDue') =>
      ({ ...EMPTY, id: loan.account(name) }) as Account;
    const version = { number: 0, undrawn: empty('undrawn') };
    const charged = { through: loan.contract.firstDay - 1, carried: 0n, dropped: 0n };
    const reading = {
      ...present,
      history: { loan, agreement, version, steps: [], accruals: [] },
      uncharged: {
        loan,
        charged,
        principal: { opening: 0n, movements: [] },
        interestDue: empty('interestDue'),
      },
      pricing: loan.contract,
      accounts: [empty('feesDue')],
    };
    const imported = {
      instalment,
      arrears,
      arrearsInterest,
      fees,
      arrearsSince: BigInt(asked.arrearsSince ?? 0),
    };
    const step = { kind: 'import', day: asOf, amount: principal, imported } as const;
    return { reading, step, isKnown: Boolean(known), accounts };
  }
}

interface Prepared {
  readonly reading: Reading;
  readonly step: NewStep;
  readonly isKnown: boolean;
  readonly accounts: readonly NewAccount[];
}

const EMPTY = { debitsPosted: 0n, creditsPosted: 0n };
const LOANS_AT_ONCE = 128;

/**
 * Gives false if the loan has its first step already. Only the mark can tell that, since another writer
 * may have taken the head's id. That is derived while it can be, so that a salvage knows a repeat.
 */
async function sendImport(
  loan: Loan,
  version: Version,
  mark: NewTransfer,
  rest: readonly NewTransfer[],
): Promise<boolean> {
  const { secret, clock } = loan.institution;
  const name = `the import of account ${loan.account('undrawn')}`;
  const ids = [name, `${secret}/${name}`].map((one) => derivedId(loan.contract.firstDay, one, 0));
  for (let tries = 0; ; tries += 1) {
    const head = recordOf(loan, TransferCode.imported, ids[tries] ?? clock.newId(), 0n);
    const results = await sendMark(loan, version, [head, mark, ...rest], 1);
    if (reasonOf(results) === 'created') return true;
    if (results[1]!.status.startsWith('exists')) return false;
    const isTaken = /^(exists|id_already_failed)/.test(results[0]!.status);
    if (!isTaken || tries > ids.length) throw refused('the import', results);
  }
}

/** An old core may have moved one due day off a holiday. The loan here has no such days, and keeps its own. */
function onDueDay(asked: RunningLoan): RunningLoan {
  const { nextDue, dayOfMonth, step } = asked;
  if (dayOfMonth === undefined || step !== 'months') return asked;
  const timing = { start: 0, count: 1, every: 1, step, firstDue: nextDue, dayOfMonth };
  const near = [0, 1, 2].map((number) => dueDay(timing, number));
  const own = near.find((day) => Math.abs(day - nextDue) <= MOVED_DAYS_MAX);
  return { ...asked, nextDue: own ?? nextDue };
}

/** Gives what an import on that day would have rested on. */
export function presentOn({ firstDay }: Institution, present: Present, day: Day): Present {
  if (!isWithin(day, firstDay, present.today))
    refuse(
      'as-of',
      `must be from ${formatDay(firstDay)} to the open day ${formatDay(present.today)}`,
    );
  if (day === present.today) return present;
  return { ...present, today: day, terms: present.terms.filter(({ from }) => from <= day) };
}

/** The interest before the step's day was the other system's, and that of the days since is income. */
function settleImport(reading: Reading, step: NewStep, migration: bigint): Settlement {
  const settledOn = (today: Day) => {
    const settled = settle({ ...reading, today }, () => step, migration)!;
    if (settled instanceof BankError) throw settled;
    return settled;
  };
  const settled = settledOn(reading.today);
  if (step.day === reading.today) return settled;
  const { loan } = reading.history;
  const isInterest = ({ creditAccountId }: NewTransfer) => creditAccountId === migration;
  const before = settledOn(step.day).transfers.find(isInterest)?.amount ?? 0n;
  const transfers = settled.transfers.flatMap((all) => {
    if (!isInterest(all)) return all;
    assert(all.amount >= before, 'the interest of a loan has shrunk');
    const income = loan.institution.own('interestIncome');
    const since = loan.transfer(all.code, all.debitAccountId, income, all.amount - before);
    return [{ ...all, amount: before }, since].filter(({ amount }) => amount > 0n);
  });
  return { ...settled, transfers };
}

/**
 * Does what the work of the days since the loan's figures would have done, which is past. The next
 * work names a loan that refuses its collection.
 */
async function catchUp({ reading, step }: Prepared, isNew: boolean): Promise<void> {
  const { history, today, backdated } = reading;
  const { loan, agreement } = history;
  const days = daysFrom(step.day, today).filter(
    (day) =>
      isDueOn(agreement, day) ||
      (day === step.day + 1 && step.imported!.arrears + step.imported!.fees > 0n),
  );
  const lacksRate = backdated.some(({ to }) => to > step.day);
  if (days.length === 0 && !lacksRate) return;
  // A loan that came on an earlier day has had the daily work.
  if (!isNew && payoutIn((await readHistory(loan)).steps)?.bookedOn !== today) return;
  if (lacksRate) await repriceStep(loan, reading);
  for (const day of days) await collect([loan], day);
}

function importedBefore({ party, number }: Loan): BankError {
  return new BankError(
    'loan_differs',
    `loan: loan ${number} of borrower ${formatId(party)} was imported with other values; leave it out, and correct it with 'evenkeel loan change'. Give it another number only if it is a second loan`,
  );
}

function hasValidName({ party, number }: RunningLoan): boolean {
  return party > 0n && party < 2n ** 64n - 2n && isWithin(number, 1, LOAN_NUMBER_MAX);
}

/** A repeat must bring the same figures. They are not stored as they were given, so a hash of them is. */
function fingerprintOf(asked: RunningLoan): number {
  const figures = Object.entries(asked).filter(([name]) => name !== 'asOf');
  const given = figures.filter(([name, value]) =>
    name === 'fixedRate' || name === 'margin' ? value !== undefined : Boolean(value),
  );
  const text = given
    .map(([name, value]) => `${name}=${String(value)}`)
    .sort()
    .join();
  return hash('sha256', text, 'buffer').readUInt32BE();
}

function pricingFor(
  { product, margin = 0, fixedRate }: RunningLoan,
  agreement: Agreement,
): Pricing {
  return {
    product,
    margin: fixedRate ?? margin,
    dueDate: 0,
    instalments: timingIn(agreement, fixedRate !== undefined),
  };
}

function agreementFor(institution: Institution, asked: RunningLoan, present: Present): Agreement {
  const { today } = present;
  const {
    principal,
    nextDue,
    instalment,
    arrears = 0n,
    arrearsInterest = 0n,
    arrearsSince,
  } = asked;
  const {
    dayCount,
    rounding,
    repayment,
    early = 'next',
  } = termsToOpenWith(institution, present, asked.product);
  if (!isWithin(asked.margin ?? 0, -RATE_MAX, RATE_MAX))
    refuse('margin', 'must be -1000% to 1000%');
  if (nextDue < today)
    refuse(
      'next-due',
      `${asked.dayOfMonth ? `its due day ${formatDay(nextDue)} ` : ''}lies before ${formatDay(today)}, the day of the import; give the next day that is to come, and what is unpaid as arrears`,
    );
  for (const [field, amount] of Object.entries({
    instalment,
    arrears,
    'arrears-interest': arrearsInterest,
    fees: asked.fees,
  }))
    if (amount) assertAmount(field, amount);
  if (asked.arrears === undefined && arrearsSince !== undefined)
    refuse('arrears', 'missing, although they have a first day; give what is overdue, or 0');
  if (arrearsInterest > arrears)
    refuse('arrears-interest', 'is more than the arrears, of which it is a part');
  if (arrears - arrearsInterest > principal)
    refuse('arrears', 'have more principal than is left; the principal includes what is overdue');
  if (
    arrears > 0n &&
    !isWithin(Math.min(today, nextDue - 1) - (arrearsSince ?? Number.NaN), 0, WAIT_DAYS_MAX)
  )
    refuse(
      'arrears-since',
      'must be the due day of the oldest unpaid instalment, up to the day of the import and before the next due day',
    );
  if (asked.count === undefined && !instalment)
    refuse('count', 'missing; give the instalments that are left, or their size');
  const schedule = scheduleOf(
    { ...asked, count: asked.count ?? 1, firstDue: nextDue },
    nextDue - 1,
  );
  const rules = { ...schedule, dayCount, rounding, repayment, early };
  const notDue = principal - arrears + arrearsInterest;
  assertAgreement(rules, notDue);
  const start = asked.interestFrom ?? Math.min(dueDay(rules, 0), today);
  if (start > today || !isWithin(nextDue - start, 1, WAIT_DAYS_MAX))
    refuse('interest-from', 'must be before the next due day, and not after the day of the import');
  const agreement = {
    ...rules,
    start,
    count: asked.count ?? countFor({ ...rules, start }, asked, notDue, present),
  };
  assertAgreement(agreement, notDue);
  return agreement;
}

/** Gives the number of equal instalments that repay the principal, at the first year's mean rate. */
function countFor(
  agreement: Agreement,
  asked: RunningLoan,
  principal: bigint,
  { terms, today }: Present,
): number {
  if (agreement.method !== 'equal-instalments')
    refuse('count', 'missing; a loan with equal principal needs it');
  if (agreement.balloon >= principal)
    refuse('count', 'missing; a loan that is all balloon needs it');
  const periods = 12;
  const now = [{ ...termsOn(terms, asked.product, today)!, from: 0 }];
  const parts = costOfDays(
    now,
    pricingFor(asked, agreement),
    dueDay(agreement, 1),
    dueDay(agreement, 1 + periods) - 1,
  );
  const rate = Number(parts) / Number(UNIT_PARTS) / periods;
  const [size, balloon] = [Number(asked.instalment), Number(agreement.balloon)];
  const exact =
    rate === 0
      ? (Number(principal) - balloon) / size
      : Math.log((size - balloon * rate) / (size - Number(principal) * rate)) / Math.log1p(rate);
  const count = Math.max(1, Math.ceil(exact - LAST_SHARE_MORE));
  if (count <= INSTALMENTS_MAX && exact >= 0) return count;
  return refuse(
    'instalment',
    `does not repay the loan in ${INSTALMENTS_MAX} instalments; check it and the rate, or give the count`,
  );
}
