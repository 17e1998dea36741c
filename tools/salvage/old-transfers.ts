import { crossingKindOf, openFlagsOf } from '../../ledger/crossing-kind.ts';
import { sequenceOf } from '../../ledger/crossings/members.ts';
import { isLinked } from '../../ledger/fields.ts';
import {
  CrossingKind,
  EVENTS_PER_REQUEST_MAX,
  OpenFlag,
  OpenRowWord,
  PendingState,
  RECORD_WORDS,
  RowKind,
  TransferFlag,
  TransferRowWord,
} from '../../ledger/layout.ts';
import { getWords, unpackTransfer } from '../../ledger/model/unpack.ts';
import { isNoted } from '../../ledger/note.ts';
import {
  isBalancing,
  isChained,
  isImported,
  isTransfer,
  resolves,
  rowKindOf,
  startsAtCredit,
} from '../../ledger/row-kind.ts';
import { slotOf } from '../../ledger/slot.ts';
import { creditHome, debitHome } from '../../ledger/spread.ts';
import { requestedAmounts } from '../../server/core/feed/requested.ts';
import { rowTimestampOf } from '../../server/core/reads/row.ts';
import { TIMESTAMP_MAX } from '../../server/core/reads/source.ts';
import { TimeRows } from '../../server/core/reads/time-rows.ts';
import { u64At } from '../../server/core/words.ts';
import { isBlock } from './blocks.ts';
import type { ChainMember, LostChain, LostTransfer } from './chain.ts';
import {
  type AssembledChain,
  inOrderOfRows,
  isRow,
  LostCrossings,
  type TransferPart,
  timestampOf,
} from './crossing-rows.ts';
import { loggedChains, recordsOf } from './logged-chains.ts';
import type { OldCluster, OldUnit, ProgressYield } from './old-cluster.ts';
import type { OldNotes } from './old-notes.ts';

const ROWS_AT_ONCE = 1_024;
/**
 * How many plain transfers take as many bytes of a request as one transfer with the longest
 * remittance information (note).
 */
const NOTED_SIZE = 11;

/** The next chain of linked transfers in one unit's queue of lost transfers to be rebooked. */
interface QueueHead extends AssembledChain {
  /** Time (ns) at which this unit booked the transfer at the front of its queue. */
  readonly at: bigint;
  readonly rows: readonly TransferPart[];
  /** The shard (unit) that started these linked transfers, and assigned their timestamps. */
  readonly first: number;
  /**
   * The shard (unit) that made the commit decision for these linked transfers. Equals `first` if no
   * other shard has booked any of them.
   */
  readonly last: number;
  /**
   * Ordering constraint: for each unit, a time of booking (ns). All of that unit's earlier
   * transfers must be rebooked ahead of this chain.
   */
  readonly after: ReadonlyMap<number, bigint>;
}

/**
 * Yields the transfers that a failover may have lost, from the old cluster's disks, in groups of
 * linked transfers (chains). They come in an order in which rebooking gives the same results.
 * Throws if a stored transfer is corrupt.
 *
 * Each shard (unit) has its own clock, so this merges the shards' orders of booking instead of
 * sorting by timestamp. One case is special. If shard A starts a transfer and shard B commits it, A
 * books it last, but nothing that A booked meanwhile depends on the outcome. So it may be yielded
 * as soon as all that A booked before starting it has been.
 */
export async function* oldTransfers(
  old: OldCluster,
  notes: OldNotes,
  pause: ProgressYield,
): AsyncGenerator<LostChain<LostTransfer>> {
  const crossings = new LostCrossings();
  try {
    for (const unit of old.units) await addCrossings(crossings, unit, pause);
    await crossings.link(old.completeBefore, pause);
    const queues = new Map(old.units.map((unit) => [unit.unit, new RowQueue(unit, crossings)]));
    for (let head = nextOf(queues); head !== null; head = nextOf(queues)) {
      for (const [unit, rows] of Map.groupBy(head.rows, (row) => row.unit)) {
        queues.get(unit)!.remove(rows);
      }
      yield chainOf(head, queues, notes);
    }
  } finally {
    crossings.close();
  }
}

