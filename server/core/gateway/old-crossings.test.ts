import { describe, expect, it } from 'vitest';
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
import { BareCluster, type Call } from './testing/bare-cluster.ts';

const [payer, payee, third] = UNITS.map((unit) => accountIn(unit, 0)) as [bigint, bigint, bigint];
const ACCOUNTS = [payer, payee, third].map((id) =>
  accountOf({ id, flags: id === payer ? AccountBit.debitsLimited : 0 }),
);
const PAY = { id: 10n, debit: payer, credit: payee, amount: 30n };
const END = { ...PAY, pendingId: 3n, amount: 20n };
/** The payer gets 100, of which 20 are pending for the payee. The payee has room for 5 more. */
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

describe('a crossing that is open when the rules rise ends as in the model', () => {
  it.each(CASES)('%s', (_, kind, ...fields) => {
    // The rules rise at each moment at which a unit has just applied an entry.
    let entries = 1;
    while (riseAfter(entries, false, kind, fields) && riseAfter(entries, true, kind, fields))
      entries += 1;
    expect(entries).toBeGreaterThan(2);
  });
});

/** Returns false if the crossing is complete after so many entries. */
function riseAfter(
  entries: number,
  failsOver: boolean,
  kind: number,
  fields: readonly Partial<TransferFields>[],
): boolean {
  const cluster = new BareCluster(entries, RuleVersion.serializable - 1);
  const model = new ModelLedger();
  cluster.createAccounts(ACCOUNTS);
  model.createAccounts(ACCOUNTS, 1n);
  for (const event of BEFORE) cluster.createTransfers([event]);
  model.createTransfers(BEFORE, 10n);
  const applied = () => cluster.units.reduce((sum, { log }) => sum + log.length, 0);
  const end = applied() + entries;

  const past = cluster.nowNs + 1_000n;
  cluster.nowMs += kind === K.expiry ? 61_000 : 1;
  const events = fields.map((one) =>
    transferOf(one.flags === Flag.imported ? { ...one, timestamp: past } : one),
  );
  let call: Call | null = null;
  let expected: readonly { status: number }[] = [];
  if (kind === K.expiry) model.expire(3n, 20n);
  else if (kind === K.account) {
    const chain = UNITS.map((unit) =>
      accountOf({ id: accountIn(unit, 1), flags: unit < 3 ? AccountBit.linked : 0 }),
    );
    call = cluster.sendAccounts(chain);
    expected = model.createAccounts(chain, 20n);
  } else {
    call = cluster.send(events);
    expected = model.createTransfers(events, events[0]!.timestamp + 20n);
  }
  cluster.runUntil(() => applied() >= end);
  const open = cluster.units.flatMap((unit) => unit.openCrossings());
  if (!open.some((one) => one.kind === kind)) return false;

  cluster.ruleVersion = RuleVersion.last;
  if (failsOver) {
    for (const unit of UNITS) {
      cluster.of(unit).fold();
      cluster.failOver(unit);
    }
  }
  // This sweeps the account where the crossing is open, and must wait for it.
  const sweep = AFTER[events.some((event) => has(event, Flag.balancingCredit)) ? 2 : 1]!;
  const later = cluster.send([sweep]);
  const statuses = (results: readonly { status: number }[]) => results.map(({ status }) => status);
  const results = call === null ? [] : cluster.finish(call);
  // The gateway repeats what a leader has not answered, and may then hear that it exists.
  if (!failsOver) expect(statuses(results)).toEqual(statuses(expected));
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
    unit.fold();
  }
  return true;
}
