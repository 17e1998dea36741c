import { TransferWord } from '../../ledger/layout.ts';
import { AccountBit, type AccountFields, Flag, has } from '../../ledger/model/fields.ts';
import { getWords, unpackTransfer } from '../../ledger/model/unpack.ts';
import { isTransfer } from '../../ledger/row-kind.ts';
import { rowTimestampOf } from '../../server/core/reads/row.ts';
import { STATEMENT_ROWS } from '../load/calls.ts';
import type { SeenAccount } from '../load/read-results.ts';
import { RequestKind } from '../load/requests.ts';
import { type AccountVersion, versionsOf } from './account-versions.ts';
import { analysisOf } from './analysis.ts';
import { type CheckedHistory, type Checker, checkResult } from './checker.ts';
import type { RunHistory } from './run-history.ts';
import { accountText, idLabel, spanText } from './serial/explain.ts';
import type { TimeSpan } from './serial/history.ts';
import { acknowledgedMs, namesAny } from './transactions.ts';

interface AccountRead extends TimeSpan {
  readonly client: number;
  readonly seen: SeenAccount;
  /** Timestamp from which the statement was requested, or 0 for no bound. */
  readonly since: bigint;
  /** Whether the statement ends early because its next page is archived. */
  readonly isTruncated: boolean;
}

/**
 * Checks that ordinary account reads are linearizable, and that balance limits hold. A read must
 * show a state that the account once had, with everything that was acknowledged or read before the
 * read began, and nothing that was requested after it ended. Only a transfer flagged as
 * overdrawing, or the freeze of an amount, may take an account beyond its limit.
 */
export const readsMatchBooks: Checker<CheckedHistory> = {
  name: 'accounts read as booked',
  appliesTo: (run) => analysisOf(run).search !== null,
  check(run) {
    const { history } = analysisOf(run);
    const { requests, readResults } = run.load;
    const wrong: string[] = [];
    const ordinary: AccountRead[] = [];
    for (const { row, accounts } of readResults) {
      const kind = requests.kind[row];
      if (kind !== RequestKind.getAccount && kind !== RequestKind.statement) continue;
      const read = {
        client: requests.client[row]!,
        fromMs: requests.dueMs[row]!,
        toMs: requests.answeredMs[row]!,
        since: requests.details.get(row)?.since ?? 0n,
        isTruncated: requests.archived.has(row),
      };
      if (accounts.length !== requests.accountsRead(row).length)
        wrong.push(`${nameOf(read)} lacks an account`);
      if (!requests.isConsistent(row))
        ordinary.push(...accounts.map((seen) => ({ ...read, seen })));
    }
    const byAccount = Map.groupBy(ordinary, ({ seen }) => seen.id);
    const accounts = history.accounts.filter(
      (account) =>
        byAccount.has(account.id) ||
        has(account, AccountBit.debitsLimited | AccountBit.creditsLimited),
    );
    const versions = versionsOf(
      history,
      accounts.map(({ id }) => id),
    );
    for (const account of accounts) {
      const states = versions.get(account.id)!;
      const beyond = states.find(
        (version, i) => i > 0 && breaksLimit(account, states[i - 1]!, version),
      );
      if (beyond !== undefined)
        wrong.push(`after ${idLabel(beyond.row!.id)} ${accountText({ ...account, ...beyond })}`);
      wrong.push(...wrongReads(history, states, byAccount.get(account.id) ?? []));
    }
    return checkResult(this.name, accounts.length + ordinary.length, wrong);
  },
};

function breaksLimit(
  account: AccountFields,
  before: AccountVersion,
  version: AccountVersion,
): boolean {
  const { debitsPending, debitsPosted, creditsPending, creditsPosted } = version;
  if (!has(account, AccountBit.debitsLimited))
    return has(account, AccountBit.creditsLimited) && creditsPending + creditsPosted > debitsPosted;
  const debits = debitsPending + debitsPosted;
  if (debits <= creditsPosted || debits <= before.debitsPending + before.debitsPosted) return false;
  return !has(unpackTransfer(version.row!.words, 0), Flag.overdrawing | Flag.blockingAmount);
}

