import { decodeJwt } from 'jose';
import type { LogLine } from '../../core/log-line.ts';
import { type IssuerSettings, issuersOf } from '../../system/config/issuers.ts';
import type { ConfigFields } from '../../system/config/schema.ts';
import { readCertificates } from '../../system/tls/pem.ts';
import { keyUrl } from './key-source.ts';
import { TokenKeys } from './token-keys.ts';
import { JwtVerifier } from './tokens.ts';

/** The identity providers whose tokens a server accepts. Each has its own keys and name prefix. */
export class Issuers {
  readonly all: readonly JwtVerifier[];

  /**
   * Returns the configured providers, or null if there are none. Throws `bad_config` or
   * `bad_certificate` for an unusable file. It fetches no URL, so that a server can start while its
   * provider is down.
   */
  static async open(access: ConfigFields['access'], log: LogLine): Promise<Issuers | null> {
    const all: JwtVerifier[] = [];
    for (const one of issuersOf(access)) {
      all.push(new JwtVerifier(await keysOf(one, log), one.tokenIssuer!, one.tokenAudience!, one));
    }
    return all.length === 0 ? null : new Issuers(all);
  }

  private constructor(all: readonly JwtVerifier[]) {
    this.all = all;
  }

  /**
   * Returns the verifier for the token's unverified `iss` claim. If none matches, it returns the
   * first verifier, which will refuse the token.
   */
  of(text: string): JwtVerifier {
    const claimed = this.all.length > 1 ? claimedIssuer(text) : undefined;
    return this.all.find(({ issuer }) => issuer === claimed) ?? this.all[0]!;
  }
}

async function keysOf(settings: IssuerSettings, log: LogLine): Promise<TokenKeys> {
  const { tokenKeysFile, tokenKeysUrl, tokenKeysCaFile } = settings;
  if (tokenKeysUrl === undefined) return TokenKeys.open(tokenKeysFile!, log);
  if (tokenKeysCaFile !== undefined) await readCertificates(tokenKeysCaFile);
  return new TokenKeys(keyUrl(tokenKeysUrl, tokenKeysCaFile), log);
}

function claimedIssuer(text: string): string | undefined {
  try {
    return decodeJwt(text).iss;
  } catch {
    return undefined;
  }
}
