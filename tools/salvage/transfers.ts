import { TransferFlag } from '../../client/index.ts';
import { BankChains, firstIdsOf, loanOf } from './bank-chains.ts';
import { Batch, differing, SHARED_FIELDS, type Steps } from './batch.ts';
import { setsOrLiftsBlock } from './blocks.ts';
import type { AskedTransfer, Chain, Member } from './chain.ts';
import { withOrderErased } from './erasures.ts';
import { lookUpUnarchived } from './look-up.ts';
import type { Obstacle, Successor, Verdict } from './salvage.ts';
import { firstRefusal, type Refusal, unusableIds } from './trial.ts';

type Lost = Chain<AskedTransfer>;
interface Options {
  readonly books: boolean;
  readonly complies: boolean;
  readonly overdraws: boolean;
}

const TRANSFER_FIELDS = ['debitAccountId', 'creditAccountId', 'pendingId', 'timeout'] as const;
const OBSTACLES: Readonly<Record<string, Obstacle>> = {
  debit_account_not_found: 'needs_account',
  credit_account_not_found: 'needs_account',
  pending_transfer_not_found: 'needs_pending_transfer',
  debit_account_blocked: 'account_blocked',
  credit_account_blocked: 'account_blocked',
};

/**
 * Compares the lost cluster's transfers with the successor cluster, and rebooks those that are
 * missing.
 */
export class Transfers {
  readonly #successor: Successor;
  readonly #steps: Steps<AskedTransfer>;
  readonly #erased: Set<bigint>;
  readonly #books: boolean;
  readonly #bank = new BankChains();

  /**
   * `takenAccounts` are ids under which the successor cluster has a different account. Further
   * transfers whose notes it must erase are added to `erased`.
   */
  constructor(
    successor: Successor,
    takenAccounts: ReadonlySet<bigint>,
    erased: Set<bigint>,
    options: Options,
  ) {
    this.#successor = successor;
    this.#steps = transferSteps(successor, takenAccounts, options);
    this.#erased = erased;
    this.#books = options.books;
  }

  /**
   * Compares lost chains with the successor cluster, rebooks them if so configured, and returns a
   * verdict for each transfer. The chains must be in order of booking, and fit in one request.
   */
  async settle(lost: readonly Lost[]): Promise<(Member<AskedTransfer> & Verdict)[]> {
    const chains: Lost[] = [];
    for (const chain of lost)
      chains.push(await withOrderErased(chain, this.#successor, this.#erased));
    const batch = await Batch.compare(chains, this.#steps, chains.flatMap(firstIdsOf));
    const wanted = chains.filter((chain) => this.#admit(batch, chain));
    if (this.#books) await this.#book(batch, wanted);
    return batch.verdicts().map((line) => {
      // If the successor has erased the note, the report must not reveal it.
      const { note: _, ...asked } = line.asked;
      const isHidden = line.state === 'replaced' || batch.found.get(asked.id)?.note?.erased;
      return isHidden ? { ...line, asked } : line;
    });
  }

  #admit(batch: Batch<AskedTransfer>, chain: Lost): boolean {
    const fate = this.#bank.fateOf(chain, batch);
    if (fate === undefined && batch.admit(chain)) return true;
    this.#bank.drop(chain, batch);
    const absent = chain.members.filter((member) => !batch.isPresent(member));
    if (fate === 'replaced') batch.mark(absent, { state: fate });
    else if (fate !== undefined) batch.mark(absent, { notSent: fate });
    return false;
  }

  /**
   * Sends the chains that pass a dry run. After a refusal the batch size restarts at 1 chain, and
   * then doubles.
   */
  async #book(batch: Batch<AskedTransfer>, chains: readonly Lost[]): Promise<void> {
    const eventsOf = (chain: Lost): AskedTransfer[] =>
      batch.missing(chain).map(({ asked }) => asked);
    const unusable = await unusableIds(this.#successor, chains.flatMap(eventsOf));
    for (let [left, size] = [chains, chains.length]; left.length > 0; ) {
      const some = ofDifferentLoans(left.slice(0, size));
      const refusal = await firstRefusal(this.#successor, some.flatMap(eventsOf), unusable);
      const refused = refusal && some.find((one) => eventsOf(one).includes(refusal.transfer))!;
      const passed = refused ? some.slice(0, some.indexOf(refused)) : some;
      const dropped = await batch.send(passed);
      if (refused) {
        markRefused(batch, refused, refusal);
        dropped.push(refused);
      }
      for (const chain of dropped) this.#bank.drop(chain, batch);
      left = left.slice(passed.length + (refused ? 1 : 0));
      if (dropped.length > 0) left = left.filter((chain) => this.#admit(batch, chain));
      size = refused ? 1 : 2 * some.length;
    }
  }
}

function markRefused(batch: Batch<AskedTransfer>, chain: Lost, refusal: Refusal): void {
  const notSent = OBSTACLES[refusal.status];
  for (const member of batch.missing(chain)) {
    const status = member.asked === refusal.transfer ? refusal.status : 'linked_event_failed';
    batch.mark([member], notSent ? { notSent } : { outcome: 'refused', status });
  }
}

/**
 * Returns the longest prefix with at most one chain per loan. A loan's second chain must wait: it
 * can't be booked if a live order takes the first one's version number.
 */
function ofDifferentLoans(chains: readonly Lost[]): readonly Lost[] {
  const loans = chains.map(loanOf);
  const second = loans.findIndex((loan, i) => loan !== undefined && loans.indexOf(loan) < i);
  return second < 0 ? chains : chains.slice(0, second);
}

function transferSteps(
  successor: Successor,
  takenAccounts: ReadonlySet<bigint>,
  { books, complies, overdraws }: Options,
): Steps<AskedTransfer> {
  const taken = new Set<bigint>();
  const { noted, linked } = TransferFlag;
  return {
    lookUp: (ids) => lookUpUnarchived(successor, ids, true),
    compare({ asked, amount, lostNote }, stored) {
      // Merged chains were booked with all members linked except the last, so ignore that flag.
      const found = {
        ...stored,
        flags: (stored.flags & ~noted & ~linked) | (asked.flags & linked),
      };
      // A post or void inherits the fields that it leaves 0 from its pending transfer.
      const differences: string[] = differing(asked, found, [
        ...SHARED_FIELDS,
        ...TRANSFER_FIELDS,
      ]).filter((field) => asked.pendingId === 0n || Number(asked[field]) !== 0);
      const hasNote = (stored.flags & noted) !== 0;
      if (lostNote === undefined && hasNote !== (asked.note !== undefined))
        differences.push('note');
      if (amount === undefined || amount === found.amount) return { differences };
      return { differences: [...differences, 'amount'], successorAmount: found.amount };
    },
    needs({ members }) {
      for (const { asked, lostNote } of books ? members : []) {
        if (lostNote === 'missing') return 'note_missing';
        if (!complies && setsOrLiftsBlock(asked)) return 'needs_compliance';
        if (!overdraws && asked.flags & TransferFlag.overdrawing) return 'needs_overdrawer';
        if (takenAccounts.has(asked.debitAccountId) || takenAccounts.has(asked.creditAccountId))
          return 'needs_account';
        if (taken.has(asked.pendingId)) return 'needs_pending_transfer';
      }
      return undefined;
    },
    send: (events) => successor.createTransfers(events),
    taken,
  };
}
