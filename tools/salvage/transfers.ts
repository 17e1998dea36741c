import { TransferFlag } from '../../client/index.ts';
import { BankChains, firstIdsOf, loanKeyOf } from './bank-chains.ts';
import { differingFields, type EventOps, SalvageBatch, SHARED_FIELDS } from './batch.ts';
import { setsOrLiftsBlock } from './blocks.ts';
import type { ChainMember, LostChain, LostTransfer } from './chain.ts';
import { withOrderErased } from './erasures.ts';
import { lookUpUnarchived, type SuccessorClient } from './successor.ts';
import { firstRefusal, type TrialRefusal, unusableIds } from './trial.ts';
import type { SalvageVerdict, SkipReason } from './verdict.ts';

type Lost = LostChain<LostTransfer>;
interface Options {
  readonly book: boolean;
  readonly mayBlock: boolean;
  readonly mayOverdraw: boolean;
  readonly sendsLogged: boolean;
}

const TRANSFER_FIELDS = ['debitAccountId', 'creditAccountId', 'pendingId', 'timeout'] as const;
const SKIP_REASONS: Readonly<Record<string, SkipReason>> = {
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
export class TransferSalvager {
  readonly #successor: SuccessorClient;
  readonly #ops: EventOps<LostTransfer>;
  readonly #erased: Set<bigint>;
  readonly #shouldBook: boolean;
  readonly #bank = new BankChains();

  /**
   * `takenAccounts` are ids under which the new cluster has a different account, so transfers that
   * use them are not rebooked. `erased` is an output: it collects the ids of transfers whose
   * remittance texts the caller must then erase in the new cluster.
   */
  constructor(
    successor: SuccessorClient,
    takenAccounts: ReadonlySet<bigint>,
    erased: Set<bigint>,
    options: Options,
  ) {
    this.#successor = successor;
    this.#ops = transferOps(successor, takenAccounts, options);
    this.#erased = erased;
    this.#shouldBook = options.book;
  }

  /**
   * Looks up lost groups of linked transfers (chains) in the new cluster and, with the option
   * `book`, rebooks the missing ones. Returns each transfer with what was found and done. The
   * groups must be in order of booking, and fit in one request.
   */
  async settle(lost: readonly Lost[]): Promise<(ChainMember<LostTransfer> & SalvageVerdict)[]> {
    const chains: Lost[] = [];
    for (const chain of lost)
      chains.push(await withOrderErased(chain, this.#successor, this.#erased));
    const batch = await SalvageBatch.compare(chains, this.#ops, chains.flatMap(firstIdsOf));
    const wanted = chains.filter((chain) => this.#admit(batch, chain));
    if (this.#shouldBook) await this.#book(batch, wanted);
    return batch.verdicts().map((line) => {
      // If the successor has erased the note, the report must not reveal it.
      const { note: _, ...event } = line.event;
      const isHidden = line.state === 'replaced' || batch.found.get(event.id)?.note?.erased;
      return isHidden ? { ...line, event } : line;
    });
  }

  #admit(batch: SalvageBatch<LostTransfer>, chain: Lost): boolean {
    const fate = this.#bank.fateOf(chain, batch);
    if (fate === undefined && batch.admit(chain)) return true;
    this.#bank.drop(chain, batch);
    const absent = chain.members.filter((member) => !batch.isPresent(member));
    if (fate === 'replaced') batch.mark(absent, { state: fate });
    else if (fate !== undefined) batch.mark(absent, { notSent: fate });
    return false;
  }

  /**
   * Rebooks these groups of linked transfers (chains) in order. Each request is first tried in a
   * dry run, and a group that would be refused is left out. After a refusal the next request has 1
   * group, and the size then doubles.
   */
  async #book(batch: SalvageBatch<LostTransfer>, chains: readonly Lost[]): Promise<void> {
    const eventsOf = (chain: Lost): LostTransfer[] =>
      batch.missing(chain).map(({ event }) => event);
    const unusable = await unusableIds(this.#successor, chains.flatMap(eventsOf));
    for (let [left, size] = [chains, chains.length]; left.length > 0;) {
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

function markRefused(batch: SalvageBatch<LostTransfer>, chain: Lost, refusal: TrialRefusal): void {
  const notSent = SKIP_REASONS[refusal.status];
  for (const member of batch.missing(chain)) {
    const status = member.event === refusal.transfer ? refusal.status : 'linked_event_failed';
    batch.mark([member], notSent ? { notSent } : { outcome: 'refused', status });
  }
}

/**
 * Returns the longest prefix with at most one chain of linked transfers per loan. A loan's second
 * chain must wait: it can't be booked if a concurrent command takes the loan's version number
 * (optimistic lock) that the first one needs.
 */
function ofDifferentLoans(chains: readonly Lost[]): readonly Lost[] {
  const loans = chains.map(loanKeyOf);
  const second = loans.findIndex((loan, i) => loan !== undefined && loans.indexOf(loan) < i);
  return second < 0 ? chains : chains.slice(0, second);
}

function transferOps(
  successor: SuccessorClient,
  takenAccounts: ReadonlySet<bigint>,
  { book, mayBlock, mayOverdraw, sendsLogged }: Options,
): EventOps<LostTransfer> {
  const taken = new Set<bigint>();
  const { noted, linked } = TransferFlag;
  return {
    lookUp: (ids) => lookUpUnarchived(successor, ids, true),
    compare({ event, amount, lostNote }, stored) {
      // Merged chains were booked with all members linked except the last, so ignore that flag.
      const found = {
        ...stored,
        flags: (stored.flags & ~noted & ~linked) | (event.flags & linked),
      };
      // A post or void inherits the fields that it leaves 0 from its pending transfer.
      const differences: string[] = differingFields(event, found, [
        ...SHARED_FIELDS,
        ...TRANSFER_FIELDS,
      ]).filter((field) => event.pendingId === 0n || Number(event[field]) !== 0);
      const hasNote = (stored.flags & noted) !== 0;
      if (lostNote === undefined && hasNote !== (event.note !== undefined))
        differences.push('note');
      if (amount === undefined || amount === found.amount) return { differences };
      return { differences: [...differences, 'amount'], successorAmount: found.amount };
    },
    needs({ members }) {
      for (const { event, lostNote } of book ? members : []) {
        if (lostNote === 'missing') return 'note_missing';
        if (!mayBlock && setsOrLiftsBlock(event)) return 'needs_compliance';
        if (!mayOverdraw && event.flags & TransferFlag.overdrawing) return 'needs_overdrawer';
        if (takenAccounts.has(event.debitAccountId) || takenAccounts.has(event.creditAccountId))
          return 'needs_account';
        if (taken.has(event.pendingId)) return 'needs_pending_transfer';
      }
      return undefined;
    },
    send: (events) => successor.createTransfers(events),
    taken,
    sendsLogged,
  };
}
