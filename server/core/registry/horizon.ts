import {
  ACCOUNT_END_MAX,
  CODE_MAX,
  Horizon,
  isRemoteNotesRule,
  KEEP_RULES_MAX,
  type KeepRule,
} from '../../../ledger/horizon.ts';
import { isIntegerIn } from '../integer.ts';
import { isoTime } from '../iso-time.ts';

/**
 * The cluster-wide snapshot up to which transfers are archived and deleted (horizon), as JSON. A
 * full backup defines it, the cluster's metadata stores it, and later backup increments carry it.
 * Timestamps are in decimal digits, and hashes in hex.
 */
export interface ClusterHorizon {
  readonly epoch: number;
  readonly time: string;
  readonly idsFromMs: number;
  readonly idsToMs: number;
  readonly rules: readonly (Omit<KeepRule, 'since'> & { readonly since: string })[];
  /**
   * For each unit from 1 on, the time of booking of its last archived transfer, and the Merkle root
   * of its audit log at the archive cut-off.
   */
  readonly units: readonly { readonly row: string; readonly root: string }[];
  /** The SHA-256 of the manifest of the full backup that defines this archive cut-off. */
  readonly baseHash: string;
}

export interface HorizonRefusal {
  readonly code: string;
  readonly message: string;
}

/**
 * Returns one unit's view of the cluster-wide cut-off up to which transfers are archived (horizon).
 */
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

/**
 * Whether a single one of the keep rules (exemptions from archiving) includes all the accounts and
 * codes of `wanted`.
 */
export function covers(
  rules: readonly Omit<KeepRule, 'since'>[],
  wanted: Omit<KeepRule, 'since'>,
): boolean {
  return rules.some(
    (rule) =>
      isRemoteNotesRule(rule) === isRemoteNotesRule(wanted) &&
      rule.accountFrom <= wanted.accountFrom &&
      rule.accountTo >= wanted.accountTo &&
      rule.codeFrom <= wanted.codeFrom &&
      rule.codeTo >= wanted.codeTo,
  );
}

export function timeText(ns: string | bigint): string {
  return isoTime(Number(BigInt(ns) / 1_000_000n));
}

/**
 * Returns why an archive cut-off (horizon) is malformed, or null. Throws TypeError if whole fields
 * are missing.
 */
export function horizonProblem(horizon: ClusterHorizon): string | null {
  const { epoch, time, idsFromMs, idsToMs, rules, units, baseHash } = horizon;
  const isTime = (text: string): boolean => /^\d{1,19}$/.test(text) && BigInt(text) < 2n ** 63n;
  const isHash = (text: string): boolean => /^[\da-f]{64}$/.test(text);
  const isUpTo = (max: number, ...values: number[]): boolean =>
    values.every((value) => isIntegerIn(value, 0, max));
  if (epoch === 0 || !isUpTo(0xffff_ffff, epoch)) return 'epoch: must be 1 or more';
  if (!isTime(time)) return 'time: not a timestamp';
  if (!isUpTo(Number(BigInt(time) / 1_000_000n), idsFromMs, idsToMs))
    return 'ids: only those from before the horizon can be retired';
  if (!isHash(baseHash)) return 'base_hash: must have 32 bytes';
  if (!units.every(({ row, root }) => isTime(row) && BigInt(row) <= BigInt(time) && isHash(root)))
    return 'units: each needs a row up to the time of the horizon, and a root of 32 bytes';
  const isRule = (rule: ClusterHorizon['rules'][number]): boolean =>
    isUpTo(ACCOUNT_END_MAX, rule.accountFrom, rule.accountTo) &&
    isUpTo(CODE_MAX, rule.codeFrom, rule.codeTo) &&
    isTime(rule.since);
  if (rules.length <= KEEP_RULES_MAX && rules.every(isRule)) return null;
  return `rules: at most ${KEEP_RULES_MAX}, each with a range of accounts and one of codes`;
}

/**
 * Returns why the cut-off up to which transfers are archived (horizon) can't move from `previous`
 * to `horizon`, or null. Repeating the same one is allowed.
 */
export function horizonRefusal(
  horizon: ClusterHorizon,
  previous: ClusterHorizon | null,
  units: number,
): HorizonRefusal | null {
  if (horizon.units.length !== units) {
    const message = `the base has ${horizon.units.length} units, and this cluster ${units}; give this cluster's backup`;
    return { code: 'backup_foreign', message };
  }
  if (previous === null) return null;
  for (let unit = 1; unit <= units; unit += 1) {
    const refusal = unitRefusal(horizonOfUnit(horizon, unit), horizonOfUnit(previous, unit));
    if (refusal !== null) return refusal;
  }
  return null;
}

export function tooNearRefusal(ms: number, nowMs: number, days: number): HorizonRefusal | null {
  const latestMs = nowMs - days * 86_400_000;
  if (ms <= latestMs) return null;
  const message = `a horizon must be at least ${days} days in the past; give a time up to ${isoTime(Math.max(0, Math.floor(latestMs)))}`;
  return { code: 'horizon_too_near', message };
}

/** Returns why a unit would not move its archive cut-off from `previous` to `horizon`, or null. */
export function unitRefusal(horizon: Horizon, previous: Horizon | null): HorizonRefusal | null {
  if (previous === null || horizon.follows(previous)) return null;
  if (horizon.words.join() === previous.words.join()) return null;
  const why =
    horizon.epoch <= previous.epoch
      ? 'a horizon only moves forward; give a later date'
      : "this base drops or widens one of the horizon's keep rules, or frees ids that the horizon has retired; make a base that builds on the horizon's base";
  const message = `the horizon is at epoch ${previous.epoch} (${timeText(previous.time)}), and ${why}`;
  return { code: 'horizon_goes_back', message };
}
