import type { ServerId } from '../../../consensus/types.ts';

/**
 * The emulated network treats messages from one server to another like this. The sender applies it
 * for its direction, before gRPC gets a message. Control and bulk have queues of their own.
 */
export interface Link {
  /**
   * The one-way delay. Messages are never faster; due-timer.ts says how much slower they may be.
   */
  readonly delayMs: number;
  /** Each message is delayed by up to this much more, evenly spread. Their order stays. */
  readonly jitterMs: number;
  /** Messages vanish silently, including those under way. Afterwards both sides connect again. */
  readonly cut: boolean;
  /** Nothing passes, and nothing is lost: whatever the queue can hold passes afterwards. */
  readonly blackHole: boolean;
  /** The bandwidth of one lane, where 0 is unlimited. */
  readonly bandwidthBytesPerSecond: number;
  /**
   * This share of packets is lost. As over TCP, nothing is missing in the end: the lost part, and
   * everything behind it, comes later.
   */
  readonly lossShare: number;
}

/** A zone, a server, or '*' for every server of another zone. */
export type LinkEnd = string | ServerId;

/** Fields that a rule does not name stay as the rules before it have left them. */
export interface LinkRule extends Partial<Link> {
  readonly from: LinkEnd;
  readonly to: LinkEnd;
  /** The rule also counts for the way back. */
  readonly bothWays?: boolean;
}

export interface Place {
  readonly id: ServerId;
  readonly zone: string;
}

export const PLAIN_LINK: Link = {
  delayMs: 0,
  jitterMs: 0,
  cut: false,
  blackHole: false,
  bandwidthBytesPerSecond: 0,
  lossShare: 0,
};

/**
 * Gives the link that the rules make of one direction. All matching rules count, and later ones
 * override earlier ones.
 */
export function linkOf(rules: readonly LinkRule[], from: Place, to: Place): Link {
  let link = PLAIN_LINK;
  for (const { from: ruleFrom, to: ruleTo, bothWays, ...changes } of rules) {
    const forth = matches(ruleFrom, from, to) && matches(ruleTo, to, from);
    const back = bothWays === true && matches(ruleFrom, to, from) && matches(ruleTo, from, to);
    if (forth || back) link = { ...link, ...changes };
  }
  return link;
}

function matches(end: LinkEnd, place: Place, other: Place): boolean {
  if (end === '*') return place.zone !== other.zone;
  return typeof end === 'number' ? end === place.id : end === place.zone;
}

/** Nothing arrives through a silent link, so a connection neither opens nor is seen to close. */
export function isSilent(link: Link): boolean {
  return link.cut || link.blackHole;
}

/** The one-way delays of the default zones: within a city, and between cities. */
export const CITY_DELAY_MS = 0.5;
export const REMOTE_DELAY_MS = 8;

/** Gives zones that all run on one machine the delays of real ones. */
export function cityLinks(zones: readonly { name: string; city: string }[]): LinkRule[] {
  return zones.flatMap((a, i) =>
    zones.slice(i + 1).map((b) => ({
      from: a.name,
      to: b.name,
      bothWays: true,
      delayMs: a.city === b.city ? CITY_DELAY_MS : REMOTE_DELAY_MS,
    })),
  );
}
