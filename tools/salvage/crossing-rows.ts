import Sqlite, { type Statement } from 'better-sqlite3';
import { isLinked } from '../../ledger/crossings/members.ts';
import { EVENTS_PER_REQUEST_MAX, TransferWord } from '../../ledger/layout.ts';
import { resolves } from '../../ledger/row-kind.ts';
import { sameId } from '../../server/core/books/row.ts';
import { asWords, joinWords, u64At } from '../../server/core/words.ts';
import type { Pause } from './old-cluster.ts';

const TIMES_PER_PAUSE = 4_096;

/** What one unit has of a transfer. */
export interface Part {
  readonly unit: number;
  /** A row, or the record of a crossing that is open here or that this unit was asked to decide. */
  readonly words: Uint32Array;
  /** The amount that was asked for, if this unit knows of another one than the record's. */
  readonly requested: Uint32Array | null;
  /** The row timestamp, or the sequence of the crossing. */
  readonly at: bigint;
  /** The crossing goes to this unit, or comes from it if it is negative. It is 0 for a row. */
  readonly channel: number;
  /** The transfer may be a member of a chain over units. It is one if all its parts say so. */
  readonly isChained: boolean;
}

export interface Assembled {
  /** Each member has its parts. */
  readonly members: readonly (readonly Part[])[];
  readonly isWhole: boolean;
}

type Stored = Record<'unit' | 'at' | 'channel' | 'isChained' | 'rowid', bigint> & {
  readonly words: Buffer;
  readonly requested: Buffer | null;
  readonly chain: bigint | null;
};
type Found = Part & Pick<Stored, 'rowid' | 'chain'>;

/** One chain, or several that the rows don't tell apart. */
interface Group {
  readonly members: Found[][];
  isWhole: boolean;
}

/** Members that are known to follow each other, while they are collected. */
interface Draft {
  group: Group;
  /** In each unit, and on each channel, the members lie this far from their timestamps. */
  readonly offsets: Map<string, bigint>;
  /** The last member so far is linked. */
  isOpen: boolean;
}

/**
 * Brings together what several units have of one transfer or chain. The rows may be those of hours,
 * so they lie in a temporary file, which SQLite removes however the process ends.
 *
 * No row names its chain. But the members have consecutive timestamps from the chain's first unit,
 * consecutive sequences on each channel, and consecutive events in each unit. That tells chains apart
 * to which two units have given the same timestamps. Where it does not, they are merged into one.
 */
export class CrossingRows {
  readonly #database = new Sqlite('');
  readonly #insert: Statement;
  readonly #atTime: Statement;
  readonly #ofChain: Statement;
  readonly #mark: Statement;
  #chains = 0;

