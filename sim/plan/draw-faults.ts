import type { ServerId } from '../../consensus/types.ts';
import type { Random } from '../world/random.ts';
import { clusterOf } from './cluster.ts';
import type { BooksInFlight, Fault, FaultKind, FaultTarget, LinkTarget } from './faults.ts';
import type { RunPlan, TimedFault } from './plan.ts';
import { AMNESIA_DOWN_MS } from './survivable.ts';

type Scope = Pick<RunPlan, 'topology' | 'units' | 'durationMs'>;

const TEN_SECONDS_MS = 10_000;
/** Time from when a disk starts to ignore syncs until the power cut that loses those writes. */
const LIE_MS = 1_200;
/** Time after which a process that exited on its own is restarted. */
const RESTART_MS = 1_000;
/**
 * Length of a series of faults that crash or isolate whichever server leads one unit. It removes 3
 * or 4 leaders.
 */
const HUNT_MS = 2_000;

/**
 * Draws a random run's faults, sorted by time. In about 8 % of runs that are long enough, one
 * server loses synced writes without noticing, and little else happens. The rest mix any faults.
 */
export function drawFaults(random: Random, scope: Scope): TimedFault[] {
  const drawer = new FaultDrawer(random, scope);
  const canForget = scope.durationMs >= LIE_MS + AMNESIA_DOWN_MS;
  const faults = canForget && random.chance(0.08) ? drawer.amnesia() : drawer.mixed();
  return faults.toSorted((a, b) => a.atMs - b.atMs);
}

class FaultDrawer {
  readonly #random: Random;
  readonly #scope: Scope;
  readonly #servers: readonly ServerId[];
  readonly #zones: readonly string[];
  readonly #cities: readonly string[];
  /** The only server that may lose durable state, such as votes and acknowledged entries. */
  readonly #victim: ServerId;

  constructor(random: Random, scope: Scope) {
    this.#random = random;
    this.#scope = scope;
    this.#servers = clusterOf(scope).servers.map(({ id }) => id);
    const { zones } = clusterOf(scope);
    this.#zones = zones.map(({ name }) => name);
    this.#cities = [...new Set(zones.map(({ city }) => city))];
    this.#victim = this.#random.pick(this.#servers);
  }