function nextOf(queues: ReadonlyMap<number, RowQueue>): QueueHead | null {
  const hasPassed = ({ after }: QueueHead, unit: number): boolean =>
    (queues.get(unit)?.head?.at ?? TIMESTAMP_MAX) >= after.get(unit)!;
  const heads = [...queues.values()].flatMap(({ head }) => head ?? []);
  heads.sort((a, b) => Number(a.at - b.at));
  return (
    heads.find((head) => head.after.keys().every((unit) => hasPassed(head, unit))) ??
    // Nothing records when a chain reached a unit in the middle of its route, so two chains may
    // wait for each other.
    heads.find((head) => hasPassed(head, head.first) && hasPassed(head, head.last)) ??
    heads[0] ??
    null
  );
}

/** One unit's lost transfers that have not been yielded yet, in order of booking. */
class RowQueue {
  readonly unit: OldUnit;
  head: QueueHead | null = null;
  readonly #crossings: LostCrossings;
  readonly #rows: Iterator<TransferPart, undefined>;
  /**
   * Booking times of transfers further back in this queue that were already yielded, as members of
   * a cross-shard group of linked transfers that came up earlier. They are skipped when they reach
   * the front.
   */
  readonly #yielded = new Set<bigint>();

  constructor(unit: OldUnit, crossings: LostCrossings) {
    this.unit = unit;
    this.#crossings = crossings;
    this.#rows = rowsOf(unit);
    this.#advance();
  }

