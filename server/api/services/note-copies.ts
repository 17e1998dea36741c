import { EVENTS_PER_REQUEST_MAX, TransferWord } from '../../../ledger/layout.ts';
import { isNoted } from '../../../ledger/note.ts';
import { resolves } from '../../../ledger/row-kind.ts';
import { toBigInt, u128Words } from '../../../ledger/u128.ts';
import { isBanksTransfer, mayBeginOrder, orderIdOf } from '../../../proto/bank/transfers.ts';
import { rowsOf } from '../../core/codec/read-responses.ts';
import type { Gateway } from '../../core/gateway/api.ts';
import { transferFieldsAt as fieldsOf } from '../../core/gateway/bank-rights.ts';
import { READ_ROWS_MAX } from '../../core/limits.ts';
import { ArchivedError } from '../../core/reads/archived.ts';
import type { TransferFilter } from '../../core/reads/query.ts';
import { rowTimestampOf } from '../../core/reads/row.ts';
import { callGateway } from '../call-gateway.ts';

/**
 * All transfers that store a copy of one transfer's note (its remittance data), which an erasure
 * must cover.
 */
export interface NoteCopies {
  /** The ids of the transfers, starting with the one that the caller named. */
  readonly ids: readonly bigint[];
  /** Whether further copies may exist among archived transfers. */
  readonly isArchived: boolean;
}

/**
 * Upper bound on how far apart the timestamps within one chain of linked transfers can be, in ns.
 * They are consecutive, and a chain fits into one request.
 */
export const CHAIN_NS = BigInt(EVENTS_PER_REQUEST_MAX);

/** Where to search for the copies of a transfer note: the cluster or a backup. */
export interface CopySource {
  lookUp(ids: readonly bigint[]): Promise<Uint32Array[]>;
  /**
   * A command on a loan, such as a repayment, is booked as several linked transfers. Returns those
   * that carry remittance information (a note). `head` is the transfer whose id is the command's
   * id.
   */
  membersOf(head: Uint32Array): Promise<NoteCopies>;
}

/** Finds, for each id, the cluster's transfers that store its note, within the allowed ledgers. */
export function findNoteCopies(
  gateway: Gateway,
  ids: readonly bigint[],
  isAllowed: (ledger: number) => boolean,
  signal: AbortSignal,
): Promise<NoteCopies[]> {
  const lookUp = async (wanted: readonly bigint[]): Promise<Uint32Array[]> => {
    const words = await callGateway<Uint32Array>(signal, (done) =>
      gateway.lookupTransfers(idWordsOf(wanted), wanted.length, (error, found) =>
        done(error instanceof ArchivedError ? null : error, found),
      ),
    );
    return rowsOf(words).filter((row) => isAllowed(row[TransferWord.ledger]!));
  };
  return copiesIn({ lookUp, membersOf: (head) => membersOf(gateway, head, signal) }, ids);
}

/**
 * Finds, for each id, all transfers that store its remittance information (note), so that an
 * erasure covers them all. A post or void without a note shows that of its pending transfer. A
 * command on a loan copies its note to several transfers, whose ids the caller never sees.
 */
export async function copiesIn(source: CopySource, ids: readonly bigint[]): Promise<NoteCopies[]> {
  const rows = new Map((await source.lookUp(ids)).map((row) => [fieldsOf(row).id, row]));
  const copiesOf = async (id: bigint): Promise<NoteCopies> => {
    const row = rows.get(id);
    if (row !== undefined && resolves(row) && !isNoted(row, 0))
      return { ids: [id, toBigInt(row, TransferWord.pendingId)], isArchived: false };
    if (row === undefined || !isBanksTransfer(fieldsOf(row)))
      return { ids: [id], isArchived: false };
    const orderId = orderIdOf(fieldsOf(row)) ?? id;
    const [head] = orderId === id ? [row] : await source.lookUp([orderId]);
    if (head === undefined || !mayBeginOrder(fieldsOf(head)))
      return { ids: [id], isArchived: false };
    const members = await source.membersOf(head);
    if (orderId !== id && !members.ids.includes(id)) return { ids: [id], isArchived: false };
    return { ...members, ids: [...new Set([id, orderId, ...members.ids])] };
  };
  return Array.fromAsync(ids, copiesOf);
}

async function membersOf(
  gateway: Gateway,
  head: Uint32Array,
  signal: AbortSignal,
): Promise<NoteCopies> {
  const { id } = fieldsOf(head);
  const read = async (pastHorizon: boolean): Promise<NoteCopies> => {
    const query: TransferFilter = {
      userData128: id,
      ledger: head[TransferWord.ledger]!,
      fromTimestamp: rowTimestampOf(head),
      toTimestamp: rowTimestampOf(head) + CHAIN_NS,
      reversed: false,
      limit: READ_ROWS_MAX,
      pastHorizon,
    };
    const ids: bigint[] = [];
    let pageToken: Uint8Array = new Uint8Array(0);
    do {
      const [words, next] = await callGateway<[Uint32Array, Uint8Array]>(signal, (done) =>
        gateway.queryTransfers({ ...query, pageToken }, (error, ...page) => done(error, page)),
      );
      const noted = rowsOf(words)
        .filter((row) => isNoted(row, 0))
        .map((row) => fieldsOf(row));
      ids.push(...noted.filter((one) => orderIdOf(one) === id).map((one) => one.id));
      pageToken = next;
    } while (pageToken.length > 0);
    return { ids, isArchived: pastHorizon };
  };
  return read(false).catch((error: unknown) => {
    if (!(error instanceof ArchivedError)) throw error;
    return read(true);
  });
}

export function idWordsOf(ids: readonly bigint[]): Uint32Array {
  return Uint32Array.from(ids.flatMap(u128Words));
}
