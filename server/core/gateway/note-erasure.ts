import { eraseNotesSubBatch } from '../../../ledger/entry-builder.ts';
import { TransferWord } from '../../../ledger/layout.ts';
import { hasOwnId } from '../../../ledger/leg.ts';
import {
  ERASURE_REASON_WORD,
  ERASURE_WORDS,
  ErasureReason,
  isErased,
  isNoted,
  NoteWord,
} from '../../../ledger/note.ts';
import { NOTE_KEY_WORDS } from '../books/notes.ts';
import { EvenkeelError } from '../error.ts';
import { ReplyOutcome } from '../peers/messages.ts';
import { isArchived } from '../reads/notes.ts';
import { concat } from '../words.ts';
import {
  type ErasureDone,
  type ErasureRequest,
  type ErasureResult,
  ErasureStatus,
  type RequestHandle,
} from './api.ts';
import type { GatewayContext } from './context.ts';
import { findSides } from './lookups.ts';
import { findNotes, type StoredNote } from './note-lookup.ts';
import { WaitingRead } from './waiting-read.ts';

const ELSEWHERE = new Uint32Array(ERASURE_WORDS).with(ERASURE_REASON_WORD, ErasureReason.elsewhere);

/**
 * Asks all units for the transfers, finds their notes, and has the units that store these erase them.
 * A note that is erased already is erased again: a retry of its transfer may have put the text into
 * the log since, and each erasure makes the replicas clean their logs. All other units do so too,
 * since an earlier attempt at a transfer may have gone to any of them.
 */
export class NoteErasure implements RequestHandle {
  readonly #context: GatewayContext;
  readonly #done: ErasureDone;
  readonly #sent: RequestHandle[] = [];

  constructor(context: GatewayContext, request: ErasureRequest, done: ErasureDone) {
    const { ids, isAllowed, isDryRun } = request;
    this.#context = context;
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
        sides.map((own) => own.map(({ row }) => row).filter(isMeant)),
        archived.map(({ length }) => length > 0),
        isDryRun,
      );
    });
    waiting.keep(sent);
  }

  cancel(): void {
    for (const sent of this.#sent) sent.cancel();
  }

  #find(
    rowsById: readonly (readonly Uint32Array[])[],
    archived: readonly boolean[],
    isDryRun: boolean,
  ): void {
    const noted = rowsById.flat().filter((row) => isNoted(row, 0));
    const found = (error: EvenkeelError | null, notes: readonly StoredNote[]) => {
      if (error !== null) return this.#done(error, []);
      const stored = new Map(noted.map((row, i) => [row, notes[i]!]));
      const results = rowsById.map((rows, i) => resultOf(rows, stored, archived[i]!));
      if (isDryRun || noted.length === 0) this.#done(null, results);
      else this.#erase(stored, results);
    };
    if (noted.length === 0) found(null, []);
    else this.#sent.push(findNotes(this.#context, noted, found));
  }

  #erase(stored: ReadonlyMap<Uint32Array, StoredNote>, results: readonly ErasureResult[]): void {
    const byUnit = Map.groupBy(stored, ([, { unit }]) => unit);
    const units = this.#context.units();
    let unanswered = units.length;
    for (const unit of units) {
      // Both sides of a transfer lead to the same note, and an id may be given twice.
      const items = new Map<string, Uint32Array>();
      for (const [row, { note }] of byUnit.get(unit) ?? []) {
        const item = new Uint32Array(ERASURE_WORDS);
        item.set(note.subarray(0, NOTE_KEY_WORDS));
        item[NoteWord.ledger] = row[TransferWord.ledger]!;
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

function resultOf(
  rows: readonly Uint32Array[],
  stored: ReadonlyMap<Uint32Array, StoredNote>,
  isIdArchived: boolean,
): ErasureResult {
  const noted = rows.filter((row) => stored.has(row));
  const ledgers = [...new Set(noted.map((row) => row[TransferWord.ledger]!))];
  if (rows.length === 0 ? isIdArchived : noted.some((row) => isArchived(stored.get(row)!.note)))
    return { status: ErasureStatus.archived, ledgers };
  if (rows.length === 0) return { status: ErasureStatus.notFound, ledgers };
  if (noted.length === 0) return { status: ErasureStatus.noNote, ledgers };
  const wasErased = noted.every((row) => isErased(stored.get(row)!.note, 0));
  return { status: wasErased ? ErasureStatus.alreadyErased : ErasureStatus.erased, ledgers };
}
