import type { Command } from 'commander';
import { DEPOSIT_NUMBER_MAX } from '../../bank/deposits/deposit.ts';
import {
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
import { formatId, parseAmount, parseWhole } from '../../tools/terminal/parse.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { done } from '../cluster/bank-calls.ts';
import { withClient } from '../cluster/connect.ts';
import { parseBorrower, partyOf } from './borrower-arg.ts';
import { addPlan, postingFacts, postingsTable } from './deposit-plan.ts';
import {
  type InstitutionFlags,
  institutionOf,
  moneyText,
  namesOf,
  withInstitution,
} from './institutions.ts';
import { withFlagName } from './schedule-flags.ts';

interface Flags extends InstitutionFlags {
  readonly deposit?: string;
  readonly penalty?: string;
}

interface OpenFlags extends Flags {
  readonly product: string;
  readonly amount?: string;
  readonly until?: string;
  readonly rate?: string;
  readonly variable?: true;
}

export function register(program: Command): void {
  const deposit = program.command('deposit');
  const withNumber = (name: string, otherwise: string) =>
    deposit
      .command(`${name} <customer>`)
      .option('--deposit <n>', `the deposit's number, up to 999 (default: ${otherwise})`);
  addPlan(deposit);
  withInstitution(
    withNumber('open', '1')
      .requiredOption('--product <n>', 'the number of the deposit product')
      .option('--amount <amount>', 'take this much from the current account')
      .option('--until <date>', 'make it a term deposit, which is paid out on this day')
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
    withNumber('close', "the customer's only one").option(
      '--penalty <amount>',
      'keep this much as a fee for closing early',
    ),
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
  const arg = parseBorrower(customer, 'customer');
  return withClient(flags, async (client) => {
    const institution = await institutionOf(client, flags);
    await use(institution, await partyOf(institution, arg)).catch(withFlagName);
  });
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
  const asked = {
    deposit: numberOf(flags) ?? 1,
    product: parseWhole('--product', flags.product, 0xffff_ffff, 1),
    until: flags.until === undefined ? undefined : formatDay(parseDay('--until', flags.until)),
    rate: flags.rate === undefined ? undefined : formatRate(parseRate('--rate', flags.rate)),
    variable: flags.variable,
  };
  return withCustomer(customer, flags, async (institution, party) => {
    const amount = parseAmount(flags.amount ?? '0', institution.ledger, '--amount');
    const request = { ...asked, ledger: institution.ledger.number, customer: party, amount };
    const { status } = await done(institution.client.bank.openDeposit(request));
    const deposit = await Deposit.load(institution, party, asked.deposit);
    const standing = await depositStandingOf(deposit);
    if (standing.ending !== null)
      console.error(
        `note: this deposit was closed on ${formatDay(standing.ending.day)}; give --deposit another number to open a new one`,
      );
    console.log(
      flags.json
        ? toJson({ ...factsOf(deposit, standing), status, ok: true })
        : `${nameOf(deposit)}: ${status}, account ${formatId(deposit.account('principal'))}\n  ${termsText(deposit, standing)}`,
    );
  });
}

async function close(deposit: Deposit, flags: Flags): Promise<void> {
  const { institution, party, number } = deposit;
  const penalty = parseAmount(flags.penalty ?? '0', institution.ledger, '--penalty');
  const request = { ledger: institution.ledger.number, customer: party, deposit: number, penalty };
  const { status, ending } = await done(institution.client.bank.closeDeposit(request));
  const [day, paidOut] = [ending!.day, BigInt(ending!.paidOut)];
  const facts = {
    ...namesOf(institution),
    customer: party,
    deposit: number,
    day,
    penalty,
    paidOut,
  };
  const kept = penalty > 0n ? `, after a penalty of ${moneyText(institution, penalty)}` : '';
  console.log(
    flags.json
      ? toJson({ ...facts, status, ok: true })
      : `${nameOf(deposit)}: ${status === 'created' ? 'closed' : 'was closed'} on ${day}; ${moneyText(institution, paidOut)} went to the current account${kept}`,
  );
}

async function show(deposit: Deposit, { json }: Flags): Promise<void> {
  const standing = await depositStandingOf(deposit);
  const { postings, ending, nextPosting } = standing;
  if (json) {
    console.log(toJson({ ...factsOf(deposit, standing), postings: postings.map(postingFacts) }));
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
      ending === null
        ? amounts
        : `  closed on ${formatDay(ending.day)}; ${money(ending.paidOut)} went to the current account`,
      ...(postings.length > 0 ? ['', postingsTable(postings, money)] : []),
    ].join('\n'),
  );
}

/** The JSON has a line for each deposit. */
async function list(institution: Institution, party: bigint, { json }: Flags): Promise<void> {
  const rows = [
    ['deposit', 'product', 'since', 'until', 'rate', 'balance', 'interest not posted', ''],
  ];
  for (const deposit of await Deposit.allOf(institution, party)) {
    const standing = await depositStandingOf(deposit);
    const facts = factsOf(deposit, standing);
    if (json) console.log(toJson(facts));
    const amounts = [standing.balance, standing.accrued].map((minor) =>
      moneyText(institution, minor),
    );
    const state = facts.ending === null ? '' : `closed on ${facts.ending.day}`;
    rows.push([
      `${deposit.number}`,
      `${facts.product}`,
      facts.firstDay,
      facts.until ?? '',
      facts.rate,
      ...amounts,
      state,
    ]);
  }
  if (!json)
    console.log(rows.length > 1 ? table(rows, [4, 5, 6]) : `customer ${party} has no deposit`);
}

function factsOf(
  deposit: Deposit,
  { balance, available, accrued, rate, nextPosting, ending }: DepositStanding,
) {
  const { product, firstDay, maturity, fixedRate } = deposit.contract;
  return {
    ...namesOf(deposit.institution),
    customer: deposit.party,
    deposit: deposit.number,
    product,
    accountId: deposit.account('principal'),
    firstDay: formatDay(firstDay),
    until: maturity === null ? null : formatDay(maturity),
    rate: formatRate(rate),
    isFixed: fixedRate !== null,
    balance,
    available,
    accrued,
    nextPosting: nextPosting === null ? null : formatDay(nextPosting),
    ending: ending && { ...ending, day: formatDay(ending.day) },
  };
}

function nameOf({ number, party }: Deposit): string {
  return `deposit ${number} of customer ${party}`;
}

function termsText({ contract, rules }: Deposit, { rate }: DepositStanding): string {
  const { product, firstDay, maturity, fixedRate } = contract;
  const kind =
    maturity === null
      ? `savings since ${formatDay(firstDay)}`
      : `a term deposit from ${formatDay(firstDay)} until ${formatDay(maturity)}`;
  const posted = rules.post === 'maturity' ? 'at maturity' : rules.post;
  return `product ${product}: ${kind}, ${formatRate(rate)} ${fixedRate === null ? 'at present' : 'fixed'}, ${rules.payOut ? 'paid out' : 'posted'} ${posted}`;
}
