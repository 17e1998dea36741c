import { Horizon, type KeepRule } from '../../../ledger/horizon.ts';

/**
 * The horizon of all units (ledger/horizon.ts), as JSON: a base in a backup states it, the registry
 * stores it, and cuts carry it. Timestamps are in decimal digits, and hashes in hex.
 */
export interface ClusterHorizon {
  readonly epoch: number;
  readonly time: string;
  readonly idsFromMs: number;
  readonly idsToMs: number;
  readonly rules: readonly (Omit<KeepRule, 'since'> & { readonly since: string })[];
  /** Unit 1 comes first. */
  readonly units: readonly { readonly row: string; readonly root: string }[];
  /** The SHA-256 of the manifest of the base that states this horizon. */
  readonly baseHash: string;
}

/** The part that this unit adopts. */
export function horizonOfUnit(horizon: ClusterHorizon, unit: number): Horizon {
  const { row, root } = horizon.units[unit - 1]!;
  return Horizon.of({
    ...horizon,
    time: BigInt(horizon.time),
    row: BigInt(row),
    root: Uint8Array.from(root.match(/../g)!, (byte) => Number.parseInt(byte, 16)),
    rules: horizon.rules.map((rule) => ({ ...rule, since: BigInt(rule.since) })),
  });
}
