// testdata/open-crossings.json.br has, for each case, the logs of three units under rule version 19
// at each moment at which the crossing was open: ACCOUNTS, BEFORE, and the first entries of the
// case. The leaders and the gateway of commit 021ce06a wrote them. This release writes no such
// entries, so the file can't be recorded again.
import { readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import type { TrialSums } from '../../../ledger/books/trial-balance.ts';
import { CrossingKind, RuleVersion } from '../../../ledger/layout.ts';
import {
  AccountBit,
  accountOf,
  Flag,
  has,
  type TransferFields,
  transferOf,
} from '../../../ledger/model/fields.ts';
import { ModelLedger } from '../../../ledger/model/ledger.ts';
import { accountIn, UNITS } from '../../../ledger/testing/slots.ts';
import type { UnitUnderTest } from '../../../ledger/testing/unit-under-test.ts';
import { BareCluster, type Call } from './testing/bare-cluster.ts';
import { TrialBalanceRequest } from './trial-balance.ts';

const [payer, payee, third] = UNITS.map((unit) => accountIn(unit, 0)) as [bigint, bigint, bigint];
const ACCOUNTS = [payer, payee, third].map((id) =>
  accountOf({ id, flags: id === payer ? AccountBit.debitsLimited : 0 }),
);
const PAY = { id: 10n, debit: payer, credit: payee, amount: 30n };
const END = { ...PAY, pendingId: 3n, amount: 20n };
/** The payer gets 100, of which 20 are pending for the payee. The payee has headroom for 5 more. */
const BEFORE = [
  { id: 1n, debit: third, credit: payer, amount: 100n },
  { id: 2n, debit: payee, credit: third, amount: 25n },
  { ...PAY, id: 3n, amount: 20n, flags: Flag.pending, timeout: 60 },
].map(transferOf);
/** The amounts of these show what is still earmarked, and they end what the crossing left pending. */
const AFTER = [
  { id: 20n, debit: payer, credit: payee, pendingId: 10n, amount: 1n, flags: Flag.post },
  { id: 21n, debit: payer, credit: third, amount: 999n, flags: Flag.balancingDebit },
  { id: 22n, debit: third, credit: payee, amount: 999n, flags: Flag.balancingCredit },
].map(transferOf);

const K = CrossingKind;
const CASES: [name: string, kind: number, ...events: Partial<TransferFields>[]][] = [
  ['a transfer', K.transfer, PAY],
  ['a transfer that is refused', K.transfer, { ...PAY, credit: accountIn(2, 9) }],
  ['a pending transfer', K.transfer, { ...PAY, flags: Flag.pending }],
  ['a closing transfer', K.transfer, { ...PAY, flags: Flag.pending | Flag.closingDebit }],
  ['a transfer that balances its credit side', K.transfer, { ...PAY, flags: Flag.balancingCredit }],
  [
    'a transfer that balances both sides',
    K.earmarked,
    { ...PAY, flags: Flag.balancingDebit | Flag.balancingCredit },
  ],
  ['an import', K.earmarked, { ...PAY, flags: Flag.imported }],
  ['a post', K.resolution, { ...END, amount: 7n, flags: Flag.post }],
  ['a void', K.resolution, { ...END, flags: Flag.void }],
  ['an expiry', K.expiry],
  [
    'a chain',
    K.chain,
    { ...END, flags: Flag.post | Flag.linked },
    { id: 11n, debit: payee, credit: third },
  ],
  ['a chain of accounts', K.account],
];

interface Moment {
  /** The timestamp of the case's import. */
  readonly past: string;
  /** Each unit's entries, in base64. */
  readonly logs: readonly (readonly string[])[];
}
const MOMENTS = JSON.parse(
  brotliDecompressSync(
    readFileSync(new URL('./testdata/open-crossings.json.br', import.meta.url)),
  ).toString(),
) as Record<string, Moment[]>;

describe('a crossing that is open when the rules rise ends as in the model', () => {
  it.each(CASES)('%s', (name, kind, ...fields) => {
    expect(MOMENTS[name]!.length).toBeGreaterThan(1);
    for (const [i, moment] of MOMENTS[name]!.entries()) {
      // The new leaders have the crossing from the log, or from the books.
      for (const then of [() => {}, restart])
        riseAt(replay(i + 1, moment, then), BigInt(moment.past), kind, fields);
    }
  });
});

it.each(CASES)('a cut counts %s of older rules whole or not at all', (name, kind, ...fields) => {
  for (const moment of MOMENTS[name]!) {
    const cluster = replay(1, moment, (unit) => unit.seal());
    const cuts: (TrialSums | null)[] = [];
    new TrialBalanceRequest(cluster.context, 1, (_, balance) => cuts.push(balance));
    cluster.runUntil(() => cuts.length > 0);
    const model = modelBefore();
    const allowed = [sumsOf([...model.accounts.values()])];
    const events = eventsOf(fields, BigInt(moment.past));
    if (kind === K.expiry) model.expire(3n, 20n);
    else if (kind !== K.account) model.createTransfers(events, events[0]!.timestamp + 20n);
    allowed.push(sumsOf([...model.accounts.values()]));
    expect(cuts[0]!.wrong).toEqual([]);
    expect(allowed).toContainEqual(sumsOf(cuts[0]!.ledgers[0]!.settled!));
  }
});

const SIDES = ['debitsPending', 'debitsPosted', 'creditsPending', 'creditsPosted'] as const;

function sumsOf(balances: readonly Record<(typeof SIDES)[number], bigint>[]): bigint[] {
  return SIDES.map((side) => balances.reduce((sum, one) => sum + one[side], 0n));
}

function modelBefore(): ModelLedger {
  const model = new ModelLedger();
  model.createAccounts(ACCOUNTS, 1n);
  model.createTransfers(BEFORE, 10n);
  return model;
}

function eventsOf(fields: readonly Partial<TransferFields>[], past: bigint): TransferFields[] {
  return fields.map((one) =>
    transferOf(one.flags === Flag.imported ? { ...one, timestamp: past } : one),
  );
}

function restart(unit: UnitUnderTest): void {
  unit.batch();
  unit.restart();
}

function replay(seed: number, { logs }: Moment, then: (unit: UnitUnderTest) => void): BareCluster {
  return new BareCluster(seed, RuleVersion.last, (units) => {
    for (const [i, unit] of units.entries()) {
      for (const entry of logs[i]!)
        unit.applyEntry(new Uint32Array(Uint8Array.from(Buffer.from(entry, 'base64')).buffer));
      expect(unit.plain.ruleVersion).toBe(RuleVersion.serializable - 1);
      then(unit);
    }
  });
}

function riseAt(
  cluster: BareCluster,
  past: bigint,
  kind: number,
  fields: readonly Partial<TransferFields>[],
): void {
  const open = cluster.units.flatMap((unit) => unit.openCrossings());
  expect(open.map((one) => one.kind)).toContain(kind);
  const model = modelBefore();
  const events = eventsOf(fields, past);
  // The client repeats its request, and may then hear what it would of a finished one.
  const statuses = (results: readonly { status: number }[]) => results.map(({ status }) => status);
  let call: Call | null = null;
  let expected: number[][] = [[]];
  if (kind === K.expiry) model.expire(3n, 20n);
  else if (kind === K.account) {
    const chain = UNITS.map((unit) =>
      accountOf({ id: accountIn(unit, 1), flags: unit < 3 ? AccountBit.linked : 0 }),
    );
    call = cluster.sendAccounts(chain);
    expected = [20n, 30n].map((time) => statuses(model.createAccounts(chain, time)));
  } else {
    call = cluster.send(events);
    const at = (time: bigint) => model.createTransfers(events, events[0]!.timestamp + time);
    expected = [20n, 30n].map((time) => statuses(at(time)));
  }
  // This sweeps the account where the crossing is open, and must wait for it.
  const sweep = AFTER[events.some((event) => has(event, Flag.balancingCredit)) ? 2 : 1]!;
  const later = cluster.send([sweep]);
  expect(expected).toContainEqual(statuses(call === null ? [] : cluster.finish(call)));
  cluster.finish(later);
  cluster.settle();
  for (const event of [sweep, ...AFTER]) {
    model.createTransfers([event], 2n ** 62n);
    cluster.createTransfers([event]);
  }
  for (const account of model.accounts.values()) {
    expect(cluster.account(account.id)).toEqual({ ...account, timestamp: expect.any(BigInt) });
  }
  for (const unit of cluster.units) {
    expect(unit.plain.ruleVersion).toBe(RuleVersion.last);
    unit.batch();
  }
}
