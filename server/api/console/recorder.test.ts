import { expect, it } from 'vitest';
import { type ClusterHistory, HistoryMerger } from '../../console/cluster/history.ts';
import { BUCKETS } from '../../console/wire/buckets.ts';
import type { HistoryResponse } from '../../console/wire/history.ts';
import type { ServerMetrics } from '../../console/wire/metrics.ts';
import { CHANGES_BYTES_MAX } from './limits.ts';
import { HistoryRecorder } from './recorder.ts';

const ALL = [1, 2, 3];
const EPOCH_MS = 1_800_000_000_000;

interface Second {
  readonly hears?: readonly number[];
  readonly leader?: number;
  readonly term?: number;
  /** Number of transfers that the replica applies in this second. */
  readonly transfers?: number;
}

/** One process of one of three servers, each in a zone of its own with a replica of the one unit. */
class Server {
  readonly recorder = new HistoryRecorder();
  figures!: ServerMetrics;
  readonly #id: number;
  readonly #started: number;
  #led = 0;
  #applied = 0;

  constructor(id: number, started = 0) {
    this.#id = id;
    this.#started = started;
  }

  /** Lives through the seconds from `first` to `last`. */
  run(first: number, last: number, how: Second = {}): this {
    const { hears = ALL, leader = 1, term = 1, transfers = 100 } = how;
    for (let second = first; second <= last; second++) {
      this.#applied += transfers;
      if (leader === this.#id) this.#led += transfers;
      const counts = { transfers: this.#led, transfersApplied: this.#applied };
      this.figures = {
        serverId: this.#id,
        startedMs: EPOCH_MS + 1_000 * this.#started,
        uptimeMs: 1_000 * (second - this.#started),
        historyMs: EPOCH_MS + 1_000 * second,
        zones: ALL.map((id) => ({ name: `z${id}`, drained: false })),
        members: ALL.map((id) => ({
          id,
          zone: `z${id}`,
          isHeard: id !== this.#id && hears.includes(id),
        })),
        ...{ registryLeader: leader, unitCount: 1, voters: [ALL], troubles: [] },
        writeTimes: [0, second],
        replicas: [{ unit: 1, leader, term, ...counts }],
      } as unknown as ServerMetrics;
      this.recorder.sample(this.figures, this.figures.historyMs!);
    }
    return this;
  }
}

function pastOf(servers: readonly Server[], history = new HistoryMerger()): ClusterHistory {
  for (const { figures, recorder } of servers) {
    const request = history.requestFor(figures);
    if (request !== null) history.add(figures, JSON.parse(recorder.toJson(Number(request))));
  }
  return history.past(servers.map(({ figures }) => figures));
}

const secondOf = (ms: number) => (ms - EPOCH_MS) / 1_000;
const newsIn = ({ news }: ClusterHistory) =>
  news.filter(({ atMs }) => atMs > EPOCH_MS).map(({ atMs, text }) => `${secondOf(atMs)} ${text}`);
const ratesIn = (samples: ClusterHistory['hour']) => samples.map((one) => one.transfersPerSecond);
const wholeOf = ({ recorder }: Server) => JSON.parse(recorder.toJson(0)) as HistoryResponse;

it('shows a new page a lost leader and its load, although that server has restarted', () => {
  const others = [2, 3].map((id) =>
    new Server(id)
      .run(0, 10)
      .run(11, 11, { hears: [2, 3], leader: 0, transfers: 0 })
      .run(12, 19, { hears: [2, 3], leader: 2, term: 2 })
      .run(20, 25, { leader: 2, term: 2 }),
  );
  const restarted = new Server(1, 20)
    .run(20, 20, { leader: 2, term: 2 })
    .run(21, 21, { leader: 2, term: 2, transfers: 900 })
    .run(22, 25, { leader: 2, term: 2 });
  const past = pastOf([restarted, ...others]);
  expect(newsIn(past)).toEqual([
    '11 Zone z1 is lost.',
    '12 Server 2 (z2) has taken over unit 1.',
    '20 Server 1 started.',
    '20 Zone z1 is back.',
  ]);
  expect(past.spans).toEqual([
    { fromMs: EPOCH_MS + 11_000, toMs: EPOCH_MS + 20_000, name: 'z1 lost' },
  ]);
  // Neither the counts that went with the first process nor the catching up of the second show.
  expect(ratesIn(past.recent)).toEqual(Array.from({ length: 25 }, (_, i) => (i === 10 ? 0 : 100)));
  expect(past.recent.at(-1)!.writeTimes).toEqual([0, 3]);
});

it('reports an outage and its end', () => {
  const alone = new Server(3)
    .run(0, 4)
    .run(5, 9, { hears: [], leader: 0, transfers: 0 })
    .run(10, 12);
  const past = pastOf([alone]);
  expect(newsIn(past).filter((text) => /commit/.test(text))).toEqual([
    expect.stringMatching(/^5 The bank books nothing.* servers 1 and 2 cannot be reached/),
    '10 All units can commit again.',
  ]);
  expect(past.spans.map(({ name }) => name)).toEqual(['outage']);
});

it('does not believe what a server saw before it was stalled', () => {
  const stalled = new Server(3).run(0, 4).run(15, 16);
  const others = [1, 2].map((id) =>
    new Server(id)
      .run(0, 5)
      .run(6, 14, { hears: [1, 2] })
      .run(15, 16),
  );
  expect(newsIn(pastOf([stalled, ...others]))).toEqual([
    '6 Zone z3 is lost.',
    '15 Zone z3 is back.',
  ]);
});

it('gives an open page only what is new, and the page ends up as a new one does', () => {
  const server = new Server(1);
  const history = new HistoryMerger();
  for (let second = 0; second < 40; second += 4) {
    pastOf(
      [server.run(second, second + 3, { transfers: second, hears: second % 8 ? ALL : [2] })],
      history,
    );
  }
  expect(pastOf([server], history)).toEqual(pastOf([server]));
  expect(history.requestFor(server.figures)).toBeNull();
  const added = JSON.parse(server.recorder.toJson(EPOCH_MS + 38_000)) as HistoryResponse;
  expect([added.recent.length, added.hour.length, added.changes.length]).toEqual([2, 1, 0]);
});

it('asks no server of an older release for a history', () => {
  const { historyMs: _, ...older } = new Server(1).run(0, 0).figures;
  expect(new HistoryMerger().requestFor(older)).toBeNull();
});

it('keeps one hour, and with it the view that the hour began with', () => {
  const server = new Server(1).run(0, 9).run(10, 19, { term: 2 }).run(20, 3_700, { term: 3 });
  const { recent, hour, changes } = wholeOf(server);
  expect([recent.length, hour.length]).toEqual([300, 360]);
  expect(changes.map(({ atMs }) => secondOf(atMs))).toEqual([20]);
  expect(new Set(ratesIn(pastOf([server]).hour))).toEqual(new Set([100]));
});

it('stays within its limit while the cluster changes every second', () => {
  const server = new Server(1);
  const { figures } = new Server(1).run(0, 0);
  const zones = [{ ...figures.zones[0]!, city: 'c'.repeat(10_000) }];
  for (let i = 1; i <= 400; i++) {
    const writeTimes = new Array<number>(BUCKETS).fill(i);
    const changed = { ...figures, zones, writeTimes, registryLeader: i, uptimeMs: 1_000 * i };
    server.recorder.sample(changed, EPOCH_MS + 1_000 * i);
  }
  const { changes } = wholeOf(server);
  expect(changes).toHaveLength(
    Math.floor(CHANGES_BYTES_MAX / JSON.stringify(changes[0]!.view).length),
  );
  expect(changes.at(-1)!.view!.registryLeader).toBe(400);
});

it('forgets what lies in the future when the clock is set back', () => {
  const server = new Server(1).run(0, 20).run(21, 30, { term: 2 });
  server.recorder.sample({ ...server.figures, uptimeMs: 31_000 }, EPOCH_MS + 5_000);
  const answer = JSON.parse(server.recorder.toJson(EPOCH_MS + 30_000)) as HistoryResponse;
  expect(answer.continues).toBe(false);
  expect(answer.recent.map(({ atMs }) => secondOf(atMs))).toEqual([0, 1, 2, 3, 4]);
  expect(answer.changes.map(({ atMs }) => secondOf(atMs))).toEqual([0, 5]);
});
