/** Checks Raft's safety properties (Figure 3 of the paper) over the whole history of a cluster. */
import { decodeMembership, voterSetsOf } from '../membership.ts';
import {
  type Entry,
  EntryKind,
  type Membership,
  type ServerId,
  type SnapshotMeta,
  type TraceEvent,
} from '../types.ts';
import { entryText, type SimNode } from './node.ts';
import { quorumsMeet } from './quorums.ts';

export class SafetyError extends Error {
  override readonly name = 'SafetyError';
}

/** An upper bound for terms, so that a term and an index can be packed into one number. */
const TERM_MAX = 2 ** 20;

export class Checker {
  readonly #leaders = new Map<number, string>();
  /** All entries that any replica has ever applied. The entry of index i is at i - 1. */
  readonly committed: Entry[] = [];
  /**
   * The terms of all entries that any replica has declared committed. The term of index i is at i -
   * 1.
   */
  readonly #commitTerms: number[] = [];
  /**
   * All entries that any log has ever held, by index and term, with the term of the entry before.
   */
  readonly #written = new Map<number, { readonly entry: Entry; readonly before: number }>();
  /** The highest commit index seen in each term. */
  readonly #committedIn = new Map<number, number>();
  highestTerm = 0;
  /** Called for each entry when any replica first applies it. */
  onCommitted: (entry: Entry) => void = () => {};

