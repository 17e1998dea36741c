import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Checkpoint,
  formatCheckpoint,
  parseCheckpoint,
} from '../../../ledger/audit/checkpoint.ts';
import { AuditError } from '../../../ledger/audit/error.ts';
import { parseVerifierKey } from '../../../ledger/audit/key.ts';
import { parseNote, parseSignature, signersOf } from '../../../ledger/audit/note.ts';
import type { AuditStore } from '../log/store.ts';
import type { Cosignature, CosignedHead, LogHead } from './cosignature.ts';
import { logOfOrigin, originOf } from './keys.ts';
import type { Signatures } from './signatures.ts';
import type { SignedSizes } from './signed-sizes.ts';

/** A log as this server has computed it. */
export interface OpenLog {
  readonly store: AuditStore;
  readonly size: number;
  readonly generation: number;
  rootAt(size: number): Uint8Array;
}

export interface NotaryOptions {
  readonly clusterId: string;
  /** Counts log 0 and those of the units. */
  readonly logs: number;
  readonly signatures: Signatures;
  readonly signedSizes: SignedSizes;
  /** Gives null while the log can't be read. */
  readonly openLog: (log: number) => OpenLog | null;
  /** Other servers have signed another root for this log. */
  readonly outvoted: (log: number) => void;
  readonly nowMs: () => number;
  readonly log: (level: 'error', text: string) => void;
}

/**
 * A server waits this long until it has all that it must sign. The checkpoints of other units wait
 * with it.
 */
const COSIGN_WAIT_MS = 200;
const POLL_MS = 10;

/**
 * Signs heads of logs, and keeps signed ones, but only if this server has computed the same root.
 */
export class Notary {
  readonly #options: NotaryOptions;
  /**
   * Maps a log to the newest checkpoint from another server that this server is not far enough to
   * judge.
   */
  readonly #early = new Map<number, { readonly size: number; readonly note: string }>();
  readonly #differing = new Set<number>();
  /** Maps a log to the largest head that was found to be the same on another server. */
  readonly #agreed = new Map<number, LogHead>();

  constructor(options: NotaryOptions) {
    this.#options = options;
  }

  /**
   * Tells whether another server had another root for this log, and none has had the same since.
   */
  differs(log: number): boolean {
    return this.#differing.has(log);
  }

