import { isChainDone, chain as linkAll, TransferFlag } from '../../client/index.ts';
import type { ChainMember, LostAccount, LostChain, LostTransfer } from './chain.ts';
import type { SalvageVerdict, SkipReason } from './verdict.ts';

/** Maximum number of ids in a lookup that also returns transfer notes. */
const IDS_AT_ONCE = 2_000;
export const SHARED_FIELDS = [
  'ledger',
  'code',
  'flags',
  'userData128',
  'userData64',
  'userData32',
] as const;

export type LostEvent = LostAccount | LostTransfer;

/**
 * The operations of salvage (rebooking lost writes in the successor cluster) that differ between
 * accounts and transfers.
 */
export interface EventOps<T extends LostEvent> {
  readonly lookUp: (ids: readonly bigint[]) => Promise<readonly T[]>;
  compare(
    member: ChainMember<T>,
    found: T,
  ): Pick<SalvageVerdict, 'differences' | 'successorAmount'>;
  /**
   * Returns the prerequisite, such as a ledger, account or role, that is missing for booking this
   * chain, if any.
   */
  needs(chain: LostChain<T>): SkipReason | undefined;
  send(events: readonly T[]): Promise<readonly { readonly status: string }[]>;
  /**
   * Ids under which the successor cluster has a different account or transfer. Nothing that refers
   * to them may be booked.
   */
  readonly taken: Set<bigint>;
  /** Whether to also send chains that the disks show as logged, but not as committed. */
  readonly sendsLogged: boolean;
}

/**
 * One request's worth of lost chains (linked accounts or transfers), with the verdict so far on
 * whether the successor cluster has each member.
 */
export class SalvageBatch<T extends LostEvent> {
  /** What the new cluster had under the looked-up ids before anything was resent. */
  readonly found: ReadonlyMap<bigint, T>;
  readonly #ops: EventOps<T>;
  readonly #verdicts = new Map<ChainMember<T>, SalvageVerdict>();

  /**
   * Looks up the chains' members, and `otherIds`, in the successor cluster, and returns a batch
   * with the first verdicts.
   */
  static async compare<T extends LostEvent>(
    chains: readonly LostChain<T>[],
    ops: EventOps<T>,
    otherIds: readonly bigint[] = [],
  ): Promise<SalvageBatch<T>> {
    const ids = chains.flatMap(({ members }) => members.map(({ event }) => event.id));
    return new SalvageBatch(chains, ops, await lookUpAll(ops, [...ids, ...otherIds]));
  }

  private constructor(chains: readonly LostChain<T>[], ops: EventOps<T>, before: Map<bigint, T>) {
    this.found = before;
    this.#ops = ops;
    for (const { members, isCommitted } of chains) {
      for (const member of members) {
        const found = before.get(member.event.id);
        const state = found === undefined ? 'missing' : 'present';
        this.#verdicts.set(member, { state, committed: isCommitted });
        const difference = found && ops.compare(member, found);
        if (!difference?.differences?.length) continue;
        this.mark([member], { state: 'different', ...difference });
        if (difference.differences.some((name) => name !== 'amount' && name !== 'note'))
          ops.taken.add(member.event.id);
      }
    }
  }

  isPresent(member: ChainMember<T>): boolean {
    return this.#verdicts.get(member)!.state === 'present';
  }

  missing({ members }: LostChain<T>): ChainMember<T>[] {
    return members.filter(({ event }) => !this.found.has(event.id));
  }

  mark(members: readonly ChainMember<T>[], more: Partial<SalvageVerdict>): void {
    for (const one of members) this.#verdicts.set(one, { ...this.#verdicts.get(one)!, ...more });
  }

  /**
   * Whether a lost chain of linked accounts or transfers has members that the new cluster is
   * missing and that may be resent. If they may not, records why in their verdicts.
   */
  admit(chain: LostChain<T>): boolean {
    const missing = this.missing(chain);
    if (missing.length === 0) return false;
    const notSent =
      obstacleOf(chain, missing, this.#ops.sendsLogged) ??
      this.#ops.needs({ ...chain, members: missing });
    if (notSent !== undefined) this.mark(missing, { notSent });
    return notSent === undefined;
  }

  /**
   * Sends the chains' missing members to the successor cluster in one request, and records the
   * outcomes. Returns the chains that were refused.
   */
  async send(chains: readonly LostChain<T>[]): Promise<LostChain<T>[]> {
    if (chains.length === 0) return [];
    const ops = this.#ops;
    const events = chains.flatMap((one) => linkAll(this.missing(one).map(({ event }) => event)));
    const results = [...(await ops.send(events))];
    const after = await lookUpAll(
      ops,
      events.map(({ id }) => id),
    );
    return chains.filter((chain) => {
      const members = this.missing(chain);
      const replies = results.splice(0, members.length);
      const isDone = isChainDone(replies);
      for (const [i, member] of members.entries()) {
        const found = after.get(member.event.id);
        const { status } = replies[i]!;
        if (!isDone || found === undefined) this.mark([member], { outcome: 'refused', status });
        // A lookup returns only the first of two transfers with one id.
        else if (ops.compare(member, found).differences!.join() !== 'amount') {
          this.mark([member], { outcome: 'booked' });
        } else
          this.mark([member], { outcome: 'booked_other_amount', ...ops.compare(member, found) });
      }
      return !isDone;
    });
  }

  verdicts(): (ChainMember<T> & SalvageVerdict)[] {
    return [...this.#verdicts].map(([member, verdict]) => ({ ...verdict, ...member }));
  }
}

function obstacleOf<T extends LostEvent>(
  chain: LostChain<T>,
  missing: ChainMember<T>[],
  sendsLogged: boolean,
): SkipReason | undefined {
  if (chain.hasExpired === true) return 'expired';
  if (!chain.isCommitted && !sendsLogged) return 'only_logged';
  if (!chain.isWhole) return 'chain_incomplete';
  const others = [...new Set(chain.members).difference(new Set(missing))];
  // This may be several chains that the old disks can't distinguish, of which clients have resent
  // some.
  const isApart = chain.isMerged === true && areComplete(missing) && areComplete(others);
  return others.length === 0 || isApart ? undefined : 'chain_partly_present';
}

/**
 * Whether these members form complete chains: each one with the flag `linked` has its own follower,
 * at the next timestamp.
 */
function areComplete(members: readonly ChainMember<LostEvent>[]): boolean {
  const byTime = Map.groupBy(members, ({ timestamp }) => timestamp);
  return members
    .filter(({ event }) => (event.flags & TransferFlag.linked) !== 0)
    .every(({ timestamp }) => byTime.get(timestamp + 1n)?.pop() !== undefined);
}

/** Looks up any number of ids in the successor cluster, and returns what it has, by id. */
export async function lookUpAll<T extends LostEvent>(
  { lookUp }: EventOps<T>,
  ids: readonly bigint[],
): Promise<Map<bigint, T>> {
  const unique = [...new Set(ids)];
  const found = new Map<bigint, T>();
  for (let at = 0; at < unique.length; at += IDS_AT_ONCE) {
    for (const one of await lookUp(unique.slice(at, at + IDS_AT_ONCE))) found.set(one.id, one);
  }
  return found;
}

export function differingFields<T, Field extends keyof T>(
  wanted: T,
  found: T,
  fields: readonly Field[],
): Field[] {
  return fields.filter((field) => wanted[field] !== found[field]);
}
