import { type CurrencyFields, currencyOf } from '../../../proto/currency.ts';

const BYTE_UNITS = ['byte', 'kilobyte', 'megabyte', 'gigabyte', 'terabyte'];
const CLOCK = { hour: '2-digit', minute: '2-digit', second: '2-digit' } as const;
const DAY = { year: 'numeric', month: '2-digit', day: '2-digit' } as const;

/** Formats numbers, money and times for the user's locale. */
export class Formatter {
  readonly #languages: readonly string[];
  /**
   * Number formats, cached by their options, because creating one takes far longer than using it.
   */
  readonly #numbers = new Map<string, Intl.NumberFormat>();
  readonly #times: Record<'day' | 'clock' | 'moment', Intl.DateTimeFormat>;

  /** `timeZone` defaults to the browser's. */
  constructor(languages: readonly string[], timeZone?: string) {
    this.#languages = languages;
    const of = (options: Intl.DateTimeFormatOptions) =>
      new Intl.DateTimeFormat(languages, { ...options, timeZone });
    this.#times = {
      day: of(DAY),
      clock: of(CLOCK),
      moment: of({ ...DAY, ...CLOCK, fractionalSecondDigits: 3 }),
    };
  }

  get timeZone(): string {
    return this.#times.day.resolvedOptions().timeZone;
  }

  count(value: number | bigint, decimalsMax = 0): string {
    return this.#number({ maximumFractionDigits: decimalsMax }).format(value);
  }

  /** Formats a ratio from 0 to 1 as a percentage. It rounds down, so that only 1 shows as 100 %. */
  percent(ratio: number, decimalsMax = 0): string {
    const options = { maximumFractionDigits: decimalsMax, roundingMode: 'floor' } as const;
    return this.#number({ style: 'percent', ...options }).format(ratio);
  }

  /**
   * Formats an amount in minor units with its currency. It is exact at any size, because Intl gets
   * it as a decimal string.
   */
  money(minor: bigint, ledger: CurrencyFields, isSigned = false): string {
    const { scale } = ledger;
    const exact = `${minor}e-${scale}` as Intl.StringNumericLiteral;
    const options = {
      minimumFractionDigits: scale,
      maximumFractionDigits: scale,
      signDisplay: isSigned ? 'exceptZero' : 'auto',
    } as const;
    return `${this.#number(options).format(exact)}\u00a0${currencyOf(ledger)}`;
  }

  duration(ms: number): string {
    if (ms < 1_000) return `${this.count(ms, ms < 10 ? 1 : 0)}\u00a0ms`;
    if (ms < 120_000) return `${this.count(ms / 1_000, 1)}\u00a0s`;
    if (ms < 7_200_000) return `${this.count(ms / 60_000)}\u00a0min`;
    if (ms < 172_800_000) return `${this.count(ms / 3_600_000)}\u00a0h`;
    return `${this.count(ms / 86_400_000)}\u00a0days`;
  }

  bytes(bytes: number): string {
    const power = Math.min(Math.floor(Math.log10(Math.max(bytes, 1)) / 3), BYTE_UNITS.length - 1);
    const options = {
      style: 'unit',
      unit: BYTE_UNITS[power],
      maximumSignificantDigits: 3,
    } as const;
    return this.#number(options).format(bytes / 1_000 ** power);
  }

  day(ms: number): string {
    return this.#times.day.format(ms);
  }

  clock(ms: number): string {
    return this.#times.clock.format(ms);
  }

  /** Formats a ledger timestamp (ns since 1970) as a date and time, to the millisecond. */
  moment(ns: bigint): string {
    return this.#times.moment.format(Number(ns / 1_000_000n));
  }

  #number(options: Intl.NumberFormatOptions): Intl.NumberFormat {
    const key = JSON.stringify(options);
    const format = this.#numbers.get(key) ?? new Intl.NumberFormat(this.#languages, options);
    this.#numbers.set(key, format);
    return format;
  }
}

/** Formats a ledger timestamp as the command line does: in UTC, to the nanosecond. */
export function exactTime(ns: bigint): string {
  const seconds = new Date(Number(ns / 1_000_000n)).toISOString().slice(0, 19);
  return `${seconds}.${`${ns % 1_000_000_000n}`.padStart(9, '0')}Z`;
}

/** Formats a list of units, such as "units 1, 3 and 4". More than 8 are only counted. */
export function unitsText(ids: readonly number[]): string {
  if (ids.length === 0) return 'no unit';
  if (ids.length === 1) return `unit ${ids[0]}`;
  if (ids.length > 8) return `${ids.length} units`;
  return `units ${ids.slice(0, -1).join(', ')} and ${ids.at(-1)}`;
}
