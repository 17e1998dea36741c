// Reconstructs the lost cluster's state from its old disks, by replaying each unit to the end of
// its newest log.

import type { Ledger } from '../../client/index.ts';
import { membersOf, votersOnly } from '../../consensus/membership.ts';
import { quorumReachedInZones, reachedInTwoCities, UNKNOWN_ZONE } from '../../consensus/quorum.ts';
import {
  EntryKind,
  type LogPosition,
  type Membership,
  type ServerId,
} from '../../consensus/types.ts';
import type { Machine } from '../../ledger/machine/machine.ts';
import { brokenChannels } from '../../ledger/promotion/broken-channels.ts';
import type { Books } from '../../server/core/books/books.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { Log, UnitLog } from '../../server/core/log/log.ts';
import { StoppedUnit } from '../../server/core/promotion/survivor.ts';
import { TIMESTAMP_MAX } from '../../server/core/reads/source.ts';
import { decodeRegistryEntry } from '../../server/core/registry/entry.ts';
import { replayCommitted } from '../../server/core/registry/replay.ts';
import { RegistryState } from '../../server/core/registry/state.ts';
import { holdersOf, REGISTRY_UNIT, type ServerSite } from '../../server/core/topology.ts';

/**
 * Allowance for clock skew: salvage starts reading this long before the earliest time from which
 * the failover may have lost writes.
 */
const MARGIN_NS = 60_000_000_000n;
const ENTRIES_PER_PAUSE = 256;

/**
 * Reports the progress of long work, and yields to the event loop so that network connections stay
 * alive.
 */
export type ProgressYield = (doing: string) => Promise<void>;

/** The log and books of one server of the cluster that was lost in a disaster. */
export interface OldDisk {
  readonly server: ServerId;
  readonly log: Log;
  /** Returns a unit's SQLite books, or null if the server has none for that unit. */
  booksOf(unit: number): Books | null;
}

/** How much of each unit survived a forced failover (promotion), according to its report. */
export interface PromotionBounds {
  readonly survivor: ServerId;
  readonly resendFrom: bigint;
  /** Where each unit's surviving data ends, in order from unit 1. */
  readonly units: readonly {
    readonly index: number;
    readonly lastRowTimestamp: bigint;
    readonly accounts: number;
    /**
     * The end of the surviving server's Raft log, including the entries that the failover dropped.
     */
    readonly logEnd: LogPosition;
  }[];
}

/**
 * A unit of the lost cluster, replayed to the end of its log, with the bounds of what salvage must
 * read.
 */
export interface OldUnit extends Pick<StoppedUnit, 'unit' | 'machine' | 'books' | 'log'> {
  /** Index of the last Raft log entry that survived the failover to the new cluster. */
  readonly keptIndex: number;
  /** Time of booking in this unit (ns) from which salvage reads transfers. */
  readonly fromRow: bigint;
  /** Handle (creation index) of the first account that salvage reads. */
  readonly fromAccount: number;
  /** Time of booking in this unit (ns) up to which its transfers are known to be committed. */
  readonly committedRow: bigint;
  /** Number of accounts, in order of creation, that are known to be committed. */
  readonly committedAccounts: number;
}

export interface OldLedger extends Ledger {
  readonly isCommitted: boolean;
}

/** The state of the cluster that was lost in a disaster, as reconstructed from its old disks. */
export interface OldCluster {
  /** The units found on the old disks, in ascending order. */
  readonly units: readonly OldUnit[];
  readonly ledgers: readonly OldLedger[];
  /**
   * Timestamp (ns) before which the old disks are complete enough to show whether a group of linked
   * transfers or accounts was found whole. A later group may have unnoticed members in a shard
   * (unit) that is missing from the disks, or is there only in an older state.
   */
  readonly completeBefore: bigint;
  /**
   * Messages for the operator about what the old disks could not supply. Empty if no other disk
   * could add anything.
   */
  readonly warnings: readonly string[];
}

/**
 * Reconstructs the lost cluster's state by replaying the logs on its old disks in memory. Throws
 * `nothing_to_salvage` if no unit can be read. `kept` is null if there was no promotion, and the
 * units' bounds then include their whole history.
 */
