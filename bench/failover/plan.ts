import { SeededRng } from './seeded-rng.ts';

/**
 * The kinds of fault that `bench failover` injects, one per round, each with its description for
 * reports.
 */
export const FAULTS = {
  kill: 'kill -9 of a server',
  'kill twice': 'kill -9, and again while it starts',
  'kill two': 'kill -9 of two servers at once',
  'kill next': 'kill -9, then of another while the first catches up',
  drain: 'planned drain: evenkeel zone drain, stop, start, zone restore',
  stop: 'orderly stop (SIGTERM) of a server that was not drained',
  pause: 'a zone falls silent (SIGSTOP, later SIGCONT)',
  swallow: "a zone's machine accepts connections without answering, and its clients restart",
  isolate: 'all links of a zone cut',
  'cut out': 'a zone receives but cannot send',
  'cut in': 'a zone sends but cannot receive',
  'cut pair': 'the link between two zones cut',
  'cut pair one way': 'one direction of the link between two zones cut',
} as const;

export type FaultKind = keyof typeof FAULTS;
export const FAULT_KINDS = Object.keys(FAULTS) as FaultKind[];

/**
 * The random choices for one round of `bench failover`. Victims are given as ranks, because the
 * leaders are not known until the round starts.
 */
export interface FailoverRound {
  /** Round number, counted from 1. */
  readonly number: number;
  readonly kind: FaultKind;
  /**
   * Index of the victim among the servers that lead a unit, modulo their number; 0 leads the most.
   * Null selects the server that leads the fewest.
   */
  readonly rank: number | null;
  /**
   * Which of the two remaining servers (0 or 1) is the second victim, or the other end of a cut
   * link.
   */
  readonly otherRank: number;
  /** How long the load runs before the fault. */
  readonly leadMs: number;
  /** How long the fault lasts. A killed server is restarted after this time. */
  readonly holdMs: number;
  /** Pause between the two steps of a fault that kills twice. */
  readonly betweenMs: number;
}

/**
 * Probability that the victim is the server that leads the fewest units. Such a fault proves
 * little, but must be survived too.
 */
const FOLLOWER_SHARE = 0.08;

/** Derives round `number` from the seed. Every kind of fault occurs once before any is repeated. */
export function planRound(
  seed: number,
  number: number,
  kinds: readonly FaultKind[],
): FailoverRound {
  const cycle = Math.floor((number - 1) / kinds.length);
  const deck = new SeededRng(seed, `cycle ${cycle}`).shuffled(kinds);
  const draw = new SeededRng(seed, `round ${number}`);
  return {
    number,
    kind: deck[(number - 1) % kinds.length]!,
    rank: draw.chance(FOLLOWER_SHARE) ? null : draw.integer(0, 2),
    otherRank: draw.integer(0, 1),
    leadMs: draw.integer(300, 600),
    holdMs: draw.integer(700, 1_800),
    betweenMs: draw.integer(0, 800),
  };
}
