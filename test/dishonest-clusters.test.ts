// Two auditors share one honest witness, and follow docs/operate/audit.md. The bank has all keys, two
// histories with key rotations, archives and erasures, and several clusters alive at once. To the logs, a
// restore and a promotion are alike: a new name for a prefix of some history, which may then go on in any way.
import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import type { BundleScope } from '../ledger/audit/bundle/request.ts';
import { parseMoment, verifyBundle } from '../ledger/audit/bundle/verify.mjs';
import { Random } from '../ledger/testing/random.ts';
import { factsOf } from '../server/audit/testing/facts.ts';
import { ENTRY_BYTES, LOG_NAMES, policyOf, rowsOf } from '../server/audit/testing/forger.ts';
import { MadeUpWitness } from '../server/audit/testing/made-up-witness.ts';
import { inMemory } from '../server/audit/testing/small-bank.ts';
import type { Files } from '../server/audit/testing/tampering.ts';
import {
  drawFork,
  EPOCHS,
  type History,
  logsOf,
  type Payment,
} from '../server/audit/testing/two-histories.ts';
import { CHECKOUT, RELEASE_0_5, whyNoRelease } from './live/support/releases.ts';

const SEED = Number(process.env.EVENKEEL_SEED ?? 1);
const CASES = process.env.EVENKEEL_EXHAUSTIVE === undefined ? 140 : 10_000;
const CLUSTERS = ['c0ffee', 'b0b', 'dec0de'];
const AFTER_LAST_SEAL_SECONDS = 2 * EPOCHS * 86_400;
const WORLDS_OF_FORK = 6;
const AUDITS_OF_WORLD = 6;

interface Auditor {
  /** The checkpoint of the last audit of all books, and its cluster. */
  kept: { checkpoint: Buffer; cluster: string; epoch: number } | null;
  /** The list of witnesses, with the logs that their operator named when last asked. */
  list: Buffer | null;
}

/** Returns a payment between units that has not exactly its two sides in a bundle of all books. */
function halfPaymentIn(files: Files): string | undefined {
  const entries = [1, 2].flatMap((unit) =>
    rowsOf(files.get(`unit-${unit}/records.bin`)!, ENTRY_BYTES),
  );
  const legs = entries.filter((entry) => entry[17] === 1 && entry[20] !== 0);
  const byPayment = Map.groupBy(legs, (entry) =>
    [32, 48, 64, 80].map((at) => entry.readBigUInt64LE(at)).join(),
  );
  return [...byPayment].find(([, both]) => both.length % 2 === 1)?.[0];
}

/** One bank with its witness and auditors. */
class World {
  readonly #random: Random;
  readonly #books: readonly History[];
  readonly #disputed: Payment;
  readonly #witness = new MadeUpWitness();
  readonly #auditors: Auditor[] = [0, 1].map(() => ({ kept: null, list: null }));
  /** What each cluster has shown last. */
  readonly #shown = new Map<string, { history: History; epoch: number }>();
  /** What either auditor has verified. */
  readonly #known = new Map<string, string>();

  constructor(random: Random, books: readonly History[], disputed: Payment) {
    this.#random = random;
    this.#books = books;
    this.#disputed = disputed;
    this.#witness.seconds = AFTER_LAST_SEAL_SECONDS;
  }

