import type { Account, EvenkeelClient } from '../../../client/index.ts';
import type { Day } from './days.ts';
import { type Difference, differencesOf } from './differences.ts';
import { ACCOUNTS_AT_ONCE, type Convention, readHistories } from './histories.ts';
import type { OldBalance, Worksheet } from './worksheet.ts';

/** The places in which an account may carry its number of the old core. */
const NUMBER_IN = {
  id: ({ id }) => id,
  party: ({ id }) => id >> 64n,
  'user-data-128': ({ userData128 }) => userData128,
  'user-data-64': ({ userData64 }) => userData64,
  'user-data-32': ({ userData32 }) => BigInt(userData32),
} satisfies Record<string, (account: Account) => bigint>;

export interface CompareOptions extends Convention {
  readonly ledger: number;
  /** Only the ledger's accounts of these codes count. An empty list means all codes. */
  readonly codes: readonly number[];
  readonly numberIn: keyof typeof NUMBER_IN;
  /** Tells whether the account with this number of the old core is to be compared. */
  readonly isWanted: (account: bigint) => boolean;
  /** Leaves out the ledger's accounts of which the old core has no balance. */
  readonly isListedOnly: boolean;
  readonly tolerance: bigint;
  /** Takes the findings one by one. The comparison waits for it. */
  readonly report: (finding: Finding) => Promise<void>;
  readonly onProgress: (step: 'listed' | 'compared', accounts: number) => void;
}

export type Finding = { readonly account: bigint } & (
  | ({ readonly kind: 'differs'; readonly id: bigint } & Difference)
  /** `old` is the last balance that the old core has of the account. */
  | { readonly kind: 'not_in_ledger'; readonly old: OldBalance }
  | { readonly kind: 'ambiguous'; readonly ids: readonly bigint[] }
  /** The old core has no balance of an account that has money at the end of the last day. */
  | {
      readonly kind: 'not_in_file';
      readonly id: bigint;
      readonly day: Day;
      readonly ledgerBalance: bigint;
    }
);

/** All counts but `balances` are of accounts. */
export interface Summary {
  readonly firstDay: Day;
  readonly lastDay: Day;
  readonly balances: number;
  readonly agree: number;
  readonly differ: number;
  /** Counts those of `differ` that agree again on their last day. */
  readonly agreeAgain: number;
  /** Counts those of `differ` whose first difference is one of the sign alone. */
  readonly oppositeSign: number;
  readonly notInLedger: number;
  readonly notInFile: number;
  readonly ambiguous: number;
  /** Counts the compared accounts that have no balance of `lastDay`. */
  readonly endEarly: number;
  readonly ok: boolean;
}

interface Pair {
  readonly id: bigint;
  readonly olds: readonly OldBalance[];
}

/** A batch of accounts ends early once it holds this many of the old core's balances. */
const BALANCES_AT_ONCE = 65_536;
/** This many statements that go beyond their first page are read on side by side. */
const STATEMENTS_AT_ONCE = 16;

/** Compares the balances of a worksheet, which is sorted and not empty, with the ledger. */
export async function compare(
  client: EvenkeelClient,
  sheet: Worksheet,
  options: CompareOptions,
): Promise<Summary> {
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

  // Many cores list no account that is empty, so one that is left out should have nothing.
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

/** One pass over the ledger's accounts finds them by any field, and shows which the file lacks. */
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
      // An account without user data is none of the old core's.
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
): AsyncGenerator<Pair & { readonly differences: readonly Difference[] }, void, undefined> {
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
