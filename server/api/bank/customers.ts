import { inParallel } from '../../../bank/basics/in-parallel.ts';
import { isClosed } from '../../../bank/customers/closed.ts';
import { findCurrent } from '../../../bank/customers/current.ts';
import {
  BankError,
  type ClosingPreview,
  closeAccount,
  closeDeposit,
  creditAsOf,
  Deposit,
  depositStandingOf,
  type Ending,
  formatDay,
  formatRate,
  openAccount,
  openDeposit,
  overdraftOf,
  parseDay,
  parseName,
  parseRate,
  previewClose,
  type Renewal,
  readStatement,
  recoverOverdraft,
  resolveNames,
  setOverdraft,
  writeOffOverdraft,
} from '../../../bank/index.ts';
import { readFunds } from '../../../bank/overdrafts/limit.ts';
import { availableOf, formatId } from '../../../client/index.ts';
import { invalid } from '../../core/codec/reader.ts';
import { dayIn } from './days.ts';
import {
  type BankContext,
  type BankHandlers,
  dayText,
  numberIn,
  optionalNumberIn,
  pageRowsIn,
  partyIn,
  statusOfWrite,
} from './fields.ts';
import { noteOf, receiptMessage } from './loans.ts';

const DEPOSITS_AT_ONCE = 8;

/**
 * Handlers of the Bank service's RPCs for a customer's current account, deposits and statements.
 */
export const CUSTOMER_CALLS = {
  async openAccount({ customer, name, reopen }, context) {
    const params = { party: partyIn('customer', customer), name: name || undefined, reopen };
    const opened = await openAccount(await context.institution(), params);
    return {
      status: statusOfWrite(opened),
      accountId: `${opened.accountId}`,
      name: opened.name ?? '',
    };
  },

  async closeAccount(request, context) {
    const party = partyIn('customer', request.customer);
    const to = optionalNumberIn('to', request.to);
    const closed = await closeAccount(await context.institution(), { party, to });
    return {
      status: statusOfWrite(closed),
      accountId: `${closed.accountId}`,
      day: formatDay(closed.day),
      interest: `${closed.interest}`,
      paidOut: `${closed.paidOut}`,
      to: `${closed.to}`,
    };
  },

  async getCustomer({ customer }, context) {
    const party = partyIn('customer', customer);
    const institution = await context.institution();
    const [current, all] = await Promise.all([
      findCurrent(institution, party),
      Deposit.allOf(institution, party),
    ]);
    if (current === undefined)
      throw new BankError(
        'account_unknown',
        `customer: ${formatId(party)} has no account with ${institution.ledger.currency}`,
      );
    const deposits: Awaited<ReturnType<typeof depositMessages>>['deposit'][] = [];
    await inParallel([...all.entries()], DEPOSITS_AT_ONCE, async ([i, deposit]) => {
      deposits[i] = (await depositMessages(deposit)).deposit;
    });
    const { account, limitAccount, balance, limit } = (
      await readFunds(institution, [current.id])
    )[0]!;
    const overdraft = limitAccount && (await overdraftOf(institution, party));
    return {
      accountId: `${current.id}`,
      balance: `${balance}`,
      available: `${availableOf(account)}`,
      overdraftLimit: `${limit}`,
      overdraftDaysPastDue: overdraft?.daysPastDue ?? 0,
      overdraftClaim: `${overdraft?.claim ?? 0}`,
      closed: isClosed(current),
      deposits,
    };
  },

  async setOverdraft(request, context) {
    const params = {
      party: partyIn('customer', request.customer),
      limit: numberIn('limit', request.limit),
      product: request.product || undefined,
      id: optionalNumberIn('id', request.id),
    };
    const set = await setOverdraft(await context.institution(), params);
    return {
      status: statusOfWrite(set),
      accountId: `${set.accountId}`,
      limit: `${set.limit}`,
      balance: `${set.balance}`,
      product: set.product ?? 0,
      interest: `${set.interest}`,
    };
  },

  async writeOffOverdraft({ customer, id }, context) {
    const order = {
      party: partyIn('customer', customer),
      id: numberIn('id', id),
      ...noteOf(context),
    };
    const receipt = await writeOffOverdraft(await context.institution(), order);
    return { ...receiptMessage(receipt), amount: `${receipt.amount}` };
  },

  async recoverOverdraft({ customer, id, amount }, context) {
    const order = {
      party: partyIn('customer', customer),
      id: numberIn('id', id),
      amount: numberIn('amount', amount),
      ...noteOf(context),
    };
    const receipt = await recoverOverdraft(await context.institution(), order);
    return { ...receiptMessage(receipt), amount: `${receipt.amount}` };
  },

  async creditAsOf(request, context) {
    const { id, accountId, amount, fromAccountId, transferId } = request;
    if (transferId !== '' && (id || accountId || amount || fromAccountId || request.note))
      throw invalid(
        'transfer_id: a booked transfer takes only value_day; leave the other fields out',
      );
    const order =
      transferId !== ''
        ? {
            transferId: numberIn('transfer_id', transferId),
            valueDay: dayIn('value_day', request.valueDay),
          }
        : {
            ...{
              id: numberIn('id', id),
              accountId: numberIn('account_id', accountId),
              ...noteOf(context),
            },
            amount: numberIn('amount', amount),
            valueDay: parseDay('value_day', request.valueDay),
            from: optionalNumberIn('from_account_id', fromAccountId),
          };
    const receipt = await creditAsOf(await context.institution(), order);
    return { ...receiptMessage(receipt), interest: `${receipt.interest}`, tax: `${receipt.tax}` };
  },

  async openDeposit(request, context) {
    if (request.product === 0) throw invalid('product: missing; GetInstitution lists the products');
    const params = {
      party: partyIn('customer', request.customer),
      number: request.deposit,
      product: request.product,
      amount: optionalNumberIn('amount', request.amount) ?? 0n,
      maturity: dayIn('until', request.until),
      fixedRate: request.rate === '' ? undefined : parseRate('rate', request.rate),
      isVariable: request.variable,
      renew: (request.renew || undefined) as Renewal | undefined,
    };
    const opened = await openDeposit(await context.institution(), params);
    return {
      status: statusOfWrite(opened),
      deposit: (await depositMessages(opened.deposit)).deposit,
    };
  },

  async getDeposit(request, context) {
    return depositMessages(await depositIn(request, context));
  },

  async closeDeposit(request, context) {
    const penalty = optionalNumberIn('penalty', request.penalty);
    const ending = await closeDeposit(await depositIn(request, context), { penalty });
    return { status: statusOfWrite(ending), ending: endingMessage(ending) };
  },

  async previewCloseDeposit(request, context) {
    const penalty = optionalNumberIn('penalty', request.penalty);
    const closing = await previewClose(await depositIn(request, context), { penalty });
    return { closing: closingMessage(closing) };
  },

  async getStatement(request, context) {
    if ((request.accountId === '') === (request.name === ''))
      throw invalid('account_id: give either account_id or a name');
    if (!/^\d{0,19}$/.test(request.pageToken) || BigInt(request.pageToken) >= 2n ** 63n - 1n)
      throw invalid('page_token: not returned by this call; pass next_page_token unchanged');
    const params = {
      from: dayIn('from_day', request.fromDay),
      to: dayIn('to_day', request.toDay),
      limit: pageRowsIn(request.limit),
      after: BigInt(request.pageToken),
    };
    const accountId =
      request.name === ''
        ? numberIn('account_id', request.accountId)
        : await accountNamed(request.name, context);
    const statement = await readStatement(await context.institution(), { ...params, accountId });
    return {
      accountId: `${accountId}`,
      name: statement.name ?? '',
      fromDay: formatDay(statement.from),
      toDay: formatDay(statement.to),
      final: statement.isFinal,
      openingBalance: `${statement.opening}`,
      closingBalance: `${statement.closing}`,
      available: `${statement.available}`,
      overdraftLimit: `${statement.overdraftLimit}`,
      lines: statement.lines.map(({ transfer: { id, code, note }, other, ...line }) => ({
        bookingDay: line.bookingDay,
        valueDay: line.valueDay,
        amount: `${line.amount}`,
        balance: `${line.balance}`,
        transferId: `${id}`,
        code,
        description: line.description ?? '',
        reference: note?.reference ?? '',
        text: note?.text ?? '',
        noteErased: note?.erased === true,
        otherName: other.name ?? '',
        otherNumber: other.number ?? '',
        otherAccountId: `${other.accountId ?? ''}`,
      })),
      nextPageToken: `${statement.next ?? ''}`,
    };
  },
} satisfies Partial<BankHandlers>;

