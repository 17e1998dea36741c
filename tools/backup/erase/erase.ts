import { zstdCompressSync } from 'node:zlib';
import { withoutTexts } from '../../../ledger/backup/notes.ts';
import { isErased, NoteForm, NoteWord } from '../../../ledger/note.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import type { SharedStore } from '../../../server/system/store/store.ts';
import { decodeChunks, encodeChunks, erasing } from '../base.ts';
import type { Recipients } from '../keys.ts';
import { encodeRewritten } from '../rewritten.ts';
import { idTest } from './copies.ts';
import { filesIn, type Scope } from './files.ts';

/** A writer that was killed may have left such a file in a folder, with any part of its texts. */
const DRAFT = /\/(notes|books)-[^/]*\.tmp$/;

/**
 * Takes the texts of these transfers' notes out of all cuts and bases, and gives the ids that had one.
 * No transfer has one of the ids `unbooked`, but a cut has the note of one that was open then and refused later.
 * Each file is replaced in one step and is valid by itself, so a run that was killed is simply repeated.
 * The recipients must have passed `Place.assertAllRead`. Fails as `filesIn` does.
 */
export async function eraseInBackup(
  scope: Scope,
  store: SharedStore,
  recipients: Recipients | undefined,
  ids: readonly bigint[],
  unbooked: readonly bigint[] = [],
): Promise<Set<bigint>> {
  const [isNamed, isBooked] = [idTest([...ids, ...unbooked]), idTest(ids)];
  const erased: bigint[] = [];
  const isGone = (note: Uint32Array): boolean => {
    if (isErased(note, 0) || !isNamed(note, NoteWord.id)) return false;
    // A post or void may have been sent without a ledger. That of a booked one has been checked.
    const isChecked = note[NoteWord.ledger] === 0 && isBooked(note, NoteWord.id);
    if (!isChecked && !scope.isAllowed(note[NoteWord.ledger]!)) return false;
    erased.push(toBigInt(note, NoteWord.id));
    return true;
  };
  for await (const { named, storedPath, words } of filesIn(scope, 'notes')) {
    const before = erased.length;
    const left = named.isBase
      ? encodeChunks(decodeChunks(words).map((chunk) => erasing(chunk, isGone)))
      : withoutTexts(words, isGone, NoteForm.archived);
    if (erased.length === before) continue;
    const bytes = left instanceof Uint32Array ? encodeRewritten(left) : zstdCompressSync(left);
    await store.put(storedPath, named.isEncrypted ? await recipients!.encrypt(bytes) : bytes);
  }
  for (const { folder } of scope.place.folders.all)
    for (const path of await store.list(folder)) if (DRAFT.test(path)) await store.remove(path);
  return new Set(erased);
}
