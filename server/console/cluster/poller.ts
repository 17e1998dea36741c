import type { HistoryResponse } from '../wire/history.ts';
import type { MetricsResponse, Viewer } from '../wire/metrics.ts';
import { ApiError, type ConsoleClient, originAt } from './console-client.ts';
import { type ClusterHistory, HistoryMerger, NO_HISTORY } from './history.ts';
import { OUTAGE_MS_MIN, type Outage, outageOf } from './outage.ts';
import { reportOf, type ServerReport } from './report.ts';
import { type ClusterStatus, clusterStatusOf } from './status.ts';

const PERIOD_MS = 500;
/** Above this number of units the metrics are large, so they are polled half as often. */
const MANY_UNITS = 64;
/**
 * Timeout of a poll. A server that takes longer counts as unreachable, and reads go to another one.
 */
const POLL_TIMEOUT_MS = 3_000;
/**
 * Pause before polling a server again after it refused, because each refusal costs it a new
 * handshake.
 */
const AFTER_REFUSAL_MS = 2_000;
/**
 * Pause before polling again after a proxy's token was refused. The proxy may have renewed it by
 * then.
 */
const AFTER_PROXY_TOKEN_MS = 30_000;

/** Everything that the page knows about the cluster after a round of polls. */
export interface LiveState {
  readonly picture: ClusterStatus | null;
  readonly viewer: Viewer | null;
  /**
   * The id of the server that reads go to. Null if none answers, in which case `picture` is stale.
   */
  readonly source: number | null;
  /**
   * The servers' error message if they show nothing until the viewer authenticates, or else null.
   */
  readonly wantsName: string | null;
  /**
   * The error to show while no server answers, unless the cause is missing authentication.
   * Otherwise null.
   */
  readonly refusal: string | null;
  /** The origin of each answering server's console, by server id. */
  readonly origins: ReadonlyMap<number, string>;
  readonly outage: Outage | null;
  readonly past: ClusterHistory;
}

export const NO_STATE: LiveState = {
  picture: null,
  viewer: null,
  source: null,
  wantsName: null,
  refusal: null,
  origins: new Map(),
  outage: null,
  past: NO_HISTORY,
};

/** The polling state of one server's console. */
interface Target {
  readonly origin: string;
  isPolling: boolean;
  notBeforeMs: number;
  outcome: MetricsResponse | ApiError | null;
}

/**
 * Polls every server's console for metrics and history, and passes the merged state to `show`. Each
 * is polled independently, so a silent server delays no other.
 */
export class ClusterPoller {
  readonly #consoles: ConsoleClient;
  readonly #show: (state: LiveState) => void;
  readonly #reports = new Map<number, ServerReport>();
  readonly #history = new HistoryMerger();
  #targets: Target[];
  #state = NO_STATE;
  /** Monotonic time since which some unit has been unable to commit, or null if all can. */
  #stoppedSinceMs: number | null = null;
  #isStopped = false;

