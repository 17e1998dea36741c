import type { ServerId } from '../../consensus/types.ts';
import type { Random } from '../world/random.ts';
import { clusterOf } from './cluster.ts';
import type { BooksInFlight, Direction, Fault, FaultKind, Target } from './faults.ts';
import type { Plan, TimedFault } from './plan.ts';
import { FORGETFUL_DOWN_MS } from './survivable.ts';

type Frame = Pick<Plan, 'topology' | 'units' | 'durationMs'>;

const TEN_SECONDS_MS = 10_000;
/** All that was said from the begin of a lie until the power goes is at stake. */
const LIE_MS = 1_200;
/** A process that has ended itself is started again after this time. */
const RESTART_MS = 1_000;
/** Three or four leaders are lost in this time. */
const HUNT_MS = 2_000;

/**
 * A few runs have a server that forgets, with little beside it. All others have any other faults.
 */
export function drawFaults(random: Random, frame: Frame): TimedFault[] {
  const drawer = new Drawer(random, frame);
  const canForget = frame.durationMs >= LIE_MS + FORGETFUL_DOWN_MS;
  const faults = canForget && random.chance(0.08) ? drawer.forgetful() : drawer.anything();
  return faults.toSorted((a, b) => a.atMs - b.atMs);
}

class Drawer {
  readonly #random: Random;
  readonly #frame: Frame;
  readonly #servers: readonly ServerId[];
  readonly #zones: readonly string[];
  readonly #cities: readonly string[];
  /** Only this server may lose what it had promised. */
  readonly #victim: ServerId;

  constructor(random: Random, frame: Frame) {
    this.#random = random;
    this.#frame = frame;
    this.#servers = clusterOf(frame).servers.map(({ id }) => id);
    const { zones } = clusterOf(frame);
    this.#zones = zones.map(({ name }) => name);
    this.#cities = [...new Set(zones.map(({ city }) => city))];
    this.#victim = this.#random.pick(this.#servers);
  }

