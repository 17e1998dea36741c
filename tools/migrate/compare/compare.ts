import type { Day } from '../../../bank/basics/dates.ts';
import type { Account, EvenkeelClient } from '../../../client/index.ts';
import { type BalanceDifference, differencesOf } from './differences.ts';
import { ACCOUNTS_AT_ONCE, type CoreConvention, readHistories } from './histories.ts';
import type { OldBalance, Worksheet } from './worksheet.ts';

/**
 * The fields in which a ledger account may carry its account number from the old core banking
 * system, each with its accessor.
 */
const NUMBER_IN = {
  id: ({ id }) => id,
  party: ({ id }) => id >> 64n,
  'user-data-128': ({ userData128 }) => userData128,
  'user-data-64': ({ userData64 }) => userData64,
  'user-data-32': ({ userData32 }) => BigInt(userData32),
} satisfies Record<string, (account: Account) => bigint>;

export interface CompareOptions extends CoreConvention {
  readonly ledger: number;
  /** Account codes to compare. An empty list means all codes. */
  readonly codes: readonly number[];
  readonly numberIn: keyof typeof NUMBER_IN;
  /**
   * Whether the account with this number in the old core banking system is included in the
   * comparison.
   */
  readonly isWanted: (account: bigint) => boolean;
  /** Whether to skip the ledger's accounts for which the exported files have no balance. */
  readonly isListedOnly: boolean;
  readonly tolerance: bigint;
  /** Receives each discrepancy. The comparison awaits it, which provides backpressure. */
  readonly report: (finding: Discrepancy) => Promise<void>;
  readonly onProgress: (step: 'listed' | 'compared', accounts: number) => void;
}

/**
 * A discrepancy between the ledger and the old core banking system, for the account with the old
 * number `account`.
 */
export type Discrepancy = { readonly account: bigint } & (
  | ({ readonly kind: 'differs'; readonly id: bigint } & BalanceDifference)
  /** The ledger has no such account. `old` is its last balance in the old core banking system. */
  | { readonly kind: 'not_in_ledger'; readonly old: OldBalance }
  | { readonly kind: 'ambiguous'; readonly ids: readonly bigint[] }
  /**
   * An account that is missing from the exported files has a nonzero ledger balance at the end of
   * the last day.
   */
  | {
      readonly kind: 'not_in_file';
      readonly id: bigint;
      readonly day: Day;
      readonly ledgerBalance: bigint;
    }
);

/**
 * Totals of a reconciliation against the old core banking system. All counts except `balances` are
 * of accounts.
 */
export interface CompareSummary {
  readonly firstDay: Day;
  readonly lastDay: Day;
  readonly balances: number;
  readonly agree: number;
  readonly differ: number;
  /** Number of differing accounts that agree again on their last day. */
  readonly agreeAgain: number;
  /** Number of differing accounts whose first difference is only in the sign. */
  readonly oppositeSign: number;
  readonly notInLedger: number;
  readonly notInFile: number;
  readonly ambiguous: number;
  /** Number of compared accounts whose exported balances end before `lastDay`. */
  readonly endEarly: number;
  readonly ok: boolean;
}

interface Pair {
  readonly id: bigint;
  readonly olds: readonly OldBalance[];
}

/** Number of exported balances at which a batch of accounts is closed early. */
const BALANCES_AT_ONCE = 65_536;
/** Number of account statements whose further pages are read concurrently. */
const STATEMENTS_AT_ONCE = 16;

/**
 * Reconciles the old core banking system's balances in `sheet`, which must be sorted and not empty,
 * with the ledger. Reports each discrepancy, and returns the totals.
 */
