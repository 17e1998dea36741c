import { expect, it } from 'vitest';
import { AccountFlag, ResultWord } from '../../ledger/layout.ts';
import { spreadId } from '../../ledger/model/fields.ts';
import { AccountStatus, TransferStatus } from '../../ledger/status.ts';
import { type AccountFields, accountOf, packAccounts } from '../../ledger/testing/records.ts';
import { BorrowerCode, LaterBorrowerCode } from '../../proto/bank/codes.ts';
import { borrowerAccountId } from '../../proto/bank/ids.ts';
import { accountsMaxOf, accountUsage } from '../../server/core/server/memory.ts';
import { LEDGER, statusesOf, ThreeUnits, UNITS } from '../testing/three-units.ts';

const { created, exists, memory_full, linked_event_failed } = AccountStatus;
const account = (id: bigint, flags = 0) => accountOf({ id, ledger: LEDGER, flags });

it('keeps a tenth of the memory free, and leaves a small server some accounts', () => {
  expect(accountsMaxOf(128e9)).toBe(206_526_158);
  expect(accountsMaxOf(2 ** 30)).toBe(780_903);
});

it.each([[[1]], [[1, 1, 1, 1]], [[8, 1, 1]]])(
  'leaves memory for a base with units of %j',
  (sizes) => {
    const units = sizes.map((accountCount) => ({ machine: { accountCount } }));
    const { accounts, accountsMax } = accountUsage(units, accountsMaxOf(128e9));
    const bytes = 1.5 * 2 ** 30 + accountsMax * (550 + (209 * sizes[0]!) / accounts);
    expect(bytes / 128e9).toBeCloseTo(0.9, 5);
  },
);

it('refuses new accounts once a follower is full, and nothing else', () => {
  const units = new ThreeUnits({ serverOf: (id) => (id === 3 ? { accountsMax: 4 } : {}) });
  const machinesOf = (server: number) =>
    units.world.host(server).server!.units.map(({ machine }) => machine);
  pass(units, 500);
  const first = units.customers.map((id) => account(id));
  expect(units.create(first)).toEqual([created, created, created]);
  pass(units, 200);
  // Server 3 is full now, though no unit has more than one account.
  const more = UNITS.map((unit) => account(units.accountIn(unit, 100n)));
  const refused = [memory_full, memory_full, memory_full];
  expect(units.create([...more, ...first])).toEqual([...refused, exists, exists, exists]);
  expect(units.create([account(spreadId(1), AccountFlag.spread)])).toEqual([memory_full]);
  const chain = [{ ...more[0]!, flags: AccountFlag.linked }, more[1]!];
  expect(units.create(chain)).toEqual([memory_full, linked_event_failed]);

  const [debit, credit] = units.customers as [bigint, bigint];
  const booked = units.book({ id: 1n, debit, credit, amount: 5n });
  expect(booked[ResultWord.status]).toBe(TransferStatus.created);
  pass(units, 200);
  // The transfer has made a clearing account in each of its units.
  expect(machinesOf(3).map(({ accountCount }) => accountCount)).toEqual([2, 2, 1]);

  // A server that is down needs its memory when it comes back.
  units.world.kill(3);
  pass(units, 2_000);
  expect(createAtFirst(units, more)).toEqual(refused);
});

it('keeps a reserve for running loans, which a server that is down does not bound', () => {
  const units = new ThreeUnits({ serverOf: (id) => (id === 3 ? { accountsMax: 1_000 } : {}) });
  let party = 0n;
  const create = (...codes: number[]) => {
    pass(units, 200);
    party += 1n;
    const accounts = codes.map((code) => account(borrowerAccountId(LEDGER, party, code)));
    return createAtFirst(units, accounts);
  };
  const { principal } = BorrowerCode;
  const later = Object.values(LaterBorrowerCode);
  units.create(Array.from({ length: 880 }, (_, i) => account(BigInt(i + 1) << 64n)));
  while (party < 20n && create(principal)[0] === created);
  expect(create(LaterBorrowerCode.overdue, principal)).toEqual([memory_full, memory_full]);

  const statuses = Array.from({ length: 12 }, () => create(...later)).flat();
  expect(statuses.indexOf(memory_full)).toBeGreaterThanOrEqual(40);
  expect(statuses.lastIndexOf(created)).toBeLessThan(50);

  units.world.kill(3);
  pass(units, 2_000);
  expect(create(...later)).toEqual(later.map(() => created));
  expect(create(principal)).toEqual([memory_full]);
});

it('creates a chain or a spread account whole or not at all, if only some units are full', () => {
  const zones = ['hz1', 'hz2', 'sh1', 'hz1', 'hz2', 'sh1'];
  const options = { copies: 3, servers: zones.map((zone, i) => ({ id: i + 1, zone })) };
  const trial = new ThreeUnits(options);
  pass(trial, 1_000);
  const heldBy = (id: number) => trial.world.host(id).server!.units.map(({ unit }) => unit);
  const roomy = trial.unitOf(spreadId(1));
  const small = options.servers.find(
    ({ id }) => heldBy(id).length > 0 && !heldBy(id).includes(roomy),
  )!.id;
  const full = heldBy(small)[0]!;

  const units = new ThreeUnits({
    ...options,
    serverOf: (id) => (id === small ? { accountsMax: 0 } : {}),
  });
  pass(units, 1_000);
  const [fits, lacks] = [units.accountIn(roomy), units.accountIn(full)];
  const chain = [account(fits, AccountFlag.linked), account(lacks)];
  expect(units.create(chain)).toEqual([linked_event_failed, memory_full]);
  expect(units.create([account(fits), account(lacks)])).toEqual([created, memory_full]);

  expect(units.create([account(spreadId(1), AccountFlag.spread)])).toEqual([created]);
  pass(units, 200);
  expect(units.world.host(small).server!.unit(full)!.machine.accountCount).toBe(1);
});

/** Asks server 1, since another may be down. */
function createAtFirst(units: ThreeUnits, accounts: readonly AccountFields[]): number[] {
  let statuses: number[] = [];
  units.gateway(1).createAccounts(packAccounts(accounts), accounts.length, (_, results) => {
    statuses = statusesOf(results);
  });
  units.until(() => statuses.length > 0);
  return statuses;
}

function pass(units: ThreeUnits, ms: number): void {
  const untilUs = units.world.scheduler.nowUs + ms * 1_000;
  units.until(() => units.world.scheduler.nowUs >= untilUs);
}
