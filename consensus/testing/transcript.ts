/**
 * Transcripts are scenarios as text, like etcd's `testdata`: blocks of commands, `----`, and all
 * that happened. An entry is written index@term, a message from->to, and what a replica writes,
 * syncs and applies under its name. `transcript-commands.ts` lists the commands.
 */

import { COMMANDS } from './transcript-commands.ts';
import { Run } from './transcript-run.ts';

/** Returns the script with the output of every block as it is now. */
export function runTranscript(script: string): string {
  const run = new Run(COMMANDS);
  const blocks = script.trimEnd().split(/\n\n+/);
  return `${blocks.map((block) => run.block(block)).join('\n\n')}\n`;
}
