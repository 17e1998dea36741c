import { daysFrom } from '../../../bank/basics/dates.ts';
import { inParallel } from '../../../bank/basics/in-parallel.ts';
import { GUARD_PRODUCT } from '../../../bank/control-records/entries.ts';
import {
  BankError,
  balanceSheet,
  type Charter,
  type ClosedDay,
  chartOf,
  closeDay,
  closeYear,
  type Day,
  type DepositRules,
  dayExceptions,
  firstUnworkedDay,
  formatDay,
  formatRate,
  type Institution,
  journal,
  openInstitution,
  parseCharter,
  parseDay,
  profitAndLoss,
  type ReportSection,
  repriceLoans,
  type Terms,
  TransferCode,
  WorkPace,
  workDays,
} from '../../../bank/index.ts';
import { overdueDays } from '../../../bank/institution/calendar.ts';
import type { Ledger } from '../../../client/index.ts';
import { currencyCodeOf } from '../../../proto/currency.ts';
import { ReportKind } from '../../../proto/evenkeel/v1/bank_pb.ts';
import { ALL_LEDGERS } from '../../core/access/grant.ts';
import { invalid } from '../../core/codec/reader.ts';
import { parseJson } from '../../core/json-text.ts';
import { type BankHandlers, pageRowsIn, statusOfWrite } from './fields.ts';

const DAYS_AT_ONCE = 8;
/** Maximum number of uncorrected credits that WorkDays lists. */
const UNCORRECTED_MAX = 100;
/** The rate limiters of end-of-day processing, shared by all institutions on this server. */
const PACE = new WorkPace();

