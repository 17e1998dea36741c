import { isChainDone, chain as linkAll, TransferFlag } from '../../client/index.ts';
import type { AskedAccount, AskedTransfer, Chain, Member } from './chain.ts';
import type { Obstacle, Verdict } from './salvage.ts';

/** A look-up with notes takes no more. */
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

/** Accounts and transfers differ in these steps. */
export interface Steps<T extends Asked> {
  readonly lookUp: (ids: readonly bigint[]) => Promise<readonly T[]>;
  compare(member: Member<T>, found: T): Pick<Verdict, 'differences' | 'successorAmount'>;
  /** Gives what the chain needs and the successor lacks. */
  needs(chain: Chain<T>): Obstacle | undefined;
  send(events: readonly T[]): Promise<readonly { readonly status: string }[]>;
  /** The successor has something else under these ids, so nothing may be booked on them. */
  readonly taken: Set<bigint>;
}

/** Some chains of the former cluster, with the verdict on each member so far. */
export class Batch<T extends Asked> {
  /** The successor had these before anything was sent. */
  readonly found: ReadonlyMap<bigint, T>;
  readonly #steps: Steps<T>;
  readonly #verdicts = new Map<Member<T>, Verdict>();

  /** Looks up the members, and `otherIds` too. */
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

  /** Gives true if something of the chain is missing and may be sent. Otherwise it marks why not. */
  admit(chain: Chain<T>): boolean {
    const missing = this.missing(chain);
    if (missing.length === 0) return false;
    const notSent = obstacleOf(chain, missing) ?? this.#steps.needs({ ...chain, members: missing });
    if (notSent !== undefined) this.mark(missing, { notSent });
    return notSent === undefined;
  }

  /** Sends what is missing of the chains in one request, and gives those that were refused. */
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
        // A look-up shows only the first of two transfers with one id.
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
  // Programs may have sent some of the chains again that are merged here.
  const isApart = chain.isMerged === true && areClosed(missing) && areClosed(others);
  return others.length === 0 || isApart ? undefined : 'chain_partly_present';
}

/** True if each linked member has a next one of its own among these. */
function areClosed(members: readonly Member<Asked>[]): boolean {
  const byTime = Map.groupBy(members, ({ timestamp }) => timestamp);
  return members
    .filter(({ asked }) => (asked.flags & TransferFlag.linked) !== 0)
    .every(({ timestamp }) => byTime.get(timestamp + 1n)?.pop() !== undefined);
}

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
