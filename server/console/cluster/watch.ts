import type { FiguresAnswer, Viewer } from '../wire/figures.ts';
import { CallError, type Consoles, originAt } from './consoles.ts';
import { newsOf } from './news.ts';
import { type Picture, pictureOf } from './picture.ts';
import { type Report, reportOf } from './report.ts';

const PERIOD_MS = 500;
/** With more units than this the figures are large, and are asked for half as often. */
const MANY_UNITS = 64;
/** A server that takes longer counts as silent, and reads go to another one. */
const ANSWER_MS_MAX = 3_000;
/** Each refusal costs the server a handshake, so one that refuses is asked only this often. */
const AFTER_REFUSAL_MS = 2_000;
export const HISTORY_MS = 300_000;
const NEWS_MAX = 50;

export interface Sample {
  readonly atMs: number;
  /** This is null while no server has told twice. */
  readonly transfersPerSecond: number | null;
  readonly writeTimes: readonly number[];
  readonly lostZones: readonly string[];
}

export interface News {
  readonly number: number;
  readonly atMs: number;
  readonly text: string;
}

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
  readonly samples: readonly Sample[];
  readonly news: readonly News[];
}

export const BLIND: Sight = {
  ...{ picture: null, viewer: null, source: null, wantsName: null, refusal: null },
  ...{ origins: new Map(), samples: [], news: [] },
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
  #lines: Line[];
  #sight = BLIND;
  /** The times of writes have come in with these reports since the last sample. */
  #unsampled: Report[] = [];
  #isStopped = false;

  constructor(consoles: Consoles, show: (sight: Sight) => void) {
    this.#consoles = consoles;
    this.#show = show;
    this.#lines = consoles.origins.map((origin) => ({
      ...{ origin, isAsked: false, notBeforeMs: 0, outcome: null },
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
    line.isAsked = false;
    if (this.#isStopped) return;
    line.outcome = outcome instanceof CallError ? outcome : this.#take(line, outcome);
    this.#consoles.noteAnswering(line.origin, !(line.outcome instanceof CallError));
    if (!(outcome instanceof CallError) || outcome.code === 'unreachable') return;
    // Asking again with this credential would only fill the access log with refusals.
    const waitMs = outcome.code === 'unauthenticated' ? Number.POSITIVE_INFINITY : AFTER_REFUSAL_MS;
    line.notBeforeMs = Date.now() + waitMs;
  }

  #take(line: Line, answer: FiguresAnswer): FiguresAnswer | CallError {
    const { serverId, clusterId, members } = answer.figures;
    const [known] = this.#reports.values();
    if (known !== undefined && known.figures.clusterId !== clusterId) {
      return new CallError('other_cluster', 'Another cluster answers here now: reload the page.');
    }
    const last = this.#reports.get(serverId);
    const report = reportOf(answer.figures, last);
    this.#reports.set(serverId, report);
    if (report.rates !== last?.rates) this.#unsampled.push(report);
    // The page's own server may be listed under another name as well.
    const own = members.find(({ id }) => id === serverId)?.consoleAddress;
    if (line === this.#lines[0] && own) {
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
    const before = this.#sight;
    const picture = pictureOf(this.#reports);
    const atMs = Date.now();
    const samples = [
      ...before.samples.filter((sample) => sample.atMs > atMs - HISTORY_MS),
      this.#sample(atMs, picture),
    ];
    if (picture === null) this.#sight = this.#withoutAnswer({ ...before, origins, samples });
    else {
      const told = before.picture === null ? [] : newsOf(before.picture, picture);
      const first = (before.news.at(-1)?.number ?? 0) + 1;
      const news = [...before.news, ...told.map((text, i) => ({ number: first + i, atMs, text }))];
      const { viewer, figures } = answers[0]!;
      const source = figures.serverId;
      this.#sight = {
        ...BLIND,
        picture,
        viewer,
        source,
        origins,
        samples,
        news: news.slice(-NEWS_MAX),
      };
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

  #sample(atMs: number, picture: Picture | null): Sample {
    const writeTimes: number[] = [];
    for (const { rates } of this.#unsampled) {
      for (const [i, count] of rates?.writeTimes.entries() ?? [])
        writeTimes[i] = (writeTimes[i] ?? 0) + count;
    }
    this.#unsampled = [];
    const hasRates = picture?.servers.some(({ rates }) => rates !== null);
    return {
      atMs,
      transfersPerSecond: hasRates
        ? picture!.units.reduce((sum, unit) => sum + unit.transfersPerSecond, 0)
        : null,
      writeTimes,
      lostZones: picture?.zones.filter(({ isLost }) => isLost).map(({ name }) => name) ?? [],
    };
  }
}
