import { describe, expect, it } from 'vitest';
import {
  changeTo,
  isJoint,
  leaveJoint,
  NO_MEMBERS,
  votersOnly,
} from '../../../consensus/membership.ts';
import type { Membership } from '../../../consensus/types.ts';
import { type MembersView, nextMembers } from './next-members.ts';
import { survivesAnyZone } from './voters.fixture.ts';
import { type VoterCandidate, zoneSafeVoters } from './voters.ts';

const at = (voters: number[], learners: number[] = []) => ({ ...NO_MEMBERS, voters, learners });
const place = (id: number, zone: string): VoterCandidate => ({ id, zone });

interface Seen {
  readonly close?: readonly number[];
  readonly silent?: readonly number[];
  readonly away?: readonly number[];
  readonly preferred?: number;
}

function next(membership: Membership, wanted: readonly VoterCandidate[], seen: Seen = {}) {
  const { close = [], away = [], silent = away, preferred = 0 } = seen;
  const view: MembersView = {
    wanted,
    preferred,
    leader: 3,
    isCaughtUp: (id) => close.includes(id),
    isHeard: (id) => !silent.includes(id),
    isAway: (id) => away.includes(id),
  };
  const step = nextMembers(membership, view);
  return step && at(ascending(step.voters), ascending(step.learners));
}

describe('the next step towards the members that the registry names', () => {
  const inZones = (text: string) => Array.from(text, (zone, i) => place(i + 1, zone));
  const without = (wanted: readonly VoterCandidate[], ...ids: number[]) =>
    wanted.filter(({ id }) => !ids.includes(id));
  const [three, four, five, six] = ['abc', 'abca', 'aabbc', 'aabbcc'].map(inZones) as [
    VoterCandidate[],
    VoterCandidate[],
    VoterCandidate[],
    VoterCandidate[],
  ];

  it.each([
    ['nothing to do', next(at([1, 2, 3]), three), null],
    ['a new one learns first', next(at([1, 2, 3]), four), at([1, 2, 3], [4])],
    [
      'and follows on where its vote would leave two of four in one zone',
      next(at([1, 2, 3], [4]), four, { close: [4] }),
      null,
    ],
    [
      'unless it is to lead: then it has the vote of its zone',
      next(at([1, 2, 3], [4]), four, { close: [4], preferred: 4 }),
      at([2, 3, 4], [1]),
    ],
    [
      'it takes the vote over from one that is dropped',
      next(at([1, 2, 3], [4]), without(four, 1), { close: [4] }),
      at([2, 3, 4]),
    ],
    ['not before it is close', next(at([1, 2, 3], [4]), without(four, 1)), null],
    [
      'nor waits anybody for one that is away',
      next(at([1, 2, 3], [4]), without(four, 1), { away: [4] }),
      at([2, 3], [4]),
    ],
    [
      'it takes the vote over from one that is away',
      next(at([1, 2, 3], [4]), four, { close: [4], away: [1] }),
      at([2, 3, 4], [1]),
    ],
    ['but not at once', next(at([1, 2, 3], [4]), four, { close: [4], silent: [1] }), null],
    ['four that vote become three', next(at([1, 2, 3, 4]), four), at([1, 2, 3], [4])],
    ['six become five', next(at([1, 2, 3, 4, 5, 6]), six), at([1, 2, 3, 4, 5], [6])],
    [
      'the one that is silent stops first',
      next(at([1, 2, 3, 4]), four, { silent: [1] }),
      at([2, 3, 4], [1]),
    ],
    [
      'of five one is away: three can lose a zone, four could not',
      next(at([1, 2, 3, 4, 5]), five, { away: [1] }),
      at([2, 3, 5], [1, 4]),
    ],
    ['all five again', next(at([2, 3, 5], [1, 4]), five, { close: [1, 4] }), at([1, 2, 3, 4, 5])],
    [
      'a zone that is away learns',
      next(at([1, 2, 3, 4, 5]), five, { away: [1, 2] }),
      at([3, 4, 5], [1, 2]),
    ],
    [
      'of three none is left out: two could lose nobody',
      next(at([1, 2, 3]), three, { away: [1] }),
      null,
    ],
    [
      'with two zones all vote',
      next(at([1, 2], [3, 4]), inZones('abab'), { close: [3, 4] }),
      at([1, 2, 3, 4]),
    ],
    [
      'and so many stay that they are a quorum of all that are wanted',
      next(at([1, 2, 3], [4, 5, 6]), without(inZones('ababab'), 1, 2)),
      null,
    ],
    [
      'a dropped learner goes, close or not',
      next(at([1, 2, 3], [4]), three, { close: [4] }),
      at([1, 2, 3]),
    ],
    [
      'no votes go to servers that could not agree now',
      next(at([1, 2, 3]), without(three, 3), { silent: [2] }),
      null,
    ],
  ])('%s', (_, step, expected) => {
    expect(step).toEqual(expected);
  });
});

