import type { FiguresAnswer, Viewer } from '../wire/figures.ts';
import type { HistoryAnswer } from '../wire/history.ts';
import { CallError, type Consoles, originAt } from './consoles.ts';
import { History, NO_PAST, type Past } from './history.ts';
import { OUTAGE_MS_MIN, type Outage, outageOf } from './outage.ts';
import { type Picture, pictureOf } from './picture.ts';
import { type Report, reportOf } from './report.ts';

const PERIOD_MS = 500;
/** With more units than this the figures are large, and are asked for half as often. */
const MANY_UNITS = 64;
/** A server that takes longer counts as silent, and reads go to another one. */
const ANSWER_MS_MAX = 3_000;
/** Each refusal costs the server a handshake, so one that refuses is asked only this often. */
const AFTER_REFUSAL_MS = 2_000;
/** A proxy may have renewed a refused token after this time. */
const AFTER_PROXY_TOKEN_MS = 30_000;

/** All that the page knows of the cluster at one moment. */
export interface Sight {
  readonly picture: Picture | null;
  readonly viewer: Viewer | null;
  /** Reads go to this server. If it is null none answers, and the picture is an old one. */
  readonly source: number | null;
  /** The servers say this, and show nothing until they are given a name. */
  readonly wantsName: string | null;
  /** The last refusal of another kind, while no server answers. */
  readonly refusal: string | null;
  /** The browser gets the figures of these servers from these consoles. */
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

/** How it stands with the console at one origin. */
interface Line {
  readonly origin: string;
  isAsked: boolean;
  notBeforeMs: number;
  outcome: FiguresAnswer | CallError | null;
}

/** Asks every console for its figures, each by itself, so that a silent one holds up no other. */
export class Watch {
  readonly #consoles: Consoles;
  readonly #show: (sight: Sight) => void;
  readonly #reports = new Map<number, Report>();
  readonly #history = new History();
  #lines: Line[];
  #sight = BLIND;
  /** Some units have been unable to commit since this time. */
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
    // Asking again with this credential would only fill the access log with refusals.
    const renewedMs = this.#consoles.isProxied ? AFTER_PROXY_TOKEN_MS : Number.POSITIVE_INFINITY;
    const waitMs = outcome.code === 'unauthenticated' ? renewedMs : AFTER_REFUSAL_MS;
    line.notBeforeMs = Date.now() + waitMs;
  }

  /** If this fails, the next figures lead to another try. */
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
    // The page's own server may be listed under another name as well.
    const own = members.find(({ id }) => id === serverId)?.consoleAddress;
    const home = this.#consoles.origins[0]!;
    if (this.#consoles.isProxied && line.origin !== home) {
      // The proxy has its paths, and its root may lead to another server each time.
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

  /** An outage counts only once it has lasted longer than an election. */
  #lasting(outage: Outage | null): Outage | null {
    const nowMs = performance.now();
    this.#stoppedSinceMs = outage === null ? null : (this.#stoppedSinceMs ?? nowMs);
    return nowMs - (this.#stoppedSinceMs ?? nowMs) >= OUTAGE_MS_MIN ? outage : null;
  }
}