  remove(rows: readonly TransferPart[]): void {
    if (isLocal(rows[0]!.words)) {
      this.#advance();
      return;
    }
    for (const { at } of rows) this.#yielded.add(at);
    if (this.#yielded.delete(this.head!.at)) this.#advance();
  }

  #advance(): void {
    let row = this.#rows.next().value;
    while (row !== undefined && this.#yielded.delete(row.at)) row = this.#rows.next().value;
    if (row === undefined) this.head = null;
    else if (isLocal(row.words)) this.head = this.#headOf(row.at, this.#localChain(row));
    else this.head = this.#headOf(row.at, this.#crossings.chainOf(row.words));
  }

  #localChain(first: TransferPart): AssembledChain {
    const members = [[first]];
    while (isLinked(members.at(-1)![0]!.words, 0)) members.push([this.#rows.next().value!]);
    return { members, isWhole: true };
  }

  #headOf(at: bigint, chain: AssembledChain): QueueHead {
    const { words } = chain.members[0]![0]!;
    const sideOf = chain.members.length === 1 && startsAtCredit(words) ? creditHome : debitHome;
    const first = this.unit.machine.ownerOf(slotOf(words, sideOf(words, 0)));
    const rows = chain.members.flat().filter(isRow);
    const after = new Map(
      rows.toSorted((a, b) => Number(b.at - a.at)).map((row) => [row.unit, row.at]),
    );
    const others = [...after.keys()].filter((unit) => unit !== first);
    after.set(first, timestampOf(words));
    return {
      ...chain,
      at,
      rows,
      first,
      last: others.length > 0 ? Math.max(...others) : first,
      after,
    };
  }
}

function* rowsOf(unit: OldUnit): Generator<TransferPart, undefined> {
  for (const page of pagesOf(unit)) yield* page;
}

function* pagesOf(unit: OldUnit): Generator<TransferPart[], undefined> {
  const range = { from: unit.fromRow, to: TIMESTAMP_MAX, reversed: false };
  const all = new TimeRows(unit, { kind: 'all' }, range);
  for (let page = all.next(ROWS_AT_ONCE); page.length > 0; page = all.next(ROWS_AT_ONCE)) {
    const rows = page.filter((row) => isTransfer(row));
    const amounts = requestedAmounts(unit, rows);
    yield rows.map((words) => {
      const at = rowTimestampOf(words);
      const requested = amounts.get(at) ?? null;
      return { unit: unit.unit, words, requested, at, channel: 0, isChained: isChained(words) };
    });
  }
}

/**
 * Adds to `crossings` all that one shard (unit) knows about cross-shard transfers: those that it
 * booked, other shards' requests in its Raft log, and those that it has in flight. The last two
 * kinds only fill gaps: linked transfers of which no shard has booked any are never rebooked.
 */
async function addCrossings(
  crossings: LostCrossings,
  unit: OldUnit,
  pause: ProgressYield,
): Promise<void> {
  let count = 0;
  for (const page of pagesOf(unit)) {
    for (const row of page) if (!isLocal(row.words)) crossings.add(row);
    count += page.length;
    await pause(`unit ${unit.unit}: ${count} rows read`);
  }
  for await (const { members, askedBy } of loggedChains(unit, pause)) {
    if (members.kind !== CrossingKind.chain) continue;
    for (const [i, words] of recordsOf(members).entries()) {
      const requested = isBalancing(words) ? members.requested.slice(i * 4, i * 4 + 4) : null;
      const at = BigInt(sequenceOf(members, i));
      crossings.add({ unit: unit.unit, words, requested, at, channel: -askedBy, isChained: true });
    }
  }
  unit.machine.progress.visitOpen((open, at) => {
    const kind = crossingKindOf(open, at);
    if (kind !== CrossingKind.chain && kind !== CrossingKind.earmarked) return;
    if ((openFlagsOf(open, at) & OpenFlag.confirming) !== 0) return;
    const [record, requested] = [at + OpenRowWord.record, at + OpenRowWord.requested];
    crossings.add({
      unit: unit.unit,
      words: open.slice(record, record + RECORD_WORDS),
      requested: isBalancing(open, record) ? open.slice(requested, requested + 4) : null,
      at: u64At(open, at + OpenRowWord.sequence),
      channel: open[at + OpenRowWord.farUnit]!,
      isChained: kind === CrossingKind.chain,
    });
  });
}

function chainOf(
  head: QueueHead,
  queues: ReadonlyMap<number, RowQueue>,
  notes: OldNotes,
): LostChain<LostTransfer> {
  const { members, rows, first, last, isWhole } = head;
  const isMerged = members.filter(([one]) => !isLinked(one!.words, 0)).length > 1;
  const showsCommit = ({ unit, at, isChained }: TransferPart): boolean =>
    // The first unit books its side only after the last one has committed.
    at <= queues.get(unit)!.unit.committedRow ||
    (!isMerged && isChained && unit === first && first !== last);
  const size = members.reduce((sum, [one]) => sum + (isNoted(one!.words, 0) ? NOTED_SIZE : 1), 0);
  const hasExpired =
    members.length === 1 &&
    rows.some(({ words }) => words[TransferRowWord.pendingState] === PendingState.expired);
  return {
    members: (isMerged ? inOrderOfRows(members) : members).map((parts) => withNote(parts, notes)),
    isCommitted: isMerged ? rows.every(showsCommit) : rows.some(showsCommit),
    isWhole: isWhole && (!isMerged || size <= EVENTS_PER_REQUEST_MAX),
    isMerged,
    hasExpired,
  };
}

/**
 * Placeholder for the reason of an account freeze (block) whose text was erased, because a freeze
 * can't be booked without a reason.
 */
const ERASED_REASON = 'The reason was erased.';

function withNote(parts: readonly TransferPart[], notes: OldNotes): ChainMember<LostTransfer> {
  const member = memberOf(parts);
  const { words } = parts[0]!;
  if (!isNoted(words, 0)) return member;
  const event = { ...member.event, flags: member.event.flags & ~TransferFlag.noted };
  const found = notes.of(words);
  if (found === null) return { ...member, event, lostNote: 'missing' };
  const { erased = false, ...note } = found;
  if (!erased) return { ...member, event: { ...event, note } };
  const left = isBlock(event) ? { ...note, text: ERASED_REASON } : note;
  return {
    ...member,
    event: { ...event, ...(Object.keys(left).length > 0 && { note: left }) },
    lostNote: 'erased',
  };
}

function memberOf(parts: readonly TransferPart[]): ChainMember<LostTransfer> {
  const row = parts.find(isRow);
  const { words } = row ?? parts[0]!;
  const { debit, credit, amount, timestamp, ...same } = unpackTransfer(words, 0);
  const requested = parts.find((part) => part.requested !== null)?.requested;
  const event = {
    ...same,
    debitAccountId: debit,
    creditAccountId: credit,
    amount: requested == null ? amount : getWords(requested, 0, 4),
    timestamp: isImported(words) ? timestamp : 0n,
  };
  const isKnown = row !== undefined || !(isBalancing(words) || resolves(words));
  return { event, timestamp, ...(isKnown && { amount }) };
}

/** Whether a row is a transfer that one unit has booked alone, outside any cross-unit chain. */
export function isLocal(row: Uint32Array): boolean {
  return rowKindOf(row) === RowKind.both && !isChained(row);
}
