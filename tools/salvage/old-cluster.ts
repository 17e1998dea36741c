/**
 * This folder finds what a promotion has lost, on the disks of the former cluster, and books it in
 * the successor. It changes no disk, and keeps no state of its own: the successor's books say what is
 * done, so a run can be repeated at any point.
 *
 * This file brings each unit to the end of its longest log. old-accounts.ts and old-transfers.ts read
 * what the units have booked since the cut, as whole chains and in an order in which it can be booked
 * again. salvage.ts compares that with the successor, and sends what is missing.
 */

import type { Ledger } from '../../client/index.ts';
import { membersOf, votersOnly } from '../../consensus/membership.ts';
import { quorumReachedInZones, reachedInTwoCities, UNKNOWN_ZONE } from '../../consensus/quorum.ts';
import {
  EntryKind,
  type LogPosition,
  type Membership,
  type ServerId,
} from '../../consensus/types.ts';
import { brokenChannels } from '../../ledger/promotion/halves.ts';
import type { Books } from '../../server/core/books/books.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { Log, UnitLog } from '../../server/core/log/log.ts';
import { StoppedUnit } from '../../server/core/promotion/survivor.ts';
import { TIMESTAMP_MAX } from '../../server/core/reads/source.ts';
import { decodeRegistryEntry } from '../../server/core/registry/entry.ts';
import { replayCommitted } from '../../server/core/registry/replay.ts';
import { RegistryState } from '../../server/core/registry/state.ts';
import { holdersOf, REGISTRY_UNIT, type Site } from '../../server/core/topology.ts';

/** Reading begins this long before `resendFrom`, which allows for clocks that differ. */
const MARGIN_NS = 60_000_000_000n;
const ENTRIES_PER_PAUSE = 256;

/** Shows how far long work is, and lets the connection to the successor work. */
export type Pause = (doing: string) => Promise<void>;

/** The files of one server of the former cluster. */
export interface OldDisk {
  readonly server: ServerId;
  readonly log: Log;
  /** Gives null if the server has no books of this unit. */
  booksOf(unit: number): Books | null;
}

/** What the promotion kept, as its report says. */
export interface Kept {
  readonly survivor: ServerId;
  readonly resendFrom: bigint;
  /** The units ascend from 1. */
  readonly units: readonly {
    readonly index: number;
    readonly lastRowTimestamp: bigint;
    readonly accounts: number;
    /** The survivor's log ended here, with the entries that were cut off. */
    readonly logEnd: LogPosition;
  }[];
}

export interface OldUnit extends Pick<StoppedUnit, 'unit' | 'machine' | 'books' | 'log'> {
  /** The last entry that the successor has. */
  readonly keptIndex: number;
  /** Rows are read from this row timestamp on, and accounts from this handle on. */
  readonly fromRow: bigint;
  readonly fromAccount: number;
  /** The rows up to this row timestamp, and so many accounts, are known to be committed. */
  readonly committedRow: bigint;
  readonly committedAccounts: number;
}

export interface OldLedger extends Ledger {
  readonly isCommitted: boolean;
}

export interface OldCluster {
  /** The units that some disk has, ascending. */
  readonly units: readonly OldUnit[];
  readonly ledgers: readonly OldLedger[];
  /**
   * A chain over units that began before this time is seen whole, or is seen to have a gap. A later
   * one may have members in a unit that these disks lack, or have only an older state of.
   */
  readonly completeBefore: bigint;
  /** Says for people what the disks could not give. It is empty if no other disk could add anything. */
  readonly warnings: readonly string[];
}

/** Throws `nothing_to_salvage` if no unit can be read. */
export async function loadOldCluster(
  disks: readonly OldDisk[],
  kept: Kept,
  pause: Pause,
): Promise<OldCluster> {
  const { state: registry } = disks
    .map(({ log }) => replayCommitted(log))
    .reduce((a, b) => (b.index > a.index ? b : a));
  const warnings = disks.flatMap(({ server, log }) => {
    const units = log.recovering.filter(({ copy }) => copy === 'here').map(({ id }) => id);
    const text = `the log of server ${server} is corrupt: of units ${units.join(', ')} it gives only the books and the entries before the damage`;
    return units.length === 0 ? [] : [text];
  });
  const units: OldUnit[] = [];
  const lacking: number[] = [];
  for (let unit = 1; unit <= kept.units.length; unit += 1) {
    const found = await loadUnit(unit, disks, kept, registry, warnings, pause);
    if (found === null) lacking.push(unit);
    else units.push(found);
    if ((found?.machine.horizon?.row ?? 0n) > kept.units[unit - 1]!.lastRowTimestamp)
      warnings.push(`unit ${unit} has archived transfers after the cut, which only its backup has`);
  }
  if (units.length === 0) {
    const text = `nothing_to_salvage: no unit can be read from these folders (${warnings.join('; ') || 'they have no books'}); name the folder of another old server`;
    throw new EvenkeelError('nothing_to_salvage', text);
  }
  if (lacking.length > 0) warnings.push(`no folder has units ${lacking.join(', ')}`);
  const read = new Set([kept.survivor, ...disks.map(({ server }) => server)]);
  const unread = (registry.topology?.servers ?? []).filter(({ id }) => !read.has(id));
  if (unread.length > 0) {
    const ids = unread.map(({ id }) => id).join(', ');
    warnings.push(
      `acknowledged transfers may be absent here, or show as only logged: name the folders of the other old servers (${ids}) in the same command`,
    );
  }
  const ledgers = ledgersOf(disks, registry, units);
  return {
    units,
    ledgers,
    completeBefore: lacking.length > 0 ? 0n : completeBeforeOf(units),
    warnings,
  };
}

