import { setTimeout as sleep } from 'node:timers/promises';
import type { BundlePart } from '../../ledger/audit/bundle/request.ts';
import { Hasher } from '../../ledger/audit/hasher.ts';
import { AUDIT_RECORD_WORDS } from '../../ledger/audit-layout.ts';
import { type BackupRequest, bytesMaxOf, CutFile } from '../../ledger/backup/cut.ts';
import type { CutAbout } from '../../server/audit/export/cut-about.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { Store } from '../../server/system/store/store.ts';
import { Cut, fingerprintOf, parseAbout, verifyRoots } from './cut.ts';
import { ENCRYPTED_ENDING, encodeIndex, INDEX_FILE } from './cut-index.ts';
import { parseSettings } from './cut-settings.ts';
import { newFolderOf } from './cuts.ts';
import { cutShort } from './errors.ts';
import type { Recipients } from './keys.ts';
import { lastCut } from './last-cut.ts';
import { type BlockFiles, RecordsCheck } from './unit-records.ts';

/** Asks a server for the files of the next cut. */
export type AskForCut = (request: BackupRequest) => AsyncIterable<BundlePart>;

export interface AddCutOptions {
  readonly store: Store;
  readonly ask: AskForCut;
  /** The keys that must have signed the cut, if the user has named any. */
  readonly policy: Uint8Array | null;
  /** The cut is encrypted to these keys. A backup has such cuts only, or none. */
  readonly recipients?: Recipients | undefined;
  /**
   * A server makes a piece only when the last one was taken, so this spares it too. The default is
   * that of `defaultRate`.
   */
  readonly recordsPerSecondMax?: number | undefined;
  readonly onProgress: (done: number, total: number) => void;
}

export interface AddedCut {
  readonly about: CutAbout;
  /** The cut has so many records, in so many stored bytes. */
  readonly records: number;
  readonly bytes: number;
  /** These recipients can decrypt this cut and all before it. A restore needs one of them. */
  readonly readers: readonly string[];
}

/** A server must never reach a path outside of its cut. */
export const UNIT_FILE = /^unit-([1-9]\d*)\/(?:crossings|(block|notes|erasures)-\d+)\.zst$/;

/**
 * Adds a cut with all that is new since the last whole one. The cut counts only once its last file
 * is there, and that is written when everything else is stored and checked.
 *
 * A backup has no catalogue and no lock. Earlier cuts are never rewritten, so the job needs no right
 * to destroy them. The price is that the newest cuts can be lost without a trace.
 */
export async function addCut(options: AddCutOptions): Promise<AddedCut> {
  const { store, ask, policy, recipients, onProgress } = options;
  const { before, readers } = await lastCut(store, recipients?.keys ?? []);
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
    if (value?.path !== path) throw brokeOff(path);
    return value.bytes;
  };
  try {
    const texts = {
      about: await next(CutFile.about),
      checkpoint: await next(CutFile.checkpoint),
      policy: await next(CutFile.policy),
    };
    const about = parseAbout('the new cut', texts.about);
    await verifyRoots('the new cut', about, texts, policy);
    const folder = newFolderOf(about, recipients !== undefined);
    const hasher = new Hasher();
    const checks = about.units.map((_, i) => new RecordsCheck(hasher, i + 1, about, before));
    const records = about.units.reduce((sum, { size, fromSize }) => sum + size - fromSize, 0);
    const rate = options.recordsPerSecondMax ?? defaultRate(records, before?.time, about.time);
    const fingerprints = new Map<string, string>();
    const startMs = performance.now();
    let [done, bytes] = [0, 0];
    let beside: Omit<BlockFiles, 'block'> = {};
    const write = async (path: string, content: Uint8Array) => {
      bytes += content.length;
      await store.put(`${folder}/${path}`, content);
    };
    const put = async (path: string, content: Uint8Array) => {
      fingerprints.set(path, fingerprintOf(content));
      if (recipients === undefined) await write(path, content);
      else await write(`${path}${ENCRYPTED_ENDING}`, await recipients.encrypt(content));
    };
    for (const name of ['about', 'checkpoint', 'policy'] as const)
      await put(CutFile[name], texts[name]);
    for await (const { path, bytes: content } of files) {
      if (path === CutFile.manifest) {
        const cut = new Cut(folder, { ...texts, manifest: content });
        for (const listed of cut.files.keys()) cut.check(listed, fingerprints.get(listed) ?? '');
        for (const check of checks) check.finish();
        await cut.verifyManifest(texts.policy, policy);
        await put(path, content);
        if (recipients !== undefined) await write(INDEX_FILE, encodeIndex(cut, readers));
        return { about, records, bytes, readers };
      }
      if (path === CutFile.settings) {
        parseSettings('the new cut', content);
        await put(path, content);
        continue;
      }
      const [, unit, kind] = UNIT_FILE.exec(path) ?? [];
      const check = checks[Number(unit) - 1];
      if (check === undefined) throw unfit(`no cut has a file '${path}'`);
      if (kind === 'block') {
        done += check.add({ ...beside, block: content }).records.length / AUDIT_RECORD_WORDS;
        beside = {};
      } else if (kind !== undefined) beside = { ...beside, [kind]: content };
      await put(path, content);
      onProgress(done, records);
      const aheadMs = startMs + (done / rate) * 1_000 - performance.now();
      if (aheadMs > 0) await sleep(aheadMs);
    }
    throw brokeOff(CutFile.manifest);
  } finally {
    await files.return();
  }
}

/** A run takes at most a quarter of the time in which its records were made, so runs keep up. */
export function defaultRate(records: number, from: string | undefined, to: string): number {
  const ms = from === undefined ? Infinity : Math.max(1, Date.parse(to) - Date.parse(from));
  return Math.max(40_000, (4 * records * 1_000) / ms);
}

/** Joins the pieces of each file, which come one after the other. */
export async function* wholeFiles(
  pieces: AsyncIterable<BundlePart>,
): AsyncGenerator<BundlePart, void> {
  const held: BundlePart[] = [];
  let length = 0;
  const take = (): BundlePart => {
    length = 0;
    return { path: held[0]!.path, bytes: Buffer.concat(held.splice(0).map(({ bytes }) => bytes)) };
  };
  for await (const piece of pieces) {
    if (held.length > 0 && held[0]!.path !== piece.path) yield take();
    held.push(piece);
    length += piece.bytes.length;
    const bytesMax = bytesMaxOf(piece.path);
    if (length > bytesMax) throw unfit(`${piece.path} has more than ${bytesMax} bytes`);
  }
  if (held.length > 0) yield take();
}

function brokeOff(path: string): EvenkeelError {
  return cutShort(`the server ended the cut before ${path}`, 'run the backup again');
}

function unfit(what: string): EvenkeelError {
  return new EvenkeelError('cut_unfit', `cut_unfit: ${what}; ask another server, of this release`);
}
