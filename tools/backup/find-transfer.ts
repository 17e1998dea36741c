import type { ArchivedEntry, BundleRequest } from '../../ledger/audit/bundle/request.ts';
import { leafHash } from '../../ledger/audit/hash.ts';
import { TILE_HASHES } from '../../ledger/audit/hash-store.ts';
import { AUDIT_RECORD_WORDS, AuditRecordWord } from '../../ledger/audit-layout.ts';
import { decodeBlock } from '../../ledger/backup/block.ts';
import { blockFile } from '../../ledger/backup/cut.ts';
import { highHalf } from '../../ledger/fields.ts';
import { RowKind } from '../../ledger/layout.ts';
import { resolves } from '../../ledger/row-kind.ts';
import { concat } from '../../ledger/words.ts';
import { DAY_MS, NS_PER_MS } from '../../proto/time.ts';
import { isRecordOf } from '../../server/audit/export/transfer.ts';
import { saltedEntries } from '../../server/audit/log/entries.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { FileStore, StoreReader } from '../../server/system/store/store.ts';
import { BackupCut, fromBase64 } from './cut.ts';
import { decompress } from './decompress.ts';
import { decryptedFiles } from './decrypting.ts';
import { backupChanged } from './errors.ts';
import type { NamedCut } from './folder-names.ts';
import { CutFolders } from './folders.ts';
import type { Identities } from './keys.ts';

/**
 * A search for an archived transfer in a backup. `from` and `to`, unless null, bound the time of
 * its booking.
 */
export interface TransferSearch extends Pick<BundleRequest, 'from' | 'to'> {
  readonly store: FileStore;
  readonly transfer: bigint;
  readonly identities?: Identities | undefined;
  /**
   * Called before each file of records is read, with the increment's number (from 1) among the
   * `cuts` to be searched.
   */
  readonly onProgress: (cut: number, cuts: number, path: string) => void;
}

interface FoundEntry extends ArchivedEntry {
  /** The unit with the transfer's other side, or 0 if there is none to look for. */
  readonly otherUnit: number;
}

/**
 * Earliest plausible time (ms) in an id's high 48 bits. An id below it is assumed to be a counter.
 */
const ID_MS_MIN = Date.UTC(2020, 0);
const { body } = AuditRecordWord;

/**
 * Searches a backup for a transfer, and returns its audit-log entries, one for each of its units.
 * It reads the likeliest increment first, and stops once they are found. Signatures are not
 * checked, because the servers verify the entries against their logs. Throws `not_in_backup`, and
 * the errors of reading a backup.
 */
export async function findInBackup(search: TransferSearch): Promise<ArchivedEntry[]> {
  const { store, transfer, identities } = search;
  const folders = await CutFolders.of(store);
  const all = folders.all.filter(({ isBase }) => !isBase);
  const cuts = likelyCuts(all, search);
  for (const [i, named] of cuts.entries()) {
    const searchIn = async (one: NamedCut, only?: number): Promise<FoundEntry | null> => {
      if (!(await folders.isFinished(one))) return null;
      const files = one.isEncrypted ? decryptedFiles(store, one.folder, identities) : store;
      const cut = await BackupCut.read(files, one);
      for (const unit of only ? [only] : cut.about.units.map((_, i) => i + 1)) {
        const onFile = (path: string) => search.onProgress(i + 1, cuts.length, path);
        const found = await findInUnit(files, cut, unit, transfer, onFile);
        if (found !== null) return found;
      }
      return null;
    };
    const found = await searchIn(named);
    if (found === null) continue;
    // The other side may be in an adjacent cut.
    const adjacent = all.filter(
      (one) => one.fromEpoch === named.epoch || one.epoch === named.fromEpoch,
    );
    for (const one of found.otherUnit === 0 ? [] : [named, ...adjacent]) {
      const other = await searchIn(one, found.otherUnit);
      if (other !== null) return [found, other];
    }
    return [found];
  }
  const times = cuts.map(({ time }) => time).sort();
  const which = times.length === 0 ? '' : `, those of ${times[0]} to ${times.at(-1)}`;
  const todo =
    cuts.length < all.length
      ? 'give the time of its booking with --from and --to'
      : 'check the id and the place';
  const text = `not_in_backup: transfer ${transfer} was not found in ${cuts.length} of the ${all.length} cuts in ${store.name}${which}; ${todo}`;
  throw new EvenkeelError('not_in_backup', text);
}

