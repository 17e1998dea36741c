// What a witness's file must show of the other clusters that have held the books.
import { expect, it } from 'vitest';
import {
  CLOSED_SIZE,
  closedLog,
  type VerifyOptions,
  verifyBundle,
  verifyConsistency,
} from '../../../ledger/audit/bundle/verify.mjs';
import { frontierAt } from '../../../ledger/audit/tree.ts';
import { ForgedLog, policyOf } from '../testing/forger.ts';
import { MadeUpWitness } from '../testing/made-up-witness.ts';
import { inMemory } from '../testing/small-bank.ts';
import { History, logsOf, type Payment } from '../testing/two-histories.ts';

const PAID: Payment = {
  id: 100n,
  epoch: 2,
  unit: 0,
  debit: 1n,
  credit: 2n,
  amount: 100_000_000n,
  text: null,
  erasedIn: 0,
};
const [million, cent] = [new History([PAID]), new History([{ ...PAID, amount: 1n }])];
const [FIRST, SECOND, THIRD] = ['c0ffee', 'b0b', 'dec0de'] as const;
const DAY_SECONDS = 86_400;

function witnessOf(...rounds: [History, epoch: number, cluster: string][]): MadeUpWitness {
  const witness = new MadeUpWitness();
  for (const round of rounds) witness.offer(logsOf(...round).all);
  return witness;
}

/** Has the witness see a cluster's logs, and verifies its books. */
async function audit(
  witness: MadeUpWitness,
  history: History,
  cluster: string,
  options: VerifyOptions = {},
) {
  const logs = logsOf(history, 4, cluster);
  witness.offer(logs.all);
  const { verdict, claims, warnings } = await verifyBundle(
    inMemory(logs.bundle(history.bundle({})!)),
    {
      ...{
        policy: policyOf(cluster),
        witnesses: witness.list(),
        witnessed: [witness.file()],
        ...options,
      },
    },
  );
  const codes = [
    claims.find(({ holds }) => !holds)?.code ?? verdict,
    ...warnings.map(({ code }) => code),
  ];
  return {
    outcome: codes.join(' '),
    unseen: claims.find(({ claim }) => claim === 'witnessed')?.text,
  };
}

const outcome = async (...all: Parameters<typeof audit>) => (await audit(...all)).outcome;

it('a closed log extends the log, whatever its size', () => {
  const log = new ForgedLog(
    1,
    Array.from({ length: 33 }, (_, i) => Buffer.of(i)),
  );
  for (let size = 1; size <= 33; size += 1) {
    const { head, root, proof } = closedLog(size, frontierAt(log.hashes, size), SECOND);
    expect(Buffer.from(head)).toEqual(Buffer.from(log.head(size).root));
    verifyConsistency(size, CLOSED_SIZE, head, root, proof);
  }
});

it('a restored cluster verifies once the former one is closed, and that one never again', async () => {
  const witness = witnessOf([million, 1, FIRST]);
  const unaware = { witnesses: witness.list() };
  expect(await outcome(witness, cent, SECOND)).toBe('former_open');
  witness.close(FIRST, SECOND, ['epochs', 'unit-2']);
  expect(await outcome(witness, cent, SECOND)).toBe('former_open');
  witness.close(FIRST, SECOND);
  expect(await outcome(witness, cent, SECOND)).toBe('VERIFIED');
  expect(await outcome(witness, million, FIRST, unaware)).toBe('unwitnessed');
  expect(await outcome(witness, million, THIRD, unaware)).toBe('rival_successor');
  const misled = { ...unaware, retired: [FIRST] };
  expect(await outcome(witness, million, THIRD, misled)).toBe('rival_successor');
});

it('a restore from behind the witness needs the consent of the auditor, and stays visible', async () => {
  const witness = witnessOf([million, 2, FIRST]);
  expect(await outcome(witness, cent, SECOND, { acceptLost: [FIRST] })).toBe('former_open');
  expect(await outcome(witness, cent, SECOND, { retired: [FIRST] })).toBe('VERIFIED former_open');
  witness.close(FIRST, SECOND);
  expect(await outcome(witness, cent, SECOND, { retired: [FIRST] })).toBe('past_unproved');
  expect(await outcome(witness, cent, SECOND, { acceptLost: [FIRST] })).toBe(
    'VERIFIED past_unproved',
  );
});

it('a checkpoint of the successor is no consent, since an older verifier may have accepted it', async () => {
  const witness = witnessOf([million, 2, FIRST]);
  witness.close(FIRST, SECOND);
  const since = [Buffer.from(logsOf(cent, 4, SECOND).all[0]!.checkpoint)];
  expect(await outcome(witness, cent, SECOND, { since })).toBe('past_unproved');
});

it('a successor in between must be continued too, although the auditor has not heard of it', async () => {
  const witness = witnessOf([million, 1, FIRST], [million, 2, SECOND]);
  witness.close(FIRST, SECOND);
  witness.close(SECOND, THIRD);
  const unaware = { witnesses: witness.list([FIRST]) };
  expect(await outcome(witness, cent, THIRD, unaware)).toBe('past_unproved');
});

it('clusters that are closed in favour of each other lead nowhere', async () => {
  const witness = witnessOf([million, 1, FIRST], [million, 1, SECOND]);
  witness.close(FIRST, SECOND);
  witness.close(SECOND, FIRST);
  expect(await outcome(witness, million, THIRD)).toBe('former_open');
});

// The seal of epoch e is on day 2e - 1.
it.each([
  ['each seal at once', [1, 2, 3], '2 days'],
  ['only the last', [], '6 days'],
  ['the first seal again and again', [1, 1, 1], '6 days'],
])('tells the longest time without a witness if it saw %s', async (_, epochs, days) => {
  const witness = new MadeUpWitness();
  for (const [i, epoch] of epochs.entries()) {
    witness.seconds = (2 * i + 1) * DAY_SECONDS;
    witness.offer(logsOf(million, epoch, FIRST).all);
  }
  witness.seconds = 7 * DAY_SECONDS;
  const { unseen } = await audit(witness, million, FIRST);
  expect(unseen).toContain(`no witness saw the logs is ${days} 00:00:00`);
});

it('a rival is found at the end of a line of successors', async () => {
  const witness = witnessOf([million, 1, FIRST], [million, 1, SECOND]);
  witness.close(FIRST, SECOND);
  witness.close(SECOND, 'f'.repeat(32));
  const misled = { witnesses: witness.list([FIRST]), retired: [FIRST] };
  expect(await outcome(witness, million, THIRD, misled)).toBe('rival_successor');
});
