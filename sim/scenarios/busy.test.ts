import { describe, expect, it } from 'vitest';
import { AccountWord, RECORD_WORDS, TransferWord } from '../../ledger/layout.ts';
import { COSTS, costsSchema, type SimCosts } from '../world/costs.ts';
import { World } from '../world/world.ts';

const ACCOUNTS = 8;
const MS_US = 1_000;
/** With one unit entries can be compared with transfers. */
const UNITS = 1;

/** Returns the cost model with every cost multiplied by `times`. */
function dearer(times: number): SimCosts {
  const logic = Object.fromEntries(
    Object.entries(COSTS.logic).map(([name, us]) => [name, us * times]),
  ) as SimCosts['logic'];
  return { ...COSTS, logic };
}

interface Served {
  readonly entries: number;
  readonly meanMs: number;
  readonly hash: string;
}

/**
 * A transfer is booked each 250 us for 300 ms through the first server, and all answers are waited
 * for.
 */
function serve(costs: SimCosts | null, prepare: (world: World) => void = () => {}): Served {
  const world = new World({ seed: 3, units: UNITS, ...(costs && { costs }) });
  const { scheduler } = world;
  world.start();
  const until = (isSo: () => boolean) => {
    const endUs = scheduler.nowUs + 20_000 * MS_US;
    scheduler.run(endUs, isSo);
    expect(isSo()).toBe(true);
  };
  let created = false;
  world.host(1).serve((gateway) =>
    gateway.createAccounts(records('account'), ACCOUNTS, () => {
      created = true;
    }),
  );
  until(() => created);
  scheduler.run(scheduler.nowUs + 1_000 * MS_US);
  prepare(world);
  const entriesBefore = world.host(1).server!.units[0]!.commit;
  let answered = 0;
  let waitedUs = 0;
  const transfers = records('transfer');
  const total = 1_200;
  for (let i = 0; i < total; i += 1) {
    scheduler.after(i * 250, 'request', () => {
      const record = transfers.slice(0, RECORD_WORDS);
      record[TransferWord.id] = i + 1;
      const sentUs = scheduler.nowUs;
      world.host(1).serve((gateway) =>
        gateway.createTransfers(record, 1, false, (error) => {
          if (error !== null) throw error;
          answered += 1;
          waitedUs += scheduler.nowUs - sentUs;
        }),
      );
    });
  }
  until(() => answered === total);
  return {
    entries: world.host(1).server!.units[0]!.commit - entriesBefore,
    meanMs: waitedUs / total / 1_000,
    hash: scheduler.runHash,
  };
}

function records(of: 'account' | 'transfer'): Uint32Array {
  const all = new Uint32Array(ACCOUNTS * RECORD_WORDS);
  for (let i = 0; i < ACCOUNTS; i += 1) {
    const at = i * RECORD_WORDS;
    const isAccount = of === 'account';
    all[at + (isAccount ? AccountWord.id : TransferWord.id)] = i + 1;
    all[at + (isAccount ? AccountWord.ledger : TransferWord.ledger)] = 978;
    all[at + (isAccount ? AccountWord.codeAndFlags : TransferWord.codeAndFlags)] = 1;
    if (isAccount) continue;
    all[at + TransferWord.debitAccountId] = 1;
    all[at + TransferWord.creditAccountId] = 2;
    all[at + TransferWord.amount] = 1;
  }
  return all;
}

describe('a server that is busy while it works', () => {
  const free = serve(null);
  const usual = serve(dearer(0.5));
  const dear = serve(dearer(3));

  it('forms larger entries the longer its work takes', () => {
    expect(usual.entries).toBeLessThan(free.entries);
    expect(dear.entries).toBeLessThan(usual.entries);
  });

  it('answers later the longer its work takes', () => {
    expect(usual.meanMs).toBeGreaterThan(free.meanMs);
    expect(dear.meanMs).toBeGreaterThan(usual.meanMs);
  });

  it('queues when its processor is slow', () => {
    const slow = serve(dearer(0.5), (world) => {
      for (const host of world.hosts) host.cpuSlowness = 6;
    });
    expect(slow.meanMs).toBeGreaterThan(2 * usual.meanMs);
    expect(slow.entries).toBeLessThan(usual.entries);
  });

  it('runs the same from the same seed', () => {
    expect(serve(dearer(3)).hash).toBe(dear.hash);
  });
});

describe('the file of costs', () => {
  it('is refused if a cost is missing, unknown, negative, or times do not ascend', () => {
    const { turnUs: _, ...without } = COSTS.logic;
    const wrong = [
      { ...COSTS, logic: without },
      { ...COSTS, logic: { ...COSTS.logic, luckUs: 1 } },
      { ...COSTS, client: { ...COSTS.client, requestUs: -1 } },
      { ...COSTS, disk: { ...COSTS.disk, syncUs: [300, 200] } },
    ];
    expect(costsSchema.safeParse(COSTS).success).toBe(true);
    for (const costs of wrong) expect(costsSchema.safeParse(costs).success).toBe(false);
  });
});
