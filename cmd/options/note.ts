import type { Command } from 'commander';
import { type Note, noteProblem } from '../../client/index.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { addValue } from '../../tools/terminal/parse.ts';

export interface NoteFlags {
  readonly reference?: string;
  readonly text?: string;
  readonly partyName?: string;
  readonly partyAccount?: string;
  readonly metadata?: readonly string[];
  /**
   * `--value-day`. `withNote` does not add it; a command that allows a value date adds it itself.
   */
  readonly valueDay?: string;
}

/** Adds the options for a transfer note (remittance information). */
export function withNote(command: Command): Command {
  return command
    .option('--reference <text>', 'a reference that can be searched, of up to 35 characters')
    .option('--text <text>', 'what the booking is for, in up to 140 characters')
    .option('--party-name <name>', "the other party's name")
    .option('--party-account <number>', "the other party's IBAN or account number")
    .option(
      '--metadata <key=value>',
      'your own key and value; repeatable, up to 8 times',
      addValue,
    );
}

/**
 * Builds a transfer note from the options, or returns undefined if none is set. Throws
 * `MisuseError` for a note that the servers would refuse.
 */
export function noteFromFlags(flags: NoteFlags): Note | undefined {
  const { reference, text, partyName, partyAccount, valueDay } = flags;
  const metadata = flags.metadata && metadataOf(flags.metadata);
  const note = { reference, text, partyName, partyAccount, metadata, valueDay };
  if (!Object.values(note).some(Boolean)) return undefined;
  const problem = typedNoteProblem(note);
  if (problem === null) return note;
  const flag = problem.field.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  throw new MisuseError(`${flag === '' ? 'note' : `--${flag}`}: ${problem.text}`);
}

/**
 * Validates a transfer note from the command line, and returns its problem or null. Also rejects
 * U+FFFD, which Node substitutes for invalid UTF-8 in arguments, and which would be stored forever.
 */
export function typedNoteProblem(note: Note): ReturnType<typeof noteProblem> {
  const [field] =
    Object.entries(note).find((entry) => JSON.stringify(entry).includes('\ufffd')) ?? [];
  if (field === undefined) return noteProblem(note);
  return { field, text: 'not UTF-8; set your terminal or script to that encoding' };
}

function metadataOf(texts: readonly string[]): Record<string, string> {
  const pairs = new Map<string, string>();
  for (const [i, text] of texts.entries()) {
    const at = text.indexOf('=');
    if (at < 0) throw new MisuseError(`--metadata: pair ${i + 1} has no =; write key=value`);
    if (pairs.has(text.slice(0, at)))
      throw new MisuseError(`--metadata: pair ${i + 1} repeats a key; give each key once`);
    pairs.set(text.slice(0, at), text.slice(at + 1));
  }
  return Object.fromEntries(pairs);
}