  heads(logs: readonly number[]): LogHead[] {
    return logs.flatMap((log) => {
      const open = this.#options.openLog(log);
      if (open === null || open.size <= open.store.checkpointSize) return [];
      if (open.size < this.#largest(log)) return [];
      return { log, size: open.size, root: open.rootAt(open.size) };
    });
  }

  async cosign(heads: readonly LogHead[]): Promise<Cosignature[]> {
    const { openLog, signedSizes } = this.#options;
    const untilMs = performance.now() + COSIGN_WAIT_MS;
    const isFar = ({ log, size }: LogHead) => (openLog(log)?.size ?? 0) >= size;
    while (!heads.every(isFar) && performance.now() < untilMs) await sleep(POLL_MS);
    const verdicts = heads.map((head) => this.#judge(head));
    signedSizes.raise(heads.filter((_, i) => verdicts[i] === 'same'));
    return heads.map((head, i) =>
      verdicts[i] === 'same'
        ? this.#cosign(head)
        : { line: '', key: '', differs: verdicts[i] === 'differs', signedSize: 0 },
    );
  }

  /**
   * Signs the head, or again the larger one that this server has signed before, for it never signs
   * a smaller tree.
   *
   * Older releases don't know `signedSize`. They see that the line is not for their head, and ask
   * for their newest one. Without a line they would ask for the same head for ever.
   */
  #cosign(head: LogHead): Cosignature {
    const { signatures } = this.#options;
    const { log } = head;
    const size = this.#largest(log);
    const isSmaller = head.size < size;
    // A root that is read from the store again has been compared with nobody's.
    const signed = isSmaller ? this.#agreed.get(log) : head;
    if (signed?.size !== size) return { line: '', key: '', differs: false, signedSize: size };
    const line = signatures.cosign(this.#checkpointOf(signed), this.#nowS());
    const key = signatures.cosignerKey;
    return { line, key, differs: false, signedSize: isSmaller ? size : 0 };
  }

  /**
   * Signs, keeps and returns checkpoints, but never one of a smaller tree than before. Throws
   * `AuditError` if a cosignature is wrong.
   */
  sign(items: readonly CosignedHead[]): string[] {
    const { signedSizes } = this.#options;
    const right = items.filter(
      ({ head }) => head.size >= this.#largest(head.log) && this.#judge(head) === 'same',
    );
    signedSizes.raise(right.map(({ head }) => head));
    return right.map(({ head, cosignatures }) => {
      const open = this.#options.openLog(head.log)!;
      const checkpoint = this.#checkpointOf(head);
      for (const { line, key } of cosignatures) assertSigned(checkpoint, line, key);
      const { store } = open;
      // Without a second zone, only the checkpoint before can show that stored hashes have changed.
      if (cosignatures.length === 0)
        store.guarded(() => store.assertLeadsTo(store.newestCheckpoint()));
      const lines = cosignatures.map(({ line }) => line);
      const { signatures } = this.#options;
      const note = signatures.sign(head.log, open.generation, checkpoint, lines, this.#nowS());
      this.#keep(open, head.size, note);
      return note;
    });
  }

  /**
   * Keeps checkpoints of other servers. Those that come too early are judged once this server is as
   * far.
   */
  keep(notes: readonly string[]): null {
    for (const note of notes) {
      const parsed = parseNote(note);
      const { origin, size, root } = parseCheckpoint(parsed.text);
      const log = this.#logOf(origin);
      if (signersOf(parsed, this.#options.signatures.logKeys(log)).length === 0) {
        throw new AuditError('not_signed', `${origin} has not signed a checkpoint that was sent`);
      }
      const verdict = this.#judge({ log, size, root });
      // Within a single zone a server signs alone, with the log's key and its own.
      if (verdict === 'differs' && parsed.signatures.length > 2) this.#options.outvoted(log);
      if (verdict === 'early') this.#early.set(log, { size, note });
      if (verdict === 'same') this.#keep(this.#options.openLog(log)!, size, note);
    }
    return null;
  }

  /** Gives the whole text of the newest checkpoint, or null if there is none. */
  checkpoint(log: number): string | null {
    const store = this.#options.openLog(log)?.store;
    return store?.guarded(() => store.newestCheckpoint())?.note ?? null;
  }

  /**
   * Judges early checkpoints after logs have grown. One that fails is dropped, for others will
   * come.
   */
  keepEarly(): void {
    // A note costs more to check than to hold, so those that are still too early are left alone.
    const notes: string[] = [];
    for (const [log, { size, note }] of this.#early) {
      if ((this.#options.openLog(log)?.size ?? 0) < size) continue;
      this.#early.delete(log);
      notes.push(note);
    }
    try {
      this.keep(notes);
    } catch (error) {
      this.#options.log('error', `checkpoints can't be stored: ${(error as Error).message}`);
    }
  }

  /** Counts the leaves of the largest tree that this server has signed, or seen signed. */
  #largest(log: number): number {
    const seen = this.#options.openLog(log)?.store.checkpointSize ?? 0;
    return Math.max(this.#options.signedSizes.of(log), seen);
  }

  #keep({ store }: OpenLog, size: number, note: string): void {
    store.guarded(() => store.transaction(() => store.addCheckpoint({ size, note })));
  }

  #judge({ log, size, root }: LogHead): 'same' | 'early' | 'differs' {
    const open = this.#options.openLog(log);
    if (open === null || open.size < size) return 'early';
    if (Buffer.compare(open.rootAt(size), root) === 0) {
      this.#differing.delete(log);
      if (size >= (this.#agreed.get(log)?.size ?? 0)) this.#agreed.set(log, { log, size, root });
      return 'same';
    }
    if (!this.#differing.has(log)) {
      const text = `the audit log ${this.#originOf(log)} differs from another server's in its first ${size} leaves: one of the two is wrong. Run 'evenkeel verify-books' on both`;
      this.#options.log('error', text);
    }
    this.#differing.add(log);
    return 'differs';
  }

  #checkpointOf({ log, size, root }: LogHead): Checkpoint {
    return { origin: this.#originOf(log), size, root };
  }

  #originOf(log: number): string {
    return originOf(this.#options.clusterId, log);
  }

  #logOf(origin: string): number {
    const log = logOfOrigin(origin);
    if (log < this.#options.logs && this.#originOf(log) === origin) return log;
    throw new AuditError('unknown_log', `there is no log ${origin}`);
  }

  #nowS(): number {
    return Math.floor(this.#options.nowMs() / 1_000);
  }
}

/** Refuses the whole note if one signature is wrong. */
function assertSigned(checkpoint: Checkpoint, line: string, key: string): void {
  const note = { text: formatCheckpoint(checkpoint), signatures: [parseSignature(line)] };
  if (signersOf(note, [parseVerifierKey(key)]).length === 0) {
    throw new AuditError('bad_signature', 'a cosigner has signed with another key than it named');
  }
}
