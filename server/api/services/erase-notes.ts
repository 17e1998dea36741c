import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { u128Of } from '../../core/codec/values.ts';
import { type ErasureResult, ErasureStatus } from '../../core/gateway/api.ts';
import { ERASED_IDS_MAX } from '../../core/limits.ts';
import type { NoteErasureOperation } from '../../core/registry/access-change.ts';
import type { Caller } from '../access/caller.ts';
import { callGateway } from '../call-gateway.ts';
import type { ServiceDeps } from './deps.ts';
import { asyncHandlers } from './method-handler.ts';
import { findNoteCopies, idWordsOf, type NoteCopies } from './note-copies.ts';

/** Number of transfer ids that fit into one line of the access log. */
const IDS_PER_LINE = 48;
/**
 * Order of precedence of erasure statuses. A note stored on several transfers reports the first
 * status that any of them has.
 */
const PRECEDENCE = [ErasureStatus.erased, ErasureStatus.alreadyErased, ErasureStatus.archived];

/**
 * Serves Ledger/EraseNotes. Under the four-eyes rule it makes a dry run, and files a request for
 * approval if any note would be erased.
 */
export function eraseNotesHandler(deps: ServiceDeps) {
  const { authority, administration } = deps.access;
  return asyncHandlers(deps.onDefect)(Ledger.method.eraseNotes, async ({ ids }, caller, signal) => {
    if (ids.length < 1 || ids.length > ERASED_IDS_MAX) {
      throw invalid(
        `ids: ${ids.length}, must be 1 .. ${ERASED_IDS_MAX}; send more in further calls`,
      );
    }
    const given = ids.map((id, i) => hexOf(u128Of(id, `ids[${i}]`)));
    if (authority.state.isInForce) await authority.catchUp();
    const { complies } = caller.rights();
    const isAllowed = (ledger: number) => complies.touches(ledger);
    const isDryRun = authority.state.fourEyes;
    const joined = (some: typeof given, dryRun: boolean) =>
      administration.inFlight.join(
        ['eraseNotes', caller.name, some, [...complies.words], dryRun],
        signal,
        (ended) => erase(deps, caller, some, isAllowed, dryRun, ended),
      );
    const results = await joined(given, isDryRun);
    const transfers = withNotes(given, results);
    if (isDryRun && results.some(({ status }) => status === ErasureStatus.erased)) {
      const ledgers = [...new Set(results.flatMap(({ ledgers }) => ledgers))].sort((a, b) => a - b);
      // The four-eyes rule can't be switched off, so this rejects with `approval_needed`.
      await administration.assertMayDoAlone(caller, { change: 'eraseNotes', transfers, ledgers });
    }
    // Repeating an erasure only cleans the logs, so it needs no approval. Erasing from the backup
    // starts with such a repeat.
    const repeats = given.filter((_, i) => results[i]!.status === ErasureStatus.alreadyErased);
    if (isDryRun && repeats.length > 0) await joined(repeats, false);
    return { results: results.map(({ status }) => ({ status })) };
  });
}

/** Erases the transfer notes of a request that a second person has approved. */
export function eraseApproved(
  deps: ServiceDeps,
  caller: Caller,
  { transfers, ledgers }: NoteErasureOperation,
  signal: AbortSignal,
): Promise<unknown> {
  return erase(deps, caller, transfers, (ledger) => ledgers.includes(ledger), false, signal);
}

async function erase(
  { gateway }: ServiceDeps,
  caller: Caller,
  transfers: readonly string[],
  isAllowed: (ledger: number) => boolean,
  isDryRun: boolean,
  signal: AbortSignal,
): Promise<readonly ErasureResult[]> {
  const copies = await findNoteCopies(gateway, transfers.map(BigInt), isAllowed, signal);
  const all = [...new Set(copies.flatMap(({ ids }) => ids))];
  const results = new Map<bigint, ErasureResult>();
  while (all.length > 0) {
    const part = all.splice(0, ERASED_IDS_MAX);
    const outcomes = await callGateway<readonly ErasureResult[]>(signal, (done) =>
      gateway.eraseNotes({ ids: idWordsOf(part), isAllowed, isDryRun }, done),
    );
    for (const [i, id] of part.entries()) results.set(id, outcomes[i]!);
    await logIds(caller, withNotes(part.map(hexOf), outcomes), isDryRun);
    // Log the archived ones too, because the caller may go on to erase them in the backup.
    const archived = part.filter((_, i) => outcomes[i]!.status === ErasureStatus.archived);
    await logIds(caller, archived.map(hexOf), true);
  }
  return copies.map((one) => resultOf(one, results));
}

async function logIds(caller: Caller, noted: readonly string[], isDryRun: boolean): Promise<void> {
  const what = isDryRun ? 'asked to erase the notes of' : 'erased the notes of';
  for (let from = 0; from < noted.length; from += IDS_PER_LINE) {
    await caller.writeLine(
      `${what} ${noted.slice(from, from + IDS_PER_LINE).join(', ')}`,
      isDryRun ? 'begun' : 'ok',
    );
  }
}

function resultOf(
  { ids, isArchived }: NoteCopies,
  all: ReadonlyMap<bigint, ErasureResult>,
): ErasureResult {
  const own = ids.map((id) => all.get(id)!);
  const status = PRECEDENCE.find((wanted) => own.some((one) => one.status === wanted));
  return {
    status: status ?? (isArchived ? ErasureStatus.archived : own[0]!.status),
    ledgers: own.flatMap(({ ledgers }) => ledgers),
  };
}

function hexOf(id: bigint): string {
  return `0x${id.toString(16)}`;
}

function withNotes(ids: readonly string[], results: readonly ErasureResult[]): string[] {
  return [...new Set(ids.filter((_, i) => results[i]!.ledgers.length > 0))];
}
