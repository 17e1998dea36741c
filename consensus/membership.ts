/**
 * The members of a Raft group, their encoding, and which changes are legal (Raft thesis, chapter
 * 4).
 *
 * A change of one voter is simple, because any majority before it and any after it share a voter.
 * Any other change uses joint consensus: the old and the new voters must both agree, until a second
 * entry ends the joint membership.
 */
import { InvariantError, invariant } from './invariant.ts';
import type { VoterSets } from './quorum.ts';
import { type Membership, SERVER_ID_MAX, type ServerId } from './types.ts';

/** The desired outcome of a membership change. The ids may be in any order. */
export interface MembershipTarget {
  readonly voters: readonly ServerId[];
  readonly learners: readonly ServerId[];
  /**
   * The log index of the cluster registry's decision that this change implements. Defaults to that
   * of the current membership.
   */
  readonly follows?: number;
  /**
   * Whether commits must be stored in two cities (regions). If omitted, the rule stays as it is.
   */
  readonly inTwoCities?: boolean;
  /** Invalidates waivers (permissions to commit in one city only) with numbers up to this one. */
  readonly waiver?: number;
}

export type MembershipChange =
  | { readonly membership: Membership }
  /** Why the change can't be made. */
  | { readonly invalid: string };

export const NO_MEMBERS: Membership = Object.freeze({
  voters: [],
  outgoing: [],
  learners: [],
  learnersNext: [],
  follows: 0,
});

export function votersOnly(voters: readonly ServerId[]): Membership {
  return { ...NO_MEMBERS, voters: ascending(voters) };
}

export function isJoint(membership: Membership): boolean {
  return membership.outgoing.length > 0;
}

/** Returns the sets of voters that each need a majority: 2 in a joint membership, otherwise 1. */
export function voterSetsOf({ voters, outgoing }: Membership): VoterSets {
  return outgoing.length === 0 ? [voters] : [voters, outgoing];
}

/** Returns the voters, ascending. In a joint membership these are the old and the new ones. */
export function votersOf({ voters, outgoing }: Membership): ServerId[] {
  return ascending([...voters, ...outgoing]);
}

/** Returns all servers that receive the log, ascending: voters and learners. */
export function membersOf({ voters, outgoing, learners }: Membership): ServerId[] {
  return ascending([...voters, ...outgoing, ...learners]);
}

/** Whether the server is a voter, in either half of a joint membership. */
export function votes({ voters, outgoing }: Membership, id: ServerId): boolean {
  return voters.includes(id) || outgoing.includes(id);
}

export function isMember({ voters, outgoing, learners }: Membership, id: ServerId): boolean {
  return voters.includes(id) || outgoing.includes(id) || learners.includes(id);
}

/**
 * Returns the next membership on the way to `target`: a joint one if more than one voter changes.
 */
export function changeTo(current: Membership, target: MembershipTarget): MembershipChange {
  const coming = target.voters.filter((id) => !current.voters.includes(id)).length;
  const going = current.voters.filter((id) => !target.voters.includes(id)).length;
  return coming + going <= 1 ? simpleChange(current, target) : enterJoint(current, target);
}

/**
 * Returns the membership after a change of at most one voter, without joint consensus. A target
 * that equals the current membership is not an error.
 */
export function simpleChange(current: Membership, target: MembershipTarget): MembershipChange {
  const voters = ascending(target.voters);
  const changed =
    voters.filter((id) => !current.voters.includes(id)).length +
    current.voters.filter((id) => !voters.includes(id)).length;
  if (isJoint(current)) return { invalid: 'a joint change is under way' };
  if (changed > 1) return { invalid: 'more than one voter changes: this needs a joint change' };
  const learners = ascending(target.learners);
  return follow(current, target, { voters, outgoing: [], learners, learnersNext: [] });
}

export function enterJoint(current: Membership, target: MembershipTarget): MembershipChange {
  if (isJoint(current)) return { invalid: 'a joint change is under way' };
  if (current.voters.length === 0) return { invalid: 'there are no voters that could agree' };
  const learners = ascending(target.learners);
  const outgoing = current.voters;
  return follow(current, target, {
    voters: ascending(target.voters),
    outgoing,
    // A voter of the outgoing half goes on voting there until the change ends.
    learners: learners.filter((id) => !outgoing.includes(id)),
    learnersNext: learners.filter((id) => outgoing.includes(id)),
  });
}

export function leaveJoint(current: Membership): MembershipChange {
  if (!isJoint(current)) return { invalid: 'no joint change is under way' };
  const { learners, learnersNext } = current;
  return checked({
    ...current,
    outgoing: [],
    learners: ascending([...learners, ...learnersNext]),
    learnersNext: [],
  });
}

/**
 * Builds and validates the next membership from its lists and the target's other settings. It is
 * invalid if it implements an older decision of the cluster registry than the current one, so that
 * a stale leader can't undo a change.
 */
function follow(
  current: Membership,
  target: MembershipTarget,
  lists: Omit<Membership, 'follows'>,
): MembershipChange {
  const { follows = current.follows, inTwoCities = current.inTwoCities === true } = target;
  if (follows < current.follows)
    return { invalid: `it follows entry ${follows}, and the members follow ${current.follows}` };
  const waiver = Math.max(current.waiver ?? 0, target.waiver ?? 0);
  return checked({
    ...lists,
    follows,
    ...(inTwoCities && { inTwoCities }),
    ...(waiver > 0 && { waiver }),
    ...(current.isWaived && !inTwoCities && { isWaived: true }),
  });
}

