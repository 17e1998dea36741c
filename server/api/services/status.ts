import { Metadata, status } from '@grpc/grpc-js';
import { formatServers, Trailer } from '../../../proto/trailers.ts';
import { EvenkeelError } from '../../core/error.ts';
import { ArchivedError } from '../../core/reads/archived.ts';
import { ElsewhereError } from '../../system/net/elsewhere.ts';
import { UnknownKeyError } from '../access/refusals.ts';

/** A call's gRPC status, as the client sees it. */
export interface CallStatus {
  readonly code: status;
  readonly details: string;
  readonly metadata?: Metadata;
}

/** The HTTP status for each gRPC status, on the JSON and console ports. All others map to 500. */
export const HTTP_STATUSES: Readonly<Partial<Record<status, number>>> = {
  [status.INVALID_ARGUMENT]: 400,
  [status.UNAUTHENTICATED]: 401,
  [status.PERMISSION_DENIED]: 403,
  [status.NOT_FOUND]: 404,
  [status.ALREADY_EXISTS]: 409,
  [status.FAILED_PRECONDITION]: 409,
  [status.RESOURCE_EXHAUSTED]: 429,
  [status.UNAVAILABLE]: 503,
};

/** The trailer that makes gRPC's built-in retry policies wait 500 ms. */
const RETRY_LATER = new Metadata();
RETRY_LATER.set('grpc-retry-pushback-ms', '500');

/**
 * Converts an error to its gRPC status and trailers. Clients rely on this mapping, which
 * ledger.proto documents. Unexpected errors become INTERNAL, without their text.
 */
export function toCallStatus(error: unknown): CallStatus {
  if (!(error instanceof EvenkeelError))
    return { code: status.INTERNAL, details: 'internal error' };
  let callStatus = statusOf(error);
  if (callStatus.code !== status.INTERNAL)
    callStatus = withTrailer(callStatus, Trailer.code, error.code);
  if (error instanceof ElsewhereError) {
    callStatus = withTrailer(callStatus, Trailer.servers, formatServers(error.addresses));
  }
  if (error instanceof ArchivedError) {
    const time = new Date(Number(error.horizon / 1_000_000n)).toISOString();
    const details = error.message.replace(/timestamp \d+/, `${time} ($&)`);
    callStatus = withTrailer({ ...callStatus, details }, Trailer.horizon, `${error.horizon}`);
  }
  if (error instanceof UnknownKeyError)
    callStatus = withTrailer(callStatus, Trailer.keyUnknown, '1');
  return error.nothingDone ? withTrailer(callStatus, Trailer.nothingDone, error.code) : callStatus;
}

/**
 * Returns an error's stable code from its trailer, or else the name of its gRPC status in lower
 * case.
 */
export function errorCodeOf({ code, details, metadata }: CallStatus): string {
  if (details.startsWith('Received message larger than max')) return 'message_too_large';
  return metadata?.get(Trailer.code)[0]?.toString() ?? status[code].toLowerCase();
}

export function withTrailer(callStatus: CallStatus, name: string, value: string): CallStatus {
  const metadata = callStatus.metadata?.clone() ?? new Metadata();
  metadata.set(name, value);
  return { ...callStatus, metadata };
}

function statusOf(error: EvenkeelError): CallStatus {
  const details = error.message;
  switch (error.code) {
    case 'invalid_request':
    case 'unknown_ledger':
    // These codes are about texts that other servers send for the audit log.
    case 'bad_checkpoint':
    case 'bad_key':
    case 'bad_note':
    case 'bad_signature':
    case 'not_signed':
    case 'unknown_log':
    case 'log_unknown':
    case 'backup_foreign':
    case 'no_base':
    case 'bad_range':
      return { code: status.INVALID_ARGUMENT, details };
    case 'ledger_differs':
    case 'ledger_name_taken':
    case 'member_exists':
    case 'zone_exists':
    case 'copy_exists':
      return { code: status.ALREADY_EXISTS, details };
    case 'too_many_ledgers':
    case 'server_id_used':
    case 'zone_unknown':
    case 'too_many_servers':
    case 'last_voter':
    case 'quorum_at_risk':
    case 'zone_loss_at_risk':
    case 'change_in_flight':
    case 'zone_in_use':
    case 'too_many_zones':
    case 'no_leading_zone':
    case 'copy_missing':
    case 'move_under_way':
    case 'server_silent':
    case 'no_room':
    case 'zone_not_allowed':
    case 'too_few_zones':
    case 'too_few_cities':
    case 'keeper_shut_out':
    case 'city_silent':
    case 'arbiter_topology':
    case 'arbiter_unfit':
    case 'second_far_server':
    case 'release_too_old':
    case 'answer_too_long':
    case 'audit_off':
    case 'no_audit_log':
    case 'other_secret':
    case 'bad_secret':
    case 'no_secret':
    case 'servers_not_ready':
    case 'approval_needed':
    case 'last_administrator':
    case 'configured_administrator':
    case 'granted_everywhere':
    case 'name_revoked':
    case 'too_many_grants':
    case 'too_many_requests':
    case 'horizon_goes_back':
    case 'horizon_too_near':
    case 'base_differs':
    case 'horizon_beyond_backup':
    case 'feed_behind':
    case 'day_open':
    case 'too_many_feeds':
    case 'other_cluster':
    case 'events_lost':
    case 'archived':
      return { code: status.FAILED_PRECONDITION, details };
    case 'account_not_found':
    case 'member_unknown':
    case 'unit_unknown':
    case 'epoch_gone':
    case 'no_checkpoint':
    case 'no_seal':
    case 'transfer_not_found':
    case 'ledger_not_found':
    case 'request_unknown':
      return { code: status.NOT_FOUND, details };
    case 'unauthenticated':
    case 'token_expired':
      return { code: status.UNAUTHENTICATED, details };
    case 'permission_denied':
    case 'own_request':
      return { code: status.PERMISSION_DENIED, details };
    case 'overloaded':
      return { code: status.RESOURCE_EXHAUSTED, details, metadata: RETRY_LATER };
    case 'disk_full':
    case 'message_too_large':
      return { code: status.RESOURCE_EXHAUSTED, details };
    case 'unavailable':
    case 'rights_unknown':
    case 'certificate_lapsed':
    case 'access_log_failed':
    // Clients that ignore the trailer with the servers then try their next address.
    case 'no_copy':
    case 'not_keeper':
      return { code: status.UNAVAILABLE, details };
    // DEADLINE_EXCEEDED would tell the client that its own time is up, and that it should give up.
    case 'outcome_unknown':
      return { code: status.UNAVAILABLE, details: `outcome_unknown: ${details}` };
    default:
      return { code: status.INTERNAL, details: `internal error (${error.code})` };
  }
}