export async function loadOldCluster(
  disks: readonly OldDisk[],
  kept: PromotionBounds | null,
  pause: ProgressYield,
): Promise<OldCluster> {
  const { state: registry } = disks
    .map(({ log }) => replayCommitted(log))
    .reduce((a, b) => (b.index > a.index ? b : a));
  const warnings = disks.flatMap(({ server, log }) => {
    const units = log.recovering.filter(({ copy }) => copy === 'here').map(({ id }) => id);
    const text = `the log of server ${server} is corrupt: for units ${units.join(', ')}, only the books and the entries before the damage can be read`;
    return units.length === 0 ? [] : [text];
  });
  const units: OldUnit[] = [];
  const missing: number[] = [];
  const unitCount = kept?.units.length ?? registry.topology?.units ?? 0;
  for (let unit = 1; unit <= unitCount; unit += 1) {
    const found = await loadUnit(unit, disks, kept, registry, warnings, pause);
    if (found === null) missing.push(unit);
    else units.push(found);
    if (kept && (found?.machine.horizon?.row ?? 0n) > kept.units[unit - 1]!.lastRowTimestamp)
      warnings.push(`unit ${unit} has archived transfers after the cut, which only its backup has`);
  }
  if (units.length === 0) {
    const text = `nothing_to_salvage: no unit can be read from these folders (${warnings.join('; ') || 'they have no books'}); name the folder of another old server`;
    throw new EvenkeelError('nothing_to_salvage', text);
  }
  if (missing.length > 0) warnings.push(`no folder has units ${missing.join(', ')}`);
  const read = new Set([kept?.survivor, ...disks.map(({ server }) => server)]);
  const unread = (registry.topology?.servers ?? []).filter(({ id }) => !read.has(id));
  // Without a promotion, the other servers are the running cluster, and have nothing to add.
  if (kept !== null && unread.length > 0) {
    const ids = unread.map(({ id }) => id).join(', ');
    warnings.push(
      `acknowledged transfers may be absent here, or show as only logged: name the folders of the other old servers (${ids}) in the same command`,
    );
  }
  const ledgers = ledgersOf(disks, registry, units);
  return {
    units,
    ledgers,
    completeBefore: missing.length > 0 ? 0n : completeBeforeOf(units),
    warnings,
  };
}

/** Loads a unit from the readable replica with the newest log. Returns null if no disk has it. */
async function loadUnit(
  unit: number,
  disks: readonly OldDisk[],
  kept: PromotionBounds | null,
  registry: RegistryState,
  warnings: string[],
  pause: ProgressYield,
): Promise<OldUnit | null> {
  const logs = new Map(disks.map(({ server, log }) => [server, log.unit(unit)]));
  const holders = disks.filter(({ server }) => logs.get(server)!.copy !== 'deleted');
  holders.sort((a, b) => newestFirst(logs.get(a.server)!, logs.get(b.server)!));
  for (const disk of holders) {
    try {
      const books = disk.booksOf(unit);
      if (books === null && logs.get(disk.server)!.lastIndex() === 0) continue;
      if (books === null) throw new Error('the folder has its log, but not its books');
      const stopped = new StoppedUnit(unit, books, disk.log);
      const applied = await applyLog(stopped, commitOf(stopped, logs, kept, registry), kept, pause);
      if (applied.machine.initialised) return applied;
    } catch (error) {
      warnings.push(
        `unit ${unit} of server ${disk.server} is left out: ${(error as Error).message}`,
      );
    }
  }
  return null;
}

async function applyLog(
  stopped: StoppedUnit,
  commit: number,
  kept: PromotionBounds | null,
  pause: ProgressYield,
): Promise<OldUnit> {
  const { unit, machine, books, log } = stopped;
  const applyThrough = async (index: number): Promise<void> => {
    while (machine.index < index && stopped.next !== null) {
      stopped.applyNext();
      if (machine.index % ENTRIES_PER_PAUSE !== 0) continue;
      await pause(`unit ${unit}: applying entry ${machine.index} of ${log.lastIndex()}`);
    }
  };
  await applyThrough(commit);
  const [committedRow, committedAccounts] = [machine.lastRowTimestamp, machine.accountCount];
  await applyThrough(Infinity);
  const cut = kept?.units[unit - 1];
  const start = startOfReading(machine, kept?.resendFrom ?? 0n, cut);
  const bounds = { keptIndex: cut?.index ?? 0, ...start, committedRow, committedAccounts };
  return { unit, machine, books, log, ...bounds };
}

/**
 * Returns the first transfer and account that salvage reads in a unit whose writes may be lost from
 * the time `lostFrom` (ns) on. `cut` is what a promotion has kept of the unit.
 */
export function startOfReading(
  machine: Machine,
  lostFrom: bigint,
  cut?: PromotionBounds['units'][number],
): Pick<OldUnit, 'fromRow' | 'fromAccount'> {
  const from = lostFrom > MARGIN_NS ? lostFrom - MARGIN_NS : 0n;
  // Imports have timestamps in the past, so the time alone would miss them.
  const first = cut && cut.lastRowTimestamp < from ? cut.lastRowTimestamp + 1n : from;
  // Archived rows are in the backup, and may have been deleted here.
  const archived = machine.horizon?.row ?? -1n;
  const fromRow = first > archived ? first : archived + 1n;
  const fromAccount = Math.min(cut?.accounts ?? Infinity, machine.firstAccountFrom(from));
  return { fromRow, fromAccount };
}

