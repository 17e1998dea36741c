// Imports running loans from another system. Each becomes an instalment loan whose first due day is
// its next one, and whose first event brings its debts. The ids of its accounts and of that event
// derive from the borrower and the loan's number, so an interrupted import is simply repeated. If
// days were closed meanwhile, the event is backdated to the as-of day.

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
import { type Day, daysFrom } from '../basics/dates.ts';
import { derivedId } from '../basics/derived-id.ts';
import { BankError, reasonOf, refused } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { assertOpen } from '../customers/closed.ts';
import { assertParty, createCurrent, currentIdsOf, principalIdsOf } from '../customers/current.ts';
import { staleDay } from '../institution/calendar.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { assertAgainst, stateAsOf } from '../institution/migration.ts';
import { createCoded } from '../institution/own-accounts.ts';
import { needVersion, needVersion2 } from '../institution/version.ts';
import { exactOf } from '../interest/accrued.ts';
import { dueDay, isDueOn } from '../interest/periods.ts';
import { createMemoAccounts } from '../loans/claim.ts';
import { assertAmount, assertNumber, Loan } from '../loans/loan.ts';
import { ownAccountsOf } from '../loans/open.ts';
import { dataRecord } from '../loans/order.ts';
import { type LoanVersion, sendRecord } from '../loans/version.ts';
import { isWithin } from '../schedule/agreement.ts';
import { agreementOf, userDataOfAgreement } from './agreement.ts';
import { collect } from './collect.ts';
import { type NewLoanEvent, payoutIn, rowsOfImport } from './events.ts';
import { readHistory } from './history.ts';
import { dayOfImport, recordImportDay } from './import-day.ts';
import { amortizationWith, type LoanState } from './loan-state.ts';
import { assertNumberAndRate } from './open.ts';
import { nonZero } from './postings.ts';
import { agreementFor, onDueDay, pricingFor, type RunningLoan } from './running-loan.ts';
import { repriceEvent } from './servicing.ts';
import { type LoanSettlement, settle } from './settle.ts';

/** Preview of how one running loan would be imported. */
export interface ImportPlan {
  /** True if an earlier import has created this loan's accounts, and perhaps finished it. */
  readonly isKnown: boolean;
  /** The day at whose start the imported amounts are valid. */
  readonly asOf: Day;
  readonly count: number;
  /**
   * The next due day. It differs from the other system's if that system had moved it off the
   * regular day of the month, as for a holiday.
   */
  readonly nextDue: Day;
  /** Amount of the next instalment, in minor units. */
  readonly next: bigint;
  /** Amount of the last instalment, in minor units. */
  readonly last: bigint;
  /**
   * Interest that had accrued but was not yet due on the as-of day of the import, in minor units.
   */
  readonly running: bigint;
}

/**
 * Maximum number of loans for one call of `LoanImport.check` or `book`, so that one request can
 * look up their accounts.
 */
export const IMPORT_BATCH = 512;

/**
 * Imports one file of running instalment loans from another system, in batches. Repeating a batch
 * is safe.
 */
export class LoanImport {
  readonly #institution: Institution;
  readonly #code: number;
  readonly #key: string | undefined;
  /**
   * The as-of day of the file's amounts, as recorded when this or an earlier run began to import
   * it. Undefined until then, or if the caller gave no key to identify the file.
   */
  #begunOn: Day | undefined;

  /**
   * Starts an import that books the loans' debts against the account `code`, which must be in the
   * chart of accounts. `key` identifies the file, as its hash does: a later run with the same key
   * keeps the first run's as-of day.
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

  /**
   * Validates up to `IMPORT_BATCH` loans without booking. Returns for each its preview, or why it
   * can't be imported.
   */
  async check(loans: readonly RunningLoan[]): Promise<(ImportPlan | BankError)[]> {
    const [present, accounts] = await Promise.all([
      this.#institution.present(),
      this.#accountsOf(loans),
    ]);
    return loans.map((input) => {
      try {
        const { state, event, isKnown } = this.#prepare(input, present, accounts);
        const { history } = state;
        const nextDue = dueDay(history.agreement, 1);
        const amortization = amortizationWith(state, event, Math.min(event.day, nextDue - 1));
        const { accruedNotDue, due, last } = amortization;
        amortization.advanceTo(nextDue);
        return {
          isKnown,
          asOf: event.day,
          count: history.agreement.count,
          nextDue,
          next: amortization.due - due,
          last: last.size,
          running: accruedNotDue,
        };
      } catch (error) {
        if (error instanceof BankError) return error;
        throw error;
      }
    });
  }

