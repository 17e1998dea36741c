import { expect, it } from 'vitest';
import { alertsOf } from '../overview/alerts.ts';
import { Formatter } from '../text/format.ts';
import type { ReplicaMetrics, ServerMetrics } from '../wire/metrics.ts';
import { describeChanges } from './events.ts';
import { outageOf } from './outage.ts';
import { reportOf } from './report.ts';
import { type ClusterStatus, clusterStatusOf } from './status.ts';

const DAY_MS = 86_400_000;
const ALL = [1, 2, 3];

/** Each of 3 servers is in its own zone, and has a replica of the only unit. */
function view(
  id: number,
  hears: number[],
  copy: Partial<ReplicaMetrics> = {},
  more: Partial<ServerMetrics> = {},
): ServerMetrics {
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

function picture(...views: ServerMetrics[]): ClusterStatus {
  return clusterStatusOf(new Map(views.map((one) => [one.serverId, reportOf(one, undefined)])))!;
}

const states = ({ servers }: ClusterStatus) => servers.map(({ state }) => state);
const alerts = (of: ClusterStatus, origins = ['http://h1:2', 'http://h2:2']) =>
  alertsOf(of, origins, new Formatter(['en'], 'UTC'), 0).map(({ text }) =>
    text.replaceAll('\u00a0', ' '),
  );
const healthy = picture(...ALL.map((id) => view(id, ALL)));

it('shows no lost server as leader, and reports the loss and the new leader', () => {
  const lost = picture(view(2, [3]), view(3, [2]));
  expect(states(lost)).toEqual(['lost', 'up', 'up']);
  expect(alerts(healthy)).toEqual([]);
  expect(alerts(lost)).toEqual(['Zone z1 is lost: no other zone can reach it.']);
  const elected = picture(view(2, [3], { term: 2, leader: 2 }), view(3, [2]));
  expect(describeChanges(healthy, lost)).toEqual(['Zone z1 is lost.']);
  expect(describeChanges(lost, elected)).toEqual(['Server 2 (z2) has taken over unit 1.']);
  expect(describeChanges(elected, healthy)).toEqual([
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

it('does not count a server as lost if only the browser cannot reach it, and says why its metrics are missing', () => {
  const alone = picture(view(1, ALL));
  expect(states(alone)).toEqual(['up', 'heard', 'heard']);
  expect(alerts(alone)).toEqual([
    'No figures from server 2: its console at h2:2 does not answer this browser.',
    'No figures from server 3, which has no console.',
  ]);
  expect(alerts(alone, ['http://h1:2'])[0]).toMatch(/reload the page/);
});

it('does not call a unit leaderless if it sees none of its replicas', () => {
  expect(picture(view(2, ALL, {}, { replicas: [] })).units[0]!.leader).toBeNull();
});

it('lists expired certificates before those that expire soon', () => {
  const ending = (id: number, days: number, endsSoon: boolean) =>
    view(id, ALL, {}, { certificate: { endsMs: days * DAY_MS, endsSoon } });
  expect(alerts(picture(ending(1, 9, true), ending(2, -1, true), ending(3, 99, false)))).toEqual([
    'The certificate of server 2 expired on 12/31/1969, so new connections fail.',
    'The certificate of server 1 expires in 9 days, on 01/10/1970.',
  ]);
});

const outage = (...views: ServerMetrics[]) => {
  const found = outageOf(picture(...views));
  return found && [found.headline, ...found.causes.map(({ text, page }) => `${text} ${page}`)];
};
const NOTHING = 'The bank books nothing: no unit can commit.';
const PAGE = 'docs/operate/troubleshoot.md';

it('sees no outage in an idle cluster, nor if a follower is lost or its disk is full', () => {
  expect(outageOf(healthy)).toBeNull();
  expect(outage(view(1, [2]), view(2, [1]))).toBeNull();
  expect(outage(view(1, ALL), view(2, ALL), view(3, ALL, { standstill: 'disk full' }))).toBeNull();
});

it('names the cause of an outage, and the section to read', () => {
  const full = { standstill: 'disk full' };
  expect(outage(view(3, []))).toEqual([
    NOTHING,
    `Most servers of unit 1 are gone: servers 1 and 2 cannot be reached, and a commit needs a majority. ${PAGE}#most-servers-are-gone`,
  ]);
  expect(outage(view(2, [3]), view(3, [2]))).toEqual([
    NOTHING,
    `No leader has been elected for unit 1. ${PAGE}#a-server-or-a-zone-is-down`,
  ]);
  expect(outage(view(1, ALL), view(2, ALL, full), view(3, ALL, full))).toEqual([
    NOTHING,
    `The disk is full on servers 2 and 3, which stops unit 1. ${PAGE}#a-disk-is-full`,
  ]);
  expect(outage(view(1, [2]), view(2, [1], full))![1]).toMatch(/^The disk is full on server 2,/);
  expect(outage(view(1, ALL, { standstill: 'audit log behind' }))![1]).toMatch(/^The audit log/);
});

it('sees the outage of a unit whose replicas are all on servers that are gone', () => {
  expect(outage(view(1, [2], {}, { unitCount: 2, voters: [ALL, [3]] }))).toEqual([
    'Part of the bank books nothing: 1 of 2 units cannot commit.',
    expect.stringMatching(/^Most servers of unit 2 are gone: server 3 cannot/),
  ]);
});

it('calls a unit empty only if a replica says so and none disagrees', () => {
  const isEmpty = (...has: Partial<ReplicaMetrics>[]) =>
    picture(...has.map((one, i) => view(i + 1, ALL, one))).units[0]!.isEmpty;
  expect(isEmpty({ hasAccounts: false }, {})).toBe(true);
  expect(isEmpty({ hasAccounts: false }, { hasAccounts: true })).toBe(false);
  expect(isEmpty({})).toBe(false);
});

it('computes rates only within one process of a server', () => {
  const first = reportOf(view(1, ALL, { transfers: 100 }), undefined);
  const later = { uptimeMs: 1_500, cpuMs: 250 };
  const second = reportOf(view(1, ALL, { transfers: 600 }, later), first);
  expect(second.rates).toEqual({ transfers: new Map([[1, 1_000]]), cpu: 0.5 });
  expect(reportOf(view(1, ALL, {}, { startedMs: 7, uptimeMs: 2_000 }), second).rates).toBeNull();
});
