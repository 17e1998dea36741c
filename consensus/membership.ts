/**
 * Who takes part in a group, and which changes are legal (Raft's thesis, chapter 4).
 *
 * A change of one voter is simple, for any majority before it and any after it share a voter. Any
 * other change goes through a joint membership, in which both halves must agree, and a second entry
 * ends that.
 */
import { InvariantError, invariant } from './invariant.ts';
import type { VoterSets } from './quorum.ts';
import { type Membership, SERVER_ID_MAX, type ServerId } from './types.ts';

/** The order of ids doesn't matter here. */
export interface MembershipTarget {
  readonly voters: readonly ServerId[];
  readonly learners: readonly ServerId[];
  /** Without this the change names the same decision as the current membership. */
  readonly follows?: number;
  /** Without this the commit rule stays as it is. */
  readonly inTwoCities?: boolean;
  /** Waivers up to this number can't be used after the change. */
  readonly waiver?: number;
}

export type MembershipChange =
  | { readonly membership: Membership }
  /** The text says why the change can't be made. */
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

/** A joint membership has two sets of voters, any other has one. */
export function voterSetsOf({ voters, outgoing }: Membership): VoterSets {
  return outgoing.length === 0 ? [voters] : [voters, outgoing];
}

/** Returns who votes in either half, ascending. */
export function votersOf({ voters, outgoing }: Membership): ServerId[] {
  return ascending([...voters, ...outgoing]);
}

/** All members get the log. They are listed ascending. */
export function membersOf({ voters, outgoing, learners }: Membership): ServerId[] {
  return ascending([...voters, ...outgoing, ...learners]);
}

/** A voter of either half of a joint membership votes. */
export function votes({ voters, outgoing }: Membership, id: ServerId): boolean {
  return voters.includes(id) || outgoing.includes(id);
}

export function isMember({ voters, outgoing, learners }: Membership, id: ServerId): boolean {
  return voters.includes(id) || outgoing.includes(id) || learners.includes(id);
}

/** A change of more than one voter must be a joint one. */
export function changeTo(current: Membership, target: MembershipTarget): MembershipChange {
  const coming = target.voters.filter((id) => !current.voters.includes(id)).length;
  const going = current.voters.filter((id) => !target.voters.includes(id)).length;
  return coming + going <= 1 ? simpleChange(current, target) : enterJoint(current, target);
}

/** Adding a member or removing a stranger changes nothing, and is no error. */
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

/** A leader that has not heard of the registry's latest decision must not undo it. */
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

/** A waiver changes no members, and each number is used once. */
export function waived(current: Membership, waiver: number): MembershipChange {
  const { inTwoCities: _, waiver: last = 0, ...members } = current;
  if (waiver <= last) return { invalid: `waiver ${waiver} is not above ${last}` };
  return checked({ ...members, waiver, isWaived: true });
}

function checked(membership: Membership): MembershipChange {
  const invalid = whyInvalid(membership);
  return invalid === null ? { membership } : { invalid };
}

/** Returns what is wrong with a membership that is to come into force, or null. */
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
  const stray = learnersNext.find((id) => voters.includes(id) || !outgoing.includes(id));
  if (stray !== undefined) return `server ${stray} does not leave the voters`;
  return null;
}

/** Older releases read this format alone, so it is written wherever it suffices. */
const LISTS_FORMAT = 1;
const FOLLOWING_FORMAT = 2;
const TWO_CITIES_FORMAT = 3;
const WAIVER_FORMAT = 4;
const RULES = [{}, { inTwoCities: true }, { isWaived: true }] as const;
const WORD = 2 ** 16;
/** The format has three words for a number. */
const NUMBER_END = WORD ** 3;

/**
 * A membership is written as a version, in the second version also the entry that it follows as
 * three words with the lowest first, and then each list as a count and its ids. All are u16. The
 * third version is the second one, and says that commits need two cities. The fourth has, before the
 * lists, the waiver as three words and the place of the commit rule in `RULES`.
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

/** Throws an `InvariantError` if these are not the bytes of a membership. */
export function decodeMembership(bytes: Uint8Array): Membership {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let at = 0;
  const word = (): number => {
    if (at + 2 > bytes.byteLength) throw new InvariantError('a membership ends early');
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
  invariant(number < NUMBER_END, 'the number of an entry or a waiver fits three words');
  return [number % WORD, Math.floor(number / WORD) % WORD, Math.floor(number / WORD ** 2)];
}

function ascending(ids: readonly ServerId[]): ServerId[] {
  return [...new Set(ids)].sort((a, b) => a - b);
}
