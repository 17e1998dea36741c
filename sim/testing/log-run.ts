import { crc32 } from 'node:zlib';
import { expect } from 'vitest';
import { isUpToDate } from '../../consensus/log.ts';
import { encodeMembership, votersOnly } from '../../consensus/membership.ts';
import {
  type Entry,
  EntryKind,
  type HardState,
  type LogPosition,
  type SnapshotMeta,
} from '../../consensus/types.ts';
import {
  LOG_FORMAT_VERSION,
  Log,
  type LogIdentity,
  type LogOptions,
} from '../../server/core/log/log.ts';
import type { RandomSource, SimDisk } from '../world/disk.ts';
import { SteppedDisk } from './stepped-disk.ts';

export const IDENTITY: LogIdentity = {
  clusterId: '00112233445566778899aabbccddeeff',
  server: 3,
  zone: 'hz2',
  formatVersion: LOG_FORMAT_VERSION,
};

/**
 * One record that a test writes to the log. The log's expected content is the result of applying
 * these records in order.
 */
export type WrittenRecord =
  | { readonly unit: number; readonly entry: Entry }
  | { readonly unit: number; readonly hard: HardState }
  | { readonly unit: number; readonly compact: SnapshotMeta }
  | { readonly unit: number; readonly installing: LogPosition }
  | { readonly unit: number; readonly reset: SnapshotMeta };

const NO_BOOKS: LogPosition = { index: 0, term: 0 };

interface UnitModel {
  /**
   * Snapshot metadata of the position after which the entries start. Null if they start at index 1.
   */
  start: SnapshotMeta | null;
  entries: Entry[];
  hard: HardState;
  installing: LogPosition;
}

/** A trivial in-memory reference model of the Raft log, with one array of entries per unit. */
export class LogModel {
  readonly units = new Map<number, UnitModel>();

  apply(written: WrittenRecord): void {
    const unit = this.unit(written.unit);
    this.units.set(written.unit, unit);
    const startIndex = unit.start?.index ?? 0;
    if ('hard' in written) unit.hard = written.hard;
    else if ('entry' in written) {
      const kept = unit.entries.slice(0, written.entry.index - 1 - startIndex);
      unit.entries = [...kept, written.entry];
    } else if ('installing' in written) unit.installing = written.installing;
    else {
      const start = 'compact' in written ? written.compact : written.reset;
      unit.start = start;
      unit.entries =
        'compact' in written ? unit.entries.filter(({ index }) => index > start.index) : [];
      unit.hard = { ...unit.hard, commit: Math.max(unit.hard.commit, start.index) };
      if ('reset' in written) unit.installing = NO_BOOKS;
    }
  }

  unit(id: number): UnitModel {
    const hard = { term: 0, vote: 0, commit: 0 };
    return this.units.get(id) ?? { start: null, entries: [], hard, installing: NO_BOOKS };
  }

  dump(): string {
    const ids = [...this.units.keys()].sort((a, b) => a - b);
    return ids.map((id) => text(id, this.unit(id))).join('\n');
  }
}

export function dump(log: Log): string {
  return log
    .units()
    .map((id) => text(id, contentOf(log, id)))
    .join('\n');
}

function contentOf(log: Log, id: number): UnitModel {
  const unit = log.unit(id);
  const first = unit.firstIndex();
  const entries = unit.entries(first, unit.lastIndex() + 1, Number.POSITIVE_INFINITY);
  const membership = unit.startMembership();
  const index = first - 1;
  const start = membership === null ? null : { index, term: unit.term(index), membership };
  return { start, entries, hard: unit.hardState(), installing: unit.installing };
}

function text(id: number, { start, entries, hard, installing }: UnitModel): string {
  const list = entries.map(
    ({ term, index, kind, payload }) =>
      `${index}/${term}/${kind}/${payload.length}:${crc32(payload)}`,
  );
  const from =
    start === null
      ? ''
      : ` after ${start.index}/${start.term}/${start.membership.voters.join('.')}`;
  const books = installing.index === 0 ? '' : ` installing ${installing.index}/${installing.term}`;
  return `unit ${id} term ${hard.term} vote ${hard.vote} commit ${hard.commit}${from}${books}: ${list.join(' ')}`;
}

export function writeTo(log: Log, written: WrittenRecord): void {
  const { unit } = written;
  if ('hard' in written) log.setHardState(unit, written.hard);
  else if ('entry' in written) log.append(unit, [written.entry]);
  else if ('installing' in written) log.setInstalling(unit, written.installing);
  else if ('compact' in written) log.compact(unit, written.compact);
  else log.reset(unit, written.reset);
}

