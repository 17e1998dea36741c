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
import { NOTE_KEY_WORDS } from '../books/notes.ts';
import { sameId } from '../books/row.ts';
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

const ELSEWHERE = new Uint32Array(ERASURE_WORDS).with(ERASURE_REASON_WORD, ErasureReason.elsewhere);

/** A note with the ledger of its transfer. */
interface Target extends StoredNote {
  readonly ledger: number;
}

/** What the units have of one id. */
interface Subject {
  readonly id: Uint32Array;
  /** Only rows of the caller's ledgers count. */
  readonly rows: readonly Uint32Array[];
  /** This is the time of the horizon if a unit calls the id archived, and else 0. */
  readonly horizon: bigint;
  notes: readonly Target[];
}

/**
 * Asks all units for the transfers, finds their notes, and has the units that store these erase them.
 * Reads don't show the note of an archived transfer, but a unit may still store it, so it is searched.
 *
 * A note that is erased or archived already is erased again: a retry of its transfer may have put the
 * text into the log since, and each erasure makes the replicas clean their logs. All other units do so
 * too, since an earlier attempt at a transfer may have gone to any of them.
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
            sameId(note, NoteWord.id, one.id, 0) && this.#request.isAllowed(ledger),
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
      // Both sides of a transfer lead to the same note, and an id may be given twice.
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
