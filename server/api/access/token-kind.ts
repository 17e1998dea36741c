import type { JWTVerifyResult } from 'jose';
import type { IssuerSettings } from '../../system/config/issuers.ts';

/**
 * The `typ` headers accepted by default. Most providers don't mark access tokens as RFC 9068
 * requires, and SPIFFE allows `JOSE`.
 */
const USUAL_TYPES = ['at+jwt', 'jwt', 'jose'];

/**
 * Returns null for an access token, or else a reason that continues "the token …". Providers sign
 * ID, refresh and logout tokens with the same key, issuer and audience.
 */
export function kindProblem(
  { protectedHeader: { typ }, payload }: JWTVerifyResult,
  { tokenType, allowIdTokens }: IssuerSettings,
): string | null {
  const types = tokenType === undefined ? USUAL_TYPES : [mediaType(tokenType)];
  if (typ === undefined ? tokenType !== undefined : !types.includes(mediaType(typ))) {
    return `is not an access token, because its header's typ is not ${tokenType ?? 'at+jwt or JWT'}`;
  }
  if ('events' in payload) return 'is a logout or security event token, not an access token';
  // Keycloak puts the kind in the claim `typ`, and Amazon Cognito in `token_use`.
  const claimed = payload.typ ?? payload.token_use;
  const kind = typeof claimed === 'string' ? claimed.toLowerCase() : '';
  if (kind === 'refresh' || kind === 'offline') return 'is a refresh token, not an access token';
  const isId = kind === 'id' || 'at_hash' in payload || 'c_hash' in payload;
  return isId && allowIdTokens !== true ? 'is an ID token, not an access token' : null;
}

/**
 * Normalizes a `typ` header by RFC 7515, section 4.1.9: case is ignored, and `application/` is
 * optional.
 */
function mediaType(typ: unknown): string {
  return typeof typ === 'string' ? typ.toLowerCase().replace(/^application\//, '') : '';
}
