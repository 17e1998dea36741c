// Customers who come, live on an overdraft, default or leave, as overdrafts.md and deposits.md have it.
import {
  BankError,
  closeAccount,
  openAccount,
  recoverOverdraft,
  setOverdraft,
  writeOffOverdraft,
} from '../../bank/index.ts';
import { id } from '../../client/index.ts';
import { BORROWERS, type Customers } from './customers.ts';
import { isPastDue, ROUND, type Spender } from './model.ts';
import { bankOrder, type Order, payment } from './orders.ts';

const FIRST_PARTY = 1_000n;
const OPEN_MAX = 3;
const BAD_DEBT = 50n * ROUND;

export function spendersOrder(customers: Customers): Order {
  const { model, random } = customers;
  const open = model.spenders.filter(({ isClosed }) => !isClosed);
  if (open.length < OPEN_MAX) return arrive(customers);
  const amount = ROUND * BigInt(random.integer(1, 99));
  if (random.chance(0.1)) return payIn(customers, random.pick(model.spenders), amount);
  const spender = random.pick(open);
  // The last recovery leaves a balance that is no multiple of ROUND. The model can't compute overdraft
  // interest on it, so the spender leaves.
  if (spender.balance % ROUND !== 0n || random.chance(0.1)) return leave(customers, spender);
  if (spender.claim > 0n && random.chance(0.8))
    return (amount <= spender.balance ? recover : payIn)(customers, spender, amount);
  if (spender.limit === 0n || random.chance(0.15))
    return setLimit(customers, spender, amount * random.pick([0n, 2n, 5n]));
  return random.pick([spend, payIn])(customers, spender, amount);
}

/** A spender uses a whole new limit, which the bank then ends, so that the overdraft goes bad. */
export async function makeOverdraftGoBad(customers: Customers): Promise<void> {
  const spender = customers.model.spenders.find(
    ({ isClosed, claim, balance, limit }) =>
      !isClosed && claim === 0n && balance + limit >= 0n && balance % ROUND === 0n,
  );
  if (spender === undefined) return;
  await customers.finish([setLimit(customers, spender, spender.limit + BAD_DEBT)]);
  await customers.finish([spend(customers, spender, spender.balance + spender.limit)]);
  await customers.finish([setLimit(customers, spender, 0n)]);
}

/** Returns the write-offs of most overdrafts that are past due. The others stay past due, and may repay. */
export function writeOffs(customers: Customers): Order[] {
  return customers.model.spenders
    .filter((spender) => isPastDue(spender) && customers.random.chance(0.7))
    .map((spender) => writeOff(customers, spender));
}

/** Spenders pay in the interest on the day on which it is taken, so what they use stays round. */
export function coverInterest(customers: Customers): Order[] {
  return customers.model.spenders
    .filter(({ taken }) => taken > 0n)
    .map((spender) => ({
      ...payIn(customers, spender, spender.taken),
      book: () => {
        customers.model.cash += spender.taken;
        spender.taken = 0n;
      },
    }));
}

function arrive(customers: Customers): Order {
  const { spenders } = customers.model;
  const party = FIRST_PARTY + BigInt(spenders.length);
  let account = 0n;
  const send = async () => {
    try {
      const opened = await openAccount(customers.institution, { party });
      account = opened.accountId;
      return opened;
    } catch (error) {
      // A repeat may come after the closing.
      const isLate = account > 0n && error instanceof BankError && error.code === 'account_closed';
      if (!isLate) throw error;
      return { isNew: false };
    }
  };
  return bankOrder(`the account of ${party}`, undefined, send, () => {
    const sums = { balance: 0n, limit: 0n, interest: 0n, taken: 0n, claim: 0n };
    spenders.push({ party, account, ...sums, wasOverLimit: false, isClosed: false });
  });
}

function setLimit(customers: Customers, spender: Spender, wanted: bigint): Order {
  const used = -spender.balance;
  // If the account is beyond its limit, cap the new limit at its debt: the bank refuses more while it is past due.
  const limit = used > spender.limit && wanted > used ? used : wanted;
  const asked = { party: spender.party, limit, id: id() };
  const send = () => setOverdraft(customers.institution, asked);
  const order = bankOrder(`a limit for ${spender.party}`, asked.id, send, () => {
    spender.limit = limit;
  });
  if (spender.claim > 0n && limit > 0n) return { ...order, refusal: 'in_arrears' };
  return { ...order, needsUpgrade: limit < spender.limit && limit < -spender.balance };
}

function spend(customers: Customers, spender: Spender, amount: bigint): Order {
  const to = customers.random.pick(BORROWERS);
  const transfer = payment(spender.account, customers.accounts.get(to)!, amount);
  const order = customers.plain(`a purchase of ${spender.party}`, transfer, () => {
    spender.balance -= amount;
    customers.model.credit(to, amount);
  });
  const isCovered = amount <= spender.balance + spender.limit;
  return isCovered ? order : { ...order, refusal: 'exceeds_credits' };
}

function payIn(customers: Customers, spender: Spender, amount: bigint): Order {
  const transfer = payment(customers.institution.own('cash'), spender.account, amount);
  const order = customers.plain(`cash for ${spender.party}`, transfer, () => {
    spender.balance += amount;
    customers.model.cash += amount;
  });
  return spender.isClosed ? { ...order, refusal: 'credit_account_already_closed' } : order;
}

function writeOff(customers: Customers, spender: Spender): Order {
  const asked = { party: spender.party, id: id() };
  const send = () => writeOffOverdraft(customers.institution, asked);
  return bankOrder(`the write-off of ${spender.party}`, asked.id, send, () => {
    const claim = spender.interest - spender.balance;
    customers.model.today.expenses += claim;
    Object.assign(spender, { balance: 0n, limit: 0n, interest: 0n, claim });
  });
}

function recover(customers: Customers, spender: Spender, amount: bigint): Order {
  const asked = { party: spender.party, id: id(), amount };
  const send = () => recoverOverdraft(customers.institution, asked);
  const recovered = amount < spender.claim ? amount : spender.claim;
  return bankOrder(`a recovery from ${spender.party}`, asked.id, send, () => {
    customers.model.today.income += recovered;
    spender.balance -= recovered;
    spender.claim -= recovered;
  });
}

function leave(customers: Customers, spender: Spender): Order {
  const heir = customers.random.pick(BORROWERS);
  const asked = { party: spender.party, to: customers.accounts.get(heir)! };
  const send = () => closeAccount(customers.institution, asked);
  const order = bankOrder(`the closing of ${spender.party}`, undefined, send, () => {
    customers.model.credit(heir, spender.balance - spender.interest);
    Object.assign(spender, { balance: 0n, limit: 0n, interest: 0n, isClosed: true });
  });
  const owes = spender.balance < spender.interest || spender.claim > 0n;
  return owes ? { ...order, refusal: 'account_in_use' } : order;
}
