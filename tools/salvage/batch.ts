import { isChainDone, chain as linkAll, TransferFlag } from '../../client/index.ts';
import type { AskedAccount, AskedTransfer, Chain, Member } from './chain.ts';
import type { Obstacle, Verdict } from './salvage.ts';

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

export type Asked = AskedAccount | AskedTransfer;

/**
 * The operations of salvage (rebooking lost writes in the successor cluster) that differ between
 * accounts and transfers.
 */
export interface Steps<T extends Asked> {
  readonly lookUp: (ids: readonly bigint[]) => Promise<readonly T[]>;
  compare(member: Member<T>, found: T): Pick<Verdict, 'differences' | 'successorAmount'>;
  /**
   * Returns the prerequisite, such as a ledger, account or role, that is missing for booking this
   * chain, if any.
   */
  needs(chain: Chain<T>): Obstacle | undefined;
  send(events: readonly T[]): Promise<readonly { readonly status: string }[]>;
  /**
   * Ids under which the successor cluster has a different account or transfer. Nothing that refers
   * to them may be booked.
   */
  readonly taken: Set<bigint>;
}

/**
 * One request's worth of lost chains (linked accounts or transfers), with the verdict so far on
 * whether the successor cluster has each member.
 */
export class Batch<T extends Asked> {
  /** What the successor cluster had under the looked-up ids before anything was sent. */
  readonly found: ReadonlyMap<bigint, T>;
  readonly #steps: Steps<T>;
  readonly #verdicts = new Map<Member<T>, Verdict>();

  /**
   * Looks up the chains' members, and `otherIds`, in the successor cluster, and returns a batch
   * with the first verdicts.
   */
  static async compare<T extends Asked>(
    chains: readonly Chain<T>[],
    steps: Steps<T>,
    otherIds: readonly bigint[] = [],
  ): Promise<Batch<T>> {
    const ids = chains.flatMap(({ members }) => members.map(({ asked }) => asked.id));
    return new Batch(chains, steps, await find(steps, [...ids, ...otherIds]));
  }

  private constructor(chains: readonly Chain<T>[], steps: Steps<T>, before: Map<bigint, T>) {
    this.found = before;
    this.#steps = steps;
    for (const { members, isCommitted } of chains) {
      for (const member of members) {
        const found = before.get(member.asked.id);
        const state = found === undefined ? 'missing' : 'present';
        this.#verdicts.set(member, { state, committed: isCommitted });
        const difference = found && steps.compare(member, found);
        if (!difference?.differences?.length) continue;
        this.mark([member], { state: 'different', ...difference });
        if (difference.differences.some((name) => name !== 'amount' && name !== 'note'))
          steps.taken.add(member.asked.id);
      }
    }
  }

  isPresent(member: Member<T>): boolean {
    return this.#verdicts.get(member)!.state === 'present';
  }

  missing({ members }: Chain<T>): Member<T>[] {
    return members.filter(({ asked }) => !this.found.has(asked.id));
  }

  mark(members: readonly Member<T>[], more: Partial<Verdict>): void {
    for (const one of members) this.#verdicts.set(one, { ...this.#verdicts.get(one)!, ...more });
  }

  /**
   * Whether the chain has members that the successor cluster is missing and that may be sent. If
   * they may not, records why in their verdicts.
   */
  admit(chain: Chain<T>): boolean {
    const missing = this.missing(chain);
    if (missing.length === 0) return false;
    const notSent = obstacleOf(chain, missing) ?? this.#steps.needs({ ...chain, members: missing });
    if (notSent !== undefined) this.mark(missing, { notSent });
    return notSent === undefined;
  }

  /**
   * Sends the chains' missing members to the successor cluster in one request, and records the
   * outcomes. Returns the chains that were refused.
   */
  async send(chains: readonly Chain<T>[]): Promise<Chain<T>[]> {
    if (chains.length === 0) return [];
    const steps = this.#steps;
    const events = chains.flatMap((one) => linkAll(this.missing(one).map(({ asked }) => asked)));
    const results = [...(await steps.send(events))];
    const after = await find(
      steps,
      events.map(({ id }) => id),
    );
    return chains.filter((chain) => {
      const members = this.missing(chain);
      const own = results.splice(0, members.length);
      const isDone = isChainDone(own);
      for (const [i, member] of members.entries()) {
        const found = after.get(member.asked.id);
        const { status } = own[i]!;
        if (!isDone || found === undefined) this.mark([member], { outcome: 'refused', status });
        // A lookup returns only the first of two transfers with one id.
        else if (steps.compare(member, found).differences!.join() !== 'amount') {
          this.mark([member], { outcome: 'booked' });
        } else
          this.mark([member], { outcome: 'booked_other_amount', ...steps.compare(member, found) });
      }
      return !isDone;
    });
  }

  verdicts(): (Member<T> & Verdict)[] {
    return [...this.#verdicts].map(([member, verdict]) => ({ ...verdict, ...member }));
  }
}

function obstacleOf<T extends Asked>(chain: Chain<T>, missing: Member<T>[]): Obstacle | undefined {
  if (chain.hasExpired === true) return 'expired';
  if (!chain.isCommitted) return 'only_logged';
  if (!chain.isWhole) return 'chain_incomplete';
  const others = [...new Set(chain.members).difference(new Set(missing))];
  // Programs may have resent some of the chains that are merged here.
  const isApart = chain.isMerged === true && areClosed(missing) && areClosed(others);
  return others.length === 0 || isApart ? undefined : 'chain_partly_present';
}

/**
 * Whether these members form complete chains: each one with the flag `linked` has its own follower,
 * at the next timestamp.
 */
function areClosed(members: readonly Member<Asked>[]): boolean {
  const byTime = Map.groupBy(members, ({ timestamp }) => timestamp);
  return members
    .filter(({ asked }) => (asked.flags & TransferFlag.linked) !== 0)
    .every(({ timestamp }) => byTime.get(timestamp + 1n)?.pop() !== undefined);
}

/** Looks up any number of ids in the successor cluster, and returns what it has, by id. */
export async function find<T extends Asked>(
  { lookUp }: Steps<T>,
  ids: readonly bigint[],
): Promise<Map<bigint, T>> {
  const unique = [...new Set(ids)];
  const found = new Map<bigint, T>();
  for (let at = 0; at < unique.length; at += IDS_AT_ONCE) {
    for (const one of await lookUp(unique.slice(at, at + IDS_AT_ONCE))) found.set(one.id, one);
  }
  return found;
}

export function differing<T, Field extends keyof T>(
  asked: T,
  found: T,
  fields: readonly Field[],
): Field[] {
  return fields.filter((field) => asked[field] !== found[field]);
}