/**
 * Returns the membership with the two-city commit rule suspended by the permission numbered
 * `waiver`. The members stay the same. Each number can be used once.
 */
export function waived(current: Membership, waiver: number): MembershipChange {
  const { inTwoCities: _, waiver: last = 0, ...members } = current;
  if (waiver <= last) return { invalid: `waiver ${waiver} is not above ${last}` };
  return checked({ ...members, waiver, isWaived: true });
}

function checked(membership: Membership): MembershipChange {
  const invalid = whyInvalid(membership);
  return invalid === null ? { membership } : { invalid };
}

/** Returns why a membership is invalid, or null if it is valid. */
export function whyInvalid(membership: Membership): string | null {
  const { voters, outgoing, learners, learnersNext } = membership;
  for (const list of [voters, outgoing, learners, learnersNext]) {
    for (let i = 0; i < list.length; i++) {
      const id = list[i] as number;
      if (!Number.isInteger(id) || id < 1 || id > SERVER_ID_MAX)
        return `server ${id} is not in 1..${SERVER_ID_MAX}`;
      if (i > 0 && id <= (list[i - 1] as number))
        return `ids are not ascending without repeats: ${list.join(' ')}`;
    }
  }
  if (voters.length === 0) return 'a group needs at least one voter';
  const both = learners.find((id) => voters.includes(id) || outgoing.includes(id));
  if (both !== undefined) return `server ${both} cannot be voter and learner at once`;
  const wrong = learnersNext.find((id) => voters.includes(id) || !outgoing.includes(id));
  if (wrong !== undefined) return `server ${wrong} does not leave the voters`;
  return null;
}

/**
 * The first encoding, with only the lists of ids. Older releases read no other, so it is written
 * whenever it suffices.
 */
const LISTS_FORMAT = 1;
const FOLLOWING_FORMAT = 2;
const TWO_CITIES_FORMAT = 3;
const WAIVER_FORMAT = 4;
const RULES = [{}, { inTwoCities: true }, { isWaived: true }] as const;
const WORD = 2 ** 16;
/** The exclusive upper bound of an encoded index or waiver number, which has 3 u16 words. */
const NUMBER_END = WORD ** 3;

/**
 * Encodes a membership as little-endian u16 words:
 * 1. the format, 1 to 4. Format 3 is format 2 with `inTwoCities`;
 * 2. from format 2 on, `follows` as 3 words, lowest first;
 * 3. in format 4, `waiver` as 3 words, and the commit rule's index in `RULES`;
 * 4. `voters`, `outgoing`, `learners` and `learnersNext`, each as a count and the ids.
 */
export function encodeMembership(membership: Membership): Uint8Array {
  const { voters, outgoing, learners, learnersNext, follows, waiver } = membership;
  const format = formatOf(membership);
  const words = format === LISTS_FORMAT ? [format] : [format, ...inWords(follows)];
  if (waiver !== undefined)
    words.push(
      ...inWords(waiver),
      membership.isWaived ? 2 : Number(membership.inTwoCities === true),
    );
  for (const list of [voters, outgoing, learners, learnersNext]) words.push(list.length, ...list);
  const bytes = new Uint8Array(2 * words.length);
  const view = new DataView(bytes.buffer);
  for (let i = 0; i < words.length; i++) view.setUint16(2 * i, words[i] as number, true);
  return bytes;
}

/**
 * Decodes a membership. Throws an `InvariantError` if the bytes are malformed or the membership is
 * invalid.
 */
export function decodeMembership(bytes: Uint8Array): Membership {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let at = 0;
  const word = (): number => {
    if (at + 2 > bytes.byteLength) throw new InvariantError('an encoded membership is truncated');
    at += 2;
    return view.getUint16(at - 2, true);
  };
  const list = (): ServerId[] => Array.from({ length: word() }, word);
  const format = word();
  if (format < LISTS_FORMAT || format > WAIVER_FORMAT)
    throw new InvariantError(`membership format ${format} is unknown`);
  const number = (): number => word() + WORD * (word() + WORD * word());
  const follows = format === LISTS_FORMAT ? 0 : number();
  const waiver = format === WAIVER_FORMAT ? number() : 0;
  const rule = RULES[format === WAIVER_FORMAT ? word() : Number(format === TWO_CITIES_FORMAT)];
  if (rule === undefined) throw new InvariantError('a membership has an unknown commit rule');
  const membership: Membership = {
    voters: list(),
    outgoing: list(),
    learners: list(),
    learnersNext: list(),
    follows,
    ...rule,
    ...(waiver > 0 && { waiver }),
  };
  if (at !== bytes.byteLength) throw new InvariantError('a membership has bytes left over');
  const invalid = membersOf(membership).length === 0 ? null : whyInvalid(membership);
  if (invalid !== null) throw new InvariantError(`membership: ${invalid}`);
  return membership;
}

function formatOf({ follows, inTwoCities, waiver }: Membership): number {
  if (waiver !== undefined) return WAIVER_FORMAT;
  if (inTwoCities) return TWO_CITIES_FORMAT;
  return follows === 0 ? LISTS_FORMAT : FOLLOWING_FORMAT;
}

function inWords(number: number): number[] {
  invariant(number < NUMBER_END, 'an entry or waiver number exceeds three words');
  return [number % WORD, Math.floor(number / WORD) % WORD, Math.floor(number / WORD ** 2)];
}

function ascending(ids: readonly ServerId[]): ServerId[] {
  return [...new Set(ids)].sort((a, b) => a - b);
}