  /**
   * Draws a mix of faults from a random subset of the patterns (swarm testing), because a fault
   * that is always present hides the bugs that show only without it.
   */
  mixed(): TimedFault[] {
    const patterns = PATTERNS.filter(() => this.#random.chance(0.4));
    if (patterns.length === 0) patterns.push(this.#random.pick(PATTERNS));
    const count = 1 + this.#random.below(this.#random.chance(0.2) ? 16 : 7);
    const faults = this.#background();
    // Only a few attacks on a leader make the logs diverge, so they are drawn often.
    if (this.#random.chance(0.25)) faults.push(...this.#leaderHunt());
    for (let i = 0; i < count; i += 1) faults.push(...this.#pattern(this.#random.pick(patterns)));
    // Slow lookups last for the whole run, because they take effect only when a server restarts.
    if (this.#random.chance(0.2)) {
      const ms = 1 + this.#random.below(this.#random.pick([500, 5_000]));
      faults.push({ atMs: 0, forMs: null, what: { kind: 'slow lookup', at: this.#target(), ms } });
    }
    return faults;
  }

  /**
   * Draws a run in which one server's disk ignores syncs, its power fails, and it returns late. No
   * other fault is added that could stop the other servers.
   */
  amnesia(): TimedFault[] {
    const { durationMs } = this.#scope;
    const at = { server: this.#victim };
    const atMs = this.#random.below(durationMs - LIE_MS - AMNESIA_DOWN_MS + 1);
    const faults: TimedFault[] = [
      { atMs, forMs: null, what: { kind: 'lying disk', at } },
      { atMs: atMs + LIE_MS, forMs: AMNESIA_DOWN_MS, what: { kind: 'crash', at } },
    ];
    if (this.#random.chance(0.5)) {
      faults.push(this.#timed({ kind: 'slow books', at: this.#target(), times: this.#slowdown() }));
      faults.push(this.#timed({ kind: 'duplicate', ...this.#direction(), share: this.#share() }));
    }
    return faults;
  }

  #pattern(pattern: Pattern): TimedFault[] {
    switch (pattern) {
      case 'zone goes dark':
        return this.#zoneOutage();
      case 'flapping link':
        return this.#repeated(2 + this.#random.below(6), { kind: 'cut', ...this.#direction() });
      case 'restart loop':
        return this.#repeated(2 + this.#random.below(4), { kind: 'crash', at: this.#server() });
      case 'swizzle':
        return this.#swizzle();
      case 'power flickers':
        return this.#powerFlickers();
      case 'bit rot':
      case 'lost write':
      case 'misdirected write':
        return this.#damage(pattern);
      case 'upgrade':
        return this.#upgrade();
      case 'wipe':
        return [this.#timed({ kind: 'wipe', at: { server: this.#victim } })];
      case 'failed sync':
        return this.#failedSync();
      default:
        return [this.#timed(this.#fault(pattern))];
    }
  }

  /** Cuts a zone's links and then its power, so that no peer sees a connection close. */
  #zoneOutage(): TimedFault[] {
    const zone = this.#random.pick(this.#zones);
    const { atMs, forMs } = this.#timed({ kind: 'crash', at: { zone } });
    const others = this.#zones.filter((other) => other !== zone);
    return [
      ...others.map((other): TimedFault => {
        const what: Fault = { kind: 'cut', from: { zone }, to: { zone: other } };
        return { atMs, forMs, what };
      }),
      { atMs: atMs + 1, forMs: forMs - 1, what: { kind: 'crash', at: { zone } } },
    ];
  }

  /** Repeats a fault `times` times, with pauses of about its own length in between. */
  #repeated(times: number, what: Fault): TimedFault[] {
    const { atMs, forMs } = this.#timed(what);
    const stepMs = forMs / times;
    return Array.from({ length: times }, (_, i) => ({
      atMs: atMs + i * stepMs,
      forMs: (stepMs / 4) * (1 + this.#random.below(3)),
      what,
    }));
  }

  /**
   * Swizzle-clogging, as in FoundationDB: stalls the links of some servers one after another, and
   * releases them in a different order.
   */
  #swizzle(): TimedFault[] {
    const { durationMs } = this.#scope;
    const half = Math.floor(durationMs / 2);
    const some = this.#servers.filter(() => this.#random.chance(0.5));
    return (some.length > 0 ? some : this.#servers).flatMap((server) => {
      const atMs = this.#random.below(half);
      const forMs = half + this.#random.below(half) - atMs;
      const others = this.#servers.filter((id) => id !== server);
      return others.map((other): TimedFault => {
        const what: Fault = { kind: 'clog', from: { server }, to: { server: other } };
        return { atMs, forMs, what };
      });
    });
  }

  /**
   * Upgrades all servers at random times. In half of the cases one server is also downgraded,
   * either at a random time or at the end, when that should be refused.
   */
  #upgrade(): TimedFault[] {
    const upgrades = this.#servers.map((server) =>
      this.#timed({ kind: 'upgrade', at: { server } }),
    );
    if (this.#random.chance(0.5)) return upgrades;
    const back = this.#timed({ kind: 'downgrade', at: this.#server() });
    const atMs = this.#scope.durationMs - back.forMs;
    return [...upgrades, this.#random.chance(0.5) ? back : { ...back, atMs }];
  }

  /**
   * Repeatedly crashes or isolates whichever server leads one unit, while earlier leaders return.
   * This makes the Raft logs diverge, each with a tail that the others don't have.
   */
  #leaderHunt(): TimedFault[] {
    const { durationMs, units } = this.#scope;
    const leader = { leaderOf: this.#random.below(units + 1) };
    const cuts = this.#cities.map((city): Fault => ({ kind: 'cut', from: leader, to: { city } }));
    const lost: Fault[] = this.#random.chance(0.7) ? cuts : [{ kind: 'crash', at: leader }];
    const stepMs = 40 + this.#random.below(160);
    const lostMs = 400 + this.#random.below(600);
    const faults: TimedFault[] = [];
    const fromMs = this.#random.below(durationMs);
    for (let atMs = fromMs; atMs < Math.min(durationMs, fromMs + HUNT_MS); atMs += stepMs) {
      const forMs = Math.min(durationMs - atMs, lostMs);
      for (const what of lost) faults.push({ atMs, forMs, what });
    }
    return faults;
  }

  /**
   * Draws short power cuts at random servers in quick succession, so that they hit elections and
   * catch-up.
   */
  #powerFlickers(): TimedFault[] {
    const { durationMs } = this.#scope;
    const faults: TimedFault[] = [];
    let atMs = this.#random.below(durationMs);
    for (let left = 2 + this.#random.below(8); left > 0 && atMs < durationMs; left -= 1) {
      const forMs = Math.min(durationMs - atMs, 1 + this.#random.below(200));
      const books = this.#random.pick<BooksInFlight>(['lost', 'kept']);
      faults.push({ atMs, forMs, what: { kind: 'crash', at: this.#server(), books } });
      atMs += 1 + this.#random.below(150);
    }
    return faults;
  }

  /**
   * Draws background faults that last for the whole run: slow disks, and duplicated or reordered
   * messages.
   */
  #background(): TimedFault[] {
    const random = this.#random;
    const faults: Fault[] = [];
    if (random.chance(0.3)) {
      const times = 10 + random.below(150);
      for (const zone of this.#zones) faults.push({ kind: 'slow disk', at: { zone }, times });
    }
    if (random.chance(0.3)) {
      const share = this.#share();
      this.#zones.forEach((zone, i) => {
        const link = { from: { zone }, to: { zone: this.#zones[(i + 1) % this.#zones.length]! } };
        faults.push({ kind: 'duplicate', ...link, share }, { kind: 'reorder', ...link, share });
      });
    }
    return faults.map((what) => ({ atMs: 0, forMs: null, what }));
  }

  /**
   * Corrupts the victim server's log, and then crashes the server, so that it reads the corrupt
   * bytes.
   */
  #damage(kind: 'bit rot' | 'lost write' | 'misdirected write'): TimedFault[] {
    const at = { server: this.#victim };
    const { atMs, forMs } = this.#timed({ kind: 'crash', at });
    const crash: TimedFault = { atMs, forMs, what: { kind: 'crash', at } };
    const beforeMs = Math.max(0, atMs - 1 - this.#random.below(60));
    const what: Fault =
      kind === 'bit rot' ? { kind, at, places: 1 + this.#random.below(8) } : { kind, at };
    return [{ atMs: beforeMs, forMs: 0, what }, crash];
  }

  /**
   * Fails a sync, and cuts the power later. Until the power cut, reads still return the data that
   * the sync failed to store.
   */
  #failedSync(): TimedFault[] {
    const { durationMs } = this.#scope;
    const at = this.#target();
    const sync = this.#timed({ kind: 'failed sync', at });
    // By then the restarted process has read data that may not be on disk, and has acknowledged it.
    const restartedMs = Math.max(sync.atMs + RESTART_MS, sync.atMs + sync.forMs);
    const fromMs = this.#random.chance(0.5) ? restartedMs : sync.atMs;
    const atMs = Math.min(durationMs - 1, fromMs + 1 + this.#random.below(300));
    return [sync, { atMs, forMs: Math.min(durationMs - atMs, 100), what: { kind: 'crash', at } }];
  }

  #fault(kind: SingleKind): Fault {
    const random = this.#random;
    switch (kind) {
      case 'crash':
        return { kind, at: this.#target(), books: this.#random.pick(['lost', 'kept']) };
      case 'slow cpu':
      case 'slow disk':
      case 'slow books':
        return { kind, at: this.#target(), times: this.#slowdown() };
      case 'stop':
      case 'pause':
      case 'stalled disk':
      case 'full disk':
        return { kind, at: this.#target() };
      case 'delay':
        return {
          kind,
          ...this.#direction(),
          ms: 1 + random.below(300),
          jitterMs: random.below(100),
        };
      case 'loss':
      case 'duplicate':
      case 'reorder':
        return { kind, ...this.#direction(), share: this.#share() };
      case 'bandwidth':
        return { kind, ...this.#direction(), bytesPerMs: 2 ** (1 + random.below(12)) };
      case 'cut':
      case 'half-open':
      case 'clog':
        return { kind, ...this.#direction() };
      case 'clock jump':
        return { kind, at: this.#target(), ms: random.below(2 * TEN_SECONDS_MS) - TEN_SECONDS_MS };
      case 'clock drift': {
        const most = this.#random.pick([200, 200, 20_000, 100_000]);
        return { kind, at: this.#target(), ppm: random.below(2 * most + 1) - most };
      }
      case 'drain':
        return { kind, zone: this.#random.pick(this.#zones) };
    }
  }

  /** Gives a fault a random start and length within the run. Most faults are short. */
  #timed(what: Fault): TimedFault & { readonly forMs: number } {
    const { durationMs } = this.#scope;
    const most = this.#random.pick([40, 900, 900, 3_000]);
    const forMs = Math.min(durationMs, 2 + this.#random.below(most));
    const early = this.#random.chance(0.2) ? Math.min(1_000, durationMs) : durationMs;
    const atMs = Math.min(this.#random.below(early), durationMs - forMs);
    // Even the shortest fault must start before the run ends.
    return { atMs: Math.min(atMs, durationMs - 1), forMs, what };
  }

  #target(): FaultTarget {
    if (this.#random.chance(0.6)) return this.#server();
    return this.#random.pick<FaultTarget>([
      { zone: this.#random.pick(this.#zones) },
      { city: 'hz' },
      { rank: this.#random.below(2) },
      { leaderOf: this.#random.below(this.#scope.units + 1) },
    ]);
  }

  #server(): { readonly server: ServerId } {
    return { server: this.#random.pick(this.#servers) };
  }

  #direction(): LinkTarget {
    const oneWay = this.#random.chance(0.4) ? { oneWay: true } : {};
    const [from, to] = this.#twoTargets(this.#random.chance(0.3) ? this.#zones : null);
    if (this.#random.chance(0.1)) return { from: { city: 'hz' }, to: { city: 'sh' }, ...oneWay };
    return { from, to, ...oneWay };
  }

  /** Draws 2 different zones from `zones`, or 2 different servers if it is null. */
  #twoTargets(zones: readonly string[] | null): readonly [FaultTarget, FaultTarget] {
    const count = zones?.length ?? this.#servers.length;
    const first = this.#random.below(count);
    const second = (first + 1 + this.#random.below(count - 1)) % count;
    const target = (i: number): FaultTarget =>
      zones === null ? { server: this.#servers[i]! } : { zone: zones[i]! };
    return [target(first), target(second)];
  }

  #slowdown(): number {
    return 2 + this.#random.below(this.#random.pick([8, 50, 500]));
  }

  #share(): number {
    return (1 + this.#random.below(this.#random.pick([10, 30, 60]))) / 100;
  }
}

/** The kinds of faults that are drawn singly, not as part of a pattern of several faults. */
const SINGLE = [
  'crash',
  'stop',
  'pause',
  'slow cpu',
  'cut',
  'half-open',
  'delay',
  'loss',
  'duplicate',
  'reorder',
  'clog',
  'bandwidth',
  'slow disk',
  'stalled disk',
  'full disk',
  'slow books',
  'clock jump',
  'clock drift',
  'drain',
] as const satisfies readonly FaultKind[];
type SingleKind = (typeof SINGLE)[number];

const PATTERNS = [
  ...SINGLE,
  'failed sync',
  'bit rot',
  'lost write',
  'misdirected write',
  'wipe',
  'zone goes dark',
  'flapping link',
  'restart loop',
  'swizzle',
  'upgrade',
  'power flickers',
] as const;
type Pattern = (typeof PATTERNS)[number];