/** Handlers of the Bank service's RPCs for institutions, business days and reports. */
export const DAY_CALLS = {
  async listInstitutions({ limit, pageToken }, { institutions, ledgers: allowed }) {
    const count = pageRowsIn(limit);
    const first = tokenIn(pageToken) ?? 0;
    const ledgers = (await institutions.client.ledgers())
      .filter(({ number }) => number >= first)
      .filter(({ number }) => allowed.includes(number) || allowed.includes(ALL_LEDGERS))
      .sort((a, b) => a.number - b.number);
    const found = await institutions.describe(ledgers, count + 1, institutionMessage);
    const next = found.rows[count]?.ledger;
    return {
      institutions: found.rows.slice(0, count),
      unreadableLedgers: found.unreadable.filter((ledger) => next === undefined || ledger < next),
      nextPageToken: `${next ?? ''}`,
    };
  },

  async openInstitution({ ledger, file, backdate }, { institutions }) {
    const charter = charterIn(file);
    if (charter.ledger.number !== ledger)
      throw invalid(`ledger: the file has ${charter.ledger.number}; give the same ledger`);
    const opening = openInstitution(institutions.client, charter, { backdates: backdate });
    const { institution, addedTerms, chartedCodes, ...opened } = await opening.catch(reworded);
    const repriced = backdate ? await repriceLoans(institution) : null;
    return {
      status: statusOfWrite({
        isNew: opened.isNew || addedTerms + chartedCodes + opened.corrected.length > 0,
      }),
      institution: await institutionMessage(institution, charter.ledger),
      addedTerms,
      chartedCodes,
      repricedLoans: repriced?.loans ?? 0,
      refusedLoans: repriced?.refusals.count ?? 0,
      firstRefusal: repriced?.refusals.first ?? '',
      opened: opened.isNew,
      corrected: [...opened.corrected],
      changes: opened.changes.map(({ from, ...change }) => ({ ...change, fromDay: from ?? '' })),
      lateTerms: opened.lateTerms.map(termsMessage),
      unlistedTerms: opened.unlistedTerms.map(termsMessage),
    };
  },

  async workDays({ limit }, context) {
    const count = pageRowsIn(limit);
    const institution = await context.institution();
    const days = [];
    for await (const { day, loans, charges, totals, refusals, deposits, strays } of workDays(
      institution,
      undefined,
      PACE,
      { resumes: true },
    )) {
      const interest = totals.reduce((sum, { amount }) => sum + amount, 0n);
      const counts = {
        loans,
        deposits: deposits?.count ?? 0,
        charges,
        postings: deposits?.postings ?? 0,
        refusals: refusals.count,
      };
      days.push({
        day: formatDay(day),
        interest: `${interest}`,
        ...counts,
        firstRefusal: refusals.first,
        namedRefusals: refusals.named ?? [],
        strays: strays?.count ?? 0,
        firstStray: strays?.named[0] ?? '',
      });
      if (days.length === count) break;
    }
    const { open, unworked } = await progressOf(institution);
    const { uncorrected } =
      days.length > 0 ? await dayExceptions(institution) : { uncorrected: [] };
    return {
      status: statusOfWrite({ isNew: days.length > 0 }),
      days,
      uncorrectedTransferIds: uncorrected
        .slice(0, UNCORRECTED_MAX)
        .map((one) => `${one.transferId}`),
      unworkedDays: Math.max(0, open - unworked),
    };
  },

  async getInstitution(_, context) {
    const institution = await context.institution();
    // A ledger can be given its currency code after the institution was cached.
    const [ledgers, { terms }, chart] = await Promise.all([
      institution.client.ledgers(),
      institution.present(),
      chartOf(institution),
    ]);
    const ledger = ledgers.find(({ number }) => number === institution.ledger.number)!;
    return {
      institution: await institutionMessage(institution, ledger),
      terms: terms.filter(({ product }) => product !== GUARD_PRODUCT).map(termsMessage),
      chart: [...chart.values()]
        .sort((a, b) => a.code - b.code)
        .map((one) => ({ code: one.code, name: one.name, codeClass: one.class })),
    };
  },

  async getDay(request, context) {
    const wanted = dayIn('day', request.day);
    const institution = await context.institution();
    const { open, unworked } = await progressOf(institution);
    const day = wanted ?? open;
    if (day === open) return { day: { day: formatDay(day) } };
    if (day >= institution.firstDay && day < open)
      return { day: withBalances(await institution.controlRecords.closed(day), unworked) };
    throw new BankError(
      day > open ? 'day_in_future' : 'day_not_closed',
      `day: ${formatDay(day)} is neither closed nor open; take one from ${formatDay(institution.firstDay)} to ${formatDay(open)}`,
    );
  },

  async listDays({ limit, pageToken }, context) {
    const [count, from] = [pageRowsIn(limit), tokenIn(pageToken)];
    const institution = await context.institution();
    const { open, unworked } = await progressOf(institution);
    const newest = Math.min(from ?? open, open);
    const oldest = Math.max(newest - count + 1, institution.firstDay);
    const days = daysFrom(oldest, newest).reverse();
    const rows = days.map((day) => ({ day: formatDay(day) }));
    await inParallel([...days.entries()], DAYS_AT_ONCE, async ([i, day]) => {
      if (day < open)
        rows[i] = closedMessage(await institution.controlRecords.closed(day), unworked);
    });
    return { days: rows, nextPageToken: oldest > institution.firstDay ? `${oldest - 1}` : '' };
  },

  async closeDay({ withMissed, ...request }, context) {
    const day = parseDay('day', request.day);
    const institution = await context.institution();
    // A retry may come after later days were closed too.
    const wasClosed = day < (await institution.today()) && day >= institution.firstDay;
    const closing = { day, withMissed };
    const isNew = !wasClosed && (await closeDay([institution], closing).catch(reworded))[0]!.isNew;
    const closed = await institution.controlRecords.closed(day);
    return {
      status: statusOfWrite({ isNew }),
      day: withBalances(closed, await firstUnworkedDay(institution)),
    };
  },

  async closeYear({ year, into }, context) {
    const closed = await closeYear(await context.institution(), { year, code: into });
    return {
      status: statusOfWrite(closed),
      result: `${closed.result}`,
      accountId: `${closed.accountId}`,
      day: formatDay(closed.bookedOn),
    };
  },

  async getReport({ kind, ...request }, context) {
    const [from, to] = [dayIn('from_day', request.fromDay), dayIn('day', request.day)];
    if (kind === ReportKind.UNSPECIFIED)
      throw invalid('kind: missing; ask for the balance sheet, profit and loss, or the journal');
    if (kind === ReportKind.JOURNAL) {
      const found = await journal(await context.institution(), { from, to }).catch(reworded);
      const lines = found.lines.map(
        ({ day, class: codeClass, opening, change, closing, ...line }) => ({
          ...line,
          day: formatDay(day),
          codeClass: codeClass ?? '',
          opening: `${opening}`,
          change: `${change}`,
          closing: `${closing}`,
        }),
      );
      return {
        day: formatDay(found.to),
        interestBooked: true,
        journal: { fromDay: formatDay(found.from), lines },
      };
    }
    if (kind === ReportKind.BALANCE_SHEET) {
      if (from !== undefined) throw invalid('from_day: a balance sheet has none; leave it out');
      const sheet = await balanceSheet(await context.institution(), to);
      return {
        day: formatDay(sheet.day),
        interestBooked: sheet.isInterestBooked,
        balanceSheet: {
          assets: sectionMessage(sheet.assets),
          liabilities: sectionMessage(sheet.liabilities),
          equity: sectionMessage(sheet.equity),
          memo: sectionMessage(sheet.memo),
        },
      };
    }
    const report = await profitAndLoss(await context.institution(), { from, to }).catch(reworded);
    return {
      day: formatDay(report.to),
      interestBooked: report.isInterestBooked,
      profitAndLoss: {
        fromDay: formatDay(report.from),
        income: sectionMessage(report.income),
        expenses: sectionMessage(report.expenses),
        result: `${report.result}`,
        unclassified: sectionMessage(report.unclassified),
      },
    };
  },
} satisfies Partial<BankHandlers>;

