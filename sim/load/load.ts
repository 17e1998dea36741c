import type { ServerId } from '../../consensus/types.ts';
import { PauseHistory } from '../../proto/flow/pause-history.ts';
import { slotOwners } from '../../server/core/topology.ts';
import { isAboutCities, type RunPlan } from '../plan/plan.ts';
import { Random } from '../world/random.ts';
import { cityOf, ZONES } from '../world/topologies.ts';
import type { World } from '../world/world.ts';
import { AccountCreator } from './account-creator.ts';
import { LoadAccounts } from './accounts.ts';
import { AnyAgeMix } from './any-age.ts';
import { type Arrivals, SteadyArrivals } from './arrivals.ts';
import { BankDayArrivals } from './bank-day.ts';
import { UnaryCalls } from './calls.ts';
import { RETRY_WINDOW_MS } from './client-policy.ts';
import { CLIENTS, SURGING_CLIENTS } from './clients.ts';
import { mixOf } from './mix.ts';
import { LoadNotes } from './notes.ts';
import { type CutoverNotice, PromotionCutover } from './promotion-cutover.ts';
import type { LoadReadResult } from './read-results.ts';
import { Outcome, type RequestLog } from './request-log.ts';
import { type NewRequest, type RequestSource, RequestTable } from './requests.ts';
import { withResending } from './resends.ts';
import { type SimClientOptions, TransferStream } from './stream.ts';
import { WireEncoder } from './wire.ts';

const READY_MS_MAX = 60_000;
/**
 * Time within which a commit reaches the remote city, if nothing fails. A multi-city run waits this
 * long after creating its accounts.
 */
const FAR_MS = 50;
const MS_US = 1_000;

/** The simulated clients of a run, and the record of all that they have sent and received. */
export interface RunningLoad {
  /** Simulated time at which the load started. The run's times in ms count from here. */
  readonly startUs: number;
  /** A copy of the request log as it is now. */
  readonly log: RequestLog;
  readonly requests: RequestTable;
  readonly accounts: LoadAccounts;
  readonly wire: WireEncoder;
  readonly notes: LoadNotes;
  /** The results of the successful reads and erasures, in the order of their responses. */
  readonly readResults: readonly LoadReadResult[];
  /**
   * Due time of the next request, in ms from the start, or Infinity if there is none. An idle load
   * does nothing until then.
   */
  readonly nextDueMs: number;
  /** Number of requests that have ended, including those that the client gave up. */
  readonly answered: number;
  /** Whether no request is unanswered or waiting to be resent. */
  readonly idle: boolean;
  /** Stops new requests. Unanswered ones continue until they are answered or given up. */
  stop(): void;
  /**
   * Number of requests that clients resent because the failover to a surviving server may have lost
   * them.
   */
  readonly sentAgain: number;
  /**
   * Tells the clients that `server` has founded a new cluster after a disaster. Those in its city
   * switch to it at once, the others when they next reach it, and none switches back. Reads that
   * the old cluster answered from `lostMs` on are discarded, because they may show lost data.
   */
  promoted(server: ServerId, notice: CutoverNotice, lostMs: number): void;
  /**
   * Makes all remaining clients switch now to the server that has founded a new cluster after a
   * disaster.
   */
  switchAllClients(): void;
}

interface Client {
  readonly zone: number;
  readonly city: string;
  readonly stream: TransferStream;
  readonly calls: UnaryCalls;
  readonly addresses: ServerId[];
}

/**
 * Runs a started cluster until every unit has a leader and all accounts exist, and then starts the
 * plan's load.
 */
export function startLoad(world: World, plan: RunPlan): RunningLoad {
  const { scheduler } = world;
  const { units, spareUnits } = world.topology;
  const accounts = new LoadAccounts(plan.load.accounts, units, plan.load.contended, spareUnits);
  const opening = new AccountCreator(world, accounts, (plan.load.imports ?? 0) > 0);
  const isReady = () => opening.isDone && areAllLed(world);
  scheduler.runMs(READY_MS_MAX, isReady);
  if (!isReady()) throw new Error(`not all accounts and leaders within ${READY_MS_MAX} ms`);
  // Let the accounts reach the far city: nobody would create them again if a promotion lost them.
  if (isAboutCities(plan)) scheduler.runMs(FAR_MS);
  return beginLoad(world, plan, accounts);
}

/** Starts the plan's load at once. The accounts must exist. */
export function beginLoad(world: World, plan: RunPlan, accounts: LoadAccounts): RunningLoad {
  const load = new Load(world, plan, accounts);
  load.start();
  return load;
}

