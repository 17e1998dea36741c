import {
  AccountFlag,
  type EvenkeelClient,
  isChainDone,
  type Ledger,
  TransferFlag,
} from '../../client/index.ts';
import { BLOCKED } from '../../ledger/block.ts';
import { EVENTS_PER_REQUEST_MAX } from '../../ledger/layout.ts';
import { isBlock, meetsBlock, setsOrLiftsBlock } from './blocks.ts';
import type { AskedAccount, AskedTransfer, Chain, Member } from './chain.ts';
import { salvageErasures } from './erasures.ts';
import { lookUpUnarchived } from './look-up.ts';
import { oldAccounts } from './old-accounts.ts';
import type { OldCluster, OldLedger, Pause } from './old-cluster.ts';
import { OldNotes } from './old-notes.ts';
import { oldTransfers } from './old-transfers.ts';

/** A request takes further chains up to this many events. One with a note counts twice, to stay below 1 MiB. */
const EVENTS_AT_ONCE = 1_000;
const SHARED_FIELDS = [
  'ledger',
  'code',
  'flags',
  'userData128',
  'userData64',
  'userData32',
] as const;
const TRANSFER_FIELDS = ['debitAccountId', 'creditAccountId', 'pendingId', 'timeout'] as const;

export type Successor = Pick<
  EvenkeelClient,
  | 'ledgers'
  | 'createLedger'
  | 'lookupAccounts'
  | 'createAccounts'
  | 'lookupTransfers'
  | 'createTransfers'
  | 'eraseNotes'
>;

/** Says why something that is missing is not sent. */
export type Obstacle =
  | 'only_logged'
  | 'chain_incomplete'
  | 'chain_partly_present'
  | 'expired'
  | 'needs_ledger'
  | 'needs_account'
  | 'needs_pending_transfer'
  | 'needs_compliance'
  | 'note_missing'
  | 'account_blocked';

interface Verdict {
  /** This is how the successor had it before this run. */
  readonly state: 'present' | 'missing' | 'different';
  readonly committed: boolean;
  /** The successor has other values in these fields. */
  readonly differences?: readonly string[];
  /** The successor has booked this amount, which is not that of the former cluster. */
  readonly successorAmount?: bigint;
  readonly notSent?: Obstacle;
  readonly outcome?: 'booked' | 'booked_other_amount' | 'refused';
  /** The successor's reason for a refusal. */
  readonly status?: string;
}

/** One thing that the former cluster had, and what has become of it. */
export type Line = Verdict &
  (
    | { readonly kind: 'ledger'; readonly asked: Ledger }
    | { readonly kind: 'erasure'; readonly asked: { readonly id: bigint } }
    | ({ readonly kind: 'account' } & Member<AskedAccount>)
    | ({ readonly kind: 'transfer' } & Member<AskedTransfer>)
  );

/** True if the successor lacks this, or has it otherwise, and sending it does not mend that. */
export function needsPerson({ state, notSent, outcome }: Line): boolean {
  if (notSent !== undefined) return notSent !== 'expired';
  return state === 'different' || (outcome !== undefined && outcome !== 'booked');
}

type Asked = AskedAccount | AskedTransfer;
type Difference = Pick<Verdict, 'differences' | 'successorAmount'>;

/** Accounts and transfers differ in these steps. */
interface Steps<T extends Asked> {
  readonly lookUp: (ids: readonly bigint[]) => Promise<readonly T[]>;
  compare(member: Member<T>, found: T): Difference;
  /** Gives for each chain what it needs and the successor lacks. Earlier chains count as booked. */
  needs(chains: readonly Chain<T>[]): Promise<(Obstacle | undefined)[]>;
  send(events: readonly T[]): Promise<readonly { readonly status: string }[]>;
  /** The successor has something else under these ids, so nothing may be booked on them. */
  readonly taken: Set<bigint>;
}

