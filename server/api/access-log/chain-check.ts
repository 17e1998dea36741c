import { type ChainHead, type ChainLink, EMPTY_HEAD, lineHash } from './format.ts';
import { FINDINGS_PER_CHAIN_MAX } from './limits.ts';

/** The head of a hash chain as the peer `by` recorded it at `time`. */
export interface WitnessedHead extends ChainHead {
  readonly by: number;
  readonly time: string;
}

/** One sign of corruption or tampering in a hash chain of the access log. */
export interface ChainFinding {
  readonly code:
    | 'line_damaged'
    | 'line_changed'
    | 'lines_missing'
    | 'lines_out_of_order'
    | 'chain_rewritten'
    | 'tail_cut'
    | 'log_deleted';
  /** The first line that may have been tampered with. */
  readonly line: number;
  readonly message: string;
}

export interface CheckedChain {
  /** Number of the first line present. 0 for an empty chain, as is `lastLine`. */
  readonly firstLine: number;
  readonly lastLine: number;
  /** The newest line whose hash matches what another server recorded, or 0 if there is none. */
  readonly notedLine: number;
  /**
   * Time of the first line after `notedLine`, which no peer has witnessed yet. Null if there is
   * none.
   */
  readonly unnotedSince: string | null;
  readonly findings: readonly ChainFinding[];
}

/**
 * Verifies one hash chain of the access log: the links between its lines, and the heads that peers
 * recorded. It continues after a finding, so that old corruption can't hide new tampering.
 */
export class ChainCheck {
  readonly #witnessed = new Map<number, WitnessedHead[]>();
  readonly #newestWitnessed: WitnessedHead | null = null;
  readonly #findings: ChainFinding[] = [];
  #head = EMPTY_HEAD;
  #firstLine = 0;
  #notedLine = 0;
  #unnotedSince: string | null = null;
  #bytes = 0;
  #wasCorrupt = false;
  #differs = false;

  constructor(heads: readonly WitnessedHead[]) {
    for (const seen of heads) {
      const same = this.#witnessed.get(seen.line);
      if (same === undefined) this.#witnessed.set(seen.line, [seen]);
      else same.push(seen);
      if (seen.line > (this.#newestWitnessed?.line ?? 0)) this.#newestWitnessed = seen;
    }
  }

  /**
   * Checks the next line. `link` is its parsed number, time and previous hash, or null if it is
   * unparsable.
   */
  add(bytes: Buffer, link: ChainLink | null): void {
    const line = link?.line ?? this.#head.line + 1;
    if (link === null) this.#found('line_damaged', line, `line ${line} is damaged`);
    else if (this.#firstLine !== 0 || line === 1) this.#checkLink(link);
    this.#wasCorrupt = link === null;
    this.#firstLine ||= line;
    this.#bytes += bytes.length + 1;
    this.#head = { line, hash: lineHash(bytes) };
    this.#unnotedSince ??= link?.time ?? null;
    this.#checkWitnessed();
  }

  /**
   * Finishes the check and returns its result. Retention may delete old lines, but always keeps at
   * least `keepBytes`. So a chain that lacks its first lines is reported only if it is smaller than
   * that.
   */
  end(keepBytes: number): CheckedChain {
    if (this.#firstLine > 1 && this.#bytes < keepBytes) this.#missing(1, this.#firstLine - 1);
    const lastLine = this.#head.line;
    const seen = this.#newestWitnessed;
    if (seen !== null && seen.line > lastLine) {
      const but = `but server ${seen.by} noted line ${seen.line} at ${seen.time}`;
      if (lastLine === 0) this.#found('log_deleted', 1, `there are no lines, ${but}`);
      else this.#found('tail_cut', lastLine + 1, `the last line is ${lastLine}, ${but}`);
    }
    return {
      firstLine: this.#firstLine,
      lastLine,
      notedLine: this.#notedLine,
      unnotedSince: this.#unnotedSince,
      findings: this.#findings,
    };
  }

  #checkLink({ line, previous }: ChainLink): void {
    const before = this.#head.line;
    if (line > before + 1) this.#missing(before + 1, line - 1);
    else if (line <= before)
      this.#found('lines_out_of_order', line, `line ${line} comes after line ${before}`);
    else if (previous !== this.#head.hash && !this.#wasCorrupt) {
      const text = `line ${line} has a hash that does not match the line before it`;
      this.#found('line_changed', Math.max(before, 1), `${text}: one of the two lines was changed`);
    }
  }

  #checkWitnessed(): void {
    const { line, hash } = this.#head;
    const heads = this.#witnessed.get(line);
    if (heads === undefined) return;
    const other = heads.find((seen) => seen.hash !== hash);
    if (other === undefined) {
      this.#notedLine = line;
      this.#unnotedSince = null;
    } else if (!this.#differs) {
      const first = Math.min(this.#notedLine + 1, line);
      const text = `server ${other.by} noted a different hash for line ${line} at ${other.time}`;
      this.#found('chain_rewritten', first, `${text}: the change is in ${linesText(first, line)}`);
    }
    this.#differs = other !== undefined;
  }

  #missing(first: number, last: number): void {
    this.#found('lines_missing', first, `it lacks ${linesText(first, last)}`);
  }

  #found(code: ChainFinding['code'], line: number, message: string): void {
    if (this.#findings.length < FINDINGS_PER_CHAIN_MAX)
      this.#findings.push({ code, line, message });
  }
}

export function linesText(first: number, last: number): string {
  return first === last ? `line ${first}` : `lines ${first} to ${last}`;
}
