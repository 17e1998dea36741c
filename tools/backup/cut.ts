import { hash } from 'node:crypto';
import {
  countsAt,
  type Policy,
  parseCheckpoint,
  parseNote,
  parsePolicy,
  signersOf,
  verifyCheckpoint,
  verifyInclusion,
} from '../../ledger/audit/bundle/verify.mjs';
import { epochEntry } from '../../ledger/audit/epochs.ts';
import { leafHash } from '../../ledger/audit/hash.ts';
import { BackupFormat, bytesMaxOf, CutFile } from '../../ledger/backup/cut.ts';
import { type CutAbout, cutAboutSchema } from '../../server/audit/export/cut-about.ts';
import { EPOCHS_LOG } from '../../server/audit/log/store.ts';
import { bundleName, originOf } from '../../server/audit/signing/keys.ts';
import type { StoreReader } from '../../server/system/store/store.ts';
import { backupChanged, backupUnsigned, cutShort } from './errors.ts';
import { cutName, type NamedCut } from './folder-names.ts';
import { isRewritten } from './rewritten-notes.ts';
import { parseVersioned } from './versioned-json.ts';

/**
 * Limit on the number of JSON values in cut.json. Enough for as many units, ledgers and grants as a
 * cluster can have.
 */
const ABOUT_VALUES_MAX = 2_000_000;

/**
 * The metadata files of a backup increment (cut), against which all its other files are verified.
 */
export type CutTexts = Readonly<Record<'about' | 'checkpoint' | 'policy' | 'manifest', Uint8Array>>;

/** Returns a file's SHA-256 and size, as a manifest line has them before the path. */
export function fingerprintOf(bytes: Uint8Array): string {
  return `${hash('sha256', bytes)} ${bytes.length}`;
}

/**
 * Parses cut.json, a backup increment's metadata. Throws `backup_foreign` for a later release's
 * format, and `backup_changed` if it is malformed.
 */
export function parseCutAbout(folder: string, bytes: Uint8Array): CutAbout {
  const limits = { formatMax: BackupFormat.last, valuesMax: ABOUT_VALUES_MAX };
  return parseVersioned(folder, bytes, { name: CutFile.about, schema: cutAboutSchema, ...limits });
}

/**
 * One increment (cut) of a backup: the audit-log records of all units between two cluster-wide
 * snapshots. Its metadata files have been checked against its manifest; `verify` checks the
 * signatures.
 */
export class BackupCut {
  readonly folder: string;
  readonly about: CutAbout;
  readonly texts: CutTexts;
  /**
   * The manifest's entries: each file's path within the increment, and its hash and size
   * (`fingerprintOf`).
   */
  readonly files: ReadonlyMap<string, string>;
  /**
   * Paths of the files read by `get` that differ from the signed manifest because transfers'
   * remittance texts (notes) were erased from them.
   */
  readonly rewritten = new Set<string>();

  static async read(store: StoreReader, { folder }: NamedCut): Promise<BackupCut> {
    const get = (path: string) => getFile(store, `${folder}/${path}`);
    return new BackupCut(folder, {
      manifest: await get(CutFile.manifest),
      about: await get(CutFile.about),
      checkpoint: await get(CutFile.checkpoint),
      policy: await get(CutFile.policy),
    });
  }

  /**
   * Checks the metadata files against the manifest and the folder's name. Throws `backup_changed`
   * and `backup_foreign`.
   */
  constructor(folder: string, texts: CutTexts) {
    this.folder = folder;
    this.texts = texts;
    this.files = parseManifest(texts.manifest);
    for (const name of ['about', 'checkpoint', 'policy'] as const) {
      this.check(CutFile[name], fingerprintOf(texts[name]));
    }
    this.about = parseCutAbout(folder, texts.about);
    const name = cutName(this.about);
    if (!folder.startsWith(`${name}-`)) throw backupChanged(`${folder} holds the cut ${name}`);
  }

  /**
   * Total number of records in all units' audit logs at the end of this increment, counted from the
   * beginning.
   */
  get records(): number {
    return this.about.units.reduce((sum, { size }) => sum + size, 0);
  }

  /**
   * Throws `backup_changed` unless the manifest lists the file with this fingerprint (hash and
   * size).
   */
  check(path: string, fingerprint: string): void {
    if (this.files.get(path) === fingerprint) return;
    throw backupChanged(`${this.folder}/${path} does not match its entry in ${CutFile.manifest}`);
  }

