import { decodeMembership } from '../../../consensus/membership.ts';
import { HORIZON_WORDS } from '../../../ledger/horizon.ts';
import { SLOT_COUNT } from '../../../ledger/layout.ts';
import { type BooksState, SNAPSHOT_FORMS, type SnapshotForm } from '../books/snapshot.ts';
import { isIntegerIn } from '../integer.ts';

const U64S = ['lastTimestamp', 'lastRowTimestamp'] as const;
const COUNTS = [
  'unit',
  'index',
  'term',
  'ruleVersion',
  'transferCount',
  'requestedCount',
  'burntCount',
  'decisionCount',
  'eventCount',
  'keyGeneration',
  'rowSum',
  'burntSum',
] as const;

/**
 * A Raft snapshot is fetched in batches of rows. This is the body of both the request for a batch
 * and the response that precedes its data. `state` summarizes the rows that the message's sender
 * has.
 */
export interface SnapshotHandshake {
  readonly state: BooksState;
  /**
   * In a request: whether the receiver accepts just the next batch of rows, instead of all the rest
   * of the snapshot. In a response: whether only such a batch follows.
   */
  readonly parts: boolean;
  /** Only in a request: the snapshot format that the receiver wants. */
  readonly form?: SnapshotForm | undefined;
  /**
   * Only in a response: the size on disk of the sender's database, from which the receiver
   * estimates the time left.
   */
  readonly bytes?: number | undefined;
}

/**
 * Encodes the message as ASCII JSON. It is sent only once per part of a snapshot, so readability
 * matters more than size.
 */
export function encodeState({ state, ...more }: SnapshotHandshake): Uint8Array {
  const text = JSON.stringify({
    ...state,
    ...more,
    lastTimestamp: String(state.lastTimestamp),
    lastRowTimestamp: String(state.lastRowTimestamp),
    membership: state.membership && [...state.membership],
    slots: state.slots && [...state.slots],
    horizon: state.horizon && [...state.horizon],
  });
  return asciiBytes(text);
}

/** Reverses `encodeState`. Returns null if the bytes are invalid. */
export function decodeState(bytes: Uint8Array): SnapshotHandshake | null {
  let parsed: unknown;
  try {
    parsed = JSON.parse(asciiText(bytes));
  } catch {
    return null;
  }
  if (typeof parsed !== 'object' || parsed === null) return null;
  const found = parsed as Record<string, unknown>;
  for (const name of COUNTS) {
    if (!Number.isSafeInteger(found[name]) || (found[name] as number) < 0) return null;
  }
  for (const name of U64S) if (!isU64Text(found[name])) return null;
  if (typeof found.digest !== 'string' || !/^[0-9a-f]{16}$/.test(found.digest)) return null;
  if (found.membership !== null && !isMembership(found.membership)) return null;
  if (found.slots !== null && !isNumbers(found.slots, 65_536)) return null;
  const counts = found as unknown as Record<(typeof COUNTS)[number], number>;
  const slots = found.slots === null ? null : Uint16Array.from(found.slots as number[]);
  if (slots !== null && slots.length !== SLOT_COUNT) return null;
  const { horizon, baseEpoch } = found as { horizon?: number[]; baseEpoch?: number };
  if (horizon !== undefined && !(isNumbers(horizon, 2 ** 32) && horizon.length === HORIZON_WORDS))
    return null;
  if (baseEpoch !== undefined && !isNumbers([baseEpoch], 2 ** 32)) return null;
  const state: BooksState = {
    unit: counts.unit,
    index: counts.index,
    term: counts.term,
    lastTimestamp: BigInt(found.lastTimestamp as string),
    lastRowTimestamp: BigInt(found.lastRowTimestamp as string),
    digest: found.digest,
    ruleVersion: counts.ruleVersion,
    transferCount: counts.transferCount,
    requestedCount: counts.requestedCount,
    burntCount: counts.burntCount,
    decisionCount: counts.decisionCount,
    eventCount: counts.eventCount,
    keyGeneration: counts.keyGeneration,
    rowSum: counts.rowSum,
    burntSum: counts.burntSum,
    membership: found.membership === null ? null : Uint8Array.from(found.membership as number[]),
    slots,
    horizon: horizon && Uint32Array.from(horizon),
    baseEpoch,
    ...(found.lacksRuns === true && { lacksRuns: true }),
  };
  return {
    state,
    parts: found.parts === true,
    form: SNAPSHOT_FORMS.find((form) => form === found.form),
    bytes: Number.isSafeInteger(found.bytes) ? (found.bytes as number) : undefined,
  };
}

export function asciiBytes(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0) & 0x7f);
}

export function asciiText(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte & 0x7f);
  return text;
}

function isU64Text(value: unknown): boolean {
  return typeof value === 'string' && /^\d{1,20}$/.test(value);
}

function isMembership(value: unknown): boolean {
  if (!isNumbers(value, 256)) return false;
  try {
    decodeMembership(Uint8Array.from(value as number[]));
    return true;
  } catch {
    return false;
  }
}

function isNumbers(value: unknown, end: number): boolean {
  return Array.isArray(value) && value.every((word) => isIntegerIn(word, 0, end - 1));
}
