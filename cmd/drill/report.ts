import { writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { jsonLine } from '../../sim/report/json.ts';
import { runPage } from '../../sim/report/page/page.ts';
import { type RunReport, reportOf } from '../../sim/report/report.ts';
import { loadRun, SavedRunError } from '../../sim/report/saved.ts';
import { reportText } from '../../sim/report/terminal.ts';
import { colouredVerdicts } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED, MisuseError } from '../../tools/terminal/exit.ts';
import { checkWritable, readText } from './files.ts';

interface Flags {
  readonly json?: true;
  readonly output?: string;
}

/** Adds `drill report`, which makes HTML reports of runs that were saved with `--record`. */
export function register(drill: Command): void {
  drill
    .command('report <record...>')
    .option('--output <file>', 'the HTML file to write (default: beside the record)')
    .option('--json', 'print one line of JSON for each run')
    .action(report);
}

function report(files: readonly string[], { json, output }: Flags): void {
  if (output !== undefined && files.length > 1) {
    throw new MisuseError('--output names one HTML file: give one record, or omit --output');
  }
  const pages = files.map((file) => output ?? `${file.replace(/\.json$/, '')}.html`);
  for (const page of pages) checkWritable('the page', page);
  files.forEach((file, i) => {
    const page = pages[i]!;
    if (files.includes(page))
      throw new MisuseError(`${page} is a record itself: name another file with --output`);
    const result = reportFrom(file);
    writeFileSync(page, runPage(result));
    console.log(json ? jsonLine(result) : `${colouredVerdicts(reportText(result))}\npage: ${page}`);
    if (result.verdict !== 'pass') process.exitCode = EXIT_FAILED;
  });
}

function reportFrom(file: string): RunReport {
  const text = readText(file);
  try {
    const { record, criteria } = loadRun(text);
    return reportOf(record, criteria);
  } catch (error) {
    if (!(error instanceof SavedRunError)) throw error;
    throw new MisuseError(`${file}: ${error.message}`, { cause: error });
  }
}