  /** Each run has some patterns only, since what is there always hides what happens without it. */
  anything(): TimedFault[] {
    const patterns = PATTERNS.filter(() => this.#random.chance(0.4));
    if (patterns.length === 0) patterns.push(this.#random.pick(PATTERNS));
    const count = 1 + this.#random.below(this.#random.chance(0.2) ? 16 : 7);
    const faults = this.#weather();
    // Logs part in few hunts, so there are many.
    if (this.#random.chance(0.25)) faults.push(...this.#leaderHunt());
    for (let i = 0; i < count; i += 1) faults.push(...this.#pattern(this.#random.pick(patterns)));
    return faults;
  }

  /**
   * The victim's disk lies, its power goes, and it comes back late. Nothing else happens that could
   * stop the others.
   */
  forgetful(): TimedFault[] {
    const { durationMs } = this.#frame;
    const at = { server: this.#victim };
    const atMs = this.#random.below(durationMs - LIE_MS - FORGETFUL_DOWN_MS + 1);
    const faults: TimedFault[] = [
      { atMs, forMs: null, what: { kind: 'lying disk', at } },
      { atMs: atMs + LIE_MS, forMs: FORGETFUL_DOWN_MS, what: { kind: 'crash', at } },
    ];
    if (this.#random.chance(0.5)) {
      faults.push(this.#timed({ kind: 'slow books', at: this.#target(), times: this.#times() }));
      faults.push(this.#timed({ kind: 'duplicate', ...this.#way(), share: this.#share() }));
    }
    return faults;
  }

  #pattern(pattern: Pattern): TimedFault[] {
    switch (pattern) {
      case 'zone goes dark':
        return this.#zoneGoesDark();
      case 'flapping link':
        return this.#again(2 + this.#random.below(6), { kind: 'cut', ...this.#way() });
      case 'restart loop':
        return this.#again(2 + this.#random.below(4), { kind: 'crash', at: this.#server() });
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

  /** The zone's lines go just before its power, so that nobody is told. */
  #zoneGoesDark(): TimedFault[] {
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

  /** The fault comes again and again, with pauses that are about as long. */
  #again(times: number, what: Fault): TimedFault[] {
    const { atMs, forMs } = this.#timed(what);
    const stepMs = forMs / times;
    return Array.from({ length: times }, (_, i) => ({
      atMs: atMs + i * stepMs,
      forMs: (stepMs / 4) * (1 + this.#random.below(3)),
      what,
    }));
  }

  /** Some servers clog one after the other, and come back in another order. */
  #swizzle(): TimedFault[] {
    const { durationMs } = this.#frame;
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
   * All servers are upgraded at any times. Now and then one goes back, at any time, or at the end,
   * which should be too late.
   */
  #upgrade(): TimedFault[] {
    const upgrades = this.#servers.map((server) =>
      this.#timed({ kind: 'upgrade', at: { server } }),
    );
    if (this.#random.chance(0.5)) return upgrades;
    const back = this.#timed({ kind: 'downgrade', at: this.#server() });
    const atMs = this.#frame.durationMs - back.forMs;
    return [...upgrades, this.#random.chance(0.5) ? back : { ...back, atMs }];
  }

  /**
   * The leader of a unit is lost over and over, soon after it was elected and while earlier ones
   * come back. So logs part, and each has an end that the others lack.
   */
  #leaderHunt(): TimedFault[] {
    const { durationMs, units } = this.#frame;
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
   * The power goes at one server and soon after at another, while they vote and bring each other
   * up.
   */
  #powerFlickers(): TimedFault[] {
    const { durationMs } = this.#frame;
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
   * Syncs that take long, and messages that come twice or late, last for the whole run, so that all
   * else happens in them.
   */
  #weather(): TimedFault[] {
    const random = this.#random;
    const weather: Fault[] = [];
    if (random.chance(0.3)) {
      const times = 10 + random.below(150);
      for (const zone of this.#zones) weather.push({ kind: 'slow disk', at: { zone }, times });
    }
    if (random.chance(0.3)) {
      const share = this.#share();
      this.#zones.forEach((zone, i) => {
        const way = { from: { zone }, to: { zone: this.#zones[(i + 1) % this.#zones.length]! } };
        weather.push({ kind: 'duplicate', ...way, share }, { kind: 'reorder', ...way, share });
      });
    }
    return weather.map((what) => ({ atMs: 0, forMs: null, what }));
  }

  /** A crash follows, so that what was damaged is read. */
  #damage(kind: 'bit rot' | 'lost write' | 'misdirected write'): TimedFault[] {
    const at = { server: this.#victim };
    const { atMs, forMs } = this.#timed({ kind: 'crash', at });
    const crash: TimedFault = { atMs, forMs, what: { kind: 'crash', at } };
    const beforeMs = Math.max(0, atMs - 1 - this.#random.below(60));
    const what: Fault =
      kind === 'bit rot' ? { kind, at, places: 1 + this.#random.below(8) } : { kind, at };
    return [{ atMs: beforeMs, forMs: 0, what }, crash];
  }

  /** A crash follows, since the disk shows what it will have lost until the power goes. */
  #failedSync(): TimedFault[] {
    const { durationMs } = this.#frame;
    const at = this.#target();
    const sync = this.#timed({ kind: 'failed sync', at });
    // After a restart the next process has read what the disk may lack, and has vouched for it.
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
        return { kind, at: this.#target(), times: this.#times() };
      case 'stop':
      case 'pause':
      case 'stalled disk':
      case 'full disk':
        return { kind, at: this.#target() };
      case 'delay':
        return { kind, ...this.#way(), ms: 1 + random.below(300), jitterMs: random.below(100) };
      case 'loss':
      case 'duplicate':
      case 'reorder':
        return { kind, ...this.#way(), share: this.#share() };
      case 'bandwidth':
        return { kind, ...this.#way(), bytesPerMs: 2 ** (1 + random.below(12)) };
      case 'cut':
      case 'half-open':
      case 'clog':
        return { kind, ...this.#way() };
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

  /** Many faults are short and few are long. All end within the run. */
  #timed(what: Fault): TimedFault & { readonly forMs: number } {
    const { durationMs } = this.#frame;
    const most = this.#random.pick([40, 900, 900, 3_000]);
    const forMs = Math.min(durationMs, 2 + this.#random.below(most));
    const early = this.#random.chance(0.2) ? Math.min(1_000, durationMs) : durationMs;
    const atMs = Math.min(this.#random.below(early), durationMs - forMs);
    // A fault that takes no time at all would begin at the end.
    return { atMs: Math.min(atMs, durationMs - 1), forMs, what };
  }

  #target(): Target {
    if (this.#random.chance(0.6)) return this.#server();
    return this.#random.pick<Target>([
      { zone: this.#random.pick(this.#zones) },
      { city: 'hz' },
      { rank: this.#random.below(2) },
      { leaderOf: this.#random.below(this.#frame.units + 1) },
    ]);
  }

  #server(): { readonly server: ServerId } {
    return { server: this.#random.pick(this.#servers) };
  }

  #way(): Direction {
    const oneWay = this.#random.chance(0.4) ? { oneWay: true } : {};
    const [from, to] = this.#two(this.#random.chance(0.3) ? this.#zones : null);
    if (this.#random.chance(0.1)) return { from: { city: 'hz' }, to: { city: 'sh' }, ...oneWay };
    return { from, to, ...oneWay };
  }

  /** The two targets are different ones. */
  #two(zones: readonly string[] | null): readonly [Target, Target] {
    const count = zones?.length ?? this.#servers.length;
    const first = this.#random.below(count);
    const second = (first + 1 + this.#random.below(count - 1)) % count;
    const target = (i: number): Target =>
      zones === null ? { server: this.#servers[i]! } : { zone: zones[i]! };
    return [target(first), target(second)];
  }

  #times(): number {
    return 2 + this.#random.below(this.#random.pick([8, 50, 500]));
  }

  #share(): number {
    return (1 + this.#random.below(this.#random.pick([10, 30, 60]))) / 100;
  }
}

/** These faults come alone. */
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