/**
 * Drives the production log over a simulated disk that completes operations one at a time, and
 * keeps a reference model of everything written.
 */
export class LogRun {
  readonly #stepped: SteppedDisk;
  readonly random: RandomSource;
  readonly #options: LogOptions;
  log: Log;
  written: WrittenRecord[] = [];
  /** The reference model after all of `written`. */
  model = new LogModel();
  /** Number of records of `written` that a completed flush has made durable. */
  durable = 0;
  /** Number of records that the last restart recovered. */
  kept = 0;
  /**
   * The number of records written when each flush of the current process began, and when that
   * process started.
   */
  flushed: number[] = [];
  errors: Error[] = [];
  /**
   * The durable end of the log after its last completed flush, which a server would have reported
   * to its peers.
   */
  #reportedEnd = 0;

  constructor(random: RandomSource, options: LogOptions) {
    this.random = random;
    this.#options = options;
    this.#stepped = new SteppedDisk();
    this.log = Log.open(this.disk, IDENTITY, options);
  }

  get disk(): SimDisk {
    return this.#stepped.disk;
  }

  get waiting(): number {
    return this.#stepped.waiting;
  }

  /** Completes the oldest pending disk operation. Returns false if there is none. */
  complete(): boolean {
    return this.#stepped.complete();
  }

  /** Drops the pending disk operations, as when the process dies. */
  forget(): void {
    this.#stepped.forget();
  }

  drain(): void {
    this.#stepped.drain();
  }

  flush(): void {
    const count = this.written.length;
    this.flushed.push(count);
    this.log.flush((error) => {
      if (error !== null) {
        this.errors.push(error);
        return;
      }
      this.durable = count;
      this.#reportedEnd = this.log.durableEnd;
    });
  }

  write(written: WrittenRecord): void {
    this.written.push(written);
    this.model.apply(written);
    writeTo(this.log, written);
  }

  /** Writes a random record that Raft could write next. */
  writeAnything(): void {
    this.#writeAnything(true);
  }

  /** Writes a random record that Raft could write next, but no compaction or reset. */
  writeAnythingToKeep(): void {
    this.#writeAnything(false);
  }