class Load implements RunningLoad {
  readonly startUs: number;
  readonly requests = new RequestTable();
  readonly accounts: LoadAccounts;
  readonly wire: WireEncoder;
  readonly notes: LoadNotes;
  readonly readResults: LoadReadResult[] = [];
  readonly #world: World;
  readonly #arrivals: Arrivals;
  /**
   * Arrivals of the planned load spike, which come on top of the usual ones. Null if the run has
   * none.
   */
  readonly #surge: Arrivals | null;
  #nextOfSurgeMs: number;
  readonly #mix: RequestSource;
  /** Random stream that picks the client of each request. */
  readonly #random: Random;
  readonly #clients: readonly Client[];
  #successor: { readonly server: ServerId; readonly lostMs: number } | null = null;
  /**
   * Numbers of the clients that have switched to the server that founded a new cluster after a
   * disaster.
   */
  readonly #switched = new Set<number>();
  /**
   * Requests to resend at the next tick, because the failover to a surviving server may have lost
   * them.
   */
  readonly #resends: NewRequest[] = [];
  sentAgain = 0;
  #nextUsualMs: number;
  #unanswered = 0;
  /** Simulated time of the next scheduled tick, or Infinity if none is scheduled. */
  #tickUs = Infinity;
  /**
   * Running hash of all responses. It goes into the hash by which two runs of one seed are compared
   * for determinism.
   */
  #hash = 0;

  constructor(world: World, plan: RunPlan, accounts: LoadAccounts) {
    const { load, seed } = plan;
    const hasOld = (load.old ?? 0) > 0;
    this.#world = world;
    this.accounts = accounts;
    this.startUs = world.scheduler.nowUs;
    this.wire = new WireEncoder(this.requests, accounts, this.startUs / MS_US, seed, hasOld);
    this.notes = new LoadNotes(plan, this.requests, this.wire);
    this.#arrivals = arrivalsOf(plan);
    this.#nextUsualMs = this.#arrivals.next();
    this.#surge = surgeOf(plan);
    this.#nextOfSurgeMs = this.#surge?.next() ?? Infinity;
    const mix = mixOf(plan, accounts, this.requests);
    const aged = hasOld ? new AnyAgeMix(mix, plan, this) : mix;
    this.#mix = (load.resends ?? 0) > 0 ? withResending(aged, plan, this, world) : aged;
    this.#random = new Random(seed, 'clients');
    const random = new Random(seed, 'retries');
    const { zones } = world.topology;
    const zonesWithClients = typeof plan.topology === 'string' ? ZONES.length : zones.length;
    this.#clients = Array.from({ length: CLIENTS }, (_, client) => {
      const zone = client % zonesWithClients;
      const addresses = nearestFirst(world.topology, zone, Math.floor(client / zonesWithClients));
      const options: SimClientOptions = {
        peer: `client ${client}`,
        pauses: new PauseHistory(),
        world,
        requests: this.requests,
        wire: this.wire,
        notes: this.notes,
        random,
        retryWindowMs: load.patienceMs ?? RETRY_WINDOW_MS,
        balances: load.balances ?? 0,
        batchMs: load.batchMs ?? 1,
        coalesceSlots: load.bundles === true ? slotOwners(plan.units, plan.spareUnits) : null,
        addresses,
        reached: (server) => {
          if (server === this.#successor?.server) this.#switchOver(client);
        },
        delayUs: (server) => delayUs(world, zone, server),
        nowMs: () => this.#nowMs(),
        settle: (row, outcome, afterUs) => this.#settle(row, outcome, afterUs),
      };
      const stream = new TransferStream(options);
      const calls = new UnaryCalls(options, this.readResults, () => stream.preferred);
      return { zone, city: zones[zone]!.city, stream, calls, addresses };
    });
  }

  get log(): RequestLog {
    return this.requests.log();
  }

  get answered(): number {
    return this.requests.count - this.#unanswered;
  }

  get idle(): boolean {
    return this.#unanswered === 0 && this.#resends.length === 0;
  }

  get nextDueMs(): number {
    return Math.min(this.#nextUsualMs, this.#nextOfSurgeMs);
  }

  start(): void {
    this.#schedule();
  }

  stop(): void {
    this.#nextUsualMs = Infinity;
    this.#nextOfSurgeMs = Infinity;
  }

  promoted(server: ServerId, notice: CutoverNotice, lostMs: number): void {
    this.requests.cutover = new PromotionCutover(this.requests, notice);
    this.#successor = { server, lostMs };
    const own = this.#world.cityOf(this.#world.host(server).zone);
    for (const [client, { city }] of this.#clients.entries())
      if (city === own) this.#switchOver(client);
  }

  switchAllClients(): void {
    for (const client of this.#clients.keys()) this.#switchOver(client);
  }

  #switchOver(client: number): void {
    if (this.#successor === null || this.#switched.has(client)) return;
    this.#switched.add(client);
    const { server, lostMs } = this.#successor;
    const { client: clientOf, answeredMs, cutover } = this.requests;
    this.#clients[client]!.addresses.splice(0, Infinity, server);
    for (const row of cutover!.leave(client)) {
      const again = cutover!.toSendAgain(row);
      if (again !== null) this.#resends.push(again);
    }
    let kept = 0;
    for (const read of this.readResults)
      if (clientOf[read.row] !== client || answeredMs[read.row]! < lostMs)
        this.readResults[kept++] = read;
    this.readResults.length = kept;
    this.#schedule();
  }

  /**
   * Schedules the next tick, which sends everything that fell due in a millisecond at its end.
   * While no request is unanswered, the ticks before the next due time are skipped.
   */
  #schedule(): void {
    const { scheduler } = this.#world;
    const sinceMs = this.#nowMs();
    const nextMs = this.idle ? Math.ceil(this.nextDueMs) : Math.floor(sinceMs) + 1;
    if (nextMs === Infinity) return;
    const atUs = this.startUs + Math.max(nextMs, Math.floor(sinceMs)) * MS_US;
    if (this.#tickUs <= atUs) return;
    this.#tickUs = atUs;
    const tick = () => {
      this.#tickUs = Infinity;
      this.#tick();
    };
    const inUs = Math.max(0, atUs - scheduler.nowUs);
    const what = `clients ${this.#hash}`;
    if (this.idle) scheduler.afterFixed(inUs, what, tick);
    else scheduler.after(inUs, what, tick);
  }

  #tick(): void {
    const nowMs = this.#nowMs();
    while (this.nextDueMs <= nowMs) {
      if (this.#nextOfSurgeMs < this.#nextUsualMs) {
        this.#add(this.#nextOfSurgeMs, SURGING_CLIENTS);
        this.#nextOfSurgeMs = this.#surge!.next();
      } else {
        this.#add(this.#nextUsualMs, CLIENTS);
        this.#nextUsualMs = this.#arrivals.next();
      }
    }
    this.sentAgain += this.#resends.length;
    for (const again of this.#resends.splice(0)) this.#add(nowMs, CLIENTS, again);
    for (const { stream, calls } of this.#clients) {
      stream.tick();
      calls.tick();
    }
    this.#schedule();
  }

  #nowMs(): number {
    return (this.#world.scheduler.nowUs - this.startUs) / MS_US;
  }

  /**
   * Adds a request, and hands it to the client that it names, or else to a random one with a number
   * below `clients`.
   */
  #add(dueMs: number, clients: number, request = this.#mix.next(dueMs)): void {
    const unit = this.accounts.unitOf[request.debit]!;
    const number = request.client ?? this.#random.below(clients);
    const { zone, stream, calls } = this.#clients[number]!;
    const row = this.requests.add(request, dueMs, unit, number, zone);
    this.#unanswered += 1;
    const isCall = this.requests.transfers[row] !== 1;
    if (isCall) calls.push(row);
    else stream.push(row);
  }

  #settle(row: number, outcome: number, afterUs: number): void {
    const { requests } = this;
    if (requests.outcome[row] !== Outcome.open) return;
    requests.outcome[row] = outcome;
    requests.answeredMs[row] = this.#nowMs() + afterUs / MS_US;
    if (outcome === Outcome.ok) this.#mix.booked(row);
    this.#unanswered -= 1;
    this.#hash = Math.imul(this.#hash ^ row ^ requests.status[row]!, 0x0100_0193);
  }
}

