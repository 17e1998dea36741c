import Sqlite, { type Statement } from 'better-sqlite3';
import { isLinked } from '../../ledger/fields.ts';
import { EVENTS_PER_REQUEST_MAX, TransferWord } from '../../ledger/layout.ts';
import { resolves } from '../../ledger/row-kind.ts';
import { equal } from '../../ledger/u128.ts';
import { asWords, joinWords, u64At } from '../../server/core/words.ts';
import type { ProgressYield } from './old-cluster.ts';

const TIMES_PER_PAUSE = 4_096;

/**
 * One unit's record of a transfer, found on the lost cluster's disks. A cross-unit transfer has
 * several.
 */
export interface TransferPart {
  readonly unit: number;
  /**
   * The transfer in binary form. It comes from a booking in this shard (unit), from a cross-shard
   * transfer that this shard has in flight, or from another shard's request to commit one.
   */
  readonly words: Uint32Array;
  /**
   * The requested amount (4 words), if this unit knows one that may differ from the record's.
   * Otherwise null.
   */
  readonly requested: Uint32Array | null;
  /**
   * Position in this unit: the time of booking (ns) or, for a cross-unit transfer that is not
   * booked here, its sequence number among those between its two units.
   */
  readonly at: bigint;
  /**
   * Where this record comes from: 0 for a booked transfer, N for a cross-shard request that this
   * shard (unit) sent to shard N, and -N for one that it received from shard N.
   */
  readonly channel: number;
  /**
   * Whether, judging by this record, the transfer may belong to a group of linked transfers that
   * spans shards (units). It is treated as such only if this is true in all its records.
   */
  readonly isChained: boolean;
}

/** A chain of transfers, or a single one, reassembled from several units' records. */
export interface AssembledChain {
  /** For each transfer of the chain, its records from the various units. */
  readonly members: readonly (readonly TransferPart[])[];
  readonly isWhole: boolean;
}

type PartRow = Record<'unit' | 'at' | 'channel' | 'isChained' | 'rowid', bigint> & {
  readonly words: Buffer;
  readonly requested: Buffer | null;
  readonly chain: bigint | null;
};
type StoredPart = TransferPart & Pick<PartRow, 'rowid' | 'chain'>;

/** One chain of linked transfers, or several that the units' records can't distinguish. */
interface Group {
  readonly members: StoredPart[][];
  isWhole: boolean;
}

/** A chain being reassembled: transfers that are known to follow each other. */
interface Draft {
  group: Group;
  /**
   * Used to recognize the next of these linked transfers. Their timestamps are consecutive, and so
   * are their positions in each source of records (a shard's bookings, or its requests to or from
   * another shard). So position minus timestamp is constant, and this holds that value for each
   * source.
   */
  readonly offsets: Map<string, bigint>;
  /** Whether the last member so far has the flag `linked`, so that another must follow. */
  isOpen: boolean;
}

/**
 * Reassembles cross-unit transfers, and chains of linked ones, from the records on a lost cluster's
 * disks. There may be hours of them, so they are kept in a temporary SQLite file, which disappears
 * however the process ends.
 * No record identifies its chain. But a chain's members have consecutive timestamps from its first
 * unit, consecutive sequence numbers between each pair of units, and consecutive positions in each
 * unit. That separates chains to which two units gave the same timestamps. Where it does not, they
 * are merged into one.
 */
export class LostCrossings {
  readonly #database = new Sqlite('');
  readonly #insert: Statement;
  readonly #atTime: Statement;
  readonly #ofChain: Statement;
  readonly #setChain: Statement;
  #chains = 0;

  constructor() {
    // An incomplete chain has a negative number.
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
    this.#setChain = prepare('UPDATE part SET chain = ? WHERE rowid = ?');
  }

  add({ unit, words, requested, at, channel, isChained }: TransferPart): void {
    const [row, amount] = [joinWords([words]), requested && joinWords([requested])];
    const flag = isChained ? 1n : 0n;
    this.#insert.run(timestampOf(words), BigInt(unit), row, amount, at, BigInt(channel), flag);
  }

