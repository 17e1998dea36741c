import { debitBalance, TransferCode } from '../../../bank/basics/chart.ts';
import { recordsIn as believedOf } from '../../../bank/control-records/records.ts';
import { Institution } from '../../../bank/institution/institution.ts';
import { allNames, claimId, isClaim, nameIn } from '../../../bank/names/claims.ts';
import type { LineTransfer } from '../../../bank/statements/line.ts';
import type { EvenkeelClient } from '../../../client/index.ts';
import { codeOf } from '../../../ledger/fields.ts';
import { TransferWord } from '../../../ledger/layout.ts';
import { readU64 } from '../../../ledger/words.ts';
import { isLimitId, limitAccountId } from '../../../proto/statement.ts';
import { transferFieldsAt } from '../../../server/core/gateway/bank-rights.ts';
import { accountsOf } from '../bundle/accounts.ts';
import type { Bundle } from '../bundle/bundle.ts';
import { BundleNotes } from '../bundle/notes.ts';
import { LEGS_PER_PAUSE, legsByTime, type TransferCursor } from '../bundle/transfer-cursor.ts';
import { BusinessDays, DAY_CODES } from './business-days.ts';

/**
 * What a camt.053 statement needs besides the account's transfers: business days, account names
 * (such as IBANs), transfer notes and overdraft limits.
 */
export interface BankRecords {
  readonly days: BusinessDays;
  readonly names: AccountNames;
  readonly notes: BundleNotes;
  /**
   * The overdraft limits at the start of the audit export's period, for the accounts that had ever had
   * one. A limit is lent to a customer's account by a companion account, whose `ledger/id` is the key.
   */
  readonly limits: ReadonlyMap<string, bigint>;
}

type Pause = (done: number) => Promise<void>;

/** The names (IBANs and account numbers) registered for each account. */
class AccountNames {
  readonly #names = new Map<string, readonly string[]>();

  /**
   * Returns the id of the account with this name, or null. A linear search, meant for the one name
   * on a command line.
   */
  find(ledger: number, name: string): bigint | null {
    for (const [key, names] of this.#names)
      if (key.startsWith(`${ledger}/`) && names.includes(name)) return BigInt(key.split('/')[1]!);
    return null;
  }

  add(ledger: number, accountId: bigint, name: string | null): void {
    if (name !== null)
      this.#names.set(`${ledger}/${accountId}`, [...this.of(ledger, accountId), name]);
  }

  of(ledger: number, accountId: bigint): readonly string[] {
    return this.#names.size === 0 ? [] : (this.#names.get(`${ledger}/${accountId}`) ?? []);
  }
}

/**
 * Collects business days, account names, notes and overdraft limits from an audit bundle alone. It
 * finds only the days and names recorded during its period, and none in a bundle of one account.
 */
export async function recordsFromBundle(bundle: Bundle, pause: Pause): Promise<BankRecords> {
  const [days, names, notes] = [new BusinessDays(), new AccountNames(), new BundleNotes(bundle)];
  const claimed = new Set<bigint>();
  const onControlAccounts: LineTransfer[] = [];
  let legs = 0;
  for (const leg of legsByTime(bundle)) {
    legs += 1;
    if (legs % LEGS_PER_PAUSE === 0) await pause(legs);
    const { words, body } = leg;
    const code = codeOf(words, body);
    if (code !== TransferCode.name && !DAY_CODES.includes(code)) continue;
    const row = bookingOf(leg, notes);
    if (code !== TransferCode.name) onControlAccounts.push(row);
    else if (isClaim(row)) {
      // The first registration of an IBAN or account number wins, and normally has an id derived
      // from it. One with another id may have lost to a registration before this period.
      const id = claimId(row.ledger, row);
      if (claimed.has(id) || (row.id !== id && bundle.fromTime > 0n)) continue;
      claimed.add(id);
      names.add(row.ledger, row.userData128, nameIn(row));
    }
  }
  for (const record of believedOf(onControlAccounts)) days.add(record);
  return { days, names, notes, limits: limitsIn(bundle) };
}

function limitsIn(bundle: Bundle): Map<string, bigint> {
  const limits = new Map<string, bigint>();
  for (const { id, ledger, opening } of accountsOf(bundle))
    if (isLimitId(id) && opening.debitsPosted > 0n)
      limits.set(`${ledger}/${id}`, debitBalance(opening));
  return limits;
}

/**
 * Asks the cluster for the overdraft limit at the start of a single-account audit export. The limit
 * is the balance of a companion account, which such an export does not include.
 */
async function fetchLimit(client: EvenkeelClient, bundle: Bundle): Promise<Map<string, bigint>> {
  const ids = Array.from(accountsOf(bundle), ({ id }) => limitAccountId(id));
  const [lender] = await client.lookupAccounts(ids);
  if (lender === undefined || lender.timestamp >= bundle.fromTime) return new Map();
  const opening = await client.accountBalance(lender.id, bundle.fromTime - 1n);
  return new Map([[`${lender.ledger}/${lender.id}`, debitBalance(opening)]]);
}

/**
 * Reads the business days and account names of these ledgers from a running cluster, and the
 * transfer notes from the audit bundle.
 */
export async function recordsFromCluster(
  client: EvenkeelClient,
  bundle: Bundle,
  ledgers: ReadonlySet<number>,
  pause: Pause,
): Promise<BankRecords> {
  const [days, names] = [new BusinessDays(), new AccountNames()];
  const { units } = await client.topology();
  let done = 0;
  for (const number of ledgers) {
    for await (const { accountId, name } of allNames(client, number)) {
      names.add(number, accountId, name);
      done += 1;
      if (done % 1_000 === 0) await pause(done);
    }
    const institution = await Institution.find(client, bundle.ledgers.get(number)!, units);
    if (institution === null) continue;
    for (const record of await institution.controlRecords.entries({})) days.add(record);
    await pause(done);
  }
  const limits = bundle.isWhole ? limitsIn(bundle) : await fetchLimit(client, bundle);
  return { days, names, notes: new BundleNotes(bundle), limits };
}

export function bookingOf(leg: TransferCursor, notes: BundleNotes): LineTransfer {
  const { words, body } = leg;
  const note = notes.of(leg);
  return {
    ...transferFieldsAt(words, body),
    timestamp: readU64(words, body + TransferWord.timestamp),
    ...(note !== null && { note }),
  };
}
