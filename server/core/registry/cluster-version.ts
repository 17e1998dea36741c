import type { ServerId } from '../../../consensus/types.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import { EvenkeelError } from '../error.ts';
import { ReplyOutcome, RequestKind } from '../peers/messages.ts';
import type { Router } from '../peers/router.ts';
import { CLUSTER_VERSION_MIN } from '../release.ts';

export interface ClusterVersionOptions {
  /**
   * The highest cluster version (level of features and formats, for rolling upgrades) that this
   * server's release supports.
   */
  readonly own: number;
  readonly peers: () => readonly ServerId[];
  /** Returns the highest cluster version that a peer supports, or 0 while it doesn't respond. */
  readonly versionOf: (peer: ServerId) => number;
  /** This server's replicas. The list is mutated in place. */
  readonly units: readonly { readonly machine: { readonly ruleVersion: number } }[];
  readonly router: Pick<Router, 'request'>;
}

export interface VersionRefusal {
  readonly code: 'release_too_old' | 'server_silent';
  readonly message: string;
  /**
   * Whether the client should just retry. The feature was refused because a silent server might run
   * an older release, but this server has not yet heard from a leader whether the cluster has
   * already finished its upgrade.
   */
  readonly isProvisional?: boolean;
}

/**
 * Turns the refusal of a feature that not all servers support yet into the error for the client,
 * marked as having had no effect. Returns null for null.
 */
export function tooOldError(refusal: VersionRefusal | null): EvenkeelError | null {
  if (refusal === null) return null;
  const [code, text] = refusal.isProvisional
    ? (['unavailable', "this server does not know the cluster's version yet; try again"] as const)
    : (['release_too_old', `release_too_old: ${refusal.message}`] as const);
  return new EvenkeelError(code, text, { nothingDone: true });
}

/** Minimum interval between a server's requests for the cluster version. */
const ASK_MS = 1_000;

/**
 * The feature gate for rolling upgrades: whether all servers support a cluster version. Anything
 * that a server of the previous release could not read or answer must pass `supports` first.
 *
 * A silent server may come back as the previous release, so it holds the version back. Once a unit
 * has adopted a version, no server can go back, because leaders adopt only what passes here.
 */
export class ClusterVersion {
  readonly #options: ClusterVersionOptions;
  /**
   * The cluster version (feature level) that a leader has reported to be in use already. All
   * servers must support it, even those that don't respond now.
   */
  #adopted: number = CLUSTER_VERSION_MIN;
  #askDueMs = 0;
  #isProvisional = true;
  #hasRefused = false;

  constructor(options: ClusterVersionOptions) {
    this.#options = options;
  }

  /** The highest cluster version that all servers are known to support. */
  get current(): number {
    const { own, peers, versionOf, units } = this.#options;
    let adopted = this.#adopted;
    for (const { machine } of units) adopted = Math.max(adopted, machine.ruleVersion);
    if (adopted >= own) return own;
    return Math.max(adopted, Math.min(own, ...peers().map(versionOf)));
  }

  supports(version: number): boolean {
    return this.current >= version;
  }

  /**
   * Returns why the cluster version is not supported, or null if it is. `what` names the request's
   * field and the feature, for the message.
   */
  refusal(version: number, what: string): VersionRefusal | null {
    if (this.supports(version)) return null;
    const { peers, versionOf } = this.#options;
    const needs = `${what} needs cluster version ${version} on all servers`;
    const behind = peers().filter((peer) => versionOf(peer) < version);
    const older = behind.find((peer) => versionOf(peer) > 0);
    if (older === undefined && behind.length > 0) {
      const message = `${needs}, but server ${behind[0]} does not answer and may be of an older release; start it, or remove it`;
      this.#hasRefused = true;
      return { code: 'server_silent', message, isProvisional: this.#isProvisional };
    }
    const who = older === undefined ? 'this server' : `server ${older}`;
    const message = `${needs}, but ${who} is of an older release; upgrade it first`;
    return { code: 'release_too_old', message };
  }

  /**
   * Asks the leader of unit 1 which cluster version (feature level) is already in use, because that
   * proves that all servers support it. It asks only if this server has no replica that could show
   * that, or has just refused a feature because a server is silent. Call it in every event-loop
   * iteration.
   */
  tick(nowMs: number): void {
    const { own, units, router } = this.#options;
    const wantsToKnow = units.length === 0 || this.#hasRefused;
    if (!wantsToKnow || this.#adopted >= own || nowMs < this.#askDueMs) return;
    this.#askDueMs = Number.POSITIVE_INFINITY;
    this.#hasRefused = false;
    router.request(1, RequestKind.rules, NO_WORDS, (outcome, [version = 0]) => {
      this.#isProvisional &&= outcome !== ReplyOutcome.done;
      this.#adopted = Math.max(this.#adopted, version);
      this.#askDueMs = nowMs + ASK_MS;
    });
  }
}
