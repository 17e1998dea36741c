import { hash } from 'node:crypto';
import {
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
import { parseJson } from '../../server/core/json-text.ts';
import type { Files } from '../../server/system/store/store.ts';
import { type NamedCut, nameOf } from './cuts.ts';
import { changed, cutShort, foreign, notByPolicy } from './errors.ts';
import { isRewritten } from './rewritten.ts';

/** This leaves room for as many units, ledgers and grants as a cluster can have. */
const ABOUT_VALUES_MAX = 2_000_000;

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
    value = parseJson(Buffer.from(bytes).toString(), ABOUT_VALUES_MAX) as typeof value;
  } catch (error) {
    throw changed(
      `${folder}/${CutFile.about} can't be read as JSON: ${(error as Error).message}`,
      error,
    );
  }
  if (typeof value?.format === 'number' && value.format > BackupFormat.last) {
    const what = `${folder} has format ${value.format}, and this release knows ${BackupFormat.last}`;
    throw foreign(what, 'use a release as new as the one that made it');
  }
  const { data, error } = cutAboutSchema.safeParse(value);
  if (data === undefined) throw changed(`${folder}/${CutFile.about} is malformed`, error);
  return data;
}

/** One cut of a backup, whose small files agree with each other. */
export class Cut {
  readonly folder: string;
  readonly about: CutAbout;
  readonly texts: CutTexts;
  /** Maps each path in the cut to its fingerprint. */
  readonly files: ReadonlyMap<string, string>;
  /** Of the files that `get` has read, these have lost texts of notes since they were signed. */
  readonly rewritten = new Set<string>();

  static async read(store: Files, { folder }: NamedCut): Promise<Cut> {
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
    this.files = filesOf(texts.manifest);
    for (const name of ['about', 'checkpoint', 'policy'] as const) {
      this.check(CutFile[name], fingerprintOf(texts[name]));
    }
    this.about = parseAbout(folder, texts.about);
    const name = nameOf(this.about);
    if (!folder.startsWith(`${name}-`)) throw changed(`${folder} holds the cut ${name}`);
  }

  /** The logs of all units have so many records at this cut. */
  get records(): number {
    return this.about.units.reduce((sum, { size }) => sum + size, 0);
  }

  /** Throws `backup_changed` unless the manifest lists the file with this fingerprint. */
  check(path: string, fingerprint: string): void {
    if (this.files.get(path) === fingerprint) return;
    throw changed(`${this.folder}/${path} is not as ${CutFile.manifest} lists it`);
  }

  /** Reads a file, and checks it against the manifest. */
  async get(store: Files, path: string): Promise<Buffer> {
    const bytes = await getFile(store, `${this.folder}/${path}`);
    if (isRewritten(path, bytes)) this.rewritten.add(path);
    else this.check(path, fingerprintOf(bytes));
    return bytes;
  }

  /** Checks the cut's checkpoint as `verifyRoots` does, and that its manifest is signed. */
  async verify(outside: Uint8Array | null): Promise<void> {
    await verifyRoots(this.folder, this.about, this.texts, outside);
    await this.verifyManifest(this.texts.policy, outside);
  }

  /** `own` is a policy out of the backup. Fails as `verifyRoots` does. */
  verifyManifest(own: Uint8Array, outside: Uint8Array | null): Promise<void> {
    return signedBy(this.folder, own, outside, async ({ logs }) => {
      const keys = logs.filter(({ name }) => name === bundleName(this.about.cluster));
      const signers = await signersOf(parseNote(this.texts.manifest), keys);
      if (signers.size === 0) throw new Error(`none of the keys has signed ${CutFile.manifest}`);
    });
  }
}

/**
 * Checks that the units' roots are those of a signed checkpoint. The cut's own keys show damage
 * (`backup_changed`), and only a policy from outside shows forgery (`backup_unsigned`).
 */
export function verifyRoots(
  name: string,
  { cluster, epoch, units, proof }: CutAbout,
  texts: Omit<CutTexts, 'manifest'>,
  outside: Uint8Array | null,
): Promise<void> {
  return signedBy(name, texts.policy, outside, async (policy) => {
    const checkpoint = parseCheckpoint(texts.checkpoint);
    if (checkpoint.origin !== originOf(cluster, EPOCHS_LOG) || checkpoint.size !== epoch) {
      throw new Error('the checkpoint is of another cut');
    }
    await verifyCheckpoint(checkpoint, policy);
    const heads = units.map(({ size, root }) => ({ size, root: bytesOf64(root) }));
    const leaf = leafHash(epochEntry(epoch, heads));
    verifyInclusion(epoch - 1, epoch, leaf, proof.map(bytesOf64), checkpoint.root);
  });
}

async function signedBy(
  name: string,
  own: Uint8Array,
  outside: Uint8Array | null,
  check: (policy: Policy) => Promise<void>,
): Promise<void> {
  try {
    await check(parsePolicy(own));
  } catch (error) {
    throw changed(`the signatures of ${name} don't hold: ${(error as Error).message}`, error);
  }
  if (outside === null) return;
  await check(parsePolicy(outside)).catch((error: unknown) => {
    throw notByPolicy(name, error);
  });
}

/** Maps each path that a manifest lists to its fingerprint. */
export function filesOf(manifest: Uint8Array): Map<string, string> {
  const [signed = ''] = Buffer.from(manifest).toString().split('\n\n', 1);
  const lines = signed.split('\n').slice(1);
  return new Map(
    lines.map((line) => [
      line.slice(line.lastIndexOf(' ') + 1),
      line.slice(0, line.lastIndexOf(' ')),
    ]),
  );
}

export async function getFile(store: Files, path: string): Promise<Buffer> {
  const bytes = await store.get(path, bytesMaxOf(path));
  if (bytes === null) throw cutShort(`${path} is missing`);
  return bytes;
}

export function bytesOf64(base64: string): Buffer {
  return Buffer.from(base64, 'base64');
}
