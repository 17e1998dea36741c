import { isExpiry } from '../../server/core/books/row.ts';
import { isTransfer, rowTimestampOf } from '../../server/core/reads/row.ts';
import { startWatchers, type Watcher, watchableReplica } from '../load/watchers.ts';
import type { Host } from '../world/host.ts';
import type { World } from '../world/world.ts';
import { type Checker, checkResult } from './checker.ts';
import { allRowsOf, replicasOf, scanAll } from './cluster-view.ts';
import { addProblem } from './problems.ts';

const NAME = 'watches deliver all events';
/**
 * Time for which each server that a watcher tries may withhold an event that another server has.
 * The manual promises 6 s, and the rest allows for polling and for slow servers.
 */
const WITHHELD_MS_MAX = 7_000;

/** A row that some server can serve, and that a watcher has yet to pass. */
interface AwaitedRow {
  readonly timestamp: bigint;
  readonly sinceUs: number;
  /** The servers that the watcher has tried since then. */
  readonly tried: Set<Host>;
}

/** Drives a run's watchers, and checks that they get each event in time, once and in order. */
export class EventDelivery implements Checker<unknown> {
  readonly name = NAME;
  readonly watchers: readonly Watcher[];
  readonly #world: World;
  readonly #awaited = new Map<Watcher, AwaitedRow>();
  readonly #late: string[] = [];

  constructor(world: World) {
    this.#world = world;
    this.watchers = startWatchers(world);
  }

  /** Lets all watchers read, and records those that are late. Call it every 100 ms. */
  poll(): void {
    for (const watcher of this.watchers) {
      watcher.poll();
      if (!watcher.hasFailed) this.#checkProgress(watcher);
    }
  }

  #checkProgress(watcher: Watcher): void {
    const { hosts, scheduler } = this.#world;
    const { unit, host, readThrough } = watcher;
    const newest = hosts
      .map((one) => watchableReplica(one, unit)?.machine.lastRowTimestamp ?? 0n)
      .reduce((a, b) => (a > b ? a : b));
    let awaited = this.#awaited.get(watcher);
    if (awaited === undefined || awaited.timestamp <= readThrough || awaited.timestamp > newest) {
      awaited = { timestamp: newest, sinceUs: scheduler.livedUs, tried: new Set() };
      this.#awaited.set(watcher, awaited);
    }
    const waitedMs = Math.round((scheduler.livedUs - awaited.sinceUs) / 1_000);
    if (waitedMs <= WITHHELD_MS_MAX * awaited.tried.add(host).size) return;
    const text = `has waited ${waitedMs} ms at server ${host.id} for a row that another server has`;
    addProblem(this.#late, `a watcher of unit ${unit} ${text}`);
    this.#awaited.delete(watcher);
  }

  /** Compares what the watchers have received with the books of the settled cluster. */
  check(): ReturnType<Checker['check']> {
    const world = this.#world;
    // A watcher may have to try every server to get the last events.
    for (const _ of world.hosts) this.poll();
    // A promotion loses events that the watchers have received.
    const compared = world.successor === null ? this.watchers : [];
    const wrong = compared.flatMap((watcher) => this.#differenceFromBooks(watcher) ?? []);
    const checked = this.watchers.reduce((sum, { timestamps }) => sum + 1 + timestamps.length, 0);
    return checkResult(NAME, checked, [...this.#late, ...wrong]);
  }

  #differenceFromBooks({ unit, timestamps, hasFailed }: Watcher): string | null {
    const [replica] = replicasOf(this.#world, unit);
    if (replica === undefined) return null;
    const booked = [...scanAll(allRowsOf(this.#world, replica))]
      .filter((row) => isTransfer(row) || isExpiry(row))
      .map(rowTimestampOf);
    const at = timestamps.findIndex((timestamp, i) => timestamp !== booked[i]);
    if (at >= 0) return `a watcher of unit ${unit} got event ${timestamps[at]} for ${booked[at]}`;
    if (hasFailed || timestamps.length === booked.length) return null;
    return `a watcher of unit ${unit} got ${timestamps.length} of ${booked.length} events`;
  }
}
