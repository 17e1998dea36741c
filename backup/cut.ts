import { hash } from 'node:crypto';
import {
  parseCheckpoint,
  parseNote,
  parsePolicy,
  signersOf,
  verifyCheckpoint,
  verifyInclusion,
} from '../ledger/audit/bundle/verify.mjs';
import { epochEntry } from '../ledger/audit/epochs.ts';
import { leafHash } from '../ledger/audit/hash.ts';
import { BACKUP_FORMAT, CutFile } from '../ledger/backup/cut.ts';
import { type CutAbout, cutAboutSchema } from '../server/node/audit/export/cut-about.ts';
import { EPOCHS_LOG } from '../server/node/audit/log/store.ts';
import { bundleName, originOf } from '../server/node/audit/signing/keys.ts';
import { folderOf, type ListedCut } from './cuts.ts';
import { changed, cutShort, foreign } from './errors.ts';
import type { Store } from './store/store.ts';

/** The small files of a cut, which say what all others must be. */
export type CutTexts = Readonly<Record<'about' | 'checkpoint' | 'policy' | 'manifest', Uint8Array>>;

/** Gives what a manifest says of a file, before its path. */
export function fingerprintOf(bytes: Uint8Array): string {
  return `${hash('sha256', bytes)} ${bytes.length}`;
}

/** Throws `backup_foreign` for the cut of a later release, and `backup_changed` for nonsense. */
export function parseAbout(folder: string, bytes: Uint8Array): CutAbout {
  let value: { format?: unknown } | null;
  try {
    value = JSON.parse(Buffer.from(bytes).toString()) as typeof value;
  } catch (error) {
    throw changed(`${folder}/${CutFile.about} is no JSON`, error);
  }
  if (typeof value?.format === 'number' && value.format > BACKUP_FORMAT) {
    const what = `${folder} has format ${value.format}, and this release knows ${BACKUP_FORMAT}`;
    throw foreign(what, 'use a release as new as the one that made it');
  }
  const { data, error } = cutAboutSchema.safeParse(value);
  if (data === undefined) throw changed(`${folder}/${CutFile.about} makes no sense`, error);
  return data;
}

/** One cut of a backup, whose small files agree with each other. */
export class Cut {
  readonly folder: string;
  readonly about: CutAbout;
  readonly texts: CutTexts;
  /** Maps each path in the cut to its fingerprint. */
  readonly files: ReadonlyMap<string, string>;

  static async read(store: Store, { folder }: ListedCut): Promise<Cut> {
    const get = (path: string) => getFile(store, `${folder}/${path}`);
    return new Cut(folder, {
      manifest: await get(CutFile.manifest),
      about: await get(CutFile.about),
      checkpoint: await get(CutFile.checkpoint),
      policy: await get(CutFile.policy),
    });
  }

  /** Throws `backup_changed` and `backup_foreign`. */
  constructor(folder: string, texts: CutTexts) {
    this.folder = folder;
    this.texts = texts;
    const [signed = ''] = Buffer.from(texts.manifest).toString().split('\n\n', 1);
    const lines = signed.split('\n').slice(1);
    this.files = new Map(
      lines.map((line) => [
        line.slice(line.lastIndexOf(' ') + 1),
        line.slice(0, line.lastIndexOf(' ')),
      ]),
    );
    for (const name of ['about', 'checkpoint', 'policy'] as const) {
      this.check(CutFile[name], fingerprintOf(texts[name]));
    }
    this.about = parseAbout(folder, texts.about);
    if (folderOf(this.about) !== folder)
      throw changed(`${folder} holds the cut ${folderOf(this.about)}`);
  }

  /** Throws `backup_changed` unless the manifest lists the file with this fingerprint. */
  check(path: string, fingerprint: string): void {
    if (this.files.get(path) === fingerprint) return;
    throw changed(`${this.folder}/${path} is not as ${CutFile.manifest} lists it`);
  }

  /** Reads a file, and checks it against the manifest. */
  async get(store: Store, path: string): Promise<Buffer> {
    const bytes = await getFile(store, `${this.folder}/${path}`);
    this.check(path, fingerprintOf(bytes));
    return bytes;
  }

  /**
   * Checks that the manifest is signed, and that the units' roots are those of a signed checkpoint.
   * Without a policy from elsewhere the cut's own keys count, which shows damage but no forgery.
   * Throws `backup_changed`.
   */
  async verify(outside: Uint8Array | null): Promise<void> {
    const { cluster, epoch, units, proof } = this.about;
    const policy = outside ?? this.texts.policy;
    await this.#signed(async () => {
      const checkpoint = parseCheckpoint(this.texts.checkpoint);
      if (checkpoint.origin !== originOf(cluster, EPOCHS_LOG) || checkpoint.size !== epoch) {
        throw new Error('the checkpoint is of another cut');
      }
      await verifyCheckpoint(checkpoint, parsePolicy(policy));
      const heads = units.map(({ size, root }) => ({ size, root: bytesOf64(root) }));
      const leaf = leafHash(epochEntry(epoch, heads));
      verifyInclusion(epoch - 1, epoch, leaf, proof.map(bytesOf64), checkpoint.root);
    });
    await this.verifyManifest(policy);
  }

  /** Throws `backup_changed` unless a key of the policy has signed the manifest. */
  verifyManifest(policy: Uint8Array): Promise<void> {
    return this.#signed(async () => {
      const name = bundleName(this.about.cluster);
      const keys = parsePolicy(policy).logs.filter((key) => key.name === name);
      const signers = await signersOf(parseNote(this.texts.manifest), keys);
      if (signers.size === 0)
        throw new Error(`no key of the policy has signed ${CutFile.manifest}`);
    });
  }

  async #signed(check: () => Promise<void>): Promise<void> {
    try {
      await check();
    } catch (error) {
      throw changed(
        `the signatures of ${this.folder} don't hold: ${(error as Error).message}`,
        error,
      );
    }
  }
}

async function getFile(store: Store, path: string): Promise<Buffer> {
  const bytes = await store.get(path);
  if (bytes === null) throw cutShort(`${path} is missing`);
  return bytes;
}

export function bytesOf64(base64: string): Buffer {
  return Buffer.from(base64, 'base64');
}
