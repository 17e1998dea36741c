import type { BundleScope } from '../ledger/audit/bundle/request.ts';
import { KEYS_WORDS, RECORD_WORDS } from '../ledger/layout.ts';
import { readSeal } from '../ledger/state/seals.ts';
import type { Random } from '../ledger/testing/random.ts';
import { getWords, idWords } from '../ledger/testing/records.ts';
import { isClearing } from '../server/audit/export/scope.ts';
import type { UnitBooks } from '../server/audit/testing/made-up-logs.ts';
import type { BooksState, SnapshotOffer } from '../server/core/books/snapshot.ts';
import { rowTimestampOf } from '../server/core/reads/row.ts';
import { converged } from '../sim/check/settle.ts';
import { startLoad } from '../sim/load/load.ts';
import type { LoadPlan } from '../sim/plan/plan.ts';
import { testPlan } from '../sim/testing/plan.ts';
import { World } from '../sim/world/world.ts';

export const UNITS = [1, 2, 3];
const STEPS = 70;
const STEP_MS = 60;
const LOAD: LoadPlan = {
  perSecond: 40,
  accounts: 18,
  popularity: 'uniform',
  crossings: 0.5,
  twoPhase: 0.3,
  chains: 0.2,
  wideChains: 0.5,
  special: 0.2,
  newAccounts: 0.1,
  spread: 0.2,
  reads: 0,
  repeats: 0.1,
  shape: 'steady',
};
const SERVER = 1;
/** Only its generation counts here. */
const SECOND_KEY = new Uint32Array(KEYS_WORDS).fill(1);
export const EVER = {
  fromTimestamp: 0n,
  toTimestamp: 2n ** 63n - 1n,
  reversed: false,
  limit: 100_000,
};

/**
 * Three units that have booked transfers of every kind, sealed now and then, also while money was
 * between them, and given new keys.
 */
export function worldAfter(
  seed: number,
  random: Random,
  { endsWithSeal = false, notes = 0 } = {},
): World {
  const world = new World({ seed, units: UNITS.length });
  const { scheduler } = world;
  world.start();
  const plan = testPlan({ ...LOAD, notes, imports: 0.3 * random.below(2) }, STEPS * STEP_MS);
  const load = startLoad(world, { ...plan, drill: 'bundles', seed, units: UNITS.length });
  for (let step = 0; step < STEPS; step += 1) {
    const { gateway, changes } = world.host(SERVER).server!;
    if (step === STEPS / 2) {
      for (const unit of UNITS) changes.changeAuditKey(unit, SECOND_KEY, () => {});
    }
    const seal = () => void gateway.trialBalance(0, () => {});
    if (step % 10 === 0) scheduler.after(random.below(30_000), 'seal', seal);
    scheduler.runMs(STEP_MS);
  }
  scheduler.runMs(60_000, () => load.idle && converged(world));
  const { gateway, units } = world.host(SERVER).server!;
  const hasSealedAll = ({ machine }: (typeof units)[number]) =>
    readSeal(machine.sealOf(machine.epoch) as Uint32Array).timestamp === machine.lastTimestamp;
  // Pending transfers go on expiring, so one seal may not be the last thing that happens.
  while (endsWithSeal && !units.every(hasSealedAll)) {
    let isSealed = false;
    gateway.trialBalance(0, () => {
      isSealed = true;
    });
    scheduler.runMs(60_000, () => isSealed && converged(world));
  }
  return world;
}

export class BookedUnit implements UnitBooks {
  readonly unit: number;
  readonly books;
  readonly machine;
  readonly #world: World;

  constructor(world: World, unit: number) {
    const { books, server } = world.host(SERVER);
    this.unit = unit;
    this.#world = world;
    this.books = books.get(unit)!;
    this.machine = server!.units[unit - 1]!.machine;
  }

  get notes(): UnitBooks['notes'] {
    return this.books;
  }

  get epoch(): number {
    return this.machine.epoch;
  }

  /** Returns the state that the books would send with a snapshot. */
  state(): BooksState {
    const { scheduler } = this.#world;
    const offers: SnapshotOffer[] = [];
    const reading = this.books.readSnapshot(null, null);
    reading.open((_, offer) => offers.push(offer!));
    scheduler.runMs(60_000, () => offers.length > 0);
    reading.close();
    return offers[0]!.state;
  }

  read(...[after, limit]: Parameters<UnitBooks['read']>): ReturnType<UnitBooks['read']> {
    return this.books.tables.readAudit(after, limit);
  }

  rowOf(id: bigint): bigint | null {
    const [found] = this.books.lookUp(idWords(id));
    return found instanceof Uint32Array ? rowTimestampOf(found) : null;
  }

  base(): null {
    return null;
  }

  handleOf(id: bigint): number | null {
    const handle = this.machine.findAccount(idWords(id), 0);
    return handle < 0 ? null : handle;
  }

  requestedAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return this.books.requestedAt(timestamps);
  }

  transfersAfter(row: bigint): number {
    return this.#rows().filter((one) => rowTimestampOf(one) > row).length;
  }

  /**
   * Returns the scopes to request audit bundles for: all transfers booked so far, and the accounts
   * that existed before the first seal, which a bundle of any epoch contains.
   */
  scopes(): BundleScope[] {
    const ids = this.#rows().map((row) => getWords(row, 0, 4));
    const transfers = ids.filter((id) => this.rowOf(id) !== null);
    const words = new Uint32Array(RECORD_WORDS);
    const { timestamp } = readSeal(this.machine.sealOf(1) as Uint32Array);
    const length = this.machine.firstAccountFrom(timestamp);
    const accounts = Array.from({ length }, (_, handle) => {
      this.machine.readAccount(handle, words, 0);
      return getWords(words, 0, 4);
    });
    return [
      ...transfers.map((transfer) => ({ kind: 'transfer', transfer }) as const),
      ...accounts.map((account) => ({ kind: 'account', account }) as const),
      ...accounts.map((account) => ({ kind: 'balance', account }) as const),
    ].filter((scope) => !isClearing(scope));
  }

  #rows(): Uint32Array[] {
    return this.books.scan({ source: { kind: 'all' }, ...EVER });
  }
}
