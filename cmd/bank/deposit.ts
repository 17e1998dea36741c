import type { Command } from 'commander';
import { DEPOSIT_NUMBER_MAX } from '../../bank/deposits/deposit.ts';
import {
  type ClosingPreview,
  Deposit,
  type DepositStanding,
  depositStandingOf,
  formatDay,
  formatRate,
  type Institution,
  parseDay,
  parseRate,
} from '../../bank/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseAmount, parseWhole, U32_MAX } from '../../tools/terminal/parse.ts';
import { printOut, table, toJson } from '../../tools/terminal/show.ts';
import { unwrap } from '../cluster/bank-calls.ts';
import { withBorrower } from './borrower-arg.ts';
import { addPlan, postingJson, postingsTable } from './deposit-plan.ts';
import { addImport } from './import-command.ts';
import { type InstitutionFlags, idFields, moneyText, withInstitution } from './institutions.ts';
import { withFlagName } from './schedule-flags.ts';

interface Flags extends InstitutionFlags {
  readonly deposit?: string;
  readonly penalty?: string;
  readonly preview?: true;
}

interface OpenFlags extends Flags {
  readonly product: string;
  readonly amount?: string;
  readonly until?: string;
  readonly rate?: string;
  readonly variable?: true;
  readonly renew?: string | true;
}

const UNOPENED = 'not opened: repeat its opening or import, or close it';

export function register(program: Command): void {
  const deposit = program.command('deposit');
  const withNumber = (name: string, otherwise: string) =>
    deposit
      .command(`${name} <customer>`)
      .option('--deposit <n>', `the deposit's number, up to 999 (default: ${otherwise})`);
  addPlan(deposit);
  addImport(deposit);
  withInstitution(
    withNumber('open', '1')
      .requiredOption('--product <n>', 'the number of the deposit product')
      .option('--amount <amount>', 'take this much from the current account')
      .option('--until <date>', 'make it a term deposit, which is paid out or renewed on this day')
      .option(
        '--renew [what]',
        'renew the deposit at each maturity: all (default) includes the interest, and principal leaves it out',
      )
      .option('--rate <rate>', "a fixed yearly rate, in place of the product's")
      .option(
        '--variable',
        "let a term deposit follow its product's rates, instead of keeping today's",
      ),
  ).action(open);
  withInstitution(deposit.command('list <customer>')).action((customer: string, flags: Flags) =>
    withCustomer(customer, flags, (institution, party) => list(institution, party, flags)),
  );
  withInstitution(withNumber('show', "the customer's only one")).action(
    (customer: string, flags: Flags) => withDeposit(customer, flags, (found) => show(found, flags)),
  );
  withInstitution(
    withNumber('close', "the customer's only one")
      .option(
        '--penalty <amount>',
        "keep this much as a fee for closing early, in place of the product's penalty",
      )
      .option('--preview', 'print what closing today would book, and book nothing'),
  ).action((customer: string, flags: Flags) =>
    withDeposit(customer, flags, (found) => close(found, flags)),
  );
}

function numberOf({ deposit }: Flags): number | undefined {
  return deposit === undefined
    ? undefined
    : parseWhole('--deposit', deposit, DEPOSIT_NUMBER_MAX, 1);
}

function withCustomer(
  customer: string,
  flags: Flags,
  use: (institution: Institution, party: bigint) => Promise<void>,
): Promise<void> {
  const run: typeof use = (institution, party) => use(institution, party).catch(withFlagName);
  return withBorrower(customer, flags, run, 'customer');
}

function withDeposit(
  customer: string,
  flags: Flags,
  use: (deposit: Deposit) => Promise<void>,
): Promise<void> {
  const number = numberOf(flags);
  return withCustomer(customer, flags, async (institution, party) => {
    const all = number === undefined ? await Deposit.allOf(institution, party) : [];
    if (all.length > 1)
      throw new MisuseError(
        `--deposit is missing: customer ${party} has the deposits ${all.map((one) => one.number).join(', ')}; 'evenkeel deposit list ${party}' shows them`,
      );
    await use(all[0] ?? (await Deposit.load(institution, party, number ?? 1)));
  });
}

