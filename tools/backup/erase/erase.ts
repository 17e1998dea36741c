import { zstdCompressSync } from 'node:zlib';
import { withoutTexts } from '../../../ledger/backup/notes.ts';
import { isErased, NoteForm, NoteWord } from '../../../ledger/note.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import type { SharedStore } from '../../../server/system/store/store.ts';
import { decodeChunks, encodeChunks, eraseTexts } from '../base.ts';
import type { Recipients } from '../keys.ts';
import { encodeRewritten } from '../rewritten-notes.ts';
import { type EraseScope, scanFiles } from './files.ts';
import { idTest } from './note-copies.ts';

/**
 * Matches the temporary files that a killed writer may have left, which can contain texts of
 * transfer notes.
 */
const DRAFT = /\/(notes|books)-[^/]*\.tmp$/;

/**
 * Erases these transfers' remittance texts (notes) from all increments and full (base) backups, and
 * returns the ids that had one. `unbooked` are further ids to erase, under which no transfer was
 * booked: a backup can have the text of a transfer that was in flight when it was taken, and was
 * refused later.
 *
 * Each file is replaced atomically and is valid by itself, so a killed run can simply be repeated.
 * Encrypted files are encrypted again to `recipients`, which must have passed
 * `Backup.assertRecipients`. Throws `backup_foreign`, and the errors of reading a backup.
 */
export async function eraseInBackup(
  scope: EraseScope,
  store: SharedStore,
  recipients: Recipients | undefined,
  ids: readonly bigint[],
  unbooked: readonly bigint[] = [],
): Promise<Set<bigint>> {
  const [isNamed, isBooked] = [idTest([...ids, ...unbooked]), idTest(ids)];
  const erased: bigint[] = [];
  const isGone = (note: Uint32Array): boolean => {
    if (isErased(note, 0) || !isNamed(note, NoteWord.id)) return false;
    // A post or void may have been sent with ledger 0. If it was booked, its ledger has been
    // checked already.
    const isChecked = note[NoteWord.ledger] === 0 && isBooked(note, NoteWord.id);
    if (!isChecked && !scope.isAllowed(note[NoteWord.ledger]!)) return false;
    erased.push(toBigInt(note, NoteWord.id));
    return true;
  };
  for await (const { named, storedPath, words } of scanFiles(scope, 'notes')) {
    const before = erased.length;
    const left = named.isBase
      ? encodeChunks(decodeChunks(words).map((chunk) => eraseTexts(chunk, isGone)))
      : withoutTexts(words, isGone, NoteForm.archived);
    if (erased.length === before) continue;
    const bytes = left instanceof Uint32Array ? encodeRewritten(left) : zstdCompressSync(left);
    await store.put(storedPath, named.isEncrypted ? await recipients!.encrypt(bytes) : bytes);
  }
  for (const { folder } of scope.backup.folders.all)
    for (const path of await store.list(folder)) if (DRAFT.test(path)) await store.remove(path);
  return new Set(erased);
}
