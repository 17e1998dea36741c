import { eraseNotesSubBatch } from '../../../ledger/entry-builder.ts';
import { TransferWord } from '../../../ledger/layout.ts';
import {
  ERASURE_REASON_WORD,
  ERASURE_WORDS,
  ErasureReason,
  isErased,
  isNoted,
  NoteWord,
} from '../../../ledger/note.ts';
import { hasOwnId } from '../../../ledger/row-kind.ts';
import { equal } from '../../../ledger/u128.ts';
import { NOTE_KEY_WORDS } from '../books/notes.ts';
import { EvenkeelError } from '../error.ts';
import { ReplyOutcome } from '../peers/messages.ts';
import { isArchived } from '../reads/notes.ts';
import { rowTimestampOf } from '../reads/row.ts';
import { concat, u64At } from '../words.ts';
import {
  type ErasureDone,
  type ErasureRequest,
  type ErasureResult,
  ErasureStatus,
  type RequestHandle,
} from './api.ts';
import type { GatewayContext } from './context.ts';
import { findSides } from './lookups.ts';
import { findNotes, findOldNotes, type StoredNote } from './note-lookup.ts';
import { WaitingRead } from './waiting-read.ts';

/**
 * The log command that is sent, when a transfer's remittance information is erased, to the units
 * that don't store it. It only makes them purge their Raft logs, where a failed attempt at the
 * transfer may have left the text.
 */
const ELSEWHERE = new Uint32Array(ERASURE_WORDS).with(ERASURE_REASON_WORD, ErasureReason.elsewhere);

/**
 * A transfer's stored remittance information (note) that is to be erased, with the transfer's
 * ledger.
 */
interface Target extends StoredNote {
  readonly ledger: number;
}

/** What the units store for one transfer id whose remittance information (note) is to be erased. */
interface Subject {
  readonly id: Uint32Array;
  /** The stored transfers with this id, limited to the ledgers that the caller may erase in. */
  readonly rows: readonly Uint32Array[];
  /**
   * If a unit reports the id as archived, the time up to which transfers are archived and deleted.
   * Otherwise 0.
   */
  readonly horizon: bigint;
  notes: readonly Target[];
}

/**
 * Erases transfers' remittance information (notes): looks the transfers up in all units, finds
 * their notes, and proposes the erasure to the units that store them. A unit may still store the
 * note of an archived transfer, although reads don't show it, so those are searched for too.
 *
 * A note that is already erased or archived is erased again, because a retry of its transfer may
 * have put the text into the Raft log since, and each erasure makes the replicas purge their logs.
 * All other units purge theirs too, because an earlier attempt at the transfer may have reached any
 * of them.
 */
export class NoteErasure implements RequestHandle {
  readonly #context: GatewayContext;
  readonly #request: ErasureRequest;
  readonly #done: ErasureDone;
  readonly #sent: RequestHandle[] = [];

