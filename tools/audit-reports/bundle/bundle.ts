import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import type { Ledger } from '../../../client/index.ts';
import { currencyCodesIn } from '../../../ledger/audit/bundle/files.ts';
import { parseJson } from '../../../server/core/json-text.ts';
import { ledgerProblem } from '../../../server/core/registry/ledger-definition.ts';
import { readSmallFile } from '../../../server/system/text/text-file.ts';
import { MisuseError, misuseOnError } from '../../terminal/exit.ts';

const U32 = z.int().min(0).max(0xffff_ffff);

/** Schema of a time in ns since 1970, written as a decimal string. */
const NS = z
  .string()
  .regex(/^\d{1,19}$/)
  .transform(BigInt);

/**
 * The fields of bundle.json that reports need. docs/reference/audit-format.md describes all of
 * them.
 */
const BUNDLE_SCHEMA = z.object({
  version: z.literal([1, 2, 3, 4, 5]),
  /**
   * Printable ASCII only, because reports embed the name in text where a line break could inject
   * content.
   */
  cluster: z.string().regex(/^[ -~]{1,200}$/),
  scope: z.object({ kind: z.string() }),
  toEpoch: U32,
  ledgers: z.array(
    z
      .object({
        ledger: U32,
        currency: z.string(),
        scale: z.int(),
        currencyCode: z
          .string()
          .regex(/^[A-Z]{3}$/)
          .optional(),
      })
      .refine((ledger) => ledgerProblem(ledger) === null, 'not a valid ledger number'),
  ),
  units: z.array(z.object({ unit: U32, fromTime: NS, toTime: NS })).min(1),
  made: z.iso.datetime(),
  notes: z.array(U32).optional(),
});

/** The scopes of audit bundle that contain a period's transfers, and so can be reported on. */
const SCOPES = ['all', 'ledger', 'account'];
const NO_BUNDLE = 'this is not a bundle from `evenkeel audit export`';

/** The files and period of one unit in an audit bundle. */
export interface BundleUnit {
  readonly unit: number;
  /** Path of the unit's audit-log entries for the period. */
  readonly records: string;
  /** Path of the file of closing account states. */
  readonly statesTo: string;
  /**
   * Path of the file of opening account states. Null if the period starts at the beginning of the
   * books.
   */
  readonly statesFrom: string | null;
  /**
   * Time in ns of the snapshot of the unit's opening balances, which include everything booked
   * before it.
   */
  readonly fromTime: bigint;
  readonly toTime: bigint;
}

/**
 * An audit bundle (a folder exported for an auditor), opened for reports. Reports don't check its
 * signatures or proofs: `evenkeel audit verify` does.
 */
export interface Bundle {
  readonly cluster: string;
  /** The SHA-256 of bundle.json in hex, which identifies the bundle. */
  readonly digest: string;
  /** Whether the bundle has all accounts of its ledgers, so that debits and credits balance. */
  readonly isWhole: boolean;
  readonly ledgers: ReadonlyMap<number, Ledger>;
  readonly units: readonly BundleUnit[];
  /**
   * The folders with the transfers' remittance information (notes). Null if the bundle was exported
   * without it.
   */
  readonly noteFolders: readonly string[] | null;
  /**
   * Start of the period, in ns: the earliest of the units' snapshots of opening balances, or 0 if
   * it covers all history. `toTime` is the latest snapshot of closing balances.
   */
  readonly fromTime: bigint;
  readonly toTime: bigint;
  readonly toEpoch: number;
  /** When the bundle was exported, in ISO 8601. */
  readonly made: string;
}

/**
 * Reads an audit bundle's metadata. Throws `MisuseError` if the folder is not a bundle with a
 * period's transfers.
 */
export function openBundle(folder: string): Bundle {
  const text = readText(join(folder, 'bundle.json'));
  const { cluster, scope, toEpoch, ledgers, units, made, notes } = parseBundleJson(folder, text);
  if (!SCOPES.includes(scope.kind)) {
    throw new MisuseError(
      `the bundle proves a ${scope.kind} and has no entries to report: export one of all accounts, of a ledger or of an account`,
    );
  }
  const readme = join(folder, 'README.txt');
  const codes = currencyCodesIn(existsSync(readme) ? readText(readme) : '');
  return {
    cluster,
    digest: createHash('sha256').update(text).digest('hex'),
    isWhole: scope.kind !== 'account',
    ledgers: new Map(
      ledgers.map(({ ledger, currency, scale, currencyCode = codes.get(ledger) }) => [
        ledger,
        { number: ledger, currency, scale, ...(currencyCode !== undefined && { currencyCode }) },
      ]),
    ),
    noteFolders: notes?.map((unit) => join(folder, `notes-${unit}`)) ?? null,
    units: units.map(({ unit, ...times }) => {
      const path = (name: string) => join(folder, `unit-${unit}`, name);
      const from = path('states-from.bin');
      return {
        unit,
        ...times,
        records: path('records.bin'),
        statesTo: path('states-to.bin'),
        statesFrom: existsSync(from) ? from : null,
      };
    }),
    fromTime: units.map(({ fromTime }) => fromTime).reduce((a, b) => (b < a ? b : a)),
    toTime: units.map(({ toTime }) => toTime).reduce((a, b) => (b > a ? b : a)),
    toEpoch,
    made,
  };
}

export function ledgerOf({ ledgers }: Bundle, number: number): Ledger {
  const ledger = ledgers.get(number);
  if (ledger === undefined) throw new MisuseError(`bundle.json does not name ledger ${number}`);
  return ledger;
}

function readText(path: string): string {
  return misuseOnError(NO_BUNDLE, () => readSmallFile(path).toString());
}

function parseBundleJson(folder: string, text: string): z.infer<typeof BUNDLE_SCHEMA> {
  const json = misuseOnError(NO_BUNDLE, () => parseJson(text));
  const parsed = BUNDLE_SCHEMA.safeParse(json);
  if (parsed.success) return parsed.data;
  throw new MisuseError(
    `${join(folder, 'bundle.json')} is not in a format that this release can read:\n${z.prettifyError(parsed.error)}`,
  );
}
