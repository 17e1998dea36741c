import type { ConfigFields } from './schema.ts';

type Access = ConfigFields['access'];

/** The settings of one identity provider. Only those in `access.otherIssuers` have a label. */
export type IssuerSettings = Omit<Access, 'administrators' | 'otherIssuers'> & {
  readonly label?: string;
};

/**
 * Returns all configured identity providers: the one set directly in `access`, if any, and then
 * `otherIssuers`.
 */
export function issuersOf(access: Access): IssuerSettings[] {
  const { administrators: _, otherIssuers = [], ...first } = access;
  return Object.keys(first).length === 0 ? otherIssuers : [first, ...otherIssuers];
}

/**
 * Returns the prefix of a provider's caller or group names, such as `token:` or `group.LABEL:`. No
 * prefix starts with another, so no provider can issue another's names.
 */
export function tokenPrefix({ label }: IssuerSettings, kind: 'token' | 'group' = 'token'): string {
  return label === undefined ? `${kind}:` : `${kind}.${label}:`;
}
