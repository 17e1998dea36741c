import type { MessageInitShape } from '@bufbuild/protobuf';
import type {
  ArchivedEntry,
  BundlePoint,
  BundleRequest,
  BundleScope,
} from '../../../ledger/audit/bundle/request.ts';
import { TILE_HASHES } from '../../../ledger/audit/hash-store.ts';
import { ENTRY_BYTES, HASH_BYTES } from '../../../ledger/audit-layout.ts';
import type {
  ExportPoint,
  ExportPointSchema,
  ExportRequest,
  ExportRequestSchema,
} from '../../../proto/evenkeel/v1/audit_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { u128Of, wireBytes } from '../../core/codec/values.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';

/** Converts a request for an audit export to its protobuf message. */
export function messageOf({
  scope,
  from,
  to,
  since,
  notes = false,
  archived = [],
  frontiers = false,
}: BundleRequest): MessageInitShape<typeof ExportRequestSchema> {
  return {
    scope: scopeMessage(scope),
    ...(from !== null && { from: pointMessage(from) }),
    ...(to !== null && { to: pointMessage(to) }),
    since: [...since],
    notes,
    frontiers,
    archived: archived.map((entry) => ({ ...entry, leaf: BigInt(entry.leaf) })),
  };
}

function scopeMessage(scope: BundleScope): ExportRequest['scope'] {
  switch (scope.kind) {
    case 'trial-balance':
      return { case: 'trialBalance', value: true };
    case 'ledger':
      return { case: 'ledger', value: scope.ledger };
    case 'account':
    case 'balance':
      return { case: scope.kind, value: wireBytes(scope.account) };
    case 'transfer':
      return { case: 'transfer', value: wireBytes(scope.transfer) };
    default:
      return { case: scope.kind, value: true };
  }
}

function pointMessage(point: BundlePoint): MessageInitShape<typeof ExportPointSchema> {
  return 'epoch' in point
    ? { point: { case: 'epoch', value: point.epoch } }
    : { point: { case: 'timestamp', value: point.timeNs } };
}

/**
 * Converts the protobuf message to a request for an audit export. Throws `invalid_request` if it is
 * invalid, such as when it does not say what to export.
 */
export function requestOf(message: ExportRequest): BundleRequest {
  const { scope, from, to, since, notes, archived, frontiers } = message;
  const requested = scopeOf(scope);
  if (notes && !['all', 'ledger', 'account', 'transfer'].includes(requested.kind)) {
    throw invalid(`notes: a bundle of the scope ${requested.kind} has no transfers; omit notes`);
  }
  if (archived.length > (requested.kind === 'transfer' ? 2 : 0))
    throw invalid('archived: only the scope transfer takes entries, and at most 2');
  if (frontiers && requested.kind !== 'consistency')
    throw invalid('frontiers: only the scope consistency takes it');
  return {
    scope: requested,
    from: pointOf('from', from),
    to: pointOf('to', to),
    since,
    ...(notes && { notes }),
    ...(frontiers && { frontiers }),
    ...(archived.length > 0 && { archived: archived.map(archivedOf) }),
  };
}

function archivedOf({ unit, leaf, entry, tile }: ExportRequest['archived'][number]): ArchivedEntry {
  if (entry.length !== ENTRY_BYTES || ![0, TILE_HASHES * HASH_BYTES].includes(tile.length))
    throw invalid(`archived: an entry has ${ENTRY_BYTES} bytes, and a tile ${TILE_HASHES} hashes`);
  return { unit, leaf: Number(leaf), entry, tile };
}

function scopeOf(scope: ExportRequest['scope']): BundleScope {
  // A scope flag that is false selects nothing, and must never export everything.
  if (scope.case === undefined || scope.value === false) throw invalid('scope: there is none');
  switch (scope.case) {
    case 'trialBalance':
      return { kind: 'trial-balance' };
    case 'ledger':
      return { kind: 'ledger', ledger: scope.value };
    case 'account':
    case 'balance':
      return { kind: scope.case, account: u128Of(scope.value, scope.case) };
    case 'transfer':
      return { kind: 'transfer', transfer: u128Of(scope.value, 'transfer') };
    default:
      return { kind: scope.case };
  }
}

function pointOf(name: string, message: ExportPoint | undefined): BundlePoint | null {
  if (message === undefined) return null;
  const { point } = message;
  if (point.case === 'epoch') return { epoch: point.value };
  if (point.case === 'timestamp' && point.value <= TIMESTAMP_MAX) return { timeNs: point.value };
  throw invalid(`${name}: neither an epoch nor a time below 2^63 ns`);
}
