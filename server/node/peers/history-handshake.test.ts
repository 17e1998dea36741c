import { expect, it } from 'vitest';
import { HistoryGuard } from '../../core/history/history-guard.ts';
import type { ServerHistory } from '../../core/history/incarnations.ts';
import type { LogTip } from '../../core/history/log-tips.ts';
import {
  INCARNATIONS_MAX,
  LOG_TIPS_MAX,
  SERVERS_MAX,
  SIGHTED_EPOCHS_MAX,
} from '../../core/limits.ts';
import type { Log } from '../../core/log/log.ts';
import { encodeHello, type PeerHello } from './handshake.ts';
import { HistoryHandshake } from './history-handshake.ts';
import { HELLO_BYTES_MAX } from './limits.ts';

const HELLO: PeerHello = {
  clusterId: 'c'.repeat(32),
  serverId: 2,
  zone: 'z'.repeat(63),
  protocol: { min: 6, max: 6 },
  epoch: 8,
  lane: 'control',
  disk: 'd'.repeat(32),
  logEnd: 500,
  founders: Array.from({ length: SERVERS_MAX }, (_, i) => i + 1),
};

/** Returns the handshake of a server without replicas, which has last seen its peer as `seen`. */
function serverThatSaw(self: number, seen: ServerHistory | null, startPosition = 1) {
  const history = new HistoryGuard({
    self,
    epoch: 100 + self,
    log: { endAtOpen: startPosition } as Log,
    replicas: { groups: [], group: () => undefined, unit: () => undefined },
    store: {
      stored: new Map(seen ? [[3 - self, seen]] : []),
      isReadmitted: false,
      quarantinedUnit: null,
      save() {},
      saveQuarantine() {},
    },
    peers: () => [3 - self],
    isInTouch: () => true,
    allowsAllTips: () => true,
  });
  const refusedBy: number[] = [];
  const handshake = new HistoryHandshake({
    self,
    core: () => ({ history, logEnd: startPosition }),
    onRolledBack: (by) => refusedBy.push(by),
    onRevoked: () => {},
  });
  return { handshake, refusedBy };
}

const SEEN = { epoch: 7, incarnations: [], logEnd: 500 };

it.each([
  ['a later state', 500, false, [], false],
  ['an earlier state', 499, false, [1], false],
  ['a second process', 500, true, [], true],
])(
  'a caller with %s learns its fate from the welcome',
  (_, startPosition, hasOther, refusers, waits) => {
    const callee = serverThatSaw(1, SEEN).handshake;
    const { handshake: caller, refusedBy } = serverThatSaw(2, null, startPosition);
    const answer = callee.answer({ ...HELLO, history: caller.summary('control') }, hasOther);
    const isAccepted = refusers.length === 0 && !waits;
    expect(answer).toMatchObject({ isAccepted });
    const refusal = caller.refusalOf({ serverId: 1, epoch: 1, protocolVersion: 6, ...answer });
    expect([refusal === null, refusedBy, caller.isDuplicate]).toEqual([
      isAccepted,
      refusers,
      waits,
    ]);
  },
);

it('a restored server of release 0.5.0 gets the refusal at which it exits', () => {
  const { handshake } = serverThatSaw(1, SEEN);
  expect(handshake.answer(HELLO, false)).toMatchObject({ isAccepted: true });
  for (const lane of ['control', 'bulk'] as const)
    expect(handshake.answer({ ...HELLO, lane, logEnd: 499 }, false)).toMatchObject({
      isOtherDisk: true,
    });
});

it('heartbeats that have overtaken the hello of a bulk stream are no sign of a rollback', () => {
  const { handshake } = serverThatSaw(1, SEEN);
  const hello = { ...HELLO, epoch: SEEN.epoch, lane: 'bulk', logEnd: 499 } as const;
  expect(handshake.answer(hello, false)).toMatchObject({ isAccepted: true });
});

it.each([
  ['release 0.5.0', LOG_TIPS_MAX, 16 << 10],
  ['this release', 257, HELLO_BYTES_MAX],
])('the largest history fits into a hello that %s accepts', (_, tips, bytesMax) => {
  const position = { index: 10 ** 13, term: 10 ** 7, checksum: 2 ** 32 - 1 };
  const tip: LogTip = {
    unit: 256,
    term: position.term,
    hearsLeader: false,
    commit: position,
    end: position,
    lastRowNs: `${2n ** 63n}`,
  };
  const incarnation = {
    epoch: 2 ** 32 - 1,
    startPosition: Number.MAX_SAFE_INTEGER,
    isReadmitted: true,
  };
  const history = JSON.stringify({
    ...SEEN,
    incarnations: Array(INCARNATIONS_MAX).fill(incarnation),
    tips: Array(tips).fill(tip),
    sightings: Array(SERVERS_MAX).fill({
      server: 9_999,
      epochs: Array(SIGHTED_EPOCHS_MAX).fill(incarnation.epoch),
      logEnd: incarnation.startPosition,
    }),
  });
  expect(encodeHello({ ...HELLO, history }).length).toBeLessThan(bytesMax);
});
