import type { ServerId } from '../../../consensus/types.ts';
import type { Fault, FaultKind } from '../faults.ts';
import type { ServerLink } from '../targets.ts';

/** A fault that has started and not yet ended, with its target resolved. */
export interface ActiveFault {
  readonly what: Fault;
  /** The servers that the fault affects. For a network fault: those at either end of its links. */
  readonly servers: readonly ServerId[];
  /**
   * The directed links that a network fault affects, or that wait for a running DNS lookup. Empty
   * for other faults.
   */
  readonly links: readonly ServerLink[];
  /** Set by a `restore` once it has cut the power. It then keeps its servers down until it ends. */
  readonly isRestoring?: boolean;
}

type FaultOf<Kind extends FaultKind> = Extract<Fault, { kind: Kind }>;

/** Returns the active faults of one kind that affect a server. */
export function activeAt<Kind extends FaultKind>(
  active: readonly ActiveFault[],
  server: ServerId,
  kind: Kind,
): FaultOf<Kind>[] {
  const found: FaultOf<Kind>[] = [];
  for (const { what, servers } of active) {
    if (what.kind === kind && servers.includes(server)) found.push(what as FaultOf<Kind>);
  }
  return found;
}

export function product(factors: readonly number[]): number {
  return factors.reduce((result, factor) => result * factor, 1);
}
