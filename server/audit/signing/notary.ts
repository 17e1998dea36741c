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

/** An audit log as this server has computed it, with the generation of the key that signs it. */
export interface OpenLog {
  readonly store: AuditStore;
  readonly size: number;
  readonly generation: number;
  rootAt(size: number): Uint8Array;
}

export interface NotaryOptions {
  readonly clusterId: string;
  /** The number of audit logs: one per unit, plus the cluster-wide log. */
  readonly logs: number;
  readonly signatures: Signatures;
  readonly signedSizes: SignedSizes;
  /** Returns the log with this number, or null while it can't be read. */
  readonly openLog: (log: number) => OpenLog | null;
  /** Called when at least 2 other servers have signed a different root for this log. */
  readonly outvoted: (log: number) => void;
  readonly nowMs: () => number;
  readonly log: (level: 'error', text: string) => void;
}

/**
 * How long a cosigning request waits for this server's logs to reach the requested sizes. It also
 * delays the other logs in the request.
 */
const COSIGN_WAIT_MS = 200;
const POLL_MS = 10;
/**
 * How long a mismatch is reported after a cosigning request has contradicted leaves that are already
 * signed. A server that is still wrong repeats its request every `audit.checkpointMs`, 1 s by
 * default, which renews the report.
 */
const MISMATCH_EXPIRY_MS = 30_000;

/**
 * Signs and cosigns audit log checkpoints, and stores those of other servers, but only if this
 * server has computed the same root.
 */
export class Notary {
  readonly #options: NotaryOptions;
  /**
   * By log: the newest checkpoint from another server that can't be verified yet, because the local
   * log is shorter.
   */
  readonly #early = new Map<number, { readonly size: number; readonly note: string }>();
  /**
   * By log: the `performance.now()` until which a mismatch with another server's root is reported,
   * unless a root matches earlier. May be Infinity.
   */
  readonly #mismatchUntilMs = new Map<number, number>();
  /**
   * By log: the largest head whose root has been confirmed against the local log while signing,
   * cosigning or storing a checkpoint.
   */
  readonly #agreed = new Map<number, LogHead>();

  constructor(options: NotaryOptions) {
    this.#options = options;
  }