  constructor(consoles: ConsoleClient, show: (state: LiveState) => void) {
    this.#consoles = consoles;
    this.#show = show;
    this.#targets = consoles.origins.map((origin) => ({
      origin,
      isPolling: false,
      notBeforeMs: 0,
      outcome: null,
    }));
  }

  async run(): Promise<void> {
    while (!this.#isStopped) {
      const hasMany = (this.#state.picture?.units.length ?? 0) > MANY_UNITS;
      const over = new Promise((resolve) => setTimeout(resolve, PERIOD_MS * (hasMany ? 2 : 1)));
      const due = this.#targets.filter(
        (target) => !target.isPolling && target.notBeforeMs <= Date.now(),
      );
      await Promise.race([Promise.all(due.map((target) => this.#poll(target))), over]);
      if (!this.#isStopped) this.#publish();
      await over;
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #poll(target: Target): Promise<void> {
    target.isPolling = true;
    const outcome = await this.#consoles
      .poll<MetricsResponse>(target.origin, 'Console/GetFigures', POLL_TIMEOUT_MS)
      .catch((error: unknown) =>
        error instanceof ApiError ? error : new ApiError('unreachable', String(error)),
      );
    if (this.#isStopped || !this.#targets.includes(target)) return;
    target.outcome = outcome instanceof ApiError ? outcome : this.#record(target, outcome);
    this.#consoles.setAvailable(target.origin, !(target.outcome instanceof ApiError));
    if (!(target.outcome instanceof ApiError)) await this.#pollHistory(target, target.outcome);
    target.isPolling = false;
    if (!(outcome instanceof ApiError) || outcome.code === 'unreachable') return;
    // Retrying with a refused credential would only fill the access log with refusals.
    const renewedMs = this.#consoles.isProxied ? AFTER_PROXY_TOKEN_MS : Number.POSITIVE_INFINITY;
    const waitMs = outcome.code === 'unauthenticated' ? renewedMs : AFTER_REFUSAL_MS;
    target.notBeforeMs = Date.now() + waitMs;
  }

  /**
   * Fetches a server's new history, if its metrics show that there is any. A failure is ignored,
   * and the next poll retries.
   */
  async #pollHistory(target: Target, { figures }: MetricsResponse): Promise<void> {
    const request = this.#history.requestFor(figures);
    if (request === null) return;
    const response = await this.#consoles
      .poll<HistoryResponse>(target.origin, 'Console/GetHistory', POLL_TIMEOUT_MS, request)
      .catch(() => null);
    if (response !== null) this.#history.add(figures, response);
  }

  #record(target: Target, response: MetricsResponse): MetricsResponse | ApiError {
    const { serverId, clusterId, members } = response.figures;
    const [existing] = this.#reports.values();
    if (existing !== undefined && existing.figures.clusterId !== clusterId) {
      return new ApiError('other_cluster', 'Another cluster answers here now: reload the page.');
    }
    this.#reports.set(serverId, reportOf(response.figures, this.#reports.get(serverId)));
    // The page's own server may also be listed under another address, and shouldn't be polled
    // twice.
    const own = members.find(({ id }) => id === serverId)?.consoleAddress;
    const home = this.#consoles.origins[0]!;
    if (this.#consoles.isProxied && target.origin !== home) {
      // The proxy's per-server paths work, so stop polling its root, which may reach a different
      // server each time.
      this.#targets = this.#targets.filter(({ origin }) => origin !== home);
      this.#consoles.setAvailable(home, false);
    } else if (target.origin === home && own) {
      const alias = originAt(target.origin, own);
      this.#targets = this.#targets.filter((other) => other === target || other.origin !== alias);
    }
    return response;
  }

  #publish(): void {
    const responses = this.#targets.flatMap(({ origin, outcome }) =>
      outcome === null || outcome instanceof ApiError ? [] : [{ origin, ...outcome }],
    );
    const origins = new Map(responses.map(({ origin, figures }) => [figures.serverId, origin]));
    for (const [id, report] of this.#reports)
      this.#reports.set(id, { ...report, isFresh: origins.has(id) });
    const picture = clusterStatusOf(this.#reports);
    const outage = this.#debounced(picture && outageOf(picture));
    if (picture === null) this.#state = this.#withoutAnswer({ ...this.#state, origins, outage });
    else {
      const { viewer, figures } = responses[0]!;
      const past = this.#history.past(responses.map((response) => response.figures));
      this.#state = {
        ...NO_STATE,
        picture,
        viewer,
        source: figures.serverId,
        origins,
        outage,
        past,
      };
    }
    this.#show(this.#state);
  }

  #withoutAnswer(state: LiveState): LiveState {
    const errors = this.#targets.flatMap(({ outcome }) =>
      outcome instanceof ApiError ? outcome : [],
    );
    const denied = errors.find(({ code }) => code === 'unauthenticated');
    // Whoever has lost their name sees nothing of what they saw with it.
    if (denied !== undefined) return { ...NO_STATE, wantsName: denied.message };
    const refusal = errors.find(({ code }) => code !== 'unreachable')?.message;
    const isOver = errors.length === this.#targets.length;
    return { ...state, source: null, refusal: refusal ?? (isOver ? 'No server answers.' : null) };
  }

  /**
   * Returns `outage` once it has lasted OUTAGE_MS_MIN, which is longer than an election, and null
   * until then.
   */
  #debounced(outage: Outage | null): Outage | null {
    const nowMs = performance.now();
    this.#stoppedSinceMs = outage === null ? null : (this.#stoppedSinceMs ?? nowMs);
    return nowMs - (this.#stoppedSinceMs ?? nowMs) >= OUTAGE_MS_MIN ? outage : null;
  }
}
