// Types of verify.mjs, which has none of its own: it runs as it is wherever it is copied to.

/** A bundle's files. `sizes`: bytes by path. */
export interface BundleFiles {
  readonly sizes: ReadonlyMap<string, number>;
  read(path: string, at: number, length: number): Promise<Uint8Array>;
}

export interface Claim {
  readonly holds: boolean;
  readonly subject: string;
  readonly claim: string;
  readonly text: string;
  /** Why it doesn't hold. */
  readonly code?: string;
  readonly details?: Readonly<Record<string, unknown>>;
}

export interface Verdict {
  readonly verdict: 'VERIFIED' | 'SELF-CONSISTENT' | 'FAILED';
  readonly claims: readonly Claim[];
  /** The verdict does not vouch for what a warning with the code `unbound` names. */
  readonly warnings: readonly Required<Pick<Claim, 'subject' | 'code' | 'text'>>[];
}

export interface VerifyOptions {
  readonly policy?: Uint8Array | undefined;
  readonly formerPolicy?: Uint8Array | undefined;
  readonly since?: readonly Uint8Array[];
  readonly explain?: boolean;
  readonly strict?: boolean;
  readonly witnesses?: Uint8Array;
  readonly witnessed?: readonly Uint8Array[];
  readonly acceptLost?: readonly string[];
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
/** Prints by `print`, or by `refuse` if the arguments are wrong, and gives the exit code. */
export function main(
  args: readonly string[],
  print?: (line: string) => void,
  refuse?: (why: string) => void,
): Promise<number>;

/** What does not hold; `code` says why. */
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
  /** Named as their origins. A log that changed its key has several. */
  readonly logs: readonly NoteKey[];
  readonly witnesses: ReadonlyMap<string, NoteKey>;
}
export function parsePolicy(bytes: Uint8Array): Policy;
export function isQuorum(signers: ReadonlySet<NoteKey>, policy: Policy): boolean;
/** Gives the names of who cosigned. */
export function verifyCheckpoint(checkpoint: SignedCheckpoint, policy: Policy): Promise<string[]>;
/** Of a seal, in rows; see SealWord in ledger/layout.ts. */
export interface SealContent {
  readonly totals: readonly Uint8Array[];
  readonly opened: readonly Uint8Array[];
  readonly decided: readonly Uint8Array[];
}
export function parseContent(bytes: Uint8Array): SealContent;
/** `slots`: units of 16 bits. Throws a Failure, `uncleared`. */
export function checkClearing(contents: readonly SealContent[], slots: Uint8Array): void;
/** Follows the transfers in a bundle. Keys are bytes as Latin-1. */
export class OwedNotes {
  /** By id and timestamp: the unit that most likely has the note. */
  readonly notes: ReadonlyMap<string, number>;
  /** By unit: the ids of holds that were posted or voided, and are not among the entries. */
  readonly holds: ReadonlyMap<number, ReadonlySet<string>>;
  add(unit: number, entry: Uint8Array): void;
  /** False if the entry is not that of one of `holds`, from which it is taken otherwise. */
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
/** After a promotion: `lost` is the former cluster's bundle. Both policies are needed. */
export function verifyDropped(
  bundle: BundleFiles,
  lost: BundleFiles,
  options: VerifyOptions,
): Promise<Verdict>;