function open(customer: string, flags: OpenFlags): Promise<void> {
  const terms = {
    deposit: numberOf(flags) ?? 1,
    product: parseWhole('--product', flags.product, U32_MAX, 1),
    until: flags.until === undefined ? undefined : formatDay(parseDay('--until', flags.until)),
    rate: flags.rate === undefined ? undefined : formatRate(parseRate('--rate', flags.rate)),
    variable: flags.variable,
    renew: flags.renew === true ? 'all' : flags.renew,
  };
  return withCustomer(customer, flags, async (institution, party) => {
    const amount = parseAmount(flags.amount ?? '0', institution.ledger, '--amount');
    const request = { ...terms, ledger: institution.ledger.number, customer: party, amount };
    const { status } = await unwrap(institution.client.bank.openDeposit(request));
    const deposit = await Deposit.load(institution, party, terms.deposit);
    const standing = await depositStandingOf(deposit);
    if (standing.ending !== null)
      console.error(
        `note: this deposit was closed on ${formatDay(standing.ending.day)}; give --deposit another number to open a new one`,
      );
    const text = `${nameOf(deposit)}: ${status}, account ${formatId(deposit.account('principal'))}\n  ${termsText(deposit, standing)}`;
    printOut(flags, { ...jsonOf(deposit, standing), status, ok: true }, text);
  });
}

async function close(deposit: Deposit, flags: Flags): Promise<void> {
  const { institution, party, number } = deposit;
  const override =
    flags.penalty === undefined
      ? undefined
      : parseAmount(flags.penalty, institution.ledger, '--penalty');
  const names = { ...idFields(institution), customer: party, deposit: number };
  const request = { ledger: names.ledger, customer: party, deposit: number, penalty: override };
  if (flags.preview) {
    const { day, ...amounts } = (await unwrap(institution.client.bank.previewCloseDeposit(request)))
      .closing!;
    const text = `${nameOf(deposit)}: closing on ${day} ${closingText(institution, amounts)}`;
    printOut(flags, { ...names, day, ...amounts, ok: true }, text);
    return;
  }
  const { status, ending } = await unwrap(institution.client.bank.closeDeposit(request));
  const [day, penalty, paidOut] = [ending!.day, BigInt(ending!.penalty), BigInt(ending!.paidOut)];
  const facts = { ...names, day, penalty, paidOut };
  const kept = penalty > 0n ? `, after a penalty of ${moneyText(institution, penalty)}` : '';
  const text = `${nameOf(deposit)}: ${status === 'created' ? 'closed' : 'was closed'} on ${day}; ${moneyText(institution, paidOut)} went to the current account${kept}`;
  printOut(flags, { ...facts, status, ok: true }, text);
}

function closingText(
  institution: Institution,
  closing: Readonly<Record<Exclude<keyof ClosingPreview, 'day'>, bigint | string>>,
): string {
  const money = (name: keyof typeof closing) => moneyText(institution, BigInt(closing[name]));
  return `pays out ${money('paidOut')}: interest ${money('interest')}, tax ${money('tax')}, penalty ${money('penalty')}`;
}

