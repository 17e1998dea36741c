import type { ServerLeadership } from '../../live/checks/views.ts';
import type { Fault } from '../../sim/plan/faults.ts';
import type { FailoverRound } from './plan.ts';

/** One step of a failover round: faults that are injected at the same moment. */
export interface FaultStep {
  readonly faults: readonly Fault[];
  /**
   * How long the faults last. Null means until the round's last step is over and all servers are
   * ready.
   */
  readonly forMs: number | null;
  /** Pause between the end of this step and the next step. */
  readonly thenMs?: number;
}

/** A failover round's fault, resolved to specific servers. */
export interface AimedFault {
  readonly text: string;
  readonly steps: readonly FaultStep[];
  /** The zones whose servers are victims of the fault. */
  readonly lostZones: readonly string[];
  /**
   * The units whose clients should see an interruption: those led by a victim, or all units if the
   * quorum is lost.
   */
  readonly affected: ReadonlySet<number>;
}

/**
 * Minimum time for which a frozen server accepts connections without answering. It must be longer
 * than a connecting client is willing to wait.
 */
const SWALLOW_MS_MIN = 1_500;

/**
 * Picks a round's victims, and returns the faults to inject into them. `servers` must be sorted by
 * the number of units that they lead, most first.
 */
export function aimFault(round: FailoverRound, servers: readonly ServerLeadership[]): AimedFault {
  const { rank, holdMs, betweenMs } = round;
  const leading = servers.filter(({ leads }) => leads.length > 0);
  const victim = rank === null ? servers.at(-1)! : leading[rank % leading.length]!;
  const others = servers.filter((server) => server !== victim);
  const other = others[round.otherRank]!;
  const hit =
    (lost: readonly ServerLeadership[], felt = lost) =>
    (text: string, ...steps: FaultStep[]): AimedFault => ({
      text,
      steps,
      lostZones: lost.map(({ zone }) => zone),
      affected: new Set(felt.flatMap(({ leads }) => leads)),
    });
  const [one, both, quorum] = [hit([victim]), hit([victim, other]), hit([victim, other], servers)];
  const [a, b] = [victim, other].map(
    ({ zone, leads }) => `${zone} (led ${leads.join(', ') || 'nothing'})`,
  );
  const held = (...faults: Fault[]): FaultStep => ({ faults, forMs: holdMs });
  const killed = (...all: ServerLeadership[]): FaultStep => ({
    faults: all.map(({ id }) => ({ kind: 'crash', at: { server: id } })),
    forMs: 0,
  });
  const cut = (from: ServerLeadership, to: ServerLeadership, oneWay: boolean): Fault => ({
    kind: 'cut',
    from: { server: from.id },
    to: { server: to.id },
    oneWay,
  });
  const at = { server: victim.id };
  const ms = `${holdMs} ms`;
  switch (round.kind) {
    case 'kill':
      return one(`SIGKILL ${a}, back after ${ms}`, held({ kind: 'crash', at }));
    case 'stop':
      return one(`SIGTERM ${a}, back after ${ms}`, held({ kind: 'stop', at }));
    case 'drain': {
      const drain: FaultStep = { faults: [{ kind: 'drain', zone: victim.zone }], forMs: null };
      return one(`drained ${a}, stopped for ${ms}`, drain, held({ kind: 'stop', at }));
    }
    case 'kill twice':
      return one(`SIGKILL twice ${a}`, { ...killed(victim), thenMs: betweenMs }, killed(victim));
    case 'kill two':
      return quorum(`SIGKILL ${a} and ${b}`, killed(victim, other));
    case 'kill next': {
      const first = { ...killed(victim), thenMs: 250 + betweenMs };
      return quorum(`SIGKILL ${a}, then ${b} while it comes back`, first, killed(other));
    }
    case 'pause':
      return one(`SIGSTOP ${a} for ${ms}`, held({ kind: 'pause', at }));
    case 'swallow': {
      const forMs = SWALLOW_MS_MIN + holdMs;
      const text = `connections to ${a} swallowed for ${forMs} ms, new clients`;
      return one(text, { faults: [{ kind: 'pause', at, swallows: true }], forMs });
    }
    case 'isolate':
      return one(
        `all links of ${a} cut for ${ms}`,
        held(...others.map((to) => cut(victim, to, false))),
      );
    case 'cut out':
      return one(`${a} not heard for ${ms}`, held(...others.map((to) => cut(victim, to, true))));
    case 'cut in':
      return one(
        `${a} hears nothing for ${ms}`,
        held(...others.map((from) => cut(from, victim, true))),
      );
    case 'cut pair':
      return both(`${a} and ${b} cut for ${ms}`, held(cut(victim, other, false)));
    case 'cut pair one way':
      return both(`${a} not heard by ${b}, ${ms}`, held(cut(victim, other, true)));
  }
}