  constructor(context: GatewayContext, request: ErasureRequest, done: ErasureDone) {
    const { ids, isAllowed } = request;
    this.#context = context;
    this.#request = request;
    this.#done = done;
    const waiting = new WaitingRead(
      context,
      () => "all units to look for the transfers (see 'evenkeel status')",
      (error) => done(error, []),
    );
    this.#sent.push(waiting);
    const sent = findSides(context, ids, ids.length / 4, (sides, archived) => {
      waiting.cancel();
      const isMeant = (row: Uint32Array) => hasOwnId(row) && isAllowed(row[TransferWord.ledger]!);
      this.#find(
        sides.map((own, i) => ({
          id: ids.subarray(i * 4, i * 4 + 4),
          rows: own.map(({ row }) => row).filter(isMeant),
          horizon: latest(archived[i]!.map(({ row }) => rowTimestampOf(row))),
          notes: [],
        })),
      );
    });
    waiting.keep(sent);
  }

  cancel(): void {
    for (const sent of this.#sent) sent.cancel();
  }

  #find(subjects: readonly Subject[]): void {
    const noted = subjects.map(({ rows }) => rows.filter((row) => isNoted(row, 0)));
    const found = (error: EvenkeelError | null, notes: readonly StoredNote[]) => {
      if (error !== null) return this.#done(error, []);
      let next = 0;
      for (const [i, rows] of noted.entries()) {
        subjects[i]!.notes = rows.map((row) => ({
          ...notes[next++]!,
          ledger: row[TransferWord.ledger]!,
        }));
      }
      const old = subjects.filter((one) => statusOf(one) === ErasureStatus.archived);
      if (old.length === 0) this.#finish(subjects);
      else this.#findOld(old, () => this.#finish(subjects));
    };
    if (noted.flat().length === 0) found(null, []);
    else this.#sent.push(findNotes(this.#context, noted.flat(), found));
  }

  #findOld(old: readonly Subject[], then: () => void): void {
    const times = old.flatMap(({ horizon, rows }) => [
      horizon,
      ...rows.map((row) => u64At(row, TransferWord.timestamp)),
    ]);
    const found = (error: EvenkeelError | null, heads: readonly StoredNote[]) => {
      if (error !== null) return this.#done(error, []);
      const all = heads.map((head) => ({ ...head, ledger: head.note[NoteWord.ledger]! }));
      for (const one of old) {
        const own = all.filter(
          ({ note, ledger }) =>
            equal(note, NoteWord.id, one.id, 0) && this.#request.isAllowed(ledger),
        );
        if (own.length > 0)
          one.notes = [...one.notes.filter(({ note }) => !isArchived(note)), ...own];
      }
      then();
    };
    const ids = concat(old.map(({ id }) => id));
    this.#sent.push(findOldNotes(this.#context, ids, latest(times), found));
  }

  #finish(subjects: readonly Subject[]): void {
    const results = subjects.map((one): ErasureResult => {
      return {
        status: statusOf(one),
        ledgers: [...new Set(one.notes.map(({ ledger }) => ledger))],
      };
    });
    const hadNote = ({ status }: ErasureResult) =>
      status !== ErasureStatus.noNote && status !== ErasureStatus.notFound;
    if (this.#request.isDryRun || !results.some(hadNote)) this.#done(null, results);
    else this.#erase(subjects, results);
  }

  #erase(subjects: readonly Subject[], results: readonly ErasureResult[]): void {
    const targets = subjects.flatMap(({ notes }) => notes);
    const byUnit = Map.groupBy(targets, ({ unit }) => unit);
    const units = this.#context.units();
    let unanswered = units.length;
    for (const unit of units) {
      // Deduplicate: both rows of a cross-unit transfer lead to the same note, and an id may be
      // given twice.
      const items = new Map<string, Uint32Array>();
      for (const { note, ledger } of byUnit.get(unit) ?? []) {
        const item = new Uint32Array(ERASURE_WORDS);
        item.set(note.subarray(0, NOTE_KEY_WORDS));
        item[NoteWord.ledger] = ledger;
        items.set(item.join(), item);
      }
      const subBatch = eraseNotesSubBatch(items.size > 0 ? concat([...items.values()]) : ELSEWHERE);
      const sent = this.#context.router.proposeOrFail(unit, subBatch, (outcome) => {
        unanswered -= 1;
        if (outcome === ReplyOutcome.diskFull) {
          this.cancel();
          const text = `disk_full: the disk of the server that leads unit ${unit} is full; repeat the erasure once it has free space`;
          this.#done(new EvenkeelError('disk_full', text), []);
        } else if (unanswered === 0) this.#done(null, results);
      });
      this.#sent.push(sent);
    }
  }
}

function statusOf({ rows, horizon, notes }: Subject): ErasureResult['status'] {
  if (notes.some(({ note }) => isArchived(note))) return ErasureStatus.archived;
  if (notes.some(({ note }) => !isErased(note, 0))) return ErasureStatus.erased;
  if (notes.length > 0) return ErasureStatus.alreadyErased;
  if (rows.length > 0) return ErasureStatus.noNote;
  return horizon > 0n ? ErasureStatus.archived : ErasureStatus.notFound;
}

function latest(times: readonly bigint[]): bigint {
  return times.reduce((a, b) => (a > b ? a : b), 0n);
}