/**
 * Matches each read of one account to a version of the account, and describes the reads that fit
 * none. A greedy pass suffices: the oldest version that fits a read constrains the later reads
 * least.
 */
function wrongReads(
  history: RunHistory,
  versions: readonly AccountVersion[],
  all: readonly AccountRead[],
): string[] {
  if (all.length === 0) return [];
  const senders = versions.map(({ row }) => {
    const sent = row === null ? undefined : history.senders.get(row);
    return sent === undefined || namesAny(sent, history.sharedIds) ? undefined : sent;
  });
  // The stable sort puts starts first, so whatever ends just as a read begins is concurrent with
  // it.
  const events = [
    ...all.map((read) => ({ atMs: read.fromMs, begins: read })),
    ...all.map((read) => ({ atMs: read.toMs, ends: read })),
    ...senders.flatMap((sent, version) =>
      sent === undefined ? [] : { atMs: acknowledgedMs(sent), version },
    ),
  ]
    .filter(({ atMs }) => atMs < Infinity)
    .sort((a, b) => a.atMs - b.atMs);
  const floors = new Map<AccountRead, number>();
  const wrong: string[] = [];
  let floor = 0;
  for (const event of events) {
    if ('version' in event) floor = Math.max(floor, event.version);
    else if ('begins' in event) floors.set(event.begins, floor);
    else {
      const read = event.ends;
      const isInTime = (at: number) =>
        at < versions.length && (senders[at]?.fromMs ?? 0) <= read.toMs;
      let at = floors.get(read)!;
      while (isInTime(at) && !shows(read, versions, at)) at += 1;
      if (isInTime(at)) floor = Math.max(floor, at);
      else
        wrong.push(
          `${nameOf(read)}: ${accountText(read.seen)}, ${reasonOf(read, versions, floors.get(read)!)}`,
        );
    }
  }
  return wrong;
}

function shows(
  { seen, since, isTruncated }: AccountRead,
  versions: readonly AccountVersion[],
  at: number,
): boolean {
  if (!hasBalances(seen, versions[at]!) || !hasBlocks(seen, versions[at]!)) return false;
  if (seen.transfers === null) return true;
  let listed = 0;
  for (let version = at; version > 0 && listed < STATEMENT_ROWS; version -= 1) {
    const { id, words } = versions[version]!.row!;
    if (rowTimestampOf(words) < since || (isTruncated && listed === seen.transfers.length)) break;
    if (!isTransfer(words)) continue;
    const transfer = seen.transfers[listed];
    if (transfer?.id !== id || transfer.amount !== getWords(words, TransferWord.amount, 4))
      return false;
    listed += 1;
  }
  return listed === seen.transfers.length;
}

function hasBalances(seen: SeenAccount, version: AccountVersion): boolean {
  return (
    seen.debitsPending === version.debitsPending &&
    seen.debitsPosted === version.debitsPosted &&
    seen.creditsPending === version.creditsPending &&
    seen.creditsPosted === version.creditsPosted
  );
}

function hasBlocks(seen: SeenAccount, { blocks }: AccountVersion): boolean {
  const isBlocked = (side: number) => blocks.some((block) => has(block, side));
  return (
    has(seen, AccountBit.debitsBlocked) === isBlocked(Flag.blockingDebit) &&
    has(seen, AccountBit.creditsBlocked) === isBlocked(Flag.blockingCredit) &&
    has(seen, AccountBit.amountBlocked) === isBlocked(Flag.blockingAmount)
  );
}

function reasonOf(read: AccountRead, versions: readonly AccountVersion[], floor: number): string {
  const at = versions.findIndex((_, version) => shows(read, versions, version));
  if (at >= floor) return 'which has a transfer that was asked for later';
  if (at >= 0)
    return `which lacks ${idLabel(versions[floor]!.row!.id)}, though that was acknowledged or read before`;
  const hadBalances = versions.some((version) => hasBalances(read.seen, version));
  return hadBalances
    ? 'with other transfers or blocks than these balances have'
    : 'which it never had';
}

function nameOf(read: Omit<AccountRead, 'seen'>): string {
  return `the read of client ${read.client} at ${spanText(read)}`;
}