  #writeAnything(forgets: boolean): void {
    const { random } = this;
    const unit = 1 + (random() % 3);
    const { start, entries, hard } = this.model.unit(unit);
    const first = (start?.index ?? 0) + 1;
    const last = first + entries.length - 1;
    const termAt = (index: number) =>
      index < first ? (start?.term ?? 0) : entries[index - first]!.term;
    const dice = random() % 16;
    if (dice < 4) {
      const term = Math.max(hard.term, termAt(last)) + (random() % 2);
      const vote = term > hard.term || hard.vote === 0 ? random() % 4 : hard.vote;
      const commit = hard.commit + (random() % (last - hard.commit + 1));
      this.write({ unit, hard: { term, vote, commit } });
      return;
    }
    const membership = votersOnly([1, 2, 3 + (random() % 3)]);
    if (forgets && dice < 6 && hard.commit >= first) {
      const index = first + (random() % (hard.commit - first + 1));
      this.write({ unit, compact: { index, term: termAt(index), membership } });
      return;
    }
    if (dice === 7 && random() % 4 === 0) {
      const index = random() % 3 === 0 ? 0 : hard.commit + 1 + (random() % 9);
      this.write({ unit, installing: { index, term: index === 0 ? 0 : termAt(last) } });
      return;
    }
    if (forgets && dice === 6 && random() % 4 === 0) {
      const index = hard.commit + 1 + (random() % 9);
      this.write({ unit, reset: { index, term: termAt(last) + (random() % 2), membership } });
      return;
    }
    const uncommitted = last - hard.commit;
    const back = random() % 5 === 0 ? random() % (uncommitted + 1) : 0;
    const index = last + 1 - back;
    const before = index === 1 ? 1 : termAt(index - 1);
    const term = before + (random() % 4 === 0 ? 1 : 0);
    const kind = random() % 3;
    if (kind === EntryKind.membership) {
      this.write({ unit, entry: { term, index, kind, payload: encodeMembership(membership) } });
      return;
    }
    const payload = new Uint8Array(random() % 7 === 0 ? random() % 700 : random() % 40);
    for (let i = 0; i < payload.length; i++) payload[i] = random();
    this.write({ unit, entry: { term, index, kind, payload } });
  }

  /**
   * Ends the process, by a power cut ('crash') or alone ('kill'), and reopens the log. Throws
   * unless the log contains a prefix of the written records that includes all durable ones. The
   * lost records are dropped from the model.
   */
  restart(how: 'crash' | 'kill'): void {
    this.#stepped.forget();
    if (how === 'crash') this.disk.crash(this.random);
    else this.disk.kill(this.random);
    this.reopen();
  }

  /**
   * Whether a corrupt log has recovered to a legal state: for each unit a prefix of some earlier
   * content, with the durable term and vote.
   */
  isLegalAfterDamage(log: Log): boolean {
    const made = [...this.written.keys(), this.written.length].map((count) =>
      modelOf(this.written.slice(0, count)),
    );
    const noHard = { term: 0, vote: 0, commit: 0 };
    return log.units().every((id) => {
      const found = contentOf(log, id);
      const { term, vote, commit } = found.hard;
      const left = text(id, { ...found, hard: noHard });
      const existed = made.some((model) => {
        const { start, entries, installing } = model.unit(id);
        const kept = entries.slice(0, found.entries.length);
        return text(id, { start, entries: kept, hard: noHard, installing }) === left;
      });
      const promised = made.slice(this.durable).some((model) => {
        const { hard } = model.unit(id);
        return hard.term === term && hard.vote === vote;
      });
      const covered = commit <= (found.start?.index ?? 0) + found.entries.length;
      return (
        existed && promised && covered && this.#isBounded(log, id, made[this.durable]!.unit(id))
      );
    });
  }

  /**
   * Whether a unit of a corrupt log accounts for all its durable entries. It either still has them,
   * or is recovering and does not underestimate how far its log went.
   */
  #isBounded(log: Log, id: number, { start, entries }: UnitModel): boolean {
    const unit = log.unit(id);
    const { term, index } = entries.at(-1) ?? start ?? { term: 0, index: 0 };
    if (unit.recovering)
      return unit.held === null || isUpToDate(unit.held.term, unit.held.index, term, index);
    const lost = entries.some((entry) => {
      if (entry.index > unit.lastIndex()) return true;
      return entry.index >= unit.firstIndex() && unit.term(entry.index) !== entry.term;
    });
    return !lost && unit.lastIndex() >= index;
  }

  reopen(): void {
    this.log = Log.open(this.disk, IDENTITY, this.#options);
    expect(this.log.corruption).toBeNull();
    // Peers would take a log whose durable end went back for a restored, older disk.
    expect(this.log.durableEnd).toBeGreaterThanOrEqual(this.#reportedEnd);
    const found = dump(this.log);
    const flushed = this.flushed;
    for (let count = this.durable; count <= this.written.length; count++) {
      // Terms and votes are also stored in the votes file, which may be ahead of the log.
      for (const votes of [count, ...flushed]) {
        const records = prefixOf(this.written, count, votes);
        const model = modelOf(records);
        if (model.dump() !== found) continue;
        this.written = records;
        this.model = model;
        this.kept = count;
        this.flushed = [this.written.length];
        return;
      }
    }
    const range = `${this.durable}..${this.written.length}`;
    throw new Error(
      `not what any of the first ${range} records make:\n${found}\nall make:\n${this.model.dump()}`,
    );
  }
}

/**
 * Returns the first `count` records, plus the newer terms and votes that the votes file would add
 * if it reflected the first `votes` records.
 */
export function prefixOf(
  written: readonly WrittenRecord[],
  count: number,
  votes: number,
): WrittenRecord[] {
  const records = written.slice(0, count);
  return votes <= count ? records : [...records, ...raisedVotes(records, written.slice(0, votes))];
}

export function modelOf(written: readonly WrittenRecord[]): LogModel {
  const model = new LogModel();
  for (const record of written) model.apply(record);
  return model;
}

/**
 * Returns a hard state record for each unit whose term or vote in `later` is ahead of that in
 * `records`.
 */
function raisedVotes(
  records: readonly WrittenRecord[],
  later: readonly WrittenRecord[],
): WrittenRecord[] {
  const [log, votes] = [modelOf(records), modelOf(later)];
  const raised: WrittenRecord[] = [];
  for (const [unit, { hard }] of votes.units) {
    const { term, vote, commit } = log.unit(unit).hard;
    if (hard.term > term || (hard.term === term && vote === 0 && hard.vote !== 0))
      raised.push({ unit, hard: { term: hard.term, vote: hard.vote, commit } });
  }
  return raised;
}

export function seededRandom(seed: number): RandomSource {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x9e3779b9) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 16), 0x21f0aaad);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
    return (mixed ^ (mixed >>> 15)) >>> 0;
  };
}