export async function reconcile(
  client: EvenkeelClient,
  sheet: Worksheet,
  options: CompareOptions,
): Promise<CompareSummary> {
  const { firstDay, lastDay } = sheet.span()!;
  const counts = {
    balances: 0,
    agree: 0,
    differ: 0,
    agreeAgain: 0,
    oppositeSign: 0,
    notInLedger: 0,
    notInFile: 0,
    ambiguous: 0,
    endEarly: 0,
  };
  await listAccounts(client, sheet, options);

  async function* listed(): AsyncGenerator<Pair, void, undefined> {
    for (const olds of sheet.accounts()) {
      const old = olds.at(-1)!;
      const { account } = old;
      const ids = sheet.idsOf(account);
      if (ids.length === 1) yield { id: ids[0]!, olds };
      else if (ids.length === 0) {
        counts.notInLedger += 1;
        await options.report({ kind: 'not_in_ledger', account, old });
      } else {
        counts.ambiguous += 1;
        await options.report({ kind: 'ambiguous', account, ids });
      }
    }
  }
  for await (const { id, olds, differences } of compared(client, listed(), options)) {
    const [first] = differences;
    counts.balances += olds.length;
    counts[first === undefined ? 'agree' : 'differ'] += 1;
    if (olds.at(-1)!.day < lastDay) counts.endEarly += 1;
    options.onProgress('compared', counts.agree + counts.differ);
    if (first === undefined) continue;
    if (differences.at(-1)!.agreesAgainOn !== null) counts.agreeAgain += 1;
    if (first.ledgerBalance === -first.old.balance) counts.oppositeSign += 1;
    for (const difference of differences)
      await options.report({ kind: 'differs', account: first.old.account, id, ...difference });
  }

  // Many core systems omit empty accounts, so an unlisted account is expected to have a balance of
  // 0.
  function* unlisted(): Generator<Pair, void, undefined> {
    if (options.isListedOnly) return;
    for (const { account, id } of sheet.unlisted())
      yield { id, olds: [{ account, day: lastDay, balance: 0n, file: 0, line: 0 }] };
  }
  for await (const { id, differences } of compared(client, unlisted(), options)) {
    for (const { old, ledgerBalance } of differences) {
      counts.notInFile += 1;
      const { account, day } = old;
      await options.report({ kind: 'not_in_file', account, id, day, ledgerBalance });
    }
  }
  const ok = counts.differ + counts.notInLedger + counts.notInFile + counts.ambiguous === 0;
  return { firstDay, lastDay, ...counts, ok };
}

/**
 * Scans the ledger's accounts once, and records each in `sheet` under its number in the old core
 * system. One scan works for any field, and also finds the accounts that the files omit.
 */
async function listAccounts(
  client: EvenkeelClient,
  sheet: Worksheet,
  { ledger, codes, numberIn, isWanted, onProgress }: CompareOptions,
): Promise<void> {
  let count = 0;
  const queries = codes.length === 0 ? [{ ledger }] : codes.map((code) => ({ ledger, code }));
  for (const query of queries) {
    for await (const account of client.queryAccounts(query)) {
      const number = NUMBER_IN[numberIn](account);
      // An account without a number (0) doesn't come from the old core system.
      if (number !== 0n && isWanted(number)) sheet.addAccount(number, account.id);
      count += 1;
      onProgress('listed', count);
    }
  }
}

async function* compared(
  client: EvenkeelClient,
  pairs: AsyncIterable<Pair> | Iterable<Pair>,
  options: CompareOptions,
): AsyncGenerator<Pair & { readonly differences: readonly BalanceDifference[] }, void, undefined> {
  for await (const batch of batchesOf(pairs)) {
    const firstDay = Math.min(...batch.map(({ olds }) => olds[0]!.day));
    const lastDay = Math.max(...batch.map(({ olds }) => olds.at(-1)!.day));
    const ids = batch.map(({ id }) => id);
    const histories = await readHistories(client, ids, { firstDay, lastDay }, options);
    for (let from = 0; from < batch.length; from += STATEMENTS_AT_ONCE) {
      yield* await Promise.all(
        batch.slice(from, from + STATEMENTS_AT_ONCE).map(async (pair, i) => ({
          ...pair,
          differences: await differencesOf(pair.olds, histories[from + i]!, options.tolerance),
        })),
      );
    }
  }
}

async function* batchesOf(
  pairs: AsyncIterable<Pair> | Iterable<Pair>,
): AsyncGenerator<Pair[], void, undefined> {
  let batch: Pair[] = [];
  let balances = 0;
  for await (const pair of pairs) {
    batch.push(pair);
    balances += pair.olds.length;
    if (batch.length < ACCOUNTS_AT_ONCE && balances < BALANCES_AT_ONCE) continue;
    yield batch;
    batch = [];
    balances = 0;
  }
  if (batch.length > 0) yield batch;
}