/** Anything may happen between two steps of a leader, so each moment is checked by itself. */
interface Moment {
  readonly membership: Membership;
  /** Removed servers are listed too. */
  readonly servers: readonly VoterCandidate[];
  readonly wanted: readonly number[];
  readonly close: readonly number[];
  readonly preferred: number;
  /** Operators still add or remove servers in this order. */
  readonly todo: readonly ('add' | 'remove')[];
}

const NEW = 7;

/** Lists every moment that can follow this one. */
function after(moment: Moment): Moment[] {
  const { membership, servers, wanted, close, preferred, todo } = moment;
  const found: Moment[] = [];
  const [now, ...later] = todo;
  if (now === 'add') {
    for (const zone of ['a', 'b', 'c'])
      found.push({
        ...moment,
        servers: [...servers, place(NEW, zone)],
        wanted: [...wanted, NEW],
        todo: later,
      });
  } else if (now === 'remove') {
    for (const id of wanted) {
      const left = wanted.filter((other) => other !== id);
      // The registry refuses a removal that leaves no safe choice of voters.
      if (zoneSafeVoters(servers.filter((server) => left.includes(server.id))) !== null)
        found.push({ ...moment, wanted: left, todo: later });
    }
  }
  for (const id of membership.learners)
    if (!close.includes(id)) found.push({ ...moment, close: ascending([...close, id]) });
  const places = servers.filter(({ id }) => wanted.includes(id));
  const target = isJoint(membership) ? null : next(membership, places, { close, preferred });
  const step = isJoint(membership)
    ? leaveJoint(membership)
    : target && changeTo(membership, target);
  if (step !== null && 'membership' in step) found.push({ ...moment, membership: step.membership });
  return found;
}

it('any one zone may be lost at every moment of a replacement, whichever server goes and whatever comes first', () => {
  const open: Moment[] = [];
  for (const zones of ['abc', 'aabc', 'aabbc', 'aabbcc']) {
    const servers = Array.from(zones, (zone, i) => place(i + 1, zone));
    const wanted = servers.map(({ id }) => id);
    const voters = zoneSafeVoters(servers)!;
    const close = wanted.filter((id) => !voters.includes(id));
    const membership = { ...votersOnly(voters), learners: close };
    for (const preferred of [...wanted, NEW])
      for (const todo of [
        ['add', 'remove'],
        ['remove', 'add'],
      ] as const)
        open.push({ membership, servers, wanted, close, preferred, todo });
  }
  const seen = new Set<string>();
  for (let moment = open.pop(); moment !== undefined; moment = open.pop()) {
    const key = JSON.stringify(moment);
    if (seen.has(key)) continue;
    seen.add(key);
    if (!survivesAnyZone(moment.membership, moment.servers)) expect(moment).toBe('safe');
    const ahead = after(moment);
    // In the end every server has come or gone, and as many vote as can.
    if (ahead.length === 0) {
      const places = moment.servers.filter(({ id }) => moment.wanted.includes(id));
      expect(moment.membership.voters).toHaveLength(zoneSafeVoters(places)!.length);
      expect(ascending([...moment.membership.voters, ...moment.membership.learners])).toEqual(
        moment.wanted,
      );
    }
    open.push(...ahead);
  }
  expect(seen.size).toBeGreaterThan(1_000);
});

function ascending(servers: readonly number[]): number[] {
  return servers.toSorted((a, b) => a - b);
}
