// An auditor takes one bundle after another, and keeps only the newest checkpoint. The bank has two histories and all keys.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { BundleRequest, BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { verifyBundle } from '../../../ledger/audit/bundle/verify.mjs';
import { Random } from '../../../ledger/testing/random.ts';
import { VERIFIER } from '../../../package/files.ts';
import { factsOf } from '../testing/facts.ts';
import {
  type Claimed,
  ENTRY_BYTES,
  ForgedLog,
  forge,
  NOTE_ROW_BYTES,
  POLICY,
  rowsOf,
} from '../testing/forger.ts';
import { inMemory } from '../testing/small-bank.ts';
import { type Files, signedAgain } from '../testing/tampering.ts';
import { drawFork, EPOCHS, type Fork, type History } from '../testing/two-histories.ts';

const SEED = Number(process.env.EVENKEEL_SEED ?? 1);
const CASES = process.env.EVENKEEL_EXHAUSTIVE === undefined ? 500 : 10_000;
const CASES_OF_FORK = 50;

/** An auditor who has accepted some bundles. The last had the records of `shown`. */
interface Auditor {
  readonly claimed: Claimed;
  readonly shown: History;
  readonly since: readonly Buffer[];
  readonly known: ReadonlyMap<string, string>;
}

/** Draws what the bank shows one auditor next. */
class Bank {
  readonly #random: Random;
  readonly #fork: Fork;
  readonly #claimed: Claimed;
  readonly #shown: History;

  constructor(random: Random, fork: Fork, { claimed, shown }: Auditor) {
    this.#random = random;
    this.#fork = fork;
    this.#claimed = claimed;
    this.#shown = shown;
  }

