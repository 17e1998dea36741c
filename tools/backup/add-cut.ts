import { setTimeout as sleep } from 'node:timers/promises';
import type { BundlePart } from '../../ledger/audit/bundle/request.ts';
import { Hasher } from '../../ledger/audit/hasher.ts';
import { AUDIT_RECORD_WORDS } from '../../ledger/audit-layout.ts';
import { type BackupRequest, bytesMaxOf, CutFile } from '../../ledger/backup/cut.ts';
import type { CutAbout } from '../../server/audit/export/cut-about.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { FileStore } from '../../server/system/store/store.ts';
import { BackupCut, fingerprintOf, parseCutAbout, verifyRoots } from './cut.ts';
import { ENCRYPTED_SUFFIX, encodeIndex, INDEX_FILE } from './cut-index.ts';
import { parseSettings } from './cut-settings.ts';
import { cutShort } from './errors.ts';
import { newFolderOf } from './folder-names.ts';
import type { Recipients } from './keys.ts';
import { lastCut } from './last-cut.ts';
import { type BlockFiles, CutVerifier } from './unit-records.ts';

/** Requests the next backup increment (cut) from a server, and streams its files in chunks. */
export type FetchCut = (request: BackupRequest) => AsyncIterable<BundlePart>;

export interface AddCutOptions {
  readonly store: FileStore;
  readonly ask: FetchCut;
  /**
   * The user's policy file: the public keys that must have signed the increment. Null trusts the
   * keys that the increment itself names.
   */
  readonly policy: Uint8Array | null;
  /**
   * The public keys to encrypt the increment to. A backup's increments are either all encrypted or
   * all plaintext.
   */
  readonly recipients?: Recipients | undefined;
  /** Rate limit. By backpressure it also throttles the server. Defaults to `defaultRate`. */
  readonly recordsPerSecondMax?: number | undefined;
  readonly onProgress: (done: number, total: number) => void;
}

export interface AddedCut {
  readonly about: CutAbout;
  /** Number of audit-log records in the increment. */
  readonly records: number;
  /** Bytes written to the store. */
  readonly bytes: number;
  /**
   * The public keys (recipients) that can decrypt this increment and all earlier ones. A restore
   * needs the secret key of one.
   */
  readonly readers: readonly string[];
  /** The public keys that could restore the backup before, but are not recipients of this increment. */
  readonly droppedRecipients: readonly string[];
}

/**
 * Allowed paths of a unit's files in a backup increment; captures the unit and the kind of file. It
 * keeps a server from writing outside the increment's folder.
 */
export const UNIT_FILE = /^unit-([1-9]\d*)\/(?:crossings|(block|notes|erasures)-\d+)\.zst$/;

/**
 * Adds an increment (cut) to a backup, with all records since the last finished one. The increment
 * counts only once its last file exists, which is written after everything else is stored and
 * verified.
 * A backup has no catalogue and no lock. Earlier increments are never rewritten, so the job needs
 * no right to delete. The price is that the newest increments can be lost without a trace.
 */
