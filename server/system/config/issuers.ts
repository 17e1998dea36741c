import type { ConfigFields } from './schema.ts';

type Access = ConfigFields['access'];

/** The settings of one identity provider. The first has no label. */
export type IssuerSettings = Omit<Access, 'administrators' | 'otherIssuers'> & {
  readonly label?: string;
};

/** Gives the provider of the fields of `access`, if any of them is set, and then the others. */
export function issuersOf(access: Access): IssuerSettings[] {
  const { administrators: _, otherIssuers = [], ...first } = access;
  return Object.keys(first).length === 0 ? otherIssuers : [first, ...otherIssuers];
}

/** No prefix begins another, so no provider can give a name of another one. */
export function tokenPrefix({ label }: IssuerSettings, kind: 'token' | 'group' = 'token'): string {
  return label === undefined ? `${kind}:` : `${kind}.${label}:`;
}
