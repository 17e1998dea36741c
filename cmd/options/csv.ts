import { type Command, Option } from 'commander';
import type { DateOrder, DecimalMark } from '../../tools/migrate/balances/cells.ts';

export interface CsvFlags {
  readonly encoding?: string;
  readonly decimal?: DecimalMark;
  readonly dateOrder?: DateOrder;
}

/**
 * Adds the options that say how a CSV file writes text, numbers and dates. `encodings` are the
 * examples for `--encoding`, and `byDefault` ends each help text.
 */
export function withCsvFormat(command: Command, encodings: string, byDefault: string): Command {
  const decimal = new Option('--decimal <mark>', `the decimal mark ${byDefault}`);
  const order = new Option(
    '--date-order <order>',
    `how to read a date such as 01/02/26 ${byDefault}`,
  );
  return command
    .option('--encoding <name>', `the file's character encoding, such as ${encodings} ${byDefault}`)
    .addOption(decimal.choices(['point', 'comma']))
    .addOption(order.choices(['dmy', 'mdy', 'ymd']));
}
