import type { FiguresAnswer, Viewer } from '../wire/figures.ts';
import type { HistoryAnswer } from '../wire/history.ts';
import { CallError, type Consoles, originAt } from './consoles.ts';
import { History, NO_PAST, type Past } from './history.ts';
import { OUTAGE_MS_MIN, type Outage, outageOf } from './outage.ts';
import { type Picture, pictureOf } from './picture.ts';
import { type Report, reportOf } from './report.ts';

const PERIOD_MS = 500;
/** Above this number of units the metrics are large, so they are polled half as often. */
const MANY_UNITS = 64;
/**
 * Timeout of a poll. A server that takes longer counts as unreachable, and reads go to another one.
 */
const ANSWER_MS_MAX = 3_000;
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
export interface Sight {
  readonly picture: Picture | null;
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
  readonly past: Past;
}

export const BLIND: Sight = {
  picture: null,
  viewer: null,
  source: null,
  wantsName: null,
  refusal: null,
  origins: new Map(),
  outage: null,
  past: NO_PAST,
};

/** The polling state of one server's console. */
interface Line {
  readonly origin: string;
  isAsked: boolean;
  notBeforeMs: number;
  outcome: FiguresAnswer | CallError | null;
}

/**
 * Polls every server's console for metrics and history, and passes the merged state to `show`. Each
 * is polled independently, so a silent server delays no other.
 */
export class Watch {
  readonly #consoles: Consoles;
  readonly #show: (sight: Sight) => void;
  readonly #reports = new Map<number, Report>();
  readonly #history = new History();
  #lines: Line[];
  #sight = BLIND;
  /** Monotonic time since which some unit has been unable to commit, or null if all can. */
  #stoppedSinceMs: number | null = null;
  #isStopped = false;

  constructor(consoles: Consoles, show: (sight: Sight) => void) {
    this.#consoles = consoles;
    this.#show = show;
    this.#lines = consoles.origins.map((origin) => ({
      origin,
      isAsked: false,
      notBeforeMs: 0,
      outcome: null,
    }));
  }

  async run(): Promise<void> {
    while (!this.#isStopped) {
      const hasMany = (this.#sight.picture?.units.length ?? 0) > MANY_UNITS;
      const over = new Promise((resolve) => setTimeout(resolve, PERIOD_MS * (hasMany ? 2 : 1)));
      const due = this.#lines.filter((line) => !line.isAsked && line.notBeforeMs <= Date.now());
      await Promise.race([Promise.all(due.map((line) => this.#ask(line))), over]);
      if (!this.#isStopped) this.#look();
      await over;
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #ask(line: Line): Promise<void> {
    line.isAsked = true;
    const outcome = await this.#consoles
      .poll<FiguresAnswer>(line.origin, 'Console/GetFigures', ANSWER_MS_MAX)
      .catch((error: unknown) =>
        error instanceof CallError ? error : new CallError('unreachable', String(error)),
      );
    if (this.#isStopped || !this.#lines.includes(line)) return;
    line.outcome = outcome instanceof CallError ? outcome : this.#take(line, outcome);
    this.#consoles.noteAnswering(line.origin, !(line.outcome instanceof CallError));
    if (!(line.outcome instanceof CallError)) await this.#askForHistory(line, line.outcome);
    line.isAsked = false;
    if (!(outcome instanceof CallError) || outcome.code === 'unreachable') return;
    // Retrying with a refused credential would only fill the access log with refusals.
    const renewedMs = this.#consoles.isProxied ? AFTER_PROXY_TOKEN_MS : Number.POSITIVE_INFINITY;
    const waitMs = outcome.code === 'unauthenticated' ? renewedMs : AFTER_REFUSAL_MS;
    line.notBeforeMs = Date.now() + waitMs;
  }

  /**
   * Fetches a server's new history, if its metrics show that there is any. A failure is ignored,
   * and the next poll retries.
   */
  async #askForHistory(line: Line, { figures }: FiguresAnswer): Promise<void> {
    const request = this.#history.requestFor(figures);
    if (request === null) return;
    const answer = await this.#consoles
      .poll<HistoryAnswer>(line.origin, 'Console/GetHistory', ANSWER_MS_MAX, request)
      .catch(() => null);
    if (answer !== null) this.#history.take(figures, answer);
  }

  #take(line: Line, answer: FiguresAnswer): FiguresAnswer | CallError {
    const { serverId, clusterId, members } = answer.figures;
    const [known] = this.#reports.values();
    if (known !== undefined && known.figures.clusterId !== clusterId) {
      return new CallError('other_cluster', 'Another cluster answers here now: reload the page.');
    }
    this.#reports.set(serverId, reportOf(answer.figures, this.#reports.get(serverId)));
    // The page's own server may also be listed under another address, and shouldn't be polled
    // twice.
    const own = members.find(({ id }) => id === serverId)?.consoleAddress;
    const home = this.#consoles.origins[0]!;
    if (this.#consoles.isProxied && line.origin !== home) {
      // The proxy's per-server paths work, so stop polling its root, which may reach a different
      // server each time.
      this.#lines = this.#lines.filter(({ origin }) => origin !== home);
      this.#consoles.noteAnswering(home, false);
    } else if (line.origin === home && own) {
      const alias = originAt(line.origin, own);
      this.#lines = this.#lines.filter((other) => other === line || other.origin !== alias);
    }
    return answer;
  }

  #look(): void {
    const answers = this.#lines.flatMap(({ origin, outcome }) =>
      outcome === null || outcome instanceof CallError ? [] : [{ origin, ...outcome }],
    );
    const origins = new Map(answers.map(({ origin, figures }) => [figures.serverId, origin]));
    for (const [id, report] of this.#reports)
      this.#reports.set(id, { ...report, isFresh: origins.has(id) });
    const picture = pictureOf(this.#reports);
    const outage = this.#lasting(picture && outageOf(picture));
    if (picture === null) this.#sight = this.#withoutAnswer({ ...this.#sight, origins, outage });
    else {
      const { viewer, figures } = answers[0]!;
      const past = this.#history.past(answers.map((answer) => answer.figures));
      this.#sight = { ...BLIND, picture, viewer, source: figures.serverId, origins, outage, past };
    }
    this.#show(this.#sight);
  }

  #withoutAnswer(sight: Sight): Sight {
    const errors = this.#lines.flatMap(({ outcome }) =>
      outcome instanceof CallError ? outcome : [],
    );
    const unnamed = errors.find(({ code }) => code === 'unauthenticated');
    // Whoever has lost their name sees nothing of what they saw with it.
    if (unnamed !== undefined) return { ...BLIND, wantsName: unnamed.message };
    const refusal = errors.find(({ code }) => code !== 'unreachable')?.message;
    const isOver = errors.length === this.#lines.length;
    return { ...sight, source: null, refusal: refusal ?? (isOver ? 'No server answers.' : null) };
  }

  /**
   * Returns `outage` once it has lasted OUTAGE_MS_MIN, which is longer than an election, and null
   * until then.
   */
  #lasting(outage: Outage | null): Outage | null {
    const nowMs = performance.now();
    this.#stoppedSinceMs = outage === null ? null : (this.#stoppedSinceMs ?? nowMs);
    return nowMs - (this.#stoppedSinceMs ?? nowMs) >= OUTAGE_MS_MIN ? outage : null;
  }
}
