import {
  type DescMessage,
  type DescMethod,
  fromBinary,
  type MessageShape,
} from '@bufbuild/protobuf';
import {
  type Grant as GrantMessage,
  ListGrantsResponseSchema,
  WhoAmIResponseSchema,
} from '../proto/evenkeel/v1/access_pb.ts';
import type { Grant, Grants, Identity } from './access-types.ts';
import { ClientError } from './error.ts';
import { type ApiValue, encodeRequest, toApi } from './messages.ts';
import { checkedObject } from './options.ts';

const ROLES = [
  'unspecified',
  'reader',
  'writer',
  'operator',
  'auditor',
  'administrator',
  'lender',
  'compliance',
  'overdrawer',
  'onboarder',
] as const;
const LOGGINGS = [undefined, 'off', 'on', 'required'] as const;

/** The descriptor of a method of the Access service that changes rights. */
export interface RightsChange<Output extends DescMessage>
  extends Pick<DescMethod, 'name' | 'input'> {
  readonly output: Output;
}

export type RightsResult<Output extends DescMessage> = ApiValue<MessageShape<Output>>;

/**
 * Encodes a request that changes rights. Refuses unknown fields and empty lists, because an omitted
 * restriction means "all": `ledger` in place of `ledgers` would grant every ledger.
 */
export function encodeRightsChange(schema: DescMessage, change: object): Buffer {
  for (const [name, value] of Object.entries(checkedObject('change', change))) {
    const wrong = (why: string) => new ClientError('invalid_argument', `${name}: ${why}`);
    const field = schema.field[name];
    if (field === undefined) throw wrong(`none of ${Object.keys(schema.field).join(', ')}`);
    if (field.fieldKind !== 'list' || value === undefined) continue;
    if (!Array.isArray(value) || value.length === 0) {
      throw wrong('must be a list of at least 1, or be left out for all');
    }
  }
  return encodeRequest(schema, change, ['name', 'role', 'first', 'last', 'number']);
}

export function decodeIdentity(bytes: Uint8Array): Identity {
  const { name, inForce, grants } = fromBinary(WhoAmIResponseSchema, bytes);
  return { name, inForce, grants: grants.map(grantOf) };
}

export function decodeGrants(bytes: Uint8Array): Grants {
  const response = fromBinary(ListGrantsResponseSchema, bytes);
  const waiting = response.waiting.map((request) => ({
    ...toApi(request),
    expiresTimestamp: request.expiresTimestamp,
  }));
  return { ...toApi(response), grants: response.grants.map(grantOf), waiting };
}

function grantOf(grant: GrantMessage): Grant {
  const { logging: _, ...fields } = toApi(grant);
  const logging = LOGGINGS[grant.logging];
  return { ...fields, role: ROLES[grant.role] ?? 'unspecified', ...(logging && { logging }) };
}