  constructor() {
    // A chain that is not whole has a negative number.
    this.#database.exec(`
      PRAGMA journal_mode = OFF;
      CREATE TABLE part (time, unit, words, requested, at, channel, isChained, chain);
      CREATE INDEX by_time ON part (time);
      CREATE INDEX by_chain ON part (chain, time) WHERE chain IS NOT NULL;
      BEGIN`);
    const prepare = (sql: string): Statement => this.#database.prepare(sql).safeIntegers();
    this.#insert = prepare('INSERT INTO part VALUES (?, ?, ?, ?, ?, ?, ?, NULL)');
    this.#atTime = prepare('SELECT rowid, * FROM part WHERE time = ?');
    this.#ofChain = prepare('SELECT rowid, * FROM part WHERE chain = ? ORDER BY time');
    this.#mark = prepare('UPDATE part SET chain = ? WHERE rowid = ?');
  }

  add({ unit, words, requested, at, channel, isChained }: Part): void {
    const [row, amount] = [joinWords([words]), requested && joinWords([requested])];
    const flag = isChained ? 1n : 0n;
    this.#insert.run(timeOf(words), BigInt(unit), row, amount, at, BigInt(channel), flag);
  }

  /** Call this once, after all parts are added. `completeBefore` is that of `OldCluster`. */
  async link(completeBefore: bigint, pause: Pause): Promise<void> {
    const sql = `SELECT DISTINCT time FROM part WHERE time > ? AND isChained ORDER BY time LIMIT ${TIMES_PER_PAUSE}`;
    const timesAfter = this.#database.prepare(sql).safeIntegers().pluck();
    let waiting: Draft[] = [];
    let [last, doubtfulThrough] = [-1n, -1n];
    for (let times = timesAfter.all(last); times.length > 0; times = timesAfter.all(last)) {
      await pause(`joining chains over units: ${this.#chains} so far`);
      for (const time of times as bigint[]) {
        const all = membersOf(this.#atTime.all(time));
        const left = all.filter((parts) => parts.every(({ isChained }) => isChained));
        const follows = time === last + 1n;
        const extended = follows ? extend(waiting, left) : [];
        const stuck = waiting.filter((draft) => !extended.includes(draft));
        const unsure = stuck.filter(
          (draft) => follows && left.some((one) => mayFollow(draft, one)),
        );
        for (const { group } of stuck.filter((draft) => !unsure.includes(draft))) {
          group.isWhole = false;
          // What follows a gap would look like a chain of its own.
          doubtfulThrough = last + BigInt(EVENTS_PER_REQUEST_MAX);
        }
        const begun = left.map((parts) => {
          // A crossing has all members of its chain.
          const isWhole = !parts.every(isRow) || (time > doubtfulThrough && time <= completeBefore);
          const group = { members: [], isWhole };
          return append({ group, offsets: new Map(), isOpen: false }, parts);
        });
        const drafts = [...stuck, ...extended, ...begun];
        const sequels = begun.filter((_, i) => unsure.some((draft) => mayFollow(draft, left[i]!)));
        if (unsure.length > 0) merge(unsure, sequels, drafts);
        waiting = [...extended, ...begun].filter(({ isOpen }) => isOpen);
        for (const group of groupsOf(drafts).difference(groupsOf(waiting))) this.#store(group);
        last = time;
      }
    }
    for (const group of groupsOf(waiting)) this.#store({ ...group, isWhole: false });
  }

  /** Gives the chain, or the single transfer, of a row that was added. */
  chainOf(row: Uint32Array): Assembled {
    const parts = membersOf(this.#atTime.all(timeOf(row))).find(([one]) =>
      isSame(one!.words, row),
    )!;
    const { chain } = parts[0]!;
    if (chain === null) return { members: [parts], isWhole: true };
    return { members: membersOf(this.#ofChain.all(chain)), isWhole: chain > 0n };
  }

  close(): void {
    this.#database.close();
  }

  #store({ members, isWhole }: Group): void {
    this.#chains += 1;
    const chain = BigInt(isWhole ? this.#chains : -this.#chains);
    for (const { rowid } of members.flat()) this.#mark.run(chain, rowid);
  }
}

/** Moves the next member of each draft out of `left`, and gives the drafts that have found theirs. */
function extend(drafts: readonly Draft[], left: Found[][]): Draft[] {
  const take = (draft: Draft, parts: Found[]): Draft =>
    append(draft, left.splice(left.indexOf(parts), 1)[0]!);
  const extended = drafts.flatMap((draft) => {
    const next = left.find((parts) => agreements(draft, parts).includes(true));
    return next === undefined ? [] : [take(draft, next)];
  });
  // The next member may lie in units that the chain has not touched so far.
  const rest = drafts.filter((draft) => !extended.includes(draft));
  const choices = rest.map((draft) => {
    const apart = left.filter((parts) => mayFollow(draft, parts));
    // Only a post or a void crosses as a chain of one, so other unlinked members end some chain.
    const ends = apart.filter(([one]) => !isLinked(one!.words, 0) && !resolves(one!.words));
    return rest.length === 1 && ends.length > 0 ? ends : apart;
  });
  for (const [i, draft] of rest.entries()) {
    const [next, other] = choices[i]!;
    if (next === undefined || other !== undefined) continue;
    if (choices.filter((all) => all.includes(next)).length === 1) extended.push(take(draft, next));
  }
  return extended;
}

function agreements({ offsets }: Draft, parts: readonly Part[]): boolean[] {
  return parts
    .filter((part) => offsets.has(laneOf(part)))
    .map((part) => offsets.get(laneOf(part)) === offsetOf(part));
}

/** Nothing shows whether this member is the draft's next one. */
function mayFollow(draft: Draft, parts: readonly Part[]): boolean {
  return parts.every(isRow) && agreements(draft, parts).length === 0;
}

/** Each of `unsure` goes on in one of `sequels`, so one group of them all splits no chain. */
function merge(unsure: readonly Draft[], sequels: readonly Draft[], all: readonly Draft[]): void {
  const groups = groupsOf([...unsure, ...sequels]);
  const merged = {
    members: [...groups].flatMap(({ members }) => members),
    isWhole: sequels.length >= unsure.length && groups.values().every(({ isWhole }) => isWhole),
  };
  for (const draft of all) if (groups.has(draft.group)) draft.group = merged;
}

function groupsOf(drafts: readonly Draft[]): Set<Group> {
  return new Set(drafts.map(({ group }) => group));
}

/** Orders the members of merged chains as each unit has booked them, where the units agree. */
export function inOrderOfRows(members: Assembled['members']): Assembled['members'] {
  const rows = members.flat().filter(isRow);
  rows.sort((a, b) => Number(b.at - a.at));
  const stacks = Map.groupBy(rows, ({ unit }) => unit);
  const isNext = (part: Part): boolean => !isRow(part) || stacks.get(part.unit)!.at(-1) === part;
  const left = [...members];
  return members.map(() => {
    const at = left.findIndex((parts) => parts.every(isNext));
    const [next] = left.splice(Math.max(at, 0), 1);
    for (const row of next!.filter(isRow)) {
      const stack = stacks.get(row.unit)!;
      stack.splice(stack.lastIndexOf(row), 1);
    }
    return next!;
  });
}

function append(draft: Draft, parts: Found[]): Draft {
  draft.group.members.push(parts);
  draft.isOpen = isLinked(parts[0]!.words, 0);
  for (const part of parts) draft.offsets.set(laneOf(part), offsetOf(part));
  return draft;
}

function laneOf({ unit, channel }: Part): string {
  return `${unit} ${channel}`;
}

function offsetOf({ at, words }: Part): bigint {
  return at - timeOf(words);
}

/** Groups stored parts by their transfer. They must ascend by time. */
function membersOf(stored: readonly unknown[]): Found[][] {
  const members: Found[][] = [];
  let firstOfTime = 0;
  for (const one of stored as Stored[]) {
    const part: Found = {
      ...one,
      unit: Number(one.unit),
      words: asWords(one.words),
      requested: one.requested && asWords(one.requested),
      channel: Number(one.channel),
      isChained: one.isChained === 1n,
    };
    const before = members.at(-1)?.[0]?.words;
    if (before !== undefined && timeOf(before) !== timeOf(part.words)) firstOfTime = members.length;
    const known = members.slice(firstOfTime).find(([other]) => isSame(other!.words, part.words));
    if (known === undefined) members.push([part]);
    else known.push(part);
  }
  return members;
}

/** Two transfers may share an id, but not their debit account too. */
function isSame(a: Uint32Array, b: Uint32Array): boolean {
  const { id, debitAccountId } = TransferWord;
  return sameId(a, id, b, id) && sameId(a, debitAccountId, b, debitAccountId);
}

export function isRow({ channel }: Part): boolean {
  return channel === 0;
}

export function timeOf(record: Uint32Array): bigint {
  return u64At(record, TransferWord.timestamp);
}