/**
 * Compares ledgers, accounts, transfers and erasures with the successor, and yields a line for each.
 * With `books` it sends what is missing and committed, one request after the other. Blocks, their
 * lifts and erasures are sent only if the caller `complies`, that is, has the role `compliance`.
 */
export async function* salvage(
  old: OldCluster,
  successor: Successor,
  books: boolean,
  pause: Pause,
  complies = true,
): AsyncGenerator<Line> {
  const usable = new Set<number>();
  for await (const line of salvageLedgers(old.ledgers, successor, books, usable)) yield line;
  const accounts = accountSteps(successor, usable);
  for await (const chains of requestsOf(oldAccounts(old, pause))) {
    const verdicts = await settle(chains, accounts, books);
    yield* verdicts.map((verdict) => ({ kind: 'account' as const, ...verdict }));
    // The promotion may have cut a spread account in two. Sending it again adds the other parts.
    const spread = verdicts.filter(
      ({ state, asked }) => state === 'present' && asked.flags === AccountFlag.spread,
    );
    if (books && spread.length > 0) await accounts.send(spread.map(({ asked }) => asked));
  }
  const transfers = transferSteps(successor, accounts.taken, books, complies);
  const notes = new OldNotes(old.units);
  for await (const chains of requestsOf(oldTransfers(old, notes, pause))) {
    const verdicts = await settle(chains, transfers, books);
    yield* verdicts.map((verdict) => ({ kind: 'transfer' as const, ...verdict }));
  }
  yield* salvageErasures([...notes.erased], successor, { books, complies: complies || !books });
}

/** Only ledgers that are not present get a line. `usable` gets those in which accounts may be created. */
async function* salvageLedgers(
  ledgers: readonly OldLedger[],
  successor: Successor,
  books: boolean,
  usable: Set<number>,
): AsyncGenerator<Line> {
  const present = await successor.ledgers();
  for (const { number } of present) usable.add(number);
  for (const { isCommitted, ...asked } of ledgers) {
    const line = { kind: 'ledger', asked, committed: isCommitted } as const;
    const found =
      present.find(({ number }) => number === asked.number) ??
      present.find(({ currency }) => currency === asked.currency);
    if (found === undefined && !isCommitted) {
      yield { ...line, state: 'missing', notSent: 'only_logged' };
      continue;
    }
    if (found === undefined) {
      if (books) await successor.createLedger(asked);
      usable.add(asked.number);
      yield { ...line, state: 'missing', ...(books && { outcome: 'booked' }) };
      continue;
    }
    const differences = differing(asked, found, ['number', 'currency', 'scale']);
    if (differences.length === 0) {
      if (
        !isCommitted ||
        asked.currencyCode === undefined ||
        found.currencyCode === asked.currencyCode
      )
        continue;
      // A ledger gets its code only once, and may get it later than its name.
      if (found.currencyCode !== undefined)
        yield { ...line, state: 'different', differences: ['currencyCode'] };
      else {
        if (books) await successor.createLedger(asked);
        yield { ...line, state: 'missing', ...(books && { outcome: 'booked' }) };
      }
      continue;
    }
    usable.delete(asked.number);
    yield { ...line, state: 'different', differences };
  }
}

function accountSteps(successor: Successor, ledgers: ReadonlySet<number>): Steps<AskedAccount> {
  // Transfers close, open and block an account later.
  const opened = (one: AskedAccount): AskedAccount => ({
    ...one,
    flags: one.flags & ~AccountFlag.closed & ~BLOCKED,
  });
  return {
    lookUp: (ids) => successor.lookupAccounts(ids),
    compare({ asked }, found) {
      const differences = differing(opened(asked), opened(found), SHARED_FIELDS);
      if (!ledgers.has(asked.ledger) && !differences.includes('ledger')) differences.push('ledger');
      return { differences };
    },
    needs: (chains) =>
      Promise.resolve(
        chains.map(({ members }) =>
          members.every(({ asked }) => ledgers.has(asked.ledger)) ? undefined : 'needs_ledger',
        ),
      ),
    send: (events) => successor.createAccounts(events),
    taken: new Set(),
  };
}

