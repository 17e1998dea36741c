// Applies backdated rates to all loans and overdrafts. If that fails for a loan, a zero-amount transfer stores its
// principal (for an overdraft, its interest) account's id in `userData128` and the number of backdated rates in `userData32`. Each
// day's end-of-day processing retries the loan, and adds a second such transfer once it succeeds.
import type { Account } from '../../client/index.ts';
import { BorrowerCode, OverdraftCode, TransferCode } from '../basics/chart.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { repriceEvent } from '../instalments/servicing.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import type { Loan } from '../loans/loan.ts';
import { repriceLine } from '../loans/reprice.ts';
import { Overdraft } from '../overdrafts/overdraft.ts';
import { repriceOverdraft } from '../overdrafts/reprice.ts';
import { accountPages, lookUpAll } from './accounts-at.ts';
import { DayTally, scannedIdOf } from './charging.ts';
import type { WorkPace } from './pace.ts';
import { StrayFilter } from './strays.ts';

export interface Repriced {
  /** Number of loans and overdrafts for which this call booked the interest difference of a backdated rate. */
  readonly loans: number;
  /**
   * Loans that could not be repriced, for example because an account is blocked: their count and
   * the first message. End-of-day processing retries them daily.
   */
  readonly refusals: { readonly count: number; readonly first: string };
}

interface Options {
  /** Progress callback, which receives the number of loans done. */
  readonly tell?: (loans: number) => void;
  readonly pace?: WorkPace | undefined;
}

/** The codes of the accounts by which loans and overdrafts are found, ascending. */
export const FACILITY_CODES = [BorrowerCode.principal, OverdraftCode.overdraftInterest] as const;

const LOANS_AT_ONCE = 64;
/**
 * The lookup key (page) of the zero-amount transfers that list the loans to which a backdated rate
 * could not be applied. A closed day's records use the day's number as their key, so this one is
 * far above any date.
 */
const REFUSED_PAGE = 0xffff_fffc;
const { rateRefused, rateTaken } = TransferCode;

/**
 * Books the interest difference from backdated rates on each loan that doesn't have it yet.
 * Idempotent, and safe for concurrent callers.
 */
export async function repriceLoans(
  institution: Institution,
  { tell = () => {}, pace }: Options = {},
): Promise<Repriced> {
  const present = await institution.present();
  const outcomes = new DayTally(new StrayFilter(institution, present));
  const { client, ledger, units } = institution;
  const counts = { seen: 0, loans: 0 };
  const scans = FACILITY_CODES.flatMap((code) => units.map((unit) => ({ unit, code })));
  for (const scan of present.backdated.length === 0 ? [] : scans) {
    for await (const page of accountPages(client, { ...scan, ledger: ledger.number })) {
      const { done, booked } = await repriceAmong(institution, page, present, outcomes, pace);
      counts.loans += booked;
      counts.seen += done.length;
      tell(counts.seen);
    }
  }
  return { loans: counts.loans, refusals: outcomes.refusals };
}

/**
 * Applies backdated rates to the loans and overdrafts among `accounts`. Returns those affected that are now up
 * to date (`done`), and the number for which this call booked something.
 */
export async function repriceAmong(
  institution: Institution,
  accounts: readonly Account[],
  present: BankState,
  outcomes: DayTally,
  pace: WorkPace | undefined,
): Promise<{ done: (Loan | Overdraft)[]; booked: number }> {
  const products = new Set(present.backdated.map(({ product }) => product));
  const strays = outcomes.strays.silent;
  const all = [
    ...(await strays.loansAmong(accounts)).map(([loan]) => loan),
    ...accounts.flatMap((account) => Overdraft.of(institution, present, account) ?? []),
  ];
  const loans = all.filter(({ contract }) => products.has(contract.product));
  const result = { done: [] as typeof all, booked: 0 };
  await pace?.charges.wait(loans.length);
  await inParallel(loans, LOANS_AT_ONCE, (loan) => {
    const reprice = async () => {
      const isNew = await (loan instanceof Overdraft
        ? repriceOverdraft(loan, present)
        : (loan.contract.instalments ? repriceEvent : repriceLine)(loan, present));
      result.booked += Number(isNew);
      result.done.push(loan);
    };
    return strays.isolate([loan], reprice, (_, error) => {
      outcomes.refuse(loan, error);
      return enter(loan, rateRefused, present);
    });
  });
  return result;
}

/** Retries the loans to which a backdated rate could not be applied earlier. */
export async function repriceRefused(
  institution: Institution,
  present: BankState,
  outcomes: DayTally,
  pace: WorkPace | undefined,
): Promise<void> {
  const { client, controlRecords } = institution;
  if (present.backdated.length === 0) return;
  const refused = await controlRecords.entries({ code: rateRefused });
  if (refused.length === 0) return;
  const taken = Map.groupBy(
    await controlRecords.entries({ code: rateTaken }),
    (one) => one.userData128,
  );
  const ids = refused
    .filter((one) => !taken.get(one.userData128)?.some((end) => end.userData32 >= one.userData32))
    .map(({ userData128 }) => userData128);
  const accounts = await lookUpAll(client, [...new Set(ids)]);
  const { done } = await repriceAmong(institution, accounts, present, outcomes, pace);
  await inParallel(done, LOANS_AT_ONCE, (loan) => enter(loan, rateTaken, present));
}

async function enter(
  loan: Loan | Overdraft,
  code: number,
  { backdated }: BankState,
): Promise<void> {
  const [userData32, userData128] = [backdated.length, scannedIdOf(loan)];
  const name = `record ${code} of rate ${userData32} for account ${userData128}`;
  const entry = { code, page: REFUSED_PAGE, userData32, userData128 };
  await loan.institution.controlRecords.enter(loan.openedOn, name, [entry]);
}
