import { toBase64 } from '../../../ledger/audit/base64.ts';
import { CLOSED_SIZE, closedLog } from '../../../ledger/audit/bundle/verify.mjs';
import { formatCheckpoint } from '../../../ledger/audit/checkpoint.ts';
import { cosign } from '../../../ledger/audit/cosignature.ts';
import { formatVerifierKey, KEY_TYPE, signerKey } from '../../../ledger/audit/key.ts';
import { formatNote, parseNote } from '../../../ledger/audit/note.ts';
import { consistencyProof, frontierAt } from '../../../ledger/audit/tree.ts';
import { type ForgedLog, LOG_NAMES, logKeyOf } from './forger.ts';

const KEY = signerKey('witness.example', KEY_TYPE.cosignature, Buffer.alloc(32, 9));

/** An honest witness, together with the bank that keeps all its cosignatures. */
export class MadeUpWitness {
  /** The witness's clock, in seconds since 1970. */
  seconds = 1;
  /** The newest log that the witness has seen under each origin, and its cosigned checkpoint. */
  readonly #seen = new Map<string, { log: ForgedLog; checkpoint: string }>();
  readonly #closed = new Map<string, object>();
  readonly #earlier: string[] = [];

  /** The clusters that have had a log cosigned or closed. */
  get clusters(): string[] {
    const origins = [...this.#seen.keys(), ...this.#closed.keys()];
    return [...new Set(origins.map((origin) => origin.split('/')[1]!))];
  }

  /** Returns an auditor's list, with the logs that the witness's operator names. */
  list(clusters = this.clusters): Buffer {
    const logs = clusters.map((one) => `log ${formatVerifierKey(logKeyOf(one, 'epochs'))}\n`);
    return Buffer.from(`${logs.join('')}witness w ${formatVerifierKey(KEY)}\nquorum w\n`);
  }

  /** Cosigns each log that is open, and extends what the witness has seen under its name. */
  offer(logs: readonly ForgedLog[]): void {
    for (const log of logs) {
      const { text } = parseNote(log.checkpoint);
      const origin = text.split('\n')[0]!;
      const before = this.#seen.get(origin)?.log.entries ?? [];
      if (this.#closed.has(origin) || !before.every((one, i) => log.entries[i]?.equals(one)))
        continue;
      this.#seen.set(origin, { log, checkpoint: this.#cosigned(text) });
      this.#earlier.push(this.#seen.get(origin)!.checkpoint);
    }
  }

  /** Cosigns the newest checkpoints of a cluster again, as the job of release 0.5.0 had it do. */
  cosignAgain(cluster: string): void {
    this.offer(
      LOG_NAMES.flatMap((name) => this.#seen.get(`evenkeel/${cluster}/${name}`)?.log ?? []),
    );
  }

  close(cluster: string, successor: string, names = LOG_NAMES): void {
    for (const origin of names.map((name) => `evenkeel/${cluster}/${name}`)) {
      if (this.#closed.has(origin)) continue;
      const log = this.#seen.get(origin)?.log;
      const size = log?.entries.length ?? 0;
      const frontier = log === undefined ? [] : frontierAt(log.hashes, size);
      const { root } = closedLog(size, frontier, successor);
      const checkpoint = this.#cosigned(formatCheckpoint({ origin, size: CLOSED_SIZE, root }));
      this.#closed.set(origin, { checkpoint, size, frontier: frontier.map(toBase64), successor });
    }
  }

  /** Returns the file for auditors with all cosignatures, but for those of the clusters in `hidden`. */
  file(hidden: readonly string[] = []): Buffer {
    const isShown = ([origin]: [string, unknown]) => !hidden.includes(origin.split('/')[1]!);
    const logs = [...this.#seen].filter(isShown).map(([, { log, checkpoint }]) => {
      const { length } = log.entries;
      const proofs = Array.from({ length: length - 1 }, (_, i) => [
        i + 1,
        consistencyProof(log.hashes, i + 1, length).map(toBase64),
      ]);
      return { checkpoint, proofs: Object.fromEntries(proofs) };
    });
    const closed = [...this.#closed].filter(isShown).map(([, item]) => item);
    return Buffer.from(
      JSON.stringify({ version: 1, logs, closed, earlier: this.#earlier.slice(-30) }),
    );
  }

  #cosigned(text: string): string {
    return formatNote({ text, signatures: [cosign(text, KEY, this.seconds)] });
  }
}