  /**
   * Imports up to `IMPORT_BATCH` loans. Returns for each true, or false if an earlier call has
   * imported it.
   */
  async book(loans: readonly RunningLoan[]): Promise<boolean[]> {
    const institution = this.#institution;
    const stale = staleDay(institution, (await institution.present()).today, 'an import', 0);
    if (stale !== null) throw stale;
    await (loans.some(needsVersion4) ? needVersion(institution, 4) : needVersion2(institution));
    await createCoded(institution, [['migration', this.#code]]);
    const [present, accounts] = await Promise.all([institution.present(), this.#accountsOf(loans)]);
    if (this.#key !== undefined && this.#begunOn === undefined && loans.length > 0) {
      await recordImportDay(institution, this.#key, loans[0]!.asOf ?? present.today);
      this.#begunOn = await dayOfImport(institution, this.#key);
    }
    const booked: boolean[] = [];
    await inParallel([...loans.entries()], LOANS_AT_ONCE, async ([i, input]) => {
      const { party } = input;
      const hasCurrent = currentIdsOf(institution, party).some((one) => accounts.has(one));
      const currentId = hasCurrent ? undefined : await createCurrent(institution, party);
      const prepared = this.#prepare(input, present, accounts, currentId);
      booked[i] = await this.#bookOne(prepared);
      await catchUp(prepared, booked[i]);
    });
    return booked;
  }

  async #bookOne({ state, event, isKnown, accounts }: Prepared): Promise<boolean> {
    const { loan, version } = state.history;
    const migration = this.#institution.coded('migration', this.#code);
    const settled = settleImport(state, event, migration);
    const imported = event.imported!;
    const debts = nonZero([
      loan.transfer(TransferCode.takenOver, loan.account('principal'), migration, event.amount),
      loan.transfer(TransferCode.takenOver, loan.account('feesDue'), migration, imported.fees),
    ]);
    if (!isKnown) await this.#create(loan, accounts);
    await createMemoAccounts(loan, settled.transfers, []);
    const rest = [...rowsOfImport(loan, imported), ...debts, ...settled.transfers];
    return sendImport(loan, version, settled.record, rest);
  }

  /**
   * Creates the loan's accounts. Throws `loan_differs` if a concurrent import has created them with
   * other amounts.
   */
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

  /**
   * Prepares one loan's import without booking: returns the import event, the accounts to create,
   * and a blank loan state to apply the event to. Throws if the loan can't be imported.
   */
  #prepare(
    input: RunningLoan,
    present: BankState,
    found: ReadonlyMap<bigint, Account>,
    currentId?: bigint,
  ): Prepared {
    const institution = this.#institution;
    const { party, number, principal } = input;
    const { instalment = 0n, arrears = 0n, arrearsInterest = 0n, fees = 0n } = input;
    assertParty('borrower', party);
    assertNumber(number);
    // A loan whose principal is repaid may still owe interest or fees.
    const hasOnlyCharges = principal === 0n && arrears + fees + (input.accrued ?? 0n) > 0n;
    if (!hasOnlyCharges) assertAmount('principal', principal);
    assertNumberAndRate(input);
    const principalId = numberedId(principalIdsOf(institution, party)[1], number);
    const [stored, undrawn] = [
      found.get(principalId),
      found.get(siblingId(principalId, BorrowerCode.undrawn)),
    ];
    const existing = stored && Loan.of(institution, stored);
    const fingerprint = fingerprintOf(input);
    if (existing && !existing.contract.isImported)
      throw new BankError(
        'loan_differs',
        `loan: borrower ${formatId(party)} has a loan ${number} that was opened here; give this one another number`,
      );
    if (existing && undrawn!.userData32 !== fingerprint) throw importedBefore(existing);
    const asOf = existing?.contract.firstDay ?? input.asOf ?? this.#begunOn ?? present.today;
    const agreement = existing
      ? agreementOf(existing, undrawn!)
      : agreementFor(institution, onDueDay(input), stateAsOf(institution, present, asOf));
    const [usual, spare] = currentIdsOf(institution, party);
    if (!existing) assertOpen('borrower', found.get(usual) ?? found.get(spare));
    const loan =
      existing ??
      new Loan(institution, party, {
        ...pricingFor(input, agreement),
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
    const state = {
      ...present,
      history: { loan, agreement, version, events: [], accruals: [] },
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
      arrearsSince: BigInt(input.arrearsSince ?? 0),
      accrualOffset: 0n,
    };
    const event = { kind: 'import', day: asOf, amount: principal, imported } as const;
    if (input.accrued !== undefined) {
      const { interest, day } = amortizationWith(state, event, asOf - 1);
      interest.accrue(principal, day, asOf);
      const offset = exactOf(input, interest.exact.unit) - interest.exactAccrued;
      imported.accrualOffset = BigInt.asUintN(128, offset);
    }
    return { state, event, isKnown: Boolean(existing), accounts };
  }
}

interface Prepared {
  readonly state: LoanState;
  readonly event: NewLoanEvent;
  readonly isKnown: boolean;
  readonly accounts: readonly NewAccount[];
}

const EMPTY = { debitsPosted: 0n, creditsPosted: 0n };
const LOANS_AT_ONCE = 128;

/**
 * Books the linked transfers that import a loan. Returns false if it is already imported, which
 * shows in `record` existing: the transfer that stores the loan's first event. The first transfer's
 * id is deterministic where possible, so that disaster recovery recognises a repeated import. If
 * another program has taken that id, another is tried.
 */
async function sendImport(
  loan: Loan,
  version: LoanVersion,
  record: NewTransfer,
  rest: readonly NewTransfer[],
): Promise<boolean> {
  const { secret, clock } = loan.institution;
  // Stored ids derive from this name, so it must never change.
  const name = `the import of account ${loan.account('undrawn')}`;
  const ids = [name, `${secret}/${name}`].map((one) => derivedId(loan.contract.firstDay, one, 0));
  for (let tries = 0; ; tries += 1) {
    const head = dataRecord(loan, TransferCode.imported, ids[tries] ?? clock.newId(), 0n);
    const results = await sendRecord(loan, version, [head, record, ...rest], 1);
    if (reasonOf(results) === 'created') return true;
    if (results[1]!.status.startsWith('exists')) return false;
    const isTaken = /^(exists|id_already_failed)/.test(results[0]!.status);
    if (!isTaken || tries > ids.length) throw refused('the import', results);
  }
}

/**
 * Computes the postings for importing a loan from another system. Interest accrued before the
 * import's as-of day is credited to the `migration` account, and later interest to income.
 */
function settleImport(state: LoanState, event: NewLoanEvent, migration: bigint): LoanSettlement {
  const settledOn = (today: Day) => {
    const settled = settle({ ...state, today }, () => event, migration)!;
    if (settled instanceof BankError) throw settled;
    return settled;
  };
  const settled = settledOn(state.today);
  if (event.day === state.today) return settled;
  const { loan } = state.history;
  const isInterest = ({ creditAccountId }: NewTransfer) => creditAccountId === migration;
  const before = settledOn(event.day).transfers.find(isInterest)?.amount ?? 0n;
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
 * Catches up a loan that was imported as of a past day: applies the retroactive rates and runs the
 * direct debits that it has missed since. Refusals are ignored here, because the next end-of-day
 * processing reports them.
 */
async function catchUp({ state, event }: Prepared, isNew: boolean): Promise<void> {
  const { history, today, backdated } = state;
  const { loan, agreement } = history;
  const days = daysFrom(event.day, today).filter(
    (day) =>
      isDueOn(agreement, day) ||
      (day === event.day && event.imported!.arrears > 0n) ||
      (day === event.day + 1 && event.imported!.arrears + event.imported!.fees > 0n),
  );
  const lacksRate = backdated.some(({ to }) => to > event.day);
  if (days.length === 0 && !lacksRate) return;
  // A loan imported on an earlier day has had its end-of-day processing.
  if (!isNew && payoutIn((await readHistory(loan)).events)?.bookedOn !== today) return;
  if (lacksRate) await repriceEvent(loan, state);
  for (const day of days) await collect([loan], day);
}

/** Whether the loan has what release 0.5.0 does not know: `accrued`, `sizedOver`, or a principal of 0. */
function needsVersion4({ accrued, sizedOver, principal }: RunningLoan): boolean {
  return accrued !== undefined || sizedOver !== undefined || principal === 0n;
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

/**
 * Returns a 32-bit hash of a loan's import data. It is stored with the loan, to detect a repeated
 * import with other values.
 */
function fingerprintOf(input: RunningLoan): number {
  const fields = Object.entries(input).filter(([name]) => name !== 'asOf');
  const given = fields.filter(([name, value]) =>
    name === 'fixedRate' || name === 'margin' ? value !== undefined : Boolean(value),
  );
  const text = given
    .map(([name, value]) => `${name}=${String(value)}`)
    .sort()
    .join();
  return hash('sha256', text, 'buffer').readUInt32BE();
}