export function termsMessage({ from, rate, repayment, graceDays, deposit, late, ...terms }: Terms) {
  return {
    early: deposit ? '' : 'next',
    ...terms,
    fromDay: formatDay(from),
    rate: formatRate(rate),
    repayment: deposit ? [] : [...repayment],
    graceDays: graceDays ?? 0,
    hasGraceDays: graceDays !== undefined,
    ...(deposit && { deposit: depositMessage(deposit) }),
    ...(late && {
      penaltyRate: formatRate(late.penaltyRate),
      lateFee: `${late.fee}`,
      lateFeeDays: late.feeDays,
      nonAccrualDays: late.nonAccrualDays,
    }),
  };
}

function depositMessage({ codes, tiers, tax, surcharges, penalty, ...rules }: DepositRules) {
  return {
    ...rules,
    code: codes.deposit,
    tiers: tiers.map(({ above, rate }) => ({ above: `${above}`, rate: formatRate(rate) })),
    tax: formatRate(tax),
    surcharges: surcharges.map(formatRate),
    ...(penalty && {
      penalty: {
        ...penalty,
        ofAmount: formatRate(penalty.ofAmount),
        ofInterest: formatRate(penalty.ofInterest),
        fee: `${penalty.fee}`,
      },
    }),
  };
}

/**
 * Rethrows a `BankError` with the command-line options in its message replaced by the names of the
 * request's fields.
 */
function reworded(error: unknown): never {
  if (!(error instanceof BankError)) throw error;
  const message = error.message
    .replace('--with-missed', 'with_missed')
    .replace('--backdate', 'backdate')
    .replace(/^to:/, 'day:')
    .replace(/^from:/, 'from_day:');
  throw new BankError(error.code, message);
}

function charterIn(file: string): Charter {
  let json: unknown;
  try {
    json = parseJson(file.replace(/^\ufeff/, ''));
  } catch (error) {
    throw invalid(`file: can't be read as JSON: ${(error as Error).message}`);
  }
  return parseCharter(json);
}

export function dayIn(field: string, text: string): Day | undefined {
  return text === '' ? undefined : parseDay(field, text);
}

/**
 * Parses a page token: the number of the ledger, day or loan with which the page begins. Returns
 * undefined for an empty token.
 */
export function tokenIn(token: string): number | undefined {
  if (token === '') return undefined;
  if (/^\d{1,10}$/.test(token)) return Number(token);
  throw invalid('page_token: not returned by this call; pass next_page_token unchanged');
}

async function progressOf(institution: Institution): Promise<{ unworked: Day; open: Day }> {
  // End-of-day processing never passes the open day, so read the open day last.
  return { unworked: await firstUnworkedDay(institution), open: await institution.today() };
}

async function institutionMessage(institution: Institution, ledger: Ledger) {
  const worked = await institution.controlRecords.newestEntry(TransferCode.worked);
  const { open, unworked } = await progressOf(institution);
  return {
    refusedBookings: Number(worked?.userData128 ?? 0),
    ledger: ledger.number,
    name: ledger.currency,
    currencyCode: currencyCodeOf(ledger) ?? '',
    scale: ledger.scale,
    timeZone: institution.timeZone,
    firstDay: formatDay(institution.firstDay),
    openDay: formatDay(open),
    overdueDays: overdueDays(institution, open, institution.clock.nowMs()),
    unworkedDays: Math.max(0, open - unworked),
  };
}

function closedMessage({ day, epoch, enteredTimestamp }: ClosedDay, unworked: Day) {
  const closing = { closed: true, closedTimestamp: enteredTimestamp, epoch };
  return { day: formatDay(day), interestBooked: day < unworked, ...closing };
}

function withBalances(closed: ClosedDay, unworked: Day) {
  const balances = closed.balances
    .toSorted((a, b) => a.code - b.code)
    .map(({ code, balance }) => ({ code, balance: `${balance}` }));
  return {
    ...closedMessage(closed, unworked),
    balances,
    cuts: closed.cuts.toSorted((a, b) => a.unit - b.unit),
  };
}

function sectionMessage({ lines, total }: ReportSection) {
  return {
    lines: lines.map((line) => ({ ...line, code: line.code ?? 0, amount: `${line.amount}` })),
    total: `${total}`,
  };
}