/** Takes the replica with the newest log that can be read. */
async function loadUnit(
  unit: number,
  disks: readonly OldDisk[],
  kept: Kept,
  registry: RegistryState,
  warnings: string[],
  pause: Pause,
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
  kept: Kept,
  pause: Pause,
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
  const from = kept.resendFrom > MARGIN_NS ? kept.resendFrom - MARGIN_NS : 0n;
  // Imports bear timestamps of the past, so the time alone would miss them.
  const { index: keptIndex, lastRowTimestamp, accounts } = kept.units[unit - 1]!;
  const first = lastRowTimestamp < from ? lastRowTimestamp + 1n : from;
  // Archived rows are in the backup, and may be deleted here.
  const archived = machine.horizon?.row ?? -1n;
  const fromRow = first > archived ? first : archived + 1n;
  const fromAccount = Math.min(accounts, machine.firstAccountFrom(from));
  const bounds = { keptIndex, fromRow, fromAccount, committedRow, committedAccounts };
  return { unit, machine, books, log, ...bounds };
}

/**
 * A server notes a commit on its disk only later, so the last acknowledged entries look uncommitted
 * on every disk. But an entry that a quorum holds to the end has never lost to another one, and counts
 * as committed. The survivor's log is part of that quorum.
 */
function commitOf(
  { unit, log, commit, memberships }: StoppedUnit,
  logs: ReadonlyMap<ServerId, UnitLog>,
  kept: Kept,
  { siteOf, topology }: RegistryState,
): number {
  const shared = new Map([...logs].map(([server, other]) => [server, sharedThrough(log, other)]));
  const noted = [...logs].map(([id, other]) => Math.min(other.hardState().commit, shared.get(id)!));
  const { index, term } = kept.units[unit - 1]!.logEnd;
  // Entries of one term come from one leader, so of two logs that reach it one continues the other.
  const common = Math.min(index, log.lastIndex());
  if (common >= log.firstIndex() - 1 && log.term(common) === term)
    shared.set(kept.survivor, common);

  const holds = (id: ServerId): number => shared.get(id) ?? 0;
  const reachedBy = (logged: Membership): number => {
    // The log names no members until they change for the first time.
    const founders = topology === null ? [] : holdersOf(topology, unit);
    const membership = logged.voters.length > 0 ? logged : votersOnly(founders);
    const members = membersOf(membership);
    const placeOf = (place: keyof Site) => (id: ServerId) =>
      siteOf(id) === undefined
        ? UNKNOWN_ZONE
        : members.findIndex((other) => siteOf(other)?.[place] === siteOf(id)![place]);
    if (membership.voters.length === 0) return 0;
    const sets = [membership.voters, membership.outgoing];
    const reached = quorumReachedInZones(sets, holds, placeOf('zone'));
    if (!membership.inTwoCities) return reached;
    return Math.min(reached, reachedInTwoCities(members, holds, placeOf('city')));
  };
  const reached = memberships
    .map(reachedBy)
    .map((one) => Math.min(one, reachedBy(log.membershipAt(one) ?? memberships[0]!)));
  return Math.max(commit, ...noted, ...reached);
}

/** Gives the last index at which two logs are known to agree, or 0. */
function sharedThrough(log: UnitLog, other: UnitLog): number {
  const first = Math.max(log.firstIndex(), other.firstIndex()) - 1;
  for (let index = Math.min(log.lastIndex(), other.lastIndex()); index >= first; index -= 1) {
    if (log.term(index) === other.term(index)) return index;
  }
  return 0;
}

/** A ledger is committed if the registry has noted that, or an account was created in it. */
function ledgersOf(
  disks: readonly OldDisk[],
  noted: RegistryState,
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
    const isCommitted = noted.ledger(ledger) !== undefined || hasAccount(ledger);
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