function transferSteps(
  successor: Successor,
  takenAccounts: ReadonlySet<bigint>,
  books: boolean,
  complies: boolean,
): Steps<AskedTransfer> {
  const taken = new Set<bigint>();
  const lookUp = (ids: readonly bigint[]) => lookUpUnarchived(successor, ids);
  return {
    lookUp,
    compare({ asked, amount, lostNote }, noted) {
      const found = { ...noted, flags: noted.flags & ~TransferFlag.noted };
      // A post or void takes what it leaves out from its pending transfer.
      const differences: string[] = differing(asked, found, [
        ...SHARED_FIELDS,
        ...TRANSFER_FIELDS,
      ]).filter((field) => asked.pendingId === 0n || Number(asked[field]) !== 0);
      const hasNote = found.flags !== noted.flags;
      if (lostNote === undefined && hasNote !== (asked.note !== undefined))
        differences.push('note');
      if (amount === undefined || amount === found.amount) return { differences };
      return { differences: [...differences, 'amount'], successorAmount: found.amount };
    },
    // A transfer that is refused for one of these reasons burns its id, and could never be booked.
    async needs(chains) {
      if (!books) return [];
      const events = chains.flatMap(({ members }) => members.map(({ asked }) => asked));
      const sides = (one: AskedTransfer): bigint[] => [one.debitAccountId, one.creditAccountId];
      const accounts = await find((ids) => successor.lookupAccounts(ids), events.flatMap(sides));
      const pendingIds = events.map(({ pendingId }) => pendingId).filter((id) => id !== 0n);
      const held = new Set((await find(lookUp, pendingIds)).keys());
      // The former cluster has booked each transfer with the blocks that are left after these lifts.
      let lifted = new Set<bigint>();
      return chains.map(({ members }) => {
        const lifts = new Set(lifted);
        const flagsOf = (id: bigint): number => (lifts.has(id) ? 0 : accounts.get(id)!.flags);
        const own = new Set(members.map(({ asked }) => asked.id));
        const isHeld = (id: bigint): boolean => own.has(id) || (held.has(id) && !taken.has(id));
        for (const { asked, lostNote } of members) {
          if (lostNote === 'missing') return 'note_missing';
          if (!complies && setsOrLiftsBlock(asked)) return 'needs_compliance';
          if (sides(asked).some((id) => !accounts.has(id) || takenAccounts.has(id))) {
            return 'needs_account';
          }
          if (asked.pendingId !== 0n && !isHeld(asked.pendingId)) return 'needs_pending_transfer';
          if (meetsBlock(asked, flagsOf)) return 'account_blocked';
          if (setsOrLiftsBlock(asked) && !isBlock(asked)) lifts.add(asked.debitAccountId);
        }
        lifted = lifts;
        for (const id of own) held.add(id);
        return undefined;
      });
    },
    send: (events) => successor.createTransfers(events),
    taken,
  };
}