  /**
   * Reads one of the increment's files, and checks it against the manifest. A file of notes that an
   * erasure rewrote is checked by its own checksum instead.
   */
  async get(store: StoreReader, path: string): Promise<Buffer> {
    const bytes = await getFile(store, `${this.folder}/${path}`);
    if (isRewritten(path, bytes)) this.rewritten.add(path);
    else this.check(path, fingerprintOf(bytes));
    return bytes;
  }

  /**
   * Checks that the increment's Merkle roots and manifest are signed by the keys that it names, and
   * also by those of the user's policy `trusted`, if given.
   */
  async verify(trusted: Uint8Array | null): Promise<void> {
    await verifyRoots(this.folder, this.about, this.texts, trusted);
    await this.verifyManifest(this.texts.policy, trusted);
  }

  /**
   * Checks the manifest's signature against two policy files (lists of public keys). Throws
   * `backup_changed` unless a key of `stored`, which comes from the backup, has signed it. Throws
   * `backup_unsigned` if the user gave `trusted`, and none of its keys has.
   */
  verifyManifest(stored: Uint8Array, trusted: Uint8Array | null): Promise<void> {
    return signedBy(this.folder, stored, trusted, async ({ logs }) => {
      const keys = logs.filter(({ name }) => name === bundleName(this.about.cluster));
      const signers = await signersOf(parseNote(this.texts.manifest), keys);
      if (signers.size === 0) throw new Error(`none of the keys has signed ${CutFile.manifest}`);
      if (![...signers].some((key) => countsAt(key, this.about.epoch)))
        throw new Error(`${CutFile.manifest} is signed by a key that was retired before this cut`);
    });
  }
}

/**
 * Checks that the Merkle roots of the shards' audit logs in a backup increment are covered by its
 * signed checkpoint. The signatures are first checked with the public keys stored in the increment,
 * which detects only corruption (`backup_changed`). To detect forgery (`backup_unsigned`), pass
 * `trusted`, a file of public keys from outside the backup.
 */
export function verifyRoots(
  name: string,
  { cluster, epoch, units, proof }: CutAbout,
  texts: Omit<CutTexts, 'manifest'>,
  trusted: Uint8Array | null,
): Promise<void> {
  return signedBy(name, texts.policy, trusted, async (policy) => {
    const checkpoint = parseCheckpoint(texts.checkpoint);
    if (checkpoint.origin !== originOf(cluster, EPOCHS_LOG) || checkpoint.size !== epoch) {
      throw new Error('the checkpoint is of another cut');
    }
    await verifyCheckpoint(checkpoint, policy);
    const heads = units.map(({ size, root }) => ({ size, root: fromBase64(root) }));
    const leaf = leafHash(epochEntry(epoch, heads));
    verifyInclusion(epoch - 1, epoch, leaf, proof.map(fromBase64), checkpoint.root);
  });
}

async function signedBy(
  name: string,
  stored: Uint8Array,
  trusted: Uint8Array | null,
  check: (policy: Policy) => Promise<void>,
): Promise<void> {
  try {
    await check(parsePolicy(stored));
  } catch (error) {
    throw backupChanged(`${name} has invalid signatures: ${(error as Error).message}`, error);
  }
  if (trusted === null) return;
  await check(parsePolicy(trusted)).catch((error: unknown) => {
    throw backupUnsigned(name, error);
  });
}

/** Parses a manifest into a map from each path to its hash and size. */
export function parseManifest(manifest: Uint8Array): Map<string, string> {
  const [signed = ''] = Buffer.from(manifest).toString().split('\n\n', 1);
  const lines = signed.split('\n').slice(1);
  return new Map(
    lines.map((line) => [
      line.slice(line.lastIndexOf(' ') + 1),
      line.slice(0, line.lastIndexOf(' ')),
    ]),
  );
}

export async function getFile(store: StoreReader, path: string): Promise<Buffer> {
  const bytes = await store.get(path, bytesMaxOf(path));
  if (bytes === null) throw cutShort(`${path} is missing`);
  return bytes;
}

export function fromBase64(base64: string): Buffer {
  return Buffer.from(base64, 'base64');
}