async function accountNamed(
  name: string,
  { institutions, ledgers: [ledger] }: BankContext,
): Promise<bigint> {
  const [found] = await resolveNames(institutions.client, [parseName('name', name)], { ledger });
  if (found!.length > 0) return found![0]!.accountId;
  throw new BankError(
    'account_unknown',
    `name: no account of ledger ${ledger} has this name; check the name`,
  );
}

async function depositIn(
  request: { readonly customer: string; readonly deposit: number },
  context: BankContext,
): Promise<Deposit> {
  const party = partyIn('customer', request.customer);
  return Deposit.load(await context.institution(), party, request.deposit);
}

async function depositMessages(deposit: Deposit) {
  const { number, product, firstDay, start = firstDay, fixedRate, renew = '' } = deposit.contract;
  const standing = await depositStandingOf(deposit);
  return {
    deposit: {
      number,
      product,
      accountId: `${deposit.account('principal')}`,
      firstDay: formatDay(start),
      until: dayText(standing.maturity),
      rate: formatRate(standing.rate),
      fixed: fixedRate !== null,
      balance: `${standing.balance}`,
      available: `${standing.available}`,
      accrued: `${standing.accrued}`,
      nextPostingDay: dayText(standing.nextPosting),
      unopened: standing.isUnopened,
      renew,
      renewedDay: dayText(standing.renewedOn),
      graceUntil: dayText(standing.graceUntil),
      ...(standing.closing && { closing: closingMessage(standing.closing) }),
      ...(standing.ending && { ending: endingMessage(standing.ending) }),
    },
    postings: standing.postings.map(({ from, to, gross, tax }) => ({
      fromDay: formatDay(from),
      toDay: formatDay(to),
      gross: `${gross}`,
      tax: `${tax}`,
    })),
  };
}

function closingMessage(closing: ClosingPreview) {
  return { ...endingMessage(closing), interest: `${closing.interest}`, tax: `${closing.tax}` };
}

function endingMessage({ day, penalty, paidOut }: Ending) {
  return { day: formatDay(day), penalty: `${penalty}`, paidOut: `${paidOut}` };
}