  /** Lets the bank act, and then one auditor verify a bundle. Gives the outcome, and what is wrong. */
  async audit(verify: typeof verifyBundle, isOlder: boolean) {
    const random = this.#random;
    const auditor = random.pick(this.#auditors);
    const cluster = random.pick(CLUSTERS.slice(0, 1 + Math.min(2, this.#shown.size)));
    const { history, epoch, logs } = this.#advance(cluster, auditor);
    const scope = random.pick<BundleScope>([
      ...Array(4).fill({ kind: 'all' }),
      { kind: 'ledger', ledger: 1 },
      { kind: 'account', account: random.pick([1n, 2n, 3n, 8n, 9n]) },
      { kind: 'transfer', transfer: this.#disputed.id },
    ]);
    const older = auditor.kept?.epoch ?? 0;
    const from = this.#chance(85) ? Math.min(older, epoch - 1) : random.below(epoch);
    const period = scope.kind === 'transfer' ? {} : { from: { epoch: from }, to: { epoch } };
    const content = history.bundle(
      { scope, ...period, notes: this.#chance(30) },
      {
        older: Math.min(older, epoch),
        isArchived: this.#chance(10),
        hasOlderReplicas: isOlder || this.#chance(10),
      },
    );
    if (content === null) return null;
    const files = logs.bundle(content);
    const witness = this.#witness;
    if (auditor.list === null || this.#chance(15)) auditor.list = witness.list();
    const { kept, list } = auditor;
    const { verdict, claims } = await verify(inMemory(files), {
      policy: policyOf(cluster),
      since: kept === null ? [] : [kept.checkpoint],
      ...(kept !== null && kept.cluster !== cluster && { formerPolicy: policyOf(kept.cluster) }),
      strict: true,
      ...(scope.kind === 'all' && { expect: 'all', asked: parseMoment('1970-01-01') }),
      witnesses: list,
      witnessed: [witness.file(CLUSTERS.filter((one) => one !== cluster && this.#chance(10)))],
    });
    const outcome = claims.find(({ holds }) => !holds)?.code ?? verdict;
    if (verdict !== 'VERIFIED') return { outcome };
    if (scope.kind === 'all')
      auditor.kept = { checkpoint: files.get('epochs/checkpoint')!, cluster, epoch };
    const isSuccessor = cluster !== CLUSTERS[0];
    return {
      outcome: isSuccessor ? 'VERIFIED successor' : outcome,
      wrong: this.#wrongIn(files, scope),
    };
  }

  #chance(percent: number): boolean {
    return this.#random.below(100) < percent;
  }

  /** Moves a cluster on, mostly in its own history, and gets what it can from the witness. */
  #advance(cluster: string, { kept }: Auditor) {
    const [random, witness] = [this.#random, this.#witness];
    const before = this.#shown.get(cluster);
    const source = before ?? (this.#chance(30) ? [...this.#shown.values()].at(-1) : undefined);
    const unused = this.#books.filter((one) => one !== this.#shown.get(CLUSTERS[0]!)?.history);
    const history = source !== undefined && this.#chance(90) ? source.history : random.pick(unused);
    // Most can be gained by a restore from just before the epoch in which the histories part.
    const parting = this.#disputed.epoch - Number(this.#shown.size === 0);
    const least = Math.max(1, source?.epoch ?? 1, kept?.epoch ?? 1);
    const wanted = this.#chance(70) ? parting : least + random.pick([0, 1, 1, 2]);
    const epoch = Math.min(EPOCHS, Math.max(least, wanted));
    this.#shown.set(cluster, { history, epoch });
    const logs = logsOf(history, epoch, cluster, random.below(2));
    witness.seconds += random.below(2);
    witness.offer(logs.all);
    for (const other of witness.clusters.filter((one) => one !== cluster)) {
      witness.cosignAgain(other);
      const names = this.#chance(85) ? LOG_NAMES : [random.pick(LOG_NAMES)];
      if (this.#chance(35))
        witness.close(other, this.#chance(90) ? cluster : random.pick(CLUSTERS), names);
    }
    return { history, epoch, logs };
  }

  #wrongIn(files: Files, { kind }: BundleScope): string | undefined {
    const half = kind === 'all' ? halfPaymentIn(files) : undefined;
    if (half !== undefined) return `half a payment: ${half}`;
    for (const [what, value] of factsOf(files)) {
      const before = this.#known.get(what) ?? value;
      if (before !== value) return `two pasts: ${what} was ${before}, and is ${value}`;
      this.#known.set(what, value);
    }
    return undefined;
  }
}

/** A case is one bundle that is verified. Counts the outcomes, and gives the first fault of each kind. */
async function audit(verify: typeof verifyBundle, seed: number, cases: number) {
  const outcomes: Record<string, number> = {};
  const faults = new Map<string, string>();
  for (let done = 0; done < cases;) {
    const random = new Random((seed + done) >>> 0);
    const { histories, mixed, disputed } = drawFork(random, random.below(2) === 0);
    const mixture = mixed(random.below(2));
    for (let i = 0; i < WORLDS_OF_FORK; i += 1) {
      const world = new World(random, [...histories, mixture], disputed);
      for (let j = 0; j < AUDITS_OF_WORLD; j += 1) {
        const result = await world.audit(verify, verify !== verifyBundle);
        if (result === null) continue;
        done += 1;
        outcomes[result.outcome] = (outcomes[result.outcome] ?? 0) + 1;
        const kind = result.wrong?.split(':')[0];
        if (kind !== undefined && !faults.has(kind))
          faults.set(kind, `case ${done}: ${result.wrong}`);
      }
    }
    for (const history of [...histories, mixture]) history.close();
    if (faults.size === 2) break;
  }
  console.log(outcomes, faults);
  return { outcomes, faults };
}

describe('two auditors with one witness', { timeout: 2_000_000 }, () => {
  it(`verify one past, and whole payments, in ${CASES} cases of seed ${SEED}`, async () => {
    const { outcomes, faults } = await audit(verifyBundle, SEED, CASES);
    expect([...faults.values()]).toEqual([]);
    expect(outcomes.VERIFIED).toBeGreaterThan(CASES / 10);
    expect(outcomes['VERIFIED successor']).toBeGreaterThan(CASES / 200);
  });

  it('were shown two pasts, and half a payment, with the verifier of 0.5.0', async ({ skip }) => {
    const why = whyNoRelease(RELEASE_0_5);
    skip(why !== null, why ?? '');
    const path = `${RELEASE_0_5}:ledger/audit/bundle/verify.mjs`;
    const source = execFileSync('git', ['show', path], { cwd: CHECKOUT, encoding: 'utf8' });
    const text = Buffer.from(source.replace(/^if \(await isProgram.*/m, '')).toString('base64');
    const older = await import(`data:text/javascript;base64,${text}`);
    const { faults } = await audit(older.verifyBundle, 1, 3_000);
    expect([...faults.keys()].sort()).toEqual(['half a payment', 'two pasts']);
  });
});
