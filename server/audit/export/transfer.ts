import { leafHash, rootOfAll } from '../../../ledger/audit/hash.ts';
import { type HashStore, TILE_HASHES } from '../../../ledger/audit/hash-store.ts';
import { kindAt } from '../../../ledger/audit/log.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  HASH_BYTES,
  RECORD_KIND,
  SALT_BYTES,
} from '../../../ledger/audit-layout.ts';
import { TransferWord } from '../../../ledger/layout.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { readU64 } from '../../../ledger/words.ts';
import { EvenkeelError } from '../../core/error.ts';
import { asWords } from '../../core/words.ts';
import type { ArchiveReach } from '../log/base.ts';
import { entriesOf, type LoggedUnit, saltedEntries } from '../log/entries.ts';
import { wordsOfId } from './scope.ts';
import type { UnitRequestOf } from './unit-requests.ts';

interface FoundTransfer {
  readonly leaf: number;
  readonly entry: Uint8Array;
  /** The Merkle tree hashes from which the entry's inclusion proof is built. */
  readonly tiles: HashStore;
}

/**
 * Finds a transfer's entry among the first `size` leaves of a unit's audit log. Returns how far the
 * unit has archived if the transfer may be archived, and null if it is not there.
 */
export function findTransfer(
  logged: LoggedUnit,
  size: number,
  transfer: bigint,
): FoundTransfer | ArchiveReach | null {
  const row = logged.rowOf(transfer);
  const base = logged.store.base();
  if (row === null) return base?.horizon.retires(wordsOfId(transfer), 0) ? base.reach : null;
  if (base !== null && row <= base.seal.cursor.row) return base.reach;
  for (const { first, records } of entriesOf(logged, logged.store.leafBefore(row), size)) {
    for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
      const time = readU64(records, at + AuditRecordWord.time);
      if (time > row) return null;
      if (time !== row || !isRecordOf(transfer, records, at)) continue;
      const leaf = first + at / AUDIT_RECORD_WORDS;
      const record = records.slice(at, at + AUDIT_RECORD_WORDS);
      return { leaf, entry: saltedEntries(logged, leaf, record), tiles: logged.store.tiles };
    }
  }
  return null;
}

/**
 * Verifies an archived transfer's audit log entry, supplied from a backup, against the unit's own
 * Merkle tree. If the backup also supplies the surrounding 256 leaf hashes (tile), their root is
 * compared, and otherwise the entry's leaf hash. Throws `backup_foreign` on a mismatch.
 */
export function checkedTransfer(
  { unit, store: { tiles: own } }: LoggedUnit,
  size: number,
  transfer: bigint,
  given: NonNullable<UnitRequestOf<'folder'>['archived']>,
): FoundTransfer {
  const { leaf } = given;
  const [entry, tile] = [Buffer.from(given.entry, 'base64'), Buffer.from(given.tile, 'base64')];
  const number = Math.floor(leaf / TILE_HASHES);
  const tiles: HashStore = {
    write: () => {},
    read(level, index, count) {
      const at = (index - number * TILE_HASHES) * HASH_BYTES;
      if (level > 0 || at < 0 || at >= tile.length) return own.read(level, index, count);
      return tile.subarray(at, at + count * HASH_BYTES);
    },
  };
  const fits =
    (tile.length > 0 ? (number + 1) * TILE_HASHES : leaf + 1) <= size &&
    (tile.length === 0 || Buffer.compare(rootOfAll(tile), own.read(1, number, 1)) === 0) &&
    Buffer.compare(leafHash(entry), tiles.read(0, leaf, 1)) === 0 &&
    isRecordOf(transfer, asWords(entry.subarray(SALT_BYTES)), 0);
  if (fits) return { leaf, entry, tiles };
  const text = `backup_foreign: the log of unit ${unit} does not have the backup's record of transfer ${transfer}; name a backup of this cluster, and check it with 'evenkeel backup --verify'`;
  throw new EvenkeelError('backup_foreign', text);
}

export function isRecordOf(transfer: bigint, records: Uint32Array, at: number): boolean {
  return (
    kindAt(records, at) === RECORD_KIND.transfer &&
    toBigInt(records, at + AuditRecordWord.body + TransferWord.id) === transfer
  );
}
