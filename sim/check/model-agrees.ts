import { blockedBy } from '../../ledger/block.ts';
import { ACCOUNT_ROW_WORDS, PendingState, TransferRowWord } from '../../ledger/layout.ts';
import { AccountBit, type AccountFields } from '../../ledger/model/fields.ts';
import type { ModelLedger } from '../../ledger/model/ledger.ts';
import { unpackAccount, unpackTransfer } from '../../ledger/model/unpack.ts';
import { isTransfer } from '../../ledger/row-kind.ts';
import { rowsOf } from '../../server/core/codec/read-responses.ts';
import { analysisOf } from './analysis.ts';
import { type CheckedHistory, type Checker, checkResult } from './checker.ts';
import { replicasOf, unitNumbers } from './cluster-view.ts';
import type { RunHistory } from './run-history.ts';
import { accountText, idLabel } from './serial/explain.ts';

const SUMS = ['debitsPending', 'debitsPosted', 'creditsPending', 'creditsPosted'] as const;
const STATES =
  AccountBit.closed |
  AccountBit.debitsBlocked |
  AccountBit.creditsBlocked |
  AccountBit.amountBlocked;

/**
 * Checks that the reference model, after the serial order found for the history, has the same
 * balances, closed and blocked accounts and states of pending transfers as the final books. It
 * reads one replica per unit; another check compares the replicas.
 */
export const modelAgrees: Checker<CheckedHistory> = {
  name: 'reference agrees',
  appliesTo: (run) => analysisOf(run).search?.verdict === 'explained',
  check(run) {
    const { history, search } = analysisOf(run);
    if (search?.verdict !== 'explained') return checkResult(this.name, 0, []);
    const { ledger } = search;
    const wrong = [...accountDiffs(run, ledger), ...holdDiffs(history, ledger)];
    return checkResult(this.name, ledger.accounts.size + ledger.pendings.size, wrong);
  },
};

/**
 * Describes each account whose balances or flags differ between the books and the reference model.
 */
function accountDiffs({ world }: CheckedHistory, ledger: ModelLedger): string[] {
  const images = unitNumbers(world).flatMap(
    (unit) => replicasOf(world, unit)[0]?.unit.books.load() ?? [],
  );
  // The books store the account blocks (freezes) in force as rows, and not as flags of the account.
  const blocks = images.flatMap((image) => [...image.blocks]);
  const blockedOf = (id: bigint) =>
    blocks.reduce(
      (all, row) => all | (unpackTransfer(row, 0).debit === id ? blockedBy(row) : 0),
      0,
    );
  const stored = images
    .flatMap(({ accounts }) => [...accounts])
    .flatMap((chunk) => rowsOf(chunk, ACCOUNT_ROW_WORDS))
    .map((row) => unpackAccount(row, 0))
    .map((account) => ({ ...account, flags: account.flags | blockedOf(account.id) }));
  // A spread (sharded) account has a part in each unit, so add up the parts.
  const parts = Map.groupBy(stored, ({ id }) => id);
  return [...ledger.accounts.values()].flatMap((want) => {
    const got = parts.get(want.id)?.reduce(added);
    if (got === undefined) return [`account ${want.id} is missing`];
    const isSame =
      SUMS.every((sum) => got[sum] === want[sum]) && (got.flags & STATES) === (want.flags & STATES);
    return isSame ? [] : [`in the books ${accountText(got)}; in one ledger ${accountText(want)}`];
  });
}

function added(a: AccountFields, b: AccountFields): AccountFields {
  return { ...a, ...Object.fromEntries(SUMS.map((sum) => [sum, a[sum] + b[sum]])) };
}

/**
 * Describes each pending transfer whose state differs between the books and the reference model.
 */
function holdDiffs(history: RunHistory, ledger: ModelLedger): string[] {
  return history.rows.flatMap(({ words, id, unit }) => {
    const state = words[TransferRowWord.pendingState]!;
    if (!isTransfer(words) || (state === PendingState.none && !ledger.pendings.has(id))) return [];
    const want =
      ledger.pendings.get(history.modelIdOf(id, unpackTransfer(words, 0)))?.state ?? 'none';
    return state === PendingState[want] ? [] : [`${idLabel(id)} in unit ${unit} is not ${want}`];
  });
}