  /**
   * Groups the added records into chains of linked transfers. Call it once, after the last `add`. A
   * chain that starts after `completeBefore` (ns) and is known only from booked transfers counts as
   * incomplete, because a member may be missing from the disks.
   */
  async link(completeBefore: bigint, pause: ProgressYield): Promise<void> {
    const sql = `SELECT DISTINCT time FROM part WHERE time > ? AND isChained ORDER BY time LIMIT ${TIMES_PER_PAUSE}`;
    const timesAfter = this.#database.prepare(sql).safeIntegers().pluck();
    let waiting: Draft[] = [];
    let [last, suspectThrough] = [-1n, -1n];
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
          // The members after a gap would look like a chain of their own.
          suspectThrough = last + BigInt(EVENTS_PER_REQUEST_MAX);
        }
        const begun = left.map((parts) => {
          // A cross-unit request, unlike a booked transfer, is always recorded with all members of
          // its chain.
          const isWhole = !parts.every(isRow) || (time > suspectThrough && time <= completeBefore);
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

  /**
   * Returns the chain of linked transfers, or the single transfer, to which a booked transfer
   * (`row`) belongs. The row must have been added.
   */
  chainOf(row: Uint32Array): AssembledChain {
    const parts = membersOf(this.#atTime.all(timestampOf(row))).find(([one]) =>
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
    for (const { rowid } of members.flat()) this.#setChain.run(chain, rowid);
  }
}

/**
 * Appends the next transfer to each partly reassembled group of linked transfers (draft), where it
 * can be identified. `left` holds the candidates, each as a list of its records, and those taken
 * are removed from it. Returns the drafts that were extended.
 */
function extend(drafts: readonly Draft[], left: StoredPart[][]): Draft[] {
  const take = (draft: Draft, parts: StoredPart[]): Draft =>
    append(draft, left.splice(left.indexOf(parts), 1)[0]!);
  const extended = drafts.flatMap((draft) => {
    const next = left.find((parts) => agreements(draft, parts).includes(true));
    return next === undefined ? [] : [take(draft, next)];
  });
  // The next member may be in units that the chain has not touched so far.
  const rest = drafts.filter((draft) => !extended.includes(draft));
  const choices = rest.map((draft) => {
    const apart = left.filter((parts) => mayFollow(draft, parts));
    // Only a post or a void is sent between units as a chain of one, so any other unlinked member
    // ends some chain.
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

function agreements({ offsets }: Draft, parts: readonly TransferPart[]): boolean[] {
  return parts
    .filter((part) => offsets.has(sourceOf(part)))
    .map((part) => offsets.get(sourceOf(part)) === offsetOf(part));
}

/**
 * Whether a transfer could be the next member of a partly reassembled chain of linked transfers,
 * with no evidence either way: it is known only from bookings, in units that the chain has not
 * touched.
 */
function mayFollow(draft: Draft, parts: readonly TransferPart[]): boolean {
  return parts.every(isRow) && agreements(draft, parts).length === 0;
}

/**
 * Handles partly reassembled linked transfers (`unsure`) that each continue in one of `sequels`,
 * without evidence of which. Puts them all into one group, which is rebooked atomically, so that no
 * linked transfers are separated. Updates the affected drafts in `all`.
 */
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

/**
 * Sorts the transfers of merged chains into the order in which the units booked them, as far as the
 * units agree.
 */
export function inOrderOfRows(members: AssembledChain['members']): AssembledChain['members'] {
  const rows = members.flat().filter(isRow);
  rows.sort((a, b) => Number(b.at - a.at));
  const stacks = Map.groupBy(rows, ({ unit }) => unit);
  const isNext = (part: TransferPart): boolean =>
    !isRow(part) || stacks.get(part.unit)!.at(-1) === part;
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

function append(draft: Draft, parts: StoredPart[]): Draft {
  draft.group.members.push(parts);
  draft.isOpen = isLinked(parts[0]!.words, 0);
  for (const part of parts) draft.offsets.set(sourceOf(part), offsetOf(part));
  return draft;
}

function sourceOf({ unit, channel }: TransferPart): string {
  return `${unit} ${channel}`;
}

function offsetOf({ at, words }: TransferPart): bigint {
  return at - timestampOf(words);
}

/** Groups stored records by their transfer. They must be sorted by timestamp. */
function membersOf(stored: readonly unknown[]): StoredPart[][] {
  const members: StoredPart[][] = [];
  let firstOfTime = 0;
  for (const one of stored as PartRow[]) {
    const part: StoredPart = {
      ...one,
      unit: Number(one.unit),
      words: asWords(one.words),
      requested: one.requested && asWords(one.requested),
      channel: Number(one.channel),
      isChained: one.isChained === 1n,
    };
    const before = members.at(-1)?.[0]?.words;
    if (before !== undefined && timestampOf(before) !== timestampOf(part.words))
      firstOfTime = members.length;
    const existing = members.slice(firstOfTime).find(([other]) => isSame(other!.words, part.words));
    if (existing === undefined) members.push([part]);
    else existing.push(part);
  }
  return members;
}

/**
 * Whether two records are of the same transfer. Two transfers may share an id, but not also their
 * debit account.
 */
function isSame(a: Uint32Array, b: Uint32Array): boolean {
  const { id, debitAccountId } = TransferWord;
  return equal(a, id, b, id) && equal(a, debitAccountId, b, debitAccountId);
}

export function isRow({ channel }: TransferPart): boolean {
  return channel === 0;
}

export function timestampOf(record: Uint32Array): bigint {
  return u64At(record, TransferWord.timestamp);
}
