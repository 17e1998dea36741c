// Transfers of different callers share a request to their debit unit, and each caller must fare as if alone.

import { expect, it } from 'vitest';
import { AccountWord, RECORD_WORDS, TransferWord } from '../../ledger/layout.ts';
import { TransferStatus } from '../../ledger/status.ts';
import type { UnitGateway } from '../../server/core/gateway/gateway.ts';
import { GATEWAY_MIXING_BYTES_MAX } from '../../server/core/limits.ts';
import { LinkedUnits } from '../testing/linked-units.ts';
import { statusesOf } from '../testing/three-units.ts';
import { HEALTHY_LINK } from '../world/network.ts';
import { Random } from '../world/random.ts';

const SEED = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
const { created, exists, accounts_must_be_different: refused } = TransferStatus;
/** This server leads nothing, so its requests go over the network. */
const GATEWAY = 3;

/** Sends a transfer from unit 1 to each of these units. Those without a result are sent again alone. */
function send(units: LinkedUnits, firstId: number, to: readonly number[]) {
  const { gateway } = units.world.host(GATEWAY).server!;
  const records = new Uint32Array(to.length * RECORD_WORDS);
  for (const [i, unit] of to.entries()) {
    const at = i * RECORD_WORDS;
    records[at + TransferWord.id] = firstId + i;
    records[at + TransferWord.debitAccountId] = units.accounts[0]!;
    records[at + TransferWord.creditAccountId] = units.accounts[unit - 1]!;
    records[at + TransferWord.amount] = 1;
    records[at + TransferWord.ledger] = 978;
    records[at + TransferWord.codeAndFlags] = 1;
  }
  const statuses = to.map(() => 0);
  const open = new Set(to.keys());
  const end = (events: readonly number[], results: Uint32Array) => {
    for (const i of events) {
      expect(open.delete(i)).toBe(true);
      statuses[i] = statusesOf(results)[i]!;
      if (statuses[i] !== 0) continue;
      const alone = records.slice(i * RECORD_WORDS, (i + 1) * RECORD_WORDS);
      gateway.createTransfers(alone, 1, false, (_, own) => {
        statuses[i] = statusesOf(own)[0]!;
      });
    }
  };
  const done = (error: unknown, results: Uint32Array) => {
    expect(error).toBeNull();
    end([...open], results);
  };
  gateway.createTransfers(records, to.length, false, done, end, to.length);
  return statuses;
}

const gatewayOf = ({ world }: LinkedUnits) => world.host(GATEWAY).server!.gateway as UnitGateway;
const leaderOf = (units: LinkedUnits, unit: number) =>
  units.world.hosts.find(({ server }) => server === units.leaderServer(unit))!.id;

it('coalesces by pairs of units while much is unanswered', () => {
  const units = new LinkedUnits(SEED, 2);
  const gateway = gatewayOf(units);
  while (gateway.load.bytes < GATEWAY_MIXING_BYTES_MAX) {
    expect(gateway.coalescesByDebitUnit).toBe(true);
    send(units, 1, [1, ...Array(8_000).fill(2)]);
  }
  expect(gateway.coalescesByDebitUnit).toBe(false);
});

it('lets no transfer wait for the far unit of another', () => {
  const units = new LinkedUnits(SEED, 4);
  units.hold(3, true);
  const { answered } = gatewayOf(units).ends;
  const statuses = send(units, 100, [2, 3, 1, 4, 3]);
  units.runMs(200);
  expect(statuses).toEqual([created, 0, refused, created, 0]);
  expect(gatewayOf(units).load.requests).toBe(2);
  // The request is repeated meanwhile, and still gets the results of its first try.
  units.runMs(8_000);
  units.hold(3, false);
  units.until(() => !statuses.includes(0));
  expect(statuses).toEqual([created, created, refused, created, created]);
  expect(gatewayOf(units).ends.answered - answered).toBe(5);
});

it('gets partial results that were lost', () => {
  const units = new LinkedUnits(SEED, 4);
  units.hold(3, true);
  units.world.network.cut(leaderOf(units, 1), GATEWAY);
  const statuses = send(units, 100, [2, 3, 4]);
  units.runMs(100);
  expect(statuses).toEqual([0, 0, 0]);
  units.world.network.heal();
  units.until(() => statuses[0] !== 0);
  expect(statuses).toEqual([created, 0, created]);
});

it('sends a new leader only the transfers that have no answer', () => {
  const units = new LinkedUnits(SEED, 4);
  units.hold(3, true);
  const statuses = send(units, 100, [...Array(500).fill(2), 3]);
  units.until(() => statuses[0] === created);
  const { world } = units;
  const pass = world.network.send.bind(world.network);
  let largest = 0;
  world.network.send = (from, to, lane, frame) => {
    for (const one of frame)
      if (one.type === 'request') largest = Math.max(largest, one.body.byteLength);
    pass(from, to, lane, frame);
  };
  const leader = leaderOf(units, 1);
  world.kill(leader);
  world.restart(leader);
  units.hold(3, false);
  units.until(() => statuses.at(-1) === exists);
  expect(largest).toBeGreaterThan(RECORD_WORDS * 4);
  expect(largest).toBeLessThan(2 * RECORD_WORDS * 4);
});

it.each([0, 1, 2])('answers and books each transfer once, whatever fails (%i)', (run) => {
  const units = new LinkedUnits(SEED + run, 4);
  const { world } = units;
  const random = new Random(SEED + run, 'bundles');
  const faults = { ...HEALTHY_LINK, loss: 0.02, duplicate: 0.1, reorder: 0.1 };
  for (const server of [1, 2]) {
    world.network.setFaults(server, GATEWAY, faults);
    world.network.setFaults(GATEWAY, server, faults);
  }
  const all: number[][] = [];
  for (let i = 1; i <= 100; i += 1) {
    all.push(
      send(
        units,
        10 * i,
        Array.from({ length: 6 }, () => 2 + random.below(3)),
      ),
    );
    if (random.chance(0.1)) units.hold(1 + random.below(4), random.chance(0.4));
    if (i % 40 === 0) {
      const victim = 1 + random.below(2);
      world.kill(victim);
      world.restart(victim);
    }
    units.runMs(random.below(40));
  }
  for (const unit of [1, 2, 3, 4]) units.hold(unit, false);
  units.until(() => gatewayOf(units).load.requests === 0);
  expect(all.flat().filter((status) => status !== created && status !== exists)).toEqual([]);
  let debits: number | undefined;
  gatewayOf(units).lookupAccounts(Uint32Array.of(units.accounts[0]!, 0, 0, 0), 1, (_, row) => {
    debits = row[AccountWord.debitsPosted];
  });
  units.until(() => debits !== undefined);
  expect(debits).toBe(600);
});