/**
 * Infers a unit's Raft commit index from the old disks. A server persists its commit index lazily,
 * so the last acknowledged entries look uncommitted on every disk. But an entry that a quorum still
 * holds at the end has never lost to another one, and counts as committed. The promoted server's
 * log counts towards that quorum.
 */
function commitOf(
  { unit, log, commit, memberships }: StoppedUnit,
  logs: ReadonlyMap<ServerId, UnitLog>,
  kept: PromotionBounds | null,
  { siteOf, topology }: RegistryState,
): number {
  const shared = new Map([...logs].map(([server, other]) => [server, sharedThrough(log, other)]));
  const recorded = [...logs].map(([id, other]) =>
    Math.min(other.hardState().commit, shared.get(id)!),
  );
  if (kept !== null) {
    const { index, term } = kept.units[unit - 1]!.logEnd;
    // The entries of one term come from one leader, so of two logs that reach it, one is a prefix
    // of the other.
    const common = Math.min(index, log.lastIndex());
    if (common >= log.firstIndex() - 1 && log.term(common) === term)
      shared.set(kept.survivor, common);
  }

  const holds = (id: ServerId): number => shared.get(id) ?? 0;
  const reachedBy = (logged: Membership): number => {
    // The log has no membership until its first change.
    const founders = topology === null ? [] : holdersOf(topology, unit);
    const membership = logged.voters.length > 0 ? logged : votersOnly(founders);
    const members = membersOf(membership);
    const siteIndex = (level: keyof ServerSite) => (id: ServerId) =>
      siteOf(id) === undefined
        ? UNKNOWN_ZONE
        : members.findIndex((other) => siteOf(other)?.[level] === siteOf(id)![level]);
    if (membership.voters.length === 0) return 0;
    const sets = [membership.voters, membership.outgoing];
    const reached = quorumReachedInZones(sets, holds, siteIndex('zone'));
    if (!membership.inTwoCities) return reached;
    return Math.min(reached, reachedInTwoCities(members, holds, siteIndex('city')));
  };
  const reached = memberships
    .map(reachedBy)
    .map((one) => Math.min(one, reachedBy(log.membershipAt(one) ?? memberships[0]!)));
  return Math.max(commit, ...recorded, ...reached);
}

/** Returns the last index at which two Raft logs are known to agree, or 0. */
function sharedThrough(log: UnitLog, other: UnitLog): number {
  const first = Math.max(log.firstIndex(), other.firstIndex()) - 1;
  for (let index = Math.min(log.lastIndex(), other.lastIndex()); index >= first; index -= 1) {
    if (log.term(index) === other.term(index)) return index;
  }
  return 0;
}

/**
 * Returns the lost cluster's ledgers from the log of its metadata Raft group. A ledger counts as
 * committed if its entry is known to be, or if it has an account.
 */
function ledgersOf(
  disks: readonly OldDisk[],
  recorded: RegistryState,
  units: readonly OldUnit[],
): OldLedger[] {
  const logs = disks.map(({ log }) => log.unit(REGISTRY_UNIT)).sort(newestFirst);
  const logged = new RegistryState();
  for (const { kind, payload, index } of logs[0]!.entries(1, logs[0]!.lastIndex() + 1, Infinity)) {
    if (kind === EntryKind.command) logged.apply(decodeRegistryEntry(payload), index);
  }
  const hasAccount = (ledger: number): boolean =>
    units.some(({ machine }) => {
      for (let handle = machine.accountCount - 1; handle >= 0; handle -= 1) {
        if (machine.ledgerOf(handle) === ledger) return true;
      }
      return false;
    });
  return (logged.topology?.ledgers ?? []).map(({ ledger, ...definition }) => {
    const isCommitted = recorded.ledger(ledger) !== undefined || hasAccount(ledger);
    return { number: ledger, ...definition, isCommitted };
  });
}

function newestFirst({ end: one }: UnitLog, { end: other }: UnitLog): number {
  return other.term - one.term || other.index - one.index;
}

function completeBeforeOf(units: readonly OldUnit[]): bigint {
  const machines = units.map(({ machine }) => machine);
  if (brokenChannels(machines).length === 0) return TIMESTAMP_MAX;
  return machines.map(({ lastTimestamp }) => lastTimestamp).reduce((a, b) => (a < b ? a : b));
}