  #chance(percent: number): boolean {
    return this.#random.below(100) < percent;
  }

  next() {
    const random = this.#random;
    const { histories, disputed } = this.#fork;
    const older = this.#claimed.epochs.length;
    const shown = this.#chance(older > 0 ? 70 : 0)
      ? histories.find((one) => one !== this.#shown)!
      : this.#shown;
    // Most can be gained around the epoch in which the histories part.
    const last = Math.min(
      EPOCHS,
      Math.max(older + 1, disputed.epoch + random.pick([-1, -1, 0, 0, 0, 1, 2])),
    );
    const generation = random.below(2);
    const isGrafted = shown !== this.#shown && this.#chance(50);
    const units = [0, 1].map(
      (unit) =>
        new ForgedLog(
          unit + 1,
          isGrafted ? this.#graft(unit, shown) : shown.entries[unit]!,
          generation,
        ),
    );
    const epochs = this.#claimed.epochs.slice(
      0,
      this.#chance(95) ? older : random.below(older + 1),
    );
    const hasAnySizes = this.#chance(shown === this.#shown ? 35 : 5);
    while (epochs.length < last) {
      const sizeOf = (log: ForgedLog, unit: number) => {
        const size = log.leafOf(shown.seal(unit, epochs.length + 1)) + 1;
        return hasAnySizes && this.#chance(60)
          ? 1 + random.below(random.pick([size, 4, log.entries.length]))
          : size;
      };
      epochs.push(
        units.map((log, unit) => log.head(Math.min(log.entries.length, sizeOf(log, unit)))),
      );
    }
    const content = this.#content(shown, older, last);
    const claimed = { units, epochs };
    return (
      content && {
        files: signedAgain(forge(content, claimed, generation), shown.logs),
        claimed,
        shown,
        isGrafted,
      }
    );
  }

  /** Keeps the leaves that the auditor's checkpoint binds, and appends those of a history from any place on. */
  #graft(unit: number, { entries }: History): Buffer[] {
    const { units, epochs } = this.#claimed;
    const kept = units[unit]!.entries.slice(0, epochs.at(-1)![unit]!.size);
    if (this.#chance(20))
      return [...kept, ...entries[unit]!.slice(this.#random.below(kept.length))];
    return [...kept, ...entries[unit]!.filter((entry) => !kept.some((one) => one.equals(entry)))];
  }

  #request(last: number): Partial<BundleRequest> {
    const random = this.#random;
    const { id, debit } = this.#chance(85) ? this.#fork.disputed : random.pick(this.#fork.payments);
    const scope = random.pick<BundleScope>([
      ...Array(3).fill({ kind: 'transfer', transfer: id }),
      ...Array(2).fill({ kind: 'account', account: debit }),
      { kind: 'balance', account: random.pick([debit, 1n, 9n]) },
      { kind: 'ledger', ledger: 1 },
      { kind: 'all' },
      { kind: random.pick(['trial-balance', 'consistency'] as const) },
    ]);
    const notes = ['transfer', 'account', 'ledger', 'all'].includes(scope.kind) && this.#chance(50);
    if (scope.kind === 'transfer') return { scope, notes };
    const to = this.#chance(60) ? last : 1 + random.below(last);
    return {
      scope,
      notes,
      from: this.#chance(70) ? null : { epoch: random.below(to) },
      to: { epoch: to },
    };
  }

  /** Takes an honest bundle, with some files from the history that was shown before, and with rows left out or twice. */
  #content(history: History, older: number, last: number): Files | null {
    const request = this.#request(last);
    const form = { older, isArchived: this.#chance(10), isUnlinked: this.#chance(15) };
    const donor = older > 0 ? this.#shown : this.#random.pick(this.#fork.histories);
    const [own, other] = [history, donor].map((one) => one.bundle(request, form));
    if (!own) return null;
    const files = new Map(own);
    const taken = [
      /(states|totals)-\d/,
      /^notes/,
      /^unit-1/,
      /^unit-2/,
      /states-from/,
      /states-to/,
      /records/,
      /transfer-0/,
    ].filter((_, i) => this.#chance(i === 0 ? 85 : 2));
    for (const [path, bytes] of other ?? [])
      if (taken.some((one) => one.test(path))) files.set(path, bytes);
    for (const [path, bytes] of files) {
      const length = { records: ENTRY_BYTES, entries: NOTE_ROW_BYTES, states: 128, totals: 128 }[
        /\/([a-z]+).*\.bin/.exec(path)?.[1] ?? ''
      ];
      if (length === undefined || bytes.length === 0 || !this.#chance(1)) continue;
      const rows = rowsOf(bytes, length);
      const at = this.#random.below(rows.length);
      files.set(
        path,
        Buffer.concat(this.#chance(50) ? rows.toSpliced(at, 1) : rows.toSpliced(at, 0, rows[at]!)),
      );
    }
    return files;
  }
}

/** A case is one bundle that is verified with `--since`. Gives the first disagreement, if any, and counts the outcomes. */
async function audit(verify: typeof verifyBundle, seed: number, cases: number) {
  const outcomes: Record<string, number> = {};
  for (let done = 0; done < cases;) {
    const random = new Random((seed + done) >>> 0);
    const fork = drawFork(random);
    const auditors: Auditor[] = [];
    for (const end = done + CASES_OF_FORK; done < end;) {
      const newcomer = {
        claimed: { units: [], epochs: [] },
        shown: random.pick(fork.histories),
        since: [],
        known: new Map(),
      };
      const auditor = auditors.length < 8 ? newcomer : random.pick(auditors);
      const next = new Bank(random, fork, auditor).next();
      if (next === null) continue;
      const { since, known } = auditor;
      const { verdict, claims } = await verify(inMemory(next.files), {
        policy: POLICY,
        since,
        strict: true,
      });
      const outcome = claims.find(({ holds }) => !holds)?.code ?? verdict;
      outcomes[outcome] = (outcomes[outcome] ?? 0) + since.length;
      done += since.length;
      if (verdict !== 'VERIFIED') continue;
      const facts = factsOf(next.files);
      for (const [what, value] of facts) {
        if ((known.get(what) ?? value) !== value)
          return {
            outcomes,
            disagreement: `case ${done}: ${what} was ${known.get(what)}, and is ${value}`,
          };
      }
      // A log that holds both histories contradicts itself from here on, which only a bundle of all books shows.
      if (next.isGrafted || next.claimed.epochs.length === EPOCHS) continue;
      auditors.push({
        ...next,
        since: [next.files.get('epochs/checkpoint')!],
        known: new Map([...known, ...facts]),
      });
    }
    for (const history of fork.histories) history.close();
  }
  return { outcomes, disagreement: null };
}

it(`linked bundles never disagree, in ${CASES} cases of seed ${SEED}`, {
  timeout: 2_000_000,
}, async () => {
  const { outcomes, disagreement } = await audit(verifyBundle, SEED, CASES);
  console.log(outcomes);
  expect(disagreement).toBeNull();
  expect(outcomes.VERIFIED).toBeGreaterThan(CASES / 10);
});

// Each search begins with a seed whose first fork shows the fault, which saves a minute.
it.each([
  ['leaf_unbound', 451],
  ['statement_changed', 101],
  ['backdated', 451],
  ['note_late', 51],
  ['unbound', 1_851],
])('they do for a verifier that never fails with %s', { timeout: 600_000 }, async (code, seed) => {
  const source = readFileSync(VERIFIER, 'utf8')
    .replace('if (!holds) throw', `if (!holds && code !== '${code}') throw`)
    .replace(/^if \(await isProgram.*/m, '');
  const careless = await import(
    `data:text/javascript;base64,${Buffer.from(source).toString('base64')}`
  );
  const { disagreement } = await audit(careless.verifyBundle, seed, 2_000);
  console.log(disagreement);
  expect(disagreement).toMatch(/was .*, and is/);
});
