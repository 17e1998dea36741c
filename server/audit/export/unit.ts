import type { BundlePart, BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { kindAt } from '../../../ledger/audit/log.ts';
import { frontierAt } from '../../../ledger/audit/tree.ts';
import { AUDIT_RECORD_WORDS, RECORD_KIND } from '../../../ledger/audit-layout.ts';
import { highHalf } from '../../../ledger/fields.ts';
import { TOTAL_ROW_WORDS, TotalRowWord } from '../../../ledger/layout.ts';
import { readSeal } from '../../../ledger/state/seals.ts';
import { bytesOf } from '../../../ledger/words.ts';
import { entriesOf, type LoggedUnit, saltedEntries } from '../log/entries.ts';
import type { LoggedEntries, StoredSeal } from '../log/records.ts';
import { SealStates } from '../log/seal-states.ts';
import { LogFolder } from './log-folder.ts';
import { sealAt, sizeSince } from './period.ts';
import { includedRecords } from './scope.ts';
import { exportStates, exportTotals } from './states.ts';
import { checkedTransfer, findTransfer } from './transfer.ts';
import type { UnitRequestOf, UnitStream } from './unit-requests.ts';

/**
 * Yields one unit's folder of an audit export (its checkpoint, and the requested records and
 * balances with their Merkle proofs), and returns the folder's metadata.
 */
export function* unitFolder(
  logged: LoggedUnit,
  request: UnitRequestOf<'folder'>,
): UnitStream<'folder'> {
  const { unit, store } = logged;
  const { scope, fromEpoch } = request;
  const to = sealAt(store, request.toEpoch);
  const from = fromEpoch === 0 ? null : sealAt(store, fromEpoch);
  if (!hasAccount(logged, to, scope)) return null;
  const sizes = request.bound.map((epoch) => sealAt(store, epoch).leaf + 1);
  // The auditor's cluster-wide checkpoint commits to no leaf after its last snapshot, though the
  // unit's checkpoint may have more.
  const bound = Math.max(...sizes);
  sizes.push(...request.since.map((note) => sizeSince(store, request.clusterId, note)));
  const base = store.base();
  for (const size of sizes) base?.assertProves(size);
  const log = new LogFolder(`unit-${unit}`, store, Math.max(...sizes));
  let transfer = '';
  if (scope.kind === 'transfer') {
    const found = request.archived
      ? checkedTransfer(logged, log.size, scope.transfer, request.archived)
      : findTransfer(logged, bound, scope.transfer);
    if (found === null || 'after' in found) return found;
    if (found.leaf >= bound) return null;
    transfer = Buffer.from(found.entry).toString('latin1');
    yield log.entry('transfer-0', found.entry, found.leaf, found.tiles);
  }
  yield log.checkpoint();
  for (const one of sizes) yield* log.consistency(one);
  if (request.frontiers) yield* log.frontiers(sizes);
  const hasCut = scope.kind !== 'transfer' && scope.kind !== 'consistency';
  if (hasCut) yield* exportUnit(logged, log, scope, from, to);
  if (request.withOpening)
    yield { path: `${log.folder}/content-from.bin`, bytes: bytesOf(from!.content) };
  for (const epoch of request.linked ?? []) {
    const older = sealAt(store, epoch);
    yield* seal(logged, log, `seal-${epoch}`, older);
    if ((from?.leaf ?? -1) < older.leaf && older.leaf < to.leaf)
      yield* statesWithin(logged, log, scope, epoch);
  }
  const [fromTime, toTime] = hasCut ? [`${from?.timestamp ?? 0}`, `${to.timestamp}`] : ['0', '0'];
  return { fromTime, toTime, hasMoreClearing: hasMoreClearing(to, scope), transfer };
}

/**
 * Yields the account states at the snapshot (`epoch`) where the auditor's previous checkpoint ends,
 * which is within the exported period. The verifier replays the records of one account or ledger,
 * and must arrive at them.
 */
function* statesWithin(
  logged: LoggedUnit,
  { folder }: LogFolder,
  scope: BundleScope,
  epoch: number,
): Generator<BundlePart> {
  if (scope.kind !== 'account' && scope.kind !== 'ledger') return;
  const states = new SealStates(logged, sealAt(logged.store, epoch));
  yield* exportStates(logged, states, scope, `${folder}/states-${epoch}`);
  if (scope.kind === 'ledger') yield* exportTotals(states, scope, `${folder}/totals-${epoch}`);
}

/**
 * Yields one unit's files of an audit export, for the period between 2 balance snapshots (seals).
 * `from` is null for the unit's very beginning.
 */
function* exportUnit(
  logged: LoggedUnit,
  log: LogFolder,
  scope: BundleScope,
  from: StoredSeal | null,
  to: StoredSeal,
): Generator<BundlePart> {
  const { store } = logged;
  const { folder } = log;
  const isWhole = scope.kind === 'all';
  yield* seal(logged, log, 'seal-to', to);
  if (from !== null) yield* seal(logged, log, 'seal-from', from);

  const isTrial = scope.kind === 'trial-balance';
  if (isWhole || isTrial || scope.kind === 'ledger') yield* slots(logged, log);
  if (isTrial || (isWhole && from?.leaf === to.leaf)) yield content(folder, to.content);
  // Recomputing the deleted states of an old snapshot takes the memory of a whole log, so the first
  // is released before the second is read.
  let states = new SealStates(logged, to);
  if (isTrial || scope.kind === 'ledger') {
    yield* exportTotals(states, scope, `${folder}/totals`);
  }
  if (isTrial) return;
  yield* exportStates(logged, states, scope, `${folder}/states-to`);
  if (scope.kind === 'balance') return;
  if (from !== null) {
    states = new SealStates(logged, from);
    yield* exportStates(logged, states, scope, `${folder}/states-from`);
  }

  const first = from === null ? 0 : from.leaf + 1;
  if (isWhole) {
    const frontier = Buffer.concat(frontierAt(store.tiles, first));
    yield { path: `${folder}/frontier.bin`, bytes: frontier };
  }
  yield { path: `${folder}/records.bin`, bytes: new Uint8Array(0) };
  for (const entries of entriesOf(logged, first, to.leaf + 1)) {
    yield* records(logged, folder, scope, entries);
  }
}

/**
 * False if the export is of a single account that did not exist in this unit at the balance
 * snapshot `to`, and otherwise true.
 */
function hasAccount(logged: LoggedUnit, to: StoredSeal, scope: BundleScope): boolean {
  return !('account' in scope) || (logged.handleOf(scope.account) ?? to.accounts) < to.accounts;
}

/**
 * Whether the exported accounts include more than one clearing account for the same other unit,
 * which needs a newer export format. A further one is created when the previous one is nearly full.
 */
function hasMoreClearing({ content }: StoredSeal, scope: BundleScope): boolean {
  if (scope.kind !== 'all' && scope.kind !== 'ledger') return false;
  const ledger = 'ledger' in scope ? scope.ledger : null;
  const { totals } = readSeal(content);
  for (let at = 0; at < totals.length; at += TOTAL_ROW_WORDS) {
    const isClearing = highHalf(totals[at + TotalRowWord.codeAndUnit]!) !== 0;
    const isInScope = ledger === null || totals[at + TotalRowWord.ledger] === ledger;
    if (isClearing && isInScope && totals[at + TotalRowWord.accounts]! > 1) return true;
  }
  return false;
}

function* seal(logged: LoggedUnit, log: LogFolder, name: string, { leaf, record }: StoredSeal) {
  yield log.entry(name, saltedEntries(logged, leaf, record), leaf);
  yield* log.consistency(leaf + 1);
}

/**
 * Yields the proof of the audit record that maps hash slots, and so accounts, to units. The log is
 * searched for it, because a new unit may log several version changes before it receives the map.
 */
function* slots(logged: LoggedUnit, log: LogFolder): Generator<BundlePart> {
  const ofBase = logged.store.base()?.slots();
  for (const { first, records, contents } of ofBase ? [ofBase] : entriesOf(logged, 0, log.size)) {
    for (let at = 0; at < records.length; at += AUDIT_RECORD_WORDS) {
      if (kindAt(records, at) !== RECORD_KIND.slots) continue;
      const leaf = first + at / AUDIT_RECORD_WORDS;
      const record = records.slice(at, at + AUDIT_RECORD_WORDS);
      yield log.entry('slots', saltedEntries(logged, leaf, record), leaf);
      // All units have the same slot map, so one copy is enough.
      if (logged.unit === 1)
        yield { path: `${log.folder}/slots.bin`, bytes: bytesOf(contents[0]!) };
      return;
    }
  }
  throw new Error('a unit begins without slots');
}

function* records(
  logged: LoggedUnit,
  folder: string,
  scope: BundleScope,
  { first, records, contents }: LoggedEntries,
): Generator<BundlePart> {
  const path = `${folder}/records.bin`;
  if (scope.kind === 'all') {
    yield { path, bytes: saltedEntries(logged, first, records) };
    for (const one of contents) yield content(folder, one);
    return;
  }
  for (const i of includedRecords(scope, records)) {
    const record = records.slice(i * AUDIT_RECORD_WORDS, (i + 1) * AUDIT_RECORD_WORDS);
    yield { path, bytes: saltedEntries(logged, first + i, record) };
  }
  // A long search may find nothing. An empty chunk lets `inChunks` send a keepalive.
  yield { path, bytes: new Uint8Array(0) };
}

function content(folder: string, words: Uint32Array): BundlePart {
  const length = Uint32Array.of(words.byteLength);
  return {
    path: `${folder}/contents.bin`,
    bytes: Buffer.concat([bytesOf(length), bytesOf(words)]),
  };
}
