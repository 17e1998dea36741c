import { SERVER_ID_MAX, type ServerId } from '../../../consensus/types.ts';
import { isIntegerIn } from '../integer.ts';
import {
  ARBITER_URL_CHARS_MAX,
  CITY_CHARS_MAX,
  KEEPERS_MAX,
  LEADER_WEIGHT_MAX,
  ZONES_MAX,
} from '../limits.ts';
import { type FailureDomain, ZONE_NAME } from '../topology.ts';

/**
 * An operator's change of the zones, the placement of units' replicas, or the failure (zone or
 * city) that commits must survive.
 */
export type LayoutChange =
  | {
      readonly change: 'addZone';
      readonly zone: string;
      readonly city: string;
      readonly leaderWeight: number;
    }
  | {
      readonly change: 'setZone';
      readonly zone: string;
      readonly city?: string;
      readonly leaderWeight?: number;
    }
  | { readonly change: 'removeZone'; readonly zone: string }
  | {
      readonly change: 'moveUnit';
      readonly unit: number;
      readonly from: ServerId;
      readonly to: ServerId;
    }
  /** Confines a unit's replicas to `zones`. An empty list lifts the limit. */
  | { readonly change: 'placeUnit'; readonly unit: number; readonly zones: readonly string[] }
  | { readonly change: 'balance'; readonly copies?: number }
  | { readonly change: 'setKeepers'; readonly keepers: readonly ServerId[] }
  | { readonly change: 'survive'; readonly survives: FailureDomain; readonly arbiter?: string };

export interface LayoutRequest {
  /**
   * Idempotency key: messages between servers may be duplicated or delayed, but a change must be
   * made only once.
   */
  readonly id: string;
  readonly change: LayoutChange;
  /** A dry run: answered as the change would be, but changes nothing. */
  readonly isTrial: boolean;
}

/** Why a layout change is refused: `code` is stable, and `message` says what to do. */
export interface LayoutRefusal {
  readonly code:
    | 'zone_unknown'
    | 'zone_exists'
    | 'zone_in_use'
    | 'too_many_zones'
    | 'no_leading_zone'
    | 'unit_unknown'
    | 'member_unknown'
    | 'copy_exists'
    | 'copy_missing'
    | 'move_under_way'
    | 'server_silent'
    | 'zone_not_allowed'
    | 'zone_loss_at_risk'
    | 'too_few_zones'
    | 'too_few_cities'
    | 'keeper_shut_out'
    | 'city_silent'
    | 'arbiter_topology'
    | 'quorum_at_risk'
    | 'change_in_flight'
    | 'release_too_old';
  readonly message: string;
}

/** A unit's move from one list of servers to another. `from` is empty if it was on all servers. */
export interface PlannedMove {
  readonly unit: number;
  readonly from: readonly ServerId[];
  readonly to: readonly ServerId[];
}

export interface LayoutSummary {
  readonly moves: readonly PlannedMove[];
  readonly keepers: readonly ServerId[];
}

export type LayoutResponse = { readonly refusal: LayoutRefusal } | { readonly plan: LayoutSummary };

const ID_CHARS_MAX = 64;

/**
 * Returns why a layout request is malformed, or null. The sender may run another release, so its
 * types are not trusted.
 */
export function layoutRequestProblem({ id, change, isTrial }: LayoutRequest): string | null {
  const hasId = typeof id === 'string' && id.length <= ID_CHARS_MAX;
  return hasId && typeof isTrial === 'boolean' ? layoutChangeProblem(change) : 'it has no id';
}

export function layoutChangeProblem(change: LayoutChange): string | null {
  switch (change.change) {
    case 'addZone':
      return (
        nameProblem(change.zone) ?? cityProblem(change.city) ?? weightProblem(change.leaderWeight)
      );
    case 'setZone':
      return nameProblem(change.zone) ?? settingsProblem(change);
    case 'removeZone':
      return nameProblem(change.zone);
    case 'moveUnit':
      return (
        unitProblem(change.unit) ??
        serverProblem('from', change.from) ??
        serverProblem('to', change.to)
      );
    case 'placeUnit':
      return unitProblem(change.unit) ?? limitProblem(change.zones);
    case 'balance':
      return [undefined, 3, 5].includes(change.copies) ? null : 'copies: must be 3 or 5';
    case 'setKeepers':
      return keepersProblem(change.keepers);
    case 'survive':
      if (!['zone', 'city'].includes(change.survives)) return 'survives: must be zone or city';
      if (change.arbiter === undefined) return null;
      return change.survives === 'city'
        ? arbiterProblem(change.arbiter)
        : 'arbiter: only with survive city';
    default:
      return 'its kind is unknown';
  }
}

/**
 * The allowed form of an arbiter's bucket URL. It excludes hosts, ports and users, so that it can't
 * direct a server to another endpoint.
 */
const ARBITER_URL = /^s3:\/\/[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](?:\/\w[\w.=-]*)*$/;

export function arbiterProblem(url: unknown): string | null {
  if (typeof url === 'string' && url.length <= ARBITER_URL_CHARS_MAX && ARBITER_URL.test(url))
    return null;
  return `arbiter: must be s3://BUCKET or s3://BUCKET/PREFIX, up to ${ARBITER_URL_CHARS_MAX} characters; each part of the prefix has letters, digits and _ . = -, and begins with a letter or digit`;
}

function nameProblem(zone: unknown): string | null {
  if (typeof zone === 'string' && ZONE_NAME.test(zone)) return null;
  return 'zone: must be up to 32 of a-z, 0-9 and -, and begin with a letter';
}

function cityProblem(city: unknown): string | null {
  const isText = typeof city === 'string' && city.length <= CITY_CHARS_MAX && !/\p{C}/u.test(city);
  if (isText && city !== '' && city === city.trim()) return null;
  return `city: must be 1 to ${CITY_CHARS_MAX} printable characters, without a space at either end`;
}

function weightProblem(weight: unknown): string | null {
  return isIntegerIn(weight, 0, LEADER_WEIGHT_MAX)
    ? null
    : `leader weight: must be 0 to ${LEADER_WEIGHT_MAX}`;
}

function settingsProblem({
  city,
  leaderWeight,
}: LayoutChange & { change: 'setZone' }): string | null {
  if (city === undefined && leaderWeight === undefined) return 'give a leader weight, or a city';
  return (city === undefined ? null : cityProblem(city)) ?? weightProblem(leaderWeight ?? 0);
}

function unitProblem(unit: unknown): string | null {
  return isIntegerIn(unit, 0, Number.MAX_SAFE_INTEGER) ? null : 'unit: not given';
}

function serverProblem(field: string, server: unknown): string | null {
  return isIntegerIn(server, 1, SERVER_ID_MAX) ? null : `${field}: must be 1 to ${SERVER_ID_MAX}`;
}

function limitProblem(zones: readonly string[]): string | null {
  if (!Array.isArray(zones) || zones.length > ZONES_MAX) return `zones: at most ${ZONES_MAX}`;
  if (new Set(zones).size < zones.length) return 'zones: one is given twice';
  return zones.map(nameProblem).find((problem) => problem !== null) ?? null;
}

function keepersProblem(keepers: readonly ServerId[]): string | null {
  if (!Array.isArray(keepers) || keepers.length > KEEPERS_MAX) return 'keepers: name at most two';
  if (new Set(keepers).size < keepers.length) return 'keepers: one is given twice';
  return keepers.map((id) => serverProblem('keepers', id)).find(Boolean) ?? null;
}