/** Compares the chains of one request, sends those that are to be booked, and looks at the result. */
async function settle<T extends Asked>(
  chains: readonly Chain<T>[],
  steps: Steps<T>,
  books: boolean,
): Promise<(Member<T> & Verdict)[]> {
  const verdicts = new Map<Member<T>, Verdict>();
  const note = (member: Member<T>, more: Partial<Verdict>): void =>
    void verdicts.set(member, { ...verdicts.get(member)!, ...more });
  const lookUp = (some: readonly Chain<T>[]) =>
    find(
      steps.lookUp,
      some.flatMap(({ members }) => members.map(({ asked }) => asked.id)),
    );
  /** Gives true if the successor has the member as it was. */
  const compare = (member: Member<T>, found: T): boolean => {
    const difference = steps.compare(member, found);
    if (difference.differences!.length === 0) return true;
    note(member, difference);
    if (difference.differences!.some((name) => name !== 'amount' && name !== 'note'))
      steps.taken.add(found.id);
    return false;
  };

  const before = await lookUp(chains);
  const wanted: Chain<T>[] = [];
  for (const chain of chains) {
    const missing = chain.members.filter(({ asked }) => !before.has(asked.id));
    const notSent = obstacleOf(chain, missing.length);
    for (const member of chain.members) {
      verdicts.set(member, { state: 'missing', committed: chain.isCommitted });
      const found = before.get(member.asked.id);
      if (found !== undefined)
        note(member, { state: compare(member, found) ? 'present' : 'different' });
      else if (notSent !== undefined) note(member, { notSent });
    }
    if (missing.length > 0 && notSent === undefined) wanted.push(chain);
  }

  const needs = await steps.needs(wanted);
  const sent = wanted.filter(({ members }, i) => {
    const notSent = needs[i];
    if (notSent !== undefined) for (const member of members) note(member, { notSent });
    return books && notSent === undefined;
  });
  if (sent.length > 0) {
    const results = await steps.send(sent.flatMap(({ members }) => members.map((m) => m.asked)));
    const after = await lookUp(sent);
    let at = 0;
    for (const { members } of sent) {
      const own = results.slice(at, at + members.length);
      at += members.length;
      const isDone = isChainDone(own);
      for (const [i, member] of members.entries()) {
        const found = after.get(member.asked.id);
        const { status } = own[i]!;
        if (!isDone || found === undefined) note(member, { outcome: 'refused', status });
        // A look-up shows only the first of two transfers with one id.
        else if (steps.compare(member, found).differences!.join() !== 'amount') {
          note(member, { outcome: 'booked' });
        } else note(member, { outcome: 'booked_other_amount', ...steps.compare(member, found) });
      }
    }
  }
  return [...verdicts].map(([member, verdict]) => ({ ...verdict, ...member }));
}

function obstacleOf(chain: Chain<Asked>, missing: number): Obstacle | undefined {
  if (chain.hasExpired === true) return 'expired';
  if (!chain.isCommitted) return 'only_logged';
  if (!chain.isWhole) return 'chain_incomplete';
  return missing < chain.members.length ? 'chain_partly_present' : undefined;
}

/** Groups chains into requests. Imports go one by one, since their units must get them in order. */
async function* requestsOf<T extends Asked>(
  chains: AsyncIterable<Chain<T>>,
): AsyncGenerator<Chain<T>[]> {
  let request: Chain<T>[] = [];
  let room = EVENTS_AT_ONCE;
  for await (const chain of chains) {
    const noted = chain.members.filter(({ asked }) => 'note' in asked).length;
    const size = isImport(chain.members[0]!.asked) ? Infinity : chain.members.length + noted;
    if (size > room && request.length > 0) {
      yield request;
      [request, room] = [[], EVENTS_AT_ONCE];
    }
    request.push(chain);
    room -= size;
  }
  if (request.length > 0) yield request;
}

function isImport(asked: Asked): boolean {
  return (asked.flags & ('amount' in asked ? TransferFlag : AccountFlag).imported) !== 0;
}

async function find<T extends { readonly id: bigint }>(
  lookUp: (ids: readonly bigint[]) => Promise<readonly T[]>,
  ids: readonly bigint[],
): Promise<Map<bigint, T>> {
  const unique = [...new Set(ids)];
  const found = new Map<bigint, T>();
  for (let at = 0; at < unique.length; at += EVENTS_PER_REQUEST_MAX) {
    const some = await lookUp(unique.slice(at, at + EVENTS_PER_REQUEST_MAX));
    for (const one of some) found.set(one.id, one);
  }
  return found;
}

function differing<T, Field extends keyof T>(
  asked: T,
  found: T,
  fields: readonly Field[],
): Field[] {
  return fields.filter((field) => asked[field] !== found[field]);
}
