import { expect, it } from 'vitest';
import { ReplyOutcome } from '../peers/messages.ts';
import type { RouterDone } from '../peers/router.ts';
import { CLUSTER_VERSION_MIN as OLD } from '../release.ts';
import { ClusterVersion, tooOldError } from './cluster-version.ts';

const NEW = OLD + 1;
const SILENT = 0;

/** Server 1 has these replicas, server 2 is new, and server 3 says `third`. */
function cluster(third: number, replicas: readonly number[], own = NEW) {
  const asked: RouterDone[] = [];
  const version = new ClusterVersion({
    own,
    peers: () => [2, 3],
    versionOf: (peer) => (peer === 3 ? third : NEW),
    units: replicas.map((ruleVersion) => ({ machine: { ruleVersion } })),
    router: {
      request: (_unit, _kind, _words, done) => {
        asked.push(done);
        return { mayBeDone: false, cancel: () => {} };
      },
    },
  });
  return { version, asked };
}

it.each([
  ['all servers say so', NEW, [OLD], NEW, undefined],
  ['a server is older', OLD, [OLD], OLD, 'release_too_old'],
  ['a server is silent', SILENT, [OLD], OLD, 'server_silent'],
  ['a server is silent, and a unit has adopted it', SILENT, [OLD, NEW], NEW, undefined],
  ['a server is silent, and the data is of the first release', SILENT, [8], OLD, 'server_silent'],
])('the new version where %s', (_, third, replicas, current, code) => {
  const { version } = cluster(third, replicas);
  expect([version.current, version.supports(NEW)]).toEqual([current, code === undefined]);
  expect(version.refusal(NEW, 'field: a feature')?.code).toBe(code);
});

it('names the server that holds the version back', () => {
  const needs = `f: this needs cluster version ${NEW} on all servers, but`;
  const why = (third: number, own?: number) =>
    cluster(third, [OLD], own).version.refusal(NEW, 'f: this')?.message;
  expect(why(OLD)).toBe(`${needs} server 3 is of an older release; upgrade it first`);
  expect(why(SILENT)).toContain(`${needs} server 3 does not answer`);
  expect(why(NEW, OLD)).toContain(`${needs} this server is of an older release`);
});

it('a server without replicas asks a unit once at a time, until that has the new version', () => {
  const { version, asked } = cluster(SILENT, []);
  const askedAt = (nowMs: number) => {
    version.tick(nowMs);
    return asked.length;
  };
  expect([askedAt(0), askedAt(5_000)]).toEqual([1, 1]);
  asked[0]!(ReplyOutcome.done, Uint32Array.of(OLD));
  expect([askedAt(999), askedAt(1_000), version.supports(NEW)]).toEqual([1, 2, false]);
  asked[1]!(ReplyOutcome.done, Uint32Array.of(NEW));
  expect([askedAt(9_000), version.supports(NEW)]).toEqual([2, true]);
});

it('a server with replicas asks nobody', () => {
  const { version, asked } = cluster(SILENT, [OLD]);
  version.tick(0);
  expect(asked).toEqual([]);
});

it.each([
  [NEW, undefined],
  [OLD, 'release_too_old'],
])('a server whose replicas may lag asks a leader before it refuses for good: %i', (said, code) => {
  const { version, asked } = cluster(SILENT, [OLD]);
  const refuse = () => tooOldError(version.refusal(NEW, 'f: this'))?.code;
  expect(refuse()).toBe('unavailable');
  version.tick(0);
  asked[0]!(ReplyOutcome.done, Uint32Array.of(said));
  expect(refuse()).toBe(code);
});