export async function addCut(options: AddCutOptions): Promise<AddedCut> {
  const { store, ask, policy, recipients, onProgress } = options;
  const { before, readers, droppedRecipients = [] } = await lastCut(store, recipients?.keys ?? []);
  const files = wholeFiles(
    ask({
      clusterId: before?.cluster ?? '',
      fromEpoch: before?.epoch ?? 0,
      withSettings: true,
      willConfirm: true,
    }),
  );
  const next = async (path: string) => {
    const { value } = await files.next();
    if (value?.path !== path) throw endedEarly(path);
    return value.bytes;
  };
  try {
    const texts = {
      about: await next(CutFile.about),
      checkpoint: await next(CutFile.checkpoint),
      policy: await next(CutFile.policy),
    };
    const about = parseCutAbout('the new cut', texts.about);
    await verifyRoots('the new cut', about, texts, policy);
    const folder = newFolderOf(about, recipients !== undefined);
    const hasher = new Hasher();
    const checks = about.units.map((_, i) => new CutVerifier(hasher, i + 1, about, before));
    const records = about.units.reduce((sum, { size, fromSize }) => sum + size - fromSize, 0);
    const rate = options.recordsPerSecondMax ?? defaultRate(records, before?.time, about.time);
    const fingerprints = new Map<string, string>();
    const startMs = performance.now();
    let [done, bytes] = [0, 0];
    let sideFiles: Omit<BlockFiles, 'block'> = {};
    const write = async (path: string, content: Uint8Array) => {
      bytes += content.length;
      await store.put(`${folder}/${path}`, content);
    };
    const put = async (path: string, content: Uint8Array) => {
      fingerprints.set(path, fingerprintOf(content));
      if (recipients === undefined) await write(path, content);
      else await write(`${path}${ENCRYPTED_SUFFIX}`, await recipients.encrypt(content));
    };
    for (const name of ['about', 'checkpoint', 'policy'] as const)
      await put(CutFile[name], texts[name]);
    for await (const { path, bytes: content } of files) {
      if (path === CutFile.manifest) {
        const cut = new BackupCut(folder, { ...texts, manifest: content });
        for (const listed of cut.files.keys()) cut.check(listed, fingerprints.get(listed) ?? '');
        for (const check of checks) check.finish();
        await cut.verifyManifest(texts.policy, policy);
        await put(path, content);
        if (recipients !== undefined) await write(INDEX_FILE, encodeIndex(cut, readers));
        return { about, records, bytes, readers, droppedRecipients };
      }
      if (path === CutFile.settings) {
        parseSettings('the new cut', content);
        await put(path, content);
        continue;
      }
      const [, unit, kind] = UNIT_FILE.exec(path) ?? [];
      const check = checks[Number(unit) - 1];
      if (check === undefined) throw unfit(`'${path}' is not a valid file name in a cut`);
      if (kind === 'block') {
        done += check.add({ ...sideFiles, block: content }).records.length / AUDIT_RECORD_WORDS;
        sideFiles = {};
      } else if (kind !== undefined) sideFiles = { ...sideFiles, [kind]: content };
      await put(path, content);
      onProgress(done, records);
      const aheadMs = startMs + (done / rate) * 1_000 - performance.now();
      if (aheadMs > 0) await sleep(aheadMs);
    }
    throw endedEarly(CutFile.manifest);
  } finally {
    await files.return();
  }
}

/**
 * Returns a backup run's default rate limit in records per second: 4 times the rate at which the
 * records were made between the ISO times `from` and `to`, so that runs keep up, and at least
 * 40,000.
 */
export function defaultRate(records: number, from: string | undefined, to: string): number {
  const ms = from === undefined ? Infinity : Math.max(1, Date.parse(to) - Date.parse(from));
  return Math.max(40_000, (4 * records * 1_000) / ms);
}

/**
 * Joins consecutive chunks of the same path into whole files. Throws `cut_unfit` for a file over
 * its size limit.
 */
export async function* wholeFiles(
  chunks: AsyncIterable<BundlePart>,
): AsyncGenerator<BundlePart, void> {
  const held: BundlePart[] = [];
  let length = 0;
  const take = (): BundlePart => {
    length = 0;
    return { path: held[0]!.path, bytes: Buffer.concat(held.splice(0).map(({ bytes }) => bytes)) };
  };
  for await (const chunk of chunks) {
    if (held.length > 0 && held[0]!.path !== chunk.path) yield take();
    held.push(chunk);
    length += chunk.bytes.length;
    const bytesMax = bytesMaxOf(chunk.path);
    if (length > bytesMax) throw unfit(`${chunk.path} has more than ${bytesMax} bytes`);
  }
  if (held.length > 0) yield take();
}

function endedEarly(path: string): EvenkeelError {
  return cutShort(`the server ended the cut before ${path}`, 'run the backup again');
}

function unfit(what: string): EvenkeelError {
  const text = `cut_unfit: ${what}; use another server, one that runs the same release as this command`;
  return new EvenkeelError('cut_unfit', text);
}