/**
 * Returns the backup increments that may hold the transfer: those nearest to the time in its id
 * first, or the newest first if it has none. Without `from` and `to`, such a time limits the search
 * to 1 day on either side.
 */
function likelyCuts(all: readonly NamedCut[], { transfer, from, to }: TransferSearch): NamedCut[] {
  const endsMs = new Map(all.map(({ epoch, time }) => [epoch, Date.parse(time)]));
  const newestMs = endsMs.get(all.at(-1)?.epoch ?? 0) ?? 0;
  const idMs = Number(transfer >> 80n);
  const isTimed = idMs >= ID_MS_MIN && idMs < newestMs + DAY_MS;
  const likelyMs = isTimed ? idMs : newestMs;
  const msOf = (timeNs: bigint) => Number(timeNs / NS_PER_MS);
  const spans = all.flatMap((cut) => {
    const [startMs, endMs] = [endsMs.get(cut.fromEpoch) ?? 0, Date.parse(cut.time)];
    const awayMs = Math.max(0, startMs - likelyMs, likelyMs - endMs);
    const isOut =
      (from !== null && ('epoch' in from ? cut.epoch <= from.epoch : endMs < msOf(from.timeNs))) ||
      (to !== null && ('epoch' in to ? cut.fromEpoch >= to.epoch : startMs > msOf(to.timeNs))) ||
      (from === null && to === null && isTimed && awayMs > DAY_MS);
    return isOut ? [] : { cut, awayMs };
  });
  return spans.sort((a, b) => a.awayMs - b.awayMs).map(({ cut }) => cut);
}

async function findInUnit(
  files: StoreReader,
  cut: BackupCut,
  unit: number,
  transfer: bigint,
  onFile: (path: string) => void,
): Promise<FoundEntry | null> {
  const { saltKey, fromSize } = cut.about.units[unit - 1]!;
  // `records` holds the audit-log records from index `first` on: the last file read, and the
  // earlier records of the Merkle tile (fixed-size group of leaves) in which that file begins.
  let [first, records]: [number, Uint32Array] = [fromSize, new Uint32Array(0)];
  let [leaf, end] = [-1, fromSize];
  const tileOf = (index: number) => index - (index % TILE_HASHES);
  const at = (index: number) => (index - first) * AUDIT_RECORD_WORDS;
  for (let number = 1; leaf < 0 || end < tileOf(leaf) + TILE_HASHES; number += 1) {
    const path = blockFile(unit, number);
    if (!cut.files.has(path)) break;
    onFile(`${cut.folder}/${path}`);
    const block = decodeBlock(decompress(path, await cut.get(files, path)));
    if (block === null) throw backupChanged(`${cut.folder}/${path} is malformed`);
    const kept = Math.max(first, tileOf(end));
    [first, records] = [kept, concat([records.subarray(at(kept)), block.records])];
    for (; at(end) < records.length; end += 1) if (isOf(transfer, records, at(end))) leaf = end;
  }
  if (leaf < 0) return null;
  const entryAt = (index: number) =>
    saltedEntries(
      { saltKey: fromBase64(saltKey) },
      index,
      records.subarray(at(index), at(index + 1)),
    );
  // The tile's leaf hashes are sent only if it is wholly in this increment. Any other contains a
  // balance snapshot, and servers keep such tiles themselves.
  const isWhole = first <= tileOf(leaf) && tileOf(leaf) + TILE_HASHES <= end;
  const length = isWhole ? TILE_HASHES : 0;
  const tile = Buffer.concat(Array.from({ length }, (_, i) => leafHash(entryAt(tileOf(leaf) + i))));
  const leg = records[at(leaf) + AuditRecordWord.rowKind]!;
  const hasOther = (leg & 0xff) !== RowKind.both && !resolves(records, at(leaf) + body);
  return { unit, leaf, entry: entryAt(leaf), tile, otherUnit: hasOther ? highHalf(leg) : 0 };
}

/**
 * Whether the audit-log record at `at` is a booking of the transfer with this id. As in a server's
 * lookup by id, records that only reserve an amount, and the credit side of a post or void, don't
 * count.
 */
function isOf(transfer: bigint, records: Uint32Array, at: number): boolean {
  const leg = records[at + AuditRecordWord.rowKind]! & 0xff;
  const isFound =
    leg < RowKind.creditSide || (leg === RowKind.creditSide && !resolves(records, at + body));
  return isFound && isRecordOf(transfer, records, at);
}
