import { EMPTY_HEAD, type Head, hashOf, type Link } from './format.ts';
import { FINDINGS_PER_CHAIN_MAX } from './limits.ts';

/** The head of a hash chain as the peer `by` recorded it at `time`. */
export interface Note extends Head {
  readonly by: number;
  readonly time: string;
}

/** One sign of corruption or tampering in a hash chain of the access log. */
export interface Finding {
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
  readonly findings: readonly Finding[];
}

/**
 * Verifies one hash chain of the access log: the links between its lines, and the heads that peers
 * recorded. It continues after a finding, so that old corruption can't hide new tampering.
 */
export class ChainCheck {
  readonly #notes = new Map<number, Note[]>();
  readonly #furthestNote: Note | null = null;
  readonly #findings: Finding[] = [];
  #head = EMPTY_HEAD;
  #firstLine = 0;
  #notedLine = 0;
  #unnotedSince: string | null = null;
  #bytes = 0;
  #wasDamaged = false;
  #differs = false;

  constructor(notes: readonly Note[]) {
    for (const note of notes) {
      const same = this.#notes.get(note.line);
      if (same === undefined) this.#notes.set(note.line, [note]);
      else same.push(note);
      if (note.line > (this.#furthestNote?.line ?? 0)) this.#furthestNote = note;
    }
  }

  /**
   * Checks the next line. `link` is its parsed number, time and previous hash, or null if it is
   * unparsable.
   */
  add(bytes: Buffer, link: Link | null): void {
    const line = link?.line ?? this.#head.line + 1;
    if (link === null) this.#found('line_damaged', line, `line ${line} is damaged`);
    else if (this.#firstLine !== 0 || line === 1) this.#checkLink(link);
    this.#wasDamaged = link === null;
    this.#firstLine ||= line;
    this.#bytes += bytes.length + 1;
    this.#head = { line, hash: hashOf(bytes) };
    this.#unnotedSince ??= link?.time ?? null;
    this.#checkNotes();
  }

  /**
   * Finishes the check and returns its result. Missing first lines are a finding unless the chain
   * still has `keepBytes`, the minimum that retention keeps.
   */
  end(keepBytes: number): CheckedChain {
    if (this.#firstLine > 1 && this.#bytes < keepBytes) this.#missing(1, this.#firstLine - 1);
    const lastLine = this.#head.line;
    const note = this.#furthestNote;
    if (note !== null && note.line > lastLine) {
      const but = `but server ${note.by} noted line ${note.line} at ${note.time}`;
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

  #checkLink({ line, previous }: Link): void {
    const before = this.#head.line;
    if (line > before + 1) this.#missing(before + 1, line - 1);
    else if (line <= before)
      this.#found('lines_out_of_order', line, `line ${line} comes after line ${before}`);
    else if (previous !== this.#head.hash && !this.#wasDamaged) {
      const text = `line ${line} holds another hash than that of the line before it`;
      this.#found('line_changed', Math.max(before, 1), `${text}: one of them was changed`);
    }
  }

  #checkNotes(): void {
    const { line, hash } = this.#head;
    const notes = this.#notes.get(line);
    if (notes === undefined) return;
    const other = notes.find((note) => note.hash !== hash);
    if (other === undefined) {
      this.#notedLine = line;
      this.#unnotedSince = null;
    } else if (!this.#differs) {
      const first = Math.min(this.#notedLine + 1, line);
      const text = `server ${other.by} noted another line ${line} at ${other.time}`;
      this.#found('chain_rewritten', first, `${text}: a change lies in ${linesText(first, line)}`);
    }
    this.#differs = other !== undefined;
  }

  #missing(first: number, last: number): void {
    this.#found('lines_missing', first, `it lacks ${linesText(first, last)}`);
  }

  #found(code: Finding['code'], line: number, message: string): void {
    if (this.#findings.length < FINDINGS_PER_CHAIN_MAX)
      this.#findings.push({ code, line, message });
  }
}

export function linesText(first: number, last: number): string {
  return first === last ? `line ${first}` : `lines ${first} to ${last}`;
}
