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

/** Compares the former cluster's transfers with the successor, and books what is missing. */
export class Transfers {
  readonly #successor: Successor;
  readonly #steps: Steps<AskedTransfer>;
  readonly #erased: Set<bigint>;
  readonly #books: boolean;
  readonly #bank = new BankChains();

  /** `erased` gets further transfers whose notes the successor must erase. */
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

  /** The chains must come in the order of booking, and fit one request. */
  async settle(lost: readonly Lost[]): Promise<(Member<AskedTransfer> & Verdict)[]> {
    const chains: Lost[] = [];
    for (const chain of lost)
      chains.push(await withOrderErased(chain, this.#successor, this.#erased));
    const batch = await Batch.compare(chains, this.#steps, chains.flatMap(firstIdsOf));
    const wanted = chains.filter((chain) => this.#admit(batch, chain));
    if (this.#books) await this.#book(batch, wanted);
    return batch.verdicts().map((line) => {
      // The successor may have erased the note, which no list must bring back.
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

  /** Sends the chains that pass a trial. After a refusal the trials begin anew, with one chain. */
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

/** Ends before a loan's second chain, which must not be booked if a live order takes the turn of the first. */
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
      // Chains that were merged have all members linked but the last.
      const found = {
        ...stored,
        flags: (stored.flags & ~noted & ~linked) | (asked.flags & linked),
      };
      // A post or void takes what it leaves out from its pending transfer.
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
