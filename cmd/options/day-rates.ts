import type { Command } from 'commander';
import { DEFAULT_RATES, type Rates } from '../../bank/index.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';

export interface RateFlags {
  readonly maxReadRate: string;
  readonly maxChargeRate: string;
}

const RATE_MIN = 100;
const RATE_MAX = 1_000_000_000;

/** Adds the options that rate-limit end-of-day processing. */
export function withRates(command: Command): Command {
  return command
    .option(
      '--max-read-rate <n>',
      'the most loans and deposits to read per second; a higher rate slows other requests',
      `${DEFAULT_RATES.readsPerSecondMax}`,
    )
    .option(
      '--max-charge-rate <n>',
      'the most loans to charge per second; a higher rate slows other requests',
      `${DEFAULT_RATES.chargesPerSecondMax}`,
    );
}

export function parseRates(flags: RateFlags): Rates {
  return {
    readsPerSecondMax: parseWhole('--max-read-rate', flags.maxReadRate, RATE_MAX, RATE_MIN),
    chargesPerSecondMax: parseWhole('--max-charge-rate', flags.maxChargeRate, RATE_MAX, RATE_MIN),
  };
}
