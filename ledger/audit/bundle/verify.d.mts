// Types for verify.mjs, which is plain JavaScript so that auditors can run it without a build.

/** Read access to an audit bundle's files. `sizes` maps each path to its size in bytes. */
export interface BundleFiles {
  readonly sizes: ReadonlyMap<string, number>;
  read(path: string, at: number, length: number): Promise<Uint8Array>;
}

export interface Claim {
  readonly holds: boolean;
  readonly subject: string;
  readonly claim: string;
  readonly text: string;
  /** The reason code of a failed check. */
  readonly code?: string;
  readonly details?: Readonly<Record<string, unknown>>;
}

export interface Verdict {
  readonly verdict: 'VERIFIED' | 'SELF-CONSISTENT' | 'FAILED';
  readonly claims: readonly Claim[];
  /** Warnings. One with the code `unbound` names something that the verdict does not cover. */
  readonly warnings: readonly Required<Pick<Claim, 'subject' | 'code' | 'text'>>[];
  /** The working papers, if they were asked for and the verdict is VERIFIED. A row's keys name the columns. */
  readonly tables?: AsyncIterable<[name: string, rows: AsyncIterable<Row> | Iterable<Row>]>;
}

type Row = Readonly<Record<string, string | number | boolean>>;

/** A day or a time, by its first and last time in ns since 1970. `day` counts from 1970. */
export interface Moment {
  readonly day?: number;
  readonly first: bigint;
  readonly last: bigint;
}
export function parseMoment(text: string): Moment;
/** The bank's labels, by account id or by `ledger/code`. */
export type Labels = ReadonlyMap<bigint | string, readonly string[]>;
export function parseLabels(bytes: Uint8Array): Labels;

export interface VerifyOptions {
  readonly policy?: Uint8Array | undefined;
  readonly formerPolicy?: Uint8Array | undefined;
  readonly since?: readonly Uint8Array[];
  readonly ownSince?: readonly Uint8Array[];
  readonly explain?: boolean;
  readonly strict?: boolean;
  readonly witnesses?: Uint8Array;
  readonly witnessed?: readonly Uint8Array[];
  readonly acceptLost?: readonly string[];
  readonly retired?: readonly string[];
  readonly expect?: string;
  readonly trustOpening?: boolean;
  readonly asked?: Moment;
  readonly from?: Moment;
  readonly to?: Moment;
  readonly papers?: { readonly labels?: Labels; readonly withControlRecords?: boolean };
}

export interface NoteKey {
  readonly name: string;
  readonly id: string;
  readonly type: number;
  readonly publicKey: Uint8Array;
}

export interface SignedNote {
  readonly text: string;
  readonly signatures: readonly {
    readonly name: string;
    readonly id: string;
    readonly signature: Uint8Array;
  }[];
}

export function verifyBundle(files: BundleFiles, options?: VerifyOptions): Promise<Verdict>;
export function openFolder(root: string): Promise<BundleFiles>;
export interface VerifierOption {
  /** The placeholder of the option's argument. An option without one is a switch. */
  readonly value?: string;
  readonly isRepeatable?: boolean;
  readonly help: string;
}
/** The verifier's command-line options, by flag. */
export const OPTIONS: Readonly<Record<string, VerifierOption>>;
/** Runs the verifier and returns its exit code. Invalid arguments are reported to `refuse`. */
export function main(
  args: readonly string[],
  print?: (line: string) => void,
  refuse?: (why: string) => void,
): Promise<number>;

/** A failed check of an audit bundle. `code` is the reason. */
export class Failure extends Error {
  readonly code: string;
}
export function verifyInclusion(
  index: number,
  size: number,
  leaf: Uint8Array,
  proof: readonly Uint8Array[],
  root: Uint8Array,
): void;
export function verifyConsistency(
  oldSize: number,
  newSize: number,
  oldRoot: Uint8Array,
  newRoot: Uint8Array,
  proof: readonly Uint8Array[],
): void;
/** The size of a log that is closed at a witness. */
export const CLOSED_SIZE: number;
/**
 * Closes a log in favour of the `successor` cluster. Returns its roots before (`head`) and after, and
 * the consistency proof between them.
 */
export function closedLog(
  size: number,
  frontier: readonly Uint8Array[],
  successor: string,
): { head: Uint8Array; root: Uint8Array; proof: Uint8Array[] };
export function rootOfSome(
  size: number,
  numbers: readonly number[],
  rows: readonly Uint8Array[],
  others: readonly Uint8Array[],
): Uint8Array;
export function parseKey(text: string): NoteKey;
export function parseNote(bytes: Uint8Array): SignedNote;
export function signersOf(note: SignedNote, keys: readonly NoteKey[]): Promise<Set<NoteKey>>;
export interface SignedCheckpoint {
  readonly origin: string;
  readonly size: number;
  readonly root: Uint8Array;
  readonly note: SignedNote;
}
export function parseCheckpoint(bytes: Uint8Array): SignedCheckpoint;
export interface Policy {
  /** The logs' public keys, each named after its log. A log that rotated its key has several. */
  readonly logs: readonly NoteKey[];
  readonly witnesses: ReadonlyMap<string, NoteKey>;
}
export function parsePolicy(bytes: Uint8Array): Policy;
/** Whether a key's signature counts for a log of this size. That of a retired key doesn't for a later one. */
export function countsAt(key: NoteKey, size: number): boolean;
export function isQuorum(signers: ReadonlySet<NoteKey>, policy: Policy): boolean;
/** Checks a checkpoint's signature and the policy's quorum, and returns the cosigners' names. */
export function verifyCheckpoint(checkpoint: SignedCheckpoint, policy: Policy): Promise<string[]>;
/** An epoch seal's packed rows: totals, and the open and decided cross-unit transfers. */
export interface SealContent {
  readonly totals: readonly Uint8Array[];
  readonly opened: readonly Uint8Array[];
  readonly decided: readonly Uint8Array[];
}
export function parseContent(bytes: Uint8Array): SealContent;
/**
 * Throws `uncleared` unless the money in transit between units equals their open cross-unit
 * transfers. `slots` maps each hash slot to its unit (u16).
 */
export function checkClearing(contents: readonly SealContent[], slots: Uint8Array): void;
/** Works out which transfer notes an audit bundle must contain. Keys are bytes as Latin-1. */
export class OwedNotes {
  /** The required transfer notes by id and timestamp, each with the unit that likely stores it. */
  readonly notes: ReadonlyMap<string, number>;
  /** By unit: the ids of holds that were posted or voided, and are not among the entries. */
  readonly holds: ReadonlyMap<number, ReadonlySet<string>>;
  add(unit: number, entry: Uint8Array): void;
  /** Removes the pending transfer in `entry` from `holds`. Returns false if it is not listed. */
  addHold(unit: number, entry: Uint8Array): boolean;
}
export const IDS_NAMED_MAX: number;
/** Yields each key that occurs more than once, as Latin-1. `eachKey` is called several times. */
export function repeatedKeys<Place>(
  count: number,
  eachKey: (look: (key: Uint8Array, place: Place) => void) => unknown,
): AsyncGenerator<[key: string, places: Place[]]>;
export class Sha256 {
  update(bytes: Uint8Array): this;
  digest(): Uint8Array;
}
/**
 * Reports the records lost in a disaster promotion, by comparing the successor cluster's `bundle`
 * with the predecessor's (`lost`). Needs both clusters' policies.
 */
export function verifyDropped(
  bundle: BundleFiles,
  lost: BundleFiles,
  options: VerifyOptions,
): Promise<Verdict>;