  /**
   * Checks Election Safety and Leader Completeness: a term has at most one leader, even across
   * restarts, and each leader holds all that was committed in earlier terms. Late votes may elect a
   * leader of a term that is long over: it need not have later commits, and can commit nothing.
   */
  onEvent(node: SimNode, incarnation: number, event: TraceEvent): void {
    this.highestTerm = Math.max(this.highestTerm, event.term);
    if (event.kind === 'commit') {
      const before = this.#committedIn.get(event.term) ?? 0;
      this.#committedIn.set(event.term, Math.max(before, event.index));
    }
    if (event.kind !== 'role' || event.role !== 'leader') return;
    const who = `${node.id}#${incarnation}`;
    const other = this.#leaders.get(event.term);
    if (other !== undefined && other !== who)
      throw new SafetyError(`two leaders in term ${event.term}: ${other} and ${who}`);
    this.#leaders.set(event.term, who);
    const earlier = [...this.#committedIn].filter(([term]) => term < event.term);
    const through = Math.max(0, ...earlier.map(([, index]) => index));
    // Logs match, so that a log with the last entry has all before it.
    const applied = Math.min(through, this.committed.length);
    checkHolds(node, applied, this.committed[applied - 1]?.term);
    const declared = Math.min(through, this.#commitTerms.length);
    checkHolds(node, declared, this.#commitTerms[declared - 1]);
  }

  /**
   * Checks State Machine Safety: no two replicas apply different entries at an index, and none
   * applies an entry before it is durable there.
   */
  onApply(node: SimNode, entry: Entry): void {
    const { id, disk } = node;
    if (
      !node.skipDurability &&
      disk.log.entriesHeld[entry.index - 1 - disk.log.base]?.term !== entry.term
    ) {
      throw new SafetyError(
        `server ${id} applied ${entryText(entry)} at ${entry.index} before it was durable`,
      );
    }
    const known = this.committed[entry.index - 1];
    if (known === undefined) {
      if (entry.index !== this.committed.length + 1)
        throw new SafetyError(`server ${id} applied ${entry.index} with a gap`);
      this.committed.push(entry);
      this.onCommitted(entry);
    } else if (!same(known, entry)) {
      throw new SafetyError(
        `server ${id} applied ${entryText(entry)} at ${entry.index}, not ${entryText(known)}`,
      );
    }
  }

  /**
   * Checks Log Matching: an index and a term identify one entry and its predecessor, in every log
   * and for ever, and so by induction the whole prefix. Also checks new memberships.
   */
  onWrite(node: SimNode, entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    let before = node.accepted.term(first.index - 1);
    for (const entry of entries) {
      const key = entry.index * TERM_MAX + entry.term;
      const known = this.#written.get(key);
      if (known === undefined) this.#written.set(key, { entry, before });
      else if (!same(known.entry, entry) || known.before !== before) {
        throw new SafetyError(
          `server ${node.id} holds ${entryText(entry)} at ${entry.index} after term ${before}, ` +
            `another ${entryText(known.entry)} after term ${known.before}`,
        );
      }
      before = entry.term;
    }
    if (entries.some(isMembership)) checkMemberships(node, entries);
  }

  /**
   * Checks that no two replicas declare different entries committed at an index. Call it just after
   * taking the node's outputs.
   */
  onCommitMoved({ id, raft, accepted }: SimNode): void {
    const { commit } = raft;
    const terms = this.#commitTerms;
    if (commit > accepted.base && commit <= terms.length) {
      if (accepted.term(commit) !== terms[commit - 1])
        throw new SafetyError(`server ${id} has another entry committed at ${commit}`);
      return;
    }
    if (accepted.base > terms.length)
      throw new SafetyError(
        `server ${id} starts at ${accepted.base}, beyond all that is committed`,
      );
    while (terms.length < commit) terms.push(accepted.term(terms.length + 1));
  }

  /**
   * Checks that a committed entry is on the disks of a majority of each voter set, and in two zones
   * if there are two. A disk that has lost entries counts as holding what it had acknowledged.
   */
  checkQuorumHolds(leader: SimNode, nodes: readonly SimNode[], index: number): void {
    const { zoneOf } = leader.config;
    const term = leader.raft.term;
    const holds = (id: ServerId) => {
      const { disk, recovering } = nodes[id - 1] as SimNode;
      if (recovering || disk.log.base >= index) return true;
      return disk.log.lastIndex() >= index && disk.log.term(index) === term;
    };
    for (const voters of voterSetsOf(leader.status().membership)) {
      const holders = voters.filter(holds);
      const zones = Math.min(2, new Set(voters.map(zoneOf)).size);
      if (2 * holders.length <= voters.length || new Set(holders.map(zoneOf)).size < zones) {
        throw new SafetyError(
          `leader ${leader.id} commits ${index} held by ${holders.join(' ')} of ${voters.join(' ')}`,
        );
      }
    }
  }

  /** Checks that a snapshot's term and membership match the applied entries up to its index. */
  checkSnapshot(meta: SnapshotMeta, configured: Membership): void {
    const last = this.committed[meta.index - 1];
    if (last?.term !== meta.term)
      throw new SafetyError(`a snapshot of ${meta.index}@${meta.term}, applied was ${last?.term}`);
    const entry = this.committed.slice(0, meta.index).findLast(isMembership);
    const expected = entry === undefined ? configured : decodeMembership(entry.payload);
    if (JSON.stringify(meta.membership) !== JSON.stringify(expected))
      throw new SafetyError(`a snapshot of ${meta.index} has members of another index`);
  }

  /** Checks Log Matching between all pairs of current logs. */
  checkLogs(nodes: readonly SimNode[]): void {
    for (let a = 0; a < nodes.length; a++) {
      for (let b = a + 1; b < nodes.length; b++)
        matchLogs(nodes[a] as SimNode, nodes[b] as SimNode);
    }
  }
}

function checkHolds({ id, accepted }: SimNode, index: number, term: number | undefined): void {
  if (index <= accepted.base) return;
  if (index > accepted.lastIndex() || accepted.term(index) !== term)
    throw new SafetyError(`leader ${id} lacks committed entry ${index} of term ${term}`);
}

/**
 * Whether two entries are equal. Usually they are one object, because messages don't copy entries.
 */
function same(one: Entry, other: Entry): boolean {
  return one === other || entryText(one) === entryText(other);
}

const isMembership = ({ kind }: Entry): boolean => kind === EntryKind.membership;

/** Checks that any quorums of two consecutive memberships share a voter. */
function checkMemberships({ id, accepted, config }: SimNode, entries: readonly Entry[]): void {
  const [first] = entries;
  const last = accepted.memberships().findLast(({ index }) => index < (first?.index ?? 0));
  let before =
    last === undefined ? (accepted.start ?? config.membership) : decodeMembership(last.payload);
  for (const entry of entries.filter(isMembership)) {
    const next = decodeMembership(entry.payload);
    // A new server knows no members before those that it is added with.
    if (before.voters.length > 0 && !quorumsMeet(voterSetsOf(before), voterSetsOf(next))) {
      const [from, to] = [before, next].map((members) => JSON.stringify(members));
      throw new SafetyError(`server ${id} goes from members ${from} to ${to}`);
    }
    before = next;
  }
}

function matchLogs(a: SimNode, b: SimNode): void {
  const one = a.accepted;
  const two = b.accepted;
  let mustMatch = false;
  const from = Math.max(one.base, two.base);
  for (let i = Math.min(one.lastIndex(), two.lastIndex()) - 1; i >= from; i--) {
    const left = one.entriesHeld[i - one.base] as Entry;
    const right = two.entriesHeld[i - two.base] as Entry;
    if (left.term === right.term) mustMatch = true;
    if (!mustMatch) continue;
    if (!same(left, right)) {
      throw new SafetyError(
        `logs of ${a.id} and ${b.id} differ at ${i + 1}: ${entryText(left)}, ${entryText(right)}`,
      );
    }
  }
}
