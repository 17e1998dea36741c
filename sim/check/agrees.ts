import { blockedBy } from '../../ledger/block.ts';
import { ACCOUNT_ROW_WORDS, PendingState, TransferRowWord } from '../../ledger/layout.ts';
import { AccountBit, type AccountFields } from '../../ledger/model/fields.ts';
import type { ModelLedger } from '../../ledger/model/ledger.ts';
import { unpackAccount, unpackTransfer } from '../../ledger/model/unpack.ts';
import { isTransfer } from '../../ledger/row-kind.ts';
import { type CheckedHistory, type Checker, resultOf } from './checker.ts';
import type { RunHistory } from './history-of-run.ts';
import { judgementOf } from './judge.ts';
import { accountText, idText } from './serial/story.ts';
import { copiesOf, unitNumbers } from './unit-copies.ts';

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
export const agrees: Checker<CheckedHistory> = {
  name: 'reference agrees',
  appliesTo: (run) => judgementOf(run).found?.verdict === 'explained',
  check(run) {
    const { history, found } = judgementOf(run);
    if (found?.verdict !== 'explained') return resultOf(this.name, 0, []);
    const { ledger } = found;
    const wrong = [...otherAccounts(run, ledger), ...otherHolds(history, ledger)];
    return resultOf(this.name, ledger.accounts.size + ledger.pendings.size, wrong);
  },
};

/**
 * Describes each account whose balances or flags differ between the books and the reference model.
 */
function otherAccounts({ world }: CheckedHistory, ledger: ModelLedger): string[] {
  const images = unitNumbers(world).flatMap(
    (unit) => copiesOf(world, unit)[0]?.unit.books.load() ?? [],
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
    .flatMap((piece) =>
      Array.from({ length: piece.length / ACCOUNT_ROW_WORDS }, (_, i) =>
        unpackAccount(piece, i * ACCOUNT_ROW_WORDS),
      ),
    )
    .map((account) => ({ ...account, flags: account.flags | blockedOf(account.id) }));
  // A spread (sharded) account has a part in each unit, so add up the parts.
  const parts = Map.groupBy(stored, ({ id }) => id);
  return [...ledger.accounts.values()].flatMap((must) => {
    const is = parts.get(must.id)?.reduce(added);
    if (is === undefined) return [`account ${must.id} is missing`];
    const isSame =
      SUMS.every((sum) => is[sum] === must[sum]) && (is.flags & STATES) === (must.flags & STATES);
    return isSame ? [] : [`in the books ${accountText(is)}; in one ledger ${accountText(must)}`];
  });
}

function added(a: AccountFields, b: AccountFields): AccountFields {
  return { ...a, ...Object.fromEntries(SUMS.map((sum) => [sum, a[sum] + b[sum]])) };
}

/**
 * Describes each pending transfer whose state differs between the books and the reference model.
 */
function otherHolds(history: RunHistory, ledger: ModelLedger): string[] {
  return history.rows.flatMap(({ words, id, unit }) => {
    const state = words[TransferRowWord.pendingState]!;
    if (!isTransfer(words) || (state === PendingState.none && !ledger.pendings.has(id))) return [];
    const must =
      ledger.pendings.get(history.modelIdOf(id, unpackTransfer(words, 0)))?.state ?? 'none';
    return state === PendingState[must] ? [] : [`${idText(id)} in unit ${unit} is not ${must}`];
  });
}
