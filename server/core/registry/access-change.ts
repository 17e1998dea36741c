import { type Grants, grantsProblem, holderProblem, type Role } from '../access/grant.ts';
import { type ClusterChange, changeProblem } from './cluster-change.ts';

/** The registry makes these changes of rights by itself. */
export type RightsChange =
  | ({ readonly change: 'grant' } & Grants)
  /** Without ledgers all grants of the role go. */
  | ({ readonly change: 'revoke' } & Pick<Grants, 'name' | 'role' | 'ledgers'>)
  /** Neither rights nor four eyes can be switched off again. */
  | { readonly change: 'enable'; readonly keepLocal: boolean; readonly fourEyes: boolean };

/** The server that takes the approval of such an operation carries it out. */
export type Operation =
  | Extract<ClusterChange, { change: 'addServer' | 'removeServers' }>
  | { readonly change: 'rotateKeys' };

export type AccessChange =
  | RightsChange
  | { readonly change: 'ask'; readonly operation: Operation }
  | { readonly change: 'approve' | 'reject' | 'close'; readonly number: number };

/** The registry's log keeps this. The server that was called has checked the caller's role. */
export interface AccessRequest {
  /** Messages between servers may come twice and late: a grant must not outlive its revoke so. */
  readonly id: string;
  readonly by: string;
  /** The wall clock of the server that was called, in ms since 1970. */
  readonly atMs: number;
  readonly change: AccessChange;
}

/** Says why this is no valid request, or null. Throws TypeError if whole fields are missing. */
export function accessRequestProblem({ id, by, atMs, change }: AccessRequest): string | null {
  if (typeof id !== 'string' || typeof by !== 'string' || !Number.isSafeInteger(atMs)) {
    return 'it does not say who has asked, and when';
  }
  switch (change.change) {
    case 'grant':
      return grantsProblem(change);
    case 'revoke':
      return holderProblem(change);
    case 'enable':
      return null;
    case 'ask':
      return change.operation.change === 'rotateKeys' ? null : changeProblem(change.operation);
    case 'approve':
    case 'reject':
    case 'close':
      return Number.isInteger(change.number) && change.number > 0 ? null : 'number: not given';
    default:
      return 'its kind is unknown';
  }
}

export function isOperation(asked: RightsChange | Operation): asked is Operation {
  return asked.change === 'rotateKeys' || roleFor(asked) === 'operator';
}

/** Whoever asks for this must have the role. */
export function roleFor({ change }: RightsChange | Operation): Role {
  return change === 'addServer' || change === 'removeServers' ? 'operator' : 'administrator';
}

/** Whoever approves reads this, so it leaves nothing out. */
export function describe(asked: RightsChange | Operation): string {
  switch (asked.change) {
    case 'grant': {
      const limit = asked.connections > 0 ? `, at most ${asked.connections} connections` : '';
      return `grant ${asked.role} to ${asked.name}${limit}`;
    }
    case 'revoke':
      return `revoke ${asked.role} from ${asked.name}`;
    case 'enable':
      return 'grant all roles to local';
    case 'addServer':
      return `add server ${JSON.stringify(asked.server)}`;
    case 'removeServers':
      return `remove servers ${asked.ids.join(', ')}${asked.acceptRisk ? ', accepting the risk' : ''}`;
    case 'rotateKeys':
      return 'change the audit keys';
  }
}
