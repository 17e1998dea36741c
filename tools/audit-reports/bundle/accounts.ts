import type { Balances } from '../../../client/index.ts';
import { SEALED_ACCOUNT_WORDS, SealedAccountWord } from '../../../ledger/audit-layout.ts';
import { highHalf } from '../../../ledger/fields.ts';
import { isSpreadId } from '../../../ledger/spread.ts';
import { equal, toBigInt } from '../../../ledger/u128.ts';
import { MisuseError } from '../../terminal/exit.ts';
import type { Bundle, BundleUnit } from './bundle.ts';
import { RowFile } from './row-file.ts';

/** An account with its balances at the start and end of an audit bundle's period. */
export interface BundleAccount {
  /** 0 for clearing accounts, whose ids have no meaning outside their unit. */
  readonly id: bigint;
  readonly ledger: number;
  /** 0 for clearing accounts. */
  readonly code: number;
  readonly opening: Balances;
  readonly closing: Balances;
}

const ZERO_BALANCES: Balances = {
  debitsPending: 0n,
  debitsPosted: 0n,
  creditsPending: 0n,
  creditsPosted: 0n,
};

/**
 * Yields the accounts of an audit bundle, unit by unit in order of creation. Last come the spread
 * (sharded) accounts, each as the sum of its parts, and one sum of clearing accounts per ledger,
 * which is the money in transit between units.
 */
export function* accountsOf(bundle: Bundle): Generator<BundleAccount, void, undefined> {
  const sums = new Map<string, BundleAccount>();
  for (const unit of bundle.units) {
    for (const { from, to } of statesOf(unit)) {
      const account = accountAt(from, to);
      const isPart = account.code === 0 || isSpreadId(to.words, to.at + SealedAccountWord.id);
      if (!isPart) {
        yield account;
        continue;
      }
      const key = `${account.ledger}:${account.id}`;
      sums.set(key, added(sums.get(key), account));
    }
  }
  yield* sums.values();
}

/**
 * Yields each account of a unit as two cursors: its closing state (`to`) and its opening state
 * (`from`), which is null if the account was created during the period.
 */
export function* statesOf({
  statesFrom,
  statesTo,
}: BundleUnit): Generator<{ from: RowFile | null; to: RowFile }, void, undefined> {
  const to = new RowFile(statesTo, SEALED_ACCOUNT_WORDS);
  const from = statesFrom === null ? null : new RowFile(statesFrom, SEALED_ACCOUNT_WORDS);
  try {
    // Both files are in the order of creation.
    let isFrom = from?.next() === true;
    while (to.next()) {
      const was = isFrom && equal(from!.words, from!.at, to.words, to.at);
      yield { from: was ? from : null, to };
      if (was) isFrom = from!.next();
    }
    if (isFrom) {
      const id = toBigInt(from!.words, from!.at + SealedAccountWord.id);
      throw new MisuseError(`${statesTo} is missing account ${id}, which ${statesFrom} has`);
    }
  } finally {
    to.close();
    from?.close();
  }
}

function accountAt(from: RowFile | null, { words, at }: RowFile): BundleAccount {
  const codeAndUnit = words[at + SealedAccountWord.codeAndUnit]!;
  const isClearing = highHalf(codeAndUnit) !== 0;
  return {
    id: isClearing ? 0n : toBigInt(words, at + SealedAccountWord.id),
    ledger: words[at + SealedAccountWord.ledger]!,
    code: isClearing ? 0 : codeAndUnit,
    opening: from === null ? ZERO_BALANCES : balancesAt(from),
    closing: balancesAt({ words, at }),
  };
}

function balancesAt({ words, at }: { words: Uint32Array; at: number }): Balances {
  const balances = at + SealedAccountWord.balances;
  return {
    debitsPending: toBigInt(words, balances),
    debitsPosted: toBigInt(words, balances + 4),
    creditsPending: toBigInt(words, balances + 8),
    creditsPosted: toBigInt(words, balances + 12),
  };
}

function added(sum: BundleAccount | undefined, part: BundleAccount): BundleAccount {
  if (sum === undefined) return part;
  const { opening, closing } = part;
  return { ...sum, opening: plus(sum.opening, opening), closing: plus(sum.closing, closing) };
}

function plus(a: Balances, b: Balances): Balances {
  return {
    debitsPending: a.debitsPending + b.debitsPending,
    debitsPosted: a.debitsPosted + b.debitsPosted,
    creditsPending: a.creditsPending + b.creditsPending,
    creditsPosted: a.creditsPosted + b.creditsPosted,
  };
}
