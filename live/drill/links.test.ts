import { describe, expect, it } from 'vitest';
import { cityLinks, linkOf } from '../../server/system/net/emulation.ts';
import type { ActiveFault } from '../../sim/plan/apply/active.ts';
import type { Fault } from '../../sim/plan/faults.ts';
import { TOPOLOGIES, ZONES } from '../../sim/world/topologies.ts';
import { effectsBetween, linkRulesOf } from './links.ts';

const SERVERS = TOPOLOGIES['1-1-1'];

function at(what: Fault, ...links: [number, number][]): ActiveFault {
  return { what, servers: [], links: links.map(([from, to]) => ({ from, to })) };
}

function link(active: readonly ActiveFault[], from: number, to: number) {
  const place = (id: number) => SERVERS.find((server) => server.id === id)!;
  return linkOf(linkRulesOf(SERVERS, cityLinks(ZONES), active), place(from), place(to));
}

const direction = { from: { server: 1 }, to: { server: 3 }, oneWay: true } as const;

describe('links of a live drill', () => {
  it('are unchanged without a fault', () => {
    expect(
      linkRulesOf(SERVERS, cityLinks(ZONES), [at({ kind: 'crash', at: { server: 1 } })]),
    ).toEqual([]);
  });

  it("add a fault's delay to their own, only in the fault's direction", () => {
    const delay = at({ kind: 'delay', ms: 60, jitterMs: 40, ...direction }, [1, 3]);
    expect(link([delay], 1, 3)).toMatchObject({ delayMs: 68, jitterMs: 40, cut: false });
    expect(linkRulesOf(SERVERS, cityLinks(ZONES), [delay])).toHaveLength(1);
  });

  it('combine all faults that affect them', () => {
    const faults = [
      at({ kind: 'delay', ms: 1, jitterMs: 0, ...direction }, [1, 3]),
      at({ kind: 'delay', ms: 2, jitterMs: 5, ...direction }, [1, 3]),
      at({ kind: 'loss', share: 0.5, ...direction }, [1, 3]),
      at({ kind: 'loss', share: 0.5, ...direction }, [1, 3]),
      at({ kind: 'bandwidth', bytesPerMs: 7, ...direction }, [1, 3]),
      at({ kind: 'bandwidth', bytesPerMs: 5, ...direction }, [1, 3]),
      at({ kind: 'cut', ...direction }, [1, 3]),
      at({ kind: 'clog', ...direction }, [1, 3]),
    ];
    expect(link(faults, 1, 3)).toEqual({
      delayMs: 11,
      jitterMs: 5,
      lossShare: 0.75,
      bandwidthBytesPerSecond: 5_000,
      cut: true,
      blackHole: true,
    });
  });
});

describe('the effects of a link fault', () => {
  const count = { from: 1, to: 3, pid: 7, pushed: 0, vanished: 0, repeated: 0 };
  const cut = at({ kind: 'cut', ...direction }, [1, 3]);

  it('are what its links have counted since it began', () => {
    const [before, after] = [[{ ...count, vanished: 2 }], [{ ...count, vanished: 5, pushed: 9 }]];
    expect(effectsBetween(cut, before, after)).toBe(3);
    expect(
      effectsBetween(at({ kind: 'loss', share: 1, ...direction }, [1, 3]), before, after),
    ).toBe(0);
    expect(effectsBetween(at({ kind: 'clog', ...direction }, [1, 3]), before, after)).toBe(9);
  });

  it('count from 0 if the sender has restarted, and are 0 if it is down', () => {
    expect(
      effectsBetween(cut, [{ ...count, vanished: 2 }], [{ ...count, pid: 8, vanished: 1 }]),
    ).toBe(1);
    expect(effectsBetween(cut, [{ ...count, vanished: 2 }], [])).toBe(0);
  });

  it('exclude other links', () => {
    expect(effectsBetween(cut, [], [{ ...count, to: 2, vanished: 4 }])).toBe(0);
  });
});