  /**
   * Whether another server has reported a different root for this log, no root has matched since,
   * and the report has not expired.
   */
  differs(log: number): boolean {
    return performance.now() < (this.#mismatchUntilMs.get(log) ?? 0);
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
    const hasReached = ({ log, size }: LogHead) => (openLog(log)?.size ?? 0) >= size;
    while (!heads.every(hasReached) && performance.now() < untilMs) await sleep(POLL_MS);
    const verdicts = heads.map((head) => this.#compare(head, MISMATCH_EXPIRY_MS));
    signedSizes.raise(heads.filter((_, i) => verdicts[i] === 'same'));
    return heads.map((head, i) =>
      verdicts[i] === 'same'
        ? this.#cosign(head)
        : { line: '', key: '', differs: verdicts[i] === 'differs', signedSize: 0 },
    );
  }

  /**
   * Cosigns an audit log's head (size and root). If this server has already signed a larger tree,
   * signs that again instead, because it never signs a smaller one.
   * That signature is for callers of older releases, which ignore the `signedSize` in the response.
   * They see that it is not for their head, and request their newest one. With no signature they
   * would retry the same head forever.
   */
  #cosign(head: LogHead): Cosignature {
    const { signatures } = this.#options;
    const { log } = head;
    const size = this.#largest(log);
    const isSmaller = head.size < size;
    // Use only an agreed head: a root reread from the store has not been compared with any other
    // server's.
    const signed = isSmaller ? this.#agreed.get(log) : head;
    if (signed?.size !== size) return { line: '', key: '', differs: false, signedSize: size };
    const line = signatures.cosign(this.#checkpointOf(signed), this.#nowS());
    const key = signatures.cosignerKey;
    return { line, key, differs: false, signedSize: isSmaller ? size : 0 };
  }

  /**
   * Signs, stores and returns checkpoints for cosigned heads, skipping any that is smaller than a
   * tree signed before. Throws `AuditError` if a cosignature is invalid.
   */
  sign(items: readonly CosignedHead[]): string[] {
    const { signedSizes } = this.#options;
    const valid = items.filter(
      ({ head }) => head.size >= this.#largest(head.log) && this.#compare(head) === 'same',
    );
    signedSizes.raise(valid.map(({ head }) => head));
    return valid.map(({ head, cosignatures }) => {
      const open = this.#options.openLog(head.log)!;
      const checkpoint = this.#checkpointOf(head);
      for (const { line, key } of cosignatures) assertSigned(checkpoint, line, key);
      const { store } = open;
      // Without a second zone, only the previous checkpoint can show that stored hashes have
      // changed.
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
   * Stores other servers' signed checkpoints whose root matches the local log. Those beyond the
   * local log are held until it has caught up.
   */
  keep(notes: readonly string[]): void {
    for (const note of notes) {
      const parsed = parseNote(note);
      const { origin, size, root } = parseCheckpoint(parsed.text);
      const log = this.#logOf(origin);
      if (signersOf(parsed, this.#options.signatures.logKeys(log)).length === 0) {
        throw new AuditError('not_signed', `${origin} has not signed a checkpoint that was sent`);
      }
      const verdict = this.#compare({ log, size, root });
      // 2 signatures are one server signing alone, with the log's key and its own. More mean that a
      // cosigner agrees.
      if (verdict === 'differs' && parsed.signatures.length > 2) this.#options.outvoted(log);
      if (verdict === 'early') this.#early.set(log, { size, note });
      if (verdict === 'same') this.#keep(this.#options.openLog(log)!, size, note);
    }
  }

  /** Returns the newest signed checkpoint of a log, or null if there is none. */
  checkpoint(log: number): string | null {
    const store = this.#options.openLog(log)?.store;
    return store?.guarded(() => store.newestCheckpoint())?.note ?? null;
  }

  /**
   * Verifies and stores the checkpoints that arrived before the local audit logs had reached them,
   * as far as the logs now have. One that fails is dropped, because newer ones will come.
   */
  keepEarly(): void {
    // Verifying costs more than holding, so skip checkpoints that are still ahead.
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

  /**
   * Returns the size of the largest tree of this log that this server has signed or has a
   * checkpoint of.
   */
  #largest(log: number): number {
    const seen = this.#options.openLog(log)?.store.checkpointSize ?? 0;
    return Math.max(this.#options.signedSizes.of(log), seen);
  }

  #keep({ store }: OpenLog, size: number, note: string): void {
    store.guarded(() => store.transaction(() => store.addCheckpoint({ size, note })));
  }

  /**
   * Compares a head with the local log, and starts or ends the report of a mismatch. If a local
   * checkpoint already covers the head, the report expires after `expiryMs`: an idle log gets no
   * further checkpoint that would end it once the other server is repaired. Only the reports of
   * cosigning requests expire.
   */
  #compare({ log, size, root }: LogHead, expiryMs = Infinity): 'same' | 'early' | 'differs' {
    const open = this.#options.openLog(log);
    if (open === null || open.size < size) return 'early';
    if (Buffer.compare(open.rootAt(size), root) === 0) {
      this.#mismatchUntilMs.delete(log);
      if (size >= (this.#agreed.get(log)?.size ?? 0)) this.#agreed.set(log, { log, size, root });
      return 'same';
    }
    if (!this.differs(log)) {
      const text = `the audit log ${this.#originOf(log)} differs from another server's in its first ${size} leaves: one of the two is wrong. Run 'evenkeel verify-books' on both`;
      this.#options.log('error', text);
    }
    const untilMs = size <= open.store.checkpointSize ? performance.now() + expiryMs : Infinity;
    this.#mismatchUntilMs.set(log, Math.max(untilMs, this.#mismatchUntilMs.get(log) ?? 0));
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

/**
 * Throws `bad_signature` unless `line` is a valid signature of the checkpoint by `key`. One invalid
 * signature would make verifiers refuse the whole checkpoint.
 */
function assertSigned(checkpoint: Checkpoint, line: string, key: string): void {
  const note = { text: formatCheckpoint(checkpoint), signatures: [parseSignature(line)] };
  if (signersOf(note, [parseVerifierKey(key)]).length === 0) {
    throw new AuditError('bad_signature', 'a cosigner has signed with another key than it named');
  }
}
