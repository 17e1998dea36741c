import { expect, it } from 'vitest';
import { alertsOf } from '../overview/alerts.ts';
import { Format } from '../text/format.ts';
import type { Figures, ReplicaFigures } from '../wire/figures.ts';
import { newsOf } from './news.ts';
import { type Picture, pictureOf } from './picture.ts';
import { reportOf } from './report.ts';

const DAY_MS = 86_400_000;
const ALL = [1, 2, 3];

/** Each of three servers has a zone of its own, and a copy of the one unit. */
function view(
  id: number,
  hears: number[],
  copy: Partial<ReplicaFigures> = {},
  more: Partial<Figures> = {},
): Figures {
  const indexes = { term: 1, commit: 9, applied: 9, books: 9, epoch: 0, transfers: 0 };
  const rest = { crossings: 0, oldestCrossingMs: 0, auditBehind: 0, unsignedMs: 0 };
  return {
    ...{ clusterId: 'c', serverId: id, version: '1', startedMs: 0, uptimeMs: 1_000, cpuMs: 0 },
    ...{ rightsInForce: false, survives: 'zone', keepers: [], registryLeader: 1, roomBytes: 0 },
    ...{ openRequests: 0, writeTimes: [], certificate: null, hasAuditLog: true, troubles: [] },
    zones: ALL.map((n) => ({ name: `z${n}`, city: 'c', leaderWeight: 1, drained: false })),
    members: ALL.map((n) => ({
      ...{ id: n, zone: `z${n}`, address: `h${n}:1`, consoleAddress: n === 3 ? null : `h${n}:2` },
      isHeard: n !== id && hears.includes(n),
    })),
    unitCount: 1,
    replicas: [{ unit: 1, leader: 1, ...indexes, ...rest, ...copy }],
    ...more,
  };
}

function picture(...views: Figures[]): Picture {
  return pictureOf(new Map(views.map((one) => [one.serverId, reportOf(one, undefined)])))!;
}

const states = ({ servers }: Picture) => servers.map(({ state }) => state);
const alerts = (of: Picture, origins = ['http://h1:2', 'http://h2:2']) =>
  alertsOf(of, origins, new Format(['en'], 'UTC'), 0).map(({ text }) =>
    text.replaceAll('\u00a0', ' '),
  );
const healthy = picture(...ALL.map((id) => view(id, ALL)));

it('names no leader who is lost, and tells of the loss and of the successor', () => {
  const lost = picture(view(2, [3]), view(3, [2]));
  expect(states(lost)).toEqual(['lost', 'up', 'up']);
  expect(alerts(healthy)).toEqual([]);
  expect(alerts(lost)).toEqual([
    'Zone z1 is lost: no other zone hears it.',
    'Nobody leads unit 1, so nothing is booked there.',
  ]);
  const elected = picture(view(2, [3], { term: 2, leader: 2 }), view(3, [2]));
  expect(newsOf(healthy, lost)).toEqual(['Zone z1 is lost.']);
  expect(newsOf(lost, elected)).toEqual(['Server 2 (z2) has taken over unit 1.']);
  expect(newsOf(elected, healthy)).toEqual([
    'Zone z1 is back.',
    'Server 1 (z1) has taken over unit 1.',
  ]);
});

it('does not believe a server that is cut off and thinks that it leads', () => {
  const moved = { term: 2, leader: 3, commit: 20, applied: 20, books: 18 };
  const cut = picture(view(1, [], { crossings: 5 }), view(2, [3], moved), view(3, [2], moved));
  expect(states(cut)).toEqual(['cut off', 'up', 'up']);
  expect(cut.zones.map(({ isLost }) => isLost)).toEqual([true, false, false]);
  expect(cut.units).toMatchObject([{ leader: 3, replicaLag: 11, booksLag: 2, crossings: 0 }]);
});

it('takes no server for lost that only the browser does not reach, and says why figures lack', () => {
  const alone = picture(view(1, ALL));
  expect(states(alone)).toEqual(['up', 'heard', 'heard']);
  expect(alerts(alone)).toEqual([
    'The figures lack server 2: its console at h2:2 does not answer this browser.',
    'The figures lack server 3, which has no console.',
  ]);
  expect(alerts(alone, ['http://h1:2'])[0]).toMatch(/reload the page/);
});

it('does not call a unit leaderless of which it sees no copy', () => {
  expect(picture(view(2, ALL, {}, { replicas: [] })).units[0]!.leader).toBeNull();
});

it('tells of certificates that have ended before those that end soon', () => {
  const ending = (id: number, days: number, endsSoon: boolean) =>
    view(id, ALL, {}, { certificate: { endsMs: days * DAY_MS, endsSoon } });
  expect(alerts(picture(ending(1, 9, true), ending(2, -1, true), ending(3, 99, false)))).toEqual([
    'The certificate of server 2 ended on 12/31/1969, so new connections fail.',
    'The certificate of server 1 ends in 9 days, on 01/10/1970.',
  ]);
});

it('counts rates by the clock of one process', () => {
  const first = reportOf(view(1, ALL, { transfers: 100 }, { writeTimes: [4] }), undefined);
  const later = { uptimeMs: 1_500, cpuMs: 250, writeTimes: [9] };
  const second = reportOf(view(1, ALL, { transfers: 600 }, later), first);
  expect(second.rates).toEqual({ transfers: new Map([[1, 1_000]]), cpu: 0.5, writeTimes: [5] });
  expect(reportOf(view(1, ALL, {}, { startedMs: 7, uptimeMs: 2_000 }), second).rates).toBeNull();
});