async function show(deposit: Deposit, { json }: Flags): Promise<void> {
  const standing = await depositStandingOf(deposit);
  const { postings, ending, nextPosting, renewedOn, graceUntil, closing } = standing;
  if (json) {
    console.log(toJson({ ...jsonOf(deposit, standing), postings: postings.map(postingJson) }));
    return;
  }
  const money = (minor: bigint) => moneyText(deposit.institution, minor);
  const amounts = table(
    [
      ['  balance', money(standing.balance), `account ${formatId(deposit.account('principal'))}`],
      ['  available', money(standing.available), ''],
      [
        '  interest not posted',
        money(standing.accrued),
        nextPosting === null ? '' : `before tax; the next posting is on ${formatDay(nextPosting)}`,
      ],
    ],
    [1],
  );
  console.log(
    [
      `${nameOf(deposit)} of ${deposit.institution.ledger.currency} on ${formatDay(standing.today)}`,
      `  ${termsText(deposit, standing)}`,
      ...(standing.isUnopened ? [`  ${UNOPENED}`] : []),
      ...(renewedOn === null
        ? []
        : [`  renewed on ${formatDay(renewedOn)}, with grace until ${formatDay(graceUntil!)}`]),
      ending === null
        ? amounts
        : `  closed on ${formatDay(ending.day)}; ${money(ending.paidOut)} went to the current account`,
      ...(closing ? [`  closing today ${closingText(deposit.institution, closing)}`] : []),
      ...(postings.length > 0 ? ['', postingsTable(postings, money)] : []),
    ].join('\n'),
  );
}

/** Prints a customer's deposits as a table, or as one line of JSON each. */
async function list(institution: Institution, party: bigint, { json }: Flags): Promise<void> {
  const rows = [
    ['deposit', 'product', 'since', 'until', 'rate', 'balance', 'interest not posted', ''],
  ];
  for (const deposit of await Deposit.allOf(institution, party)) {
    const standing = await depositStandingOf(deposit);
    const facts = jsonOf(deposit, standing);
    if (json) console.log(toJson(facts));
    const amounts = [standing.balance, standing.accrued].map((minor) =>
      moneyText(institution, minor),
    );
    const state = facts.ending === null ? renewalText(deposit) : `closed on ${facts.ending.day}`;
    rows.push([
      `${deposit.number}`,
      `${facts.product}`,
      facts.firstDay,
      facts.until ?? '',
      facts.rate,
      ...amounts,
      standing.isUnopened ? UNOPENED : state,
    ]);
  }
  if (!json)
    console.log(rows.length > 1 ? table(rows, [4, 5, 6]) : `customer ${party} has no deposit`);
}

function jsonOf(deposit: Deposit, standing: DepositStanding) {
  const { balance, available, accrued, rate, nextPosting, ending, closing } = standing;
  const { product, firstDay, start = firstDay, fixedRate, renew = null } = deposit.contract;
  const dayText = (day: number | null) => (day === null ? null : formatDay(day));
  return {
    ...idFields(deposit.institution),
    customer: deposit.party,
    deposit: deposit.number,
    product,
    accountId: deposit.account('principal'),
    firstDay: formatDay(start),
    until: dayText(standing.maturity),
    rate: formatRate(rate),
    isFixed: fixedRate !== null,
    isUnopened: standing.isUnopened,
    balance,
    available,
    accrued,
    nextPosting: dayText(nextPosting),
    renew,
    renewedOn: dayText(standing.renewedOn),
    graceUntil: dayText(standing.graceUntil),
    closing: closing && { ...closing, day: formatDay(closing.day) },
    ending: ending && { ...ending, day: formatDay(ending.day) },
  };
}

function nameOf({ number, party }: Deposit): string {
  return `deposit ${number} of customer ${party}`;
}

function termsText(deposit: Deposit, { rate, maturity, ending }: DepositStanding): string {
  const { contract, rules } = deposit;
  const { product, firstDay, start = firstDay, fixedRate, renew } = contract;
  const kind =
    maturity === null
      ? `savings since ${formatDay(start)}`
      : `a term deposit from ${formatDay(start)} until ${formatDay(maturity)}`;
  const posted = rules.post === 'maturity' ? 'at maturity' : rules.post;
  const renewal = renew && ending === null ? `; ${renewalText(deposit)}` : '';
  return `product ${product}: ${kind}, ${formatRate(rate)} ${fixedRate === null ? 'at present' : 'fixed'}, ${rules.payOut ? 'paid out' : 'posted'} ${posted}${renewal}`;
}

function renewalText({ contract: { renew } }: Deposit): string {
  return renew === undefined ? '' : `renews ${renew === 'all' ? 'with' : 'without'} its interest`;
}
