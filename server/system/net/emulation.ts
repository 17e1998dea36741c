import type { ServerId } from '../../../consensus/types.ts';

/**
 * The emulated network conditions for messages from one server to another. The sender applies them
 * before gRPC gets a message, separately for the control and bulk streams.
 */
export interface EmulatedLink {
  /**
   * The one-way delay. Messages are never faster, but timer resolution may make them slower
   * (due-timer.ts).
   */
  readonly delayMs: number;
  /** Maximum extra delay per message, uniformly distributed. Messages stay in order. */
  readonly jitterMs: number;
  /**
   * Whether messages are dropped silently, including those in flight. Both sides reconnect
   * afterwards.
   */
  readonly cut: boolean;
  /** Whether messages are held back. As many as the queue can hold are delivered afterwards. */
  readonly blackHole: boolean;
  /** The bandwidth of each peer stream. 0 means unlimited. */
  readonly bandwidthBytesPerSecond: number;
  /**
   * Fraction of packets that are lost. As with TCP, nothing is missing in the end: a lost packet
   * and everything behind it arrive later.
   */
  readonly lossShare: number;
}

/** One end of an emulated link: a zone, a server id, or '*' for every server in another zone. */
export type LinkEnd = string | ServerId;

/**
 * A network emulation rule for the links from `from` to `to`. Fields that it omits keep the values
 * from earlier rules.
 */
export interface LinkRule extends Partial<EmulatedLink> {
  readonly from: LinkEnd;
  readonly to: LinkEnd;
  /** Whether the rule also applies in the opposite direction. */
  readonly bothWays?: boolean;
}

export interface LinkServer {
  readonly id: ServerId;
  readonly zone: string;
}

export const PERFECT_LINK: EmulatedLink = {
  delayMs: 0,
  jitterMs: 0,
  cut: false,
  blackHole: false,
  bandwidthBytesPerSecond: 0,
  lossShare: 0,
};

/**
 * Returns the emulated conditions from one server to another. All matching rules apply, and later
 * ones override earlier ones.
 */
export function linkOf(rules: readonly LinkRule[], from: LinkServer, to: LinkServer): EmulatedLink {
  let link = PERFECT_LINK;
  for (const { from: ruleFrom, to: ruleTo, bothWays, ...changes } of rules) {
    const forth = matches(ruleFrom, from, to) && matches(ruleTo, to, from);
    const back = bothWays === true && matches(ruleFrom, to, from) && matches(ruleTo, from, to);
    if (forth || back) link = { ...link, ...changes };
  }
  return link;
}

function matches(end: LinkEnd, server: LinkServer, other: LinkServer): boolean {
  if (end === '*') return server.zone !== other.zone;
  return typeof end === 'number' ? end === server.id : end === server.zone;
}

/**
 * Whether nothing arrives through the link, so that a connection can neither open nor be seen to
 * close.
 */
export function isSilent(link: EmulatedLink): boolean {
  return link.cut || link.blackHole;
}

/** The emulated one-way delay between zones of the same city. */
export const CITY_DELAY_MS = 0.5;
/** The emulated one-way delay between zones in different cities. */
export const REMOTE_DELAY_MS = 8;

/**
 * Returns emulation rules that give zones on one machine realistic delays, within and between
 * cities.
 */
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