function arrivalsOf({ load, seed, durationMs }: RunPlan): Arrivals {
  const random = new Random(seed, 'arrivals');
  switch (load.shape) {
    case 'steady':
      return new SteadyArrivals(random, load.perSecond, durationMs);
    case 'bank day':
      return new BankDayArrivals(random, load.perSecond, durationMs);
  }
}

function surgeOf({ load: { surge }, seed, durationMs }: RunPlan): Arrivals | null {
  if (surge === undefined) return null;
  const [fromMs, toMs] = [surge.from * durationMs, surge.to * durationMs];
  return new SteadyArrivals(new Random(seed, 'surge'), surge.perSecond, toMs, fromMs);
}

/**
 * Returns the servers in the order in which a client in `zone` tries them: its own zone, its city,
 * then the rest. Each server of a silent zone costs a timeout, so those of its own zone alternate with others.
 * Each group is rotated by `client`, to spread the clients over the servers.
 */
export function nearestFirst(
  topology: Pick<World['topology'], 'zones' | 'servers'>,
  zone: number,
  client: number,
): ServerId[] {
  const own = topology.zones[zone]!;
  const groups = [
    topology.servers.filter((server) => server.zone === own.name),
    topology.servers.filter(
      (server) => server.zone !== own.name && cityOf(server.zone, topology.zones) === own.city,
    ),
    topology.servers.filter((server) => cityOf(server.zone, topology.zones) !== own.city),
  ];
  const [inZone = [], ...others] = groups.map((servers) =>
    servers.map((_, i) => servers[(i + client) % servers.length]!.id),
  );
  const outside = others.flat();
  const alternating = inZone.flatMap((id, i) => [id, ...outside.slice(i, i + 1)]);
  return [...alternating, ...outside.slice(inZone.length)];
}

/**
 * Returns the one-way delay from a client in `zone` to a server, even one that has since been
 * replaced. It is 0 within a zone, where the wait for the end of the millisecond covers it.
 */
function delayUs(world: World, zone: number, server: ServerId): number {
  const place = world.places.find(({ id }) => id === server)!;
  const own = world.topology.zones[zone]!;
  return place.zone === own.name ? 0 : world.delayUs(own, server);
}

function areAllLed({ hosts, topology }: World): boolean {
  const led = new Set<number>();
  for (const { server } of hosts) {
    for (const { unit, group } of server?.units ?? []) if (group.serving) led.add(unit);
  }
  return led.size === topology.units;
}
