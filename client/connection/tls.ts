import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isIP, type Socket } from 'node:net';
import {
  type ConnectionOptions,
  checkServerIdentity,
  createSecureContext,
  type SecureContext,
  TLSSocket,
} from 'node:tls';
import { ClientError } from '../error.ts';
import type { TlsOptions } from '../options.ts';

const PEM_KINDS = ['ca', 'cert', 'key'] as const;
const NAMES = [...PEM_KINDS.flatMap((part) => [part, `${part}File`]), 'serverName'];

type PemKind = (typeof PEM_KINDS)[number];

/**
 * A client's TLS configuration: the CAs that it trusts, and its own certificate. Files are reloaded
 * when they change.
 */
export class ClientTls {
  readonly #options: TlsOptions;
  #pems = '';
  #context: SecureContext;

  /** Throws `invalid_argument` for options or files with which no connection could be made. */
  constructor(options: TlsOptions) {
    this.#options = checked(options);
    this.#context = this.#read();
  }

  /**
   * Returns the TLS context for the files' current content, or the last valid one. It is the same
   * object until they change.
   */
  context(): SecureContext {
    try {
      this.#context = this.#read();
    } catch {
      // A new certificate and key may be half written, so keep the old ones.
    }
    return this.#context;
  }

  optionsFor(host: string): ConnectionOptions & { readonly secureContext: SecureContext } {
    const name = this.#options.serverName ?? host;
    return {
      secureContext: this.context(),
      ALPNProtocols: ['h2'],
      // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED can't send tokens and payments to an
      // impostor.
      rejectUnauthorized: true,
      // SNI must not contain an IP address (RFC 6066), but a certificate may.
      ...(isIP(name) === 0 && { servername: name }),
      checkServerIdentity: (_, certificate) => checkServerIdentity(name, certificate),
    };
  }

  #read(): SecureContext {
    const [ca, cert, key] = PEM_KINDS.map((part) => this.#pemOf(part));
    const pems = [ca, cert, key].join();
    if (pems === this.#pems) return this.#context;
    if (ca !== undefined) this.#try('ca', NO_CERTIFICATE, () => new X509Certificate(ca));
    if (cert !== undefined && key !== undefined) this.#checkPair(cert, key);
    // An intermediate CA is trusted without its root, as it is by servers.
    const rules = { minVersion: 'TLSv1.3', allowPartialTrustChain: true } as const;
    const context = this.#try('cert', "can't be used with its chain and key", () =>
      createSecureContext({ ca, cert, key, ...rules }),
    );
    this.#pems = pems;
    return context;
  }

  /** OpenSSL itself accepts a key of another type than the certificate's, and then presents none. */
  #checkPair(cert: string, key: string): void {
    const leaf = this.#try('cert', NO_CERTIFICATE, () => new X509Certificate(cert));
    this.#try('key', NO_KEY, () => {
      if (/^(-----BEGIN |Proc-Type: 4,)ENCRYPTED/m.test(key)) throw new Error('it is encrypted');
      if (!key.includes('PRIVATE KEY-----')) throw new Error('it holds no private key in PEM');
      if (!leaf.checkPrivateKey(createPrivateKey(key)))
        throw new Error('the key does not belong to the certificate');
    });
  }

  #pemOf(part: PemKind): string | undefined {
    const file = this.#options[`${part}File`];
    return this.#try(part, "can't be read", () => {
      const pem = file === undefined ? this.#options[part] : readFileSync(file);
      if (pem?.length === 0) throw new Error('it is empty');
      return pem === undefined ? pem : normalizePem(new TextDecoder().decode(Buffer.from(pem)));
    });
  }

  #try<T>(part: PemKind, problem: string, work: () => T): T {
    try {
      return work();
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      const source = this.#options[`${part}File`] ?? `tls.${part}`;
      throw new ClientError('invalid_argument', `${source} ${problem} (${code ?? message})`, {
        cause,
      });
    }
  }
}

/** Removes indentation, and separates blocks that were concatenated without a line break. */
function normalizePem(text: string): string {
  return text.replace(/^[ \t\uFEFF]+/gm, '').replaceAll('----------', '-----\n-----');
}

const NO_CERTIFICATE = 'holds no certificate in PEM';
const NO_KEY = "must hold the certificate's own key, in PEM without a passphrase";

/**
 * Validates and copies the TLS options. Unknown names are refused, because with a misspelt `caFile`
 * every public CA would be trusted.
 */
function checked(options: TlsOptions): TlsOptions {
  const wrong = (text: string) => new ClientError('invalid_argument', `tls: ${text}`);
  if (typeof options !== 'object' || options === null)
    throw wrong('must be an object, such as { caFile }');
  const unknown = Object.keys(options).find((name) => !NAMES.includes(name));
  if (unknown !== undefined) throw wrong(`${unknown} is not one of ${NAMES.join(', ')}`);
  const count = (part: PemKind) =>
    [options[part], options[`${part}File`]].filter((one) => one !== undefined).length;
  const twice = PEM_KINDS.find((part) => count(part) > 1);
  if (twice !== undefined) throw wrong(`give ${twice} or ${twice}File, not both`);
  if (count('cert') !== count('key')) throw wrong('give a certificate and its key, or neither');
  const { serverName = 'none' } = options;
  if (typeof serverName !== 'string' || serverName === '') throw wrong('serverName must be a name');
  return { ...options };
}

/** The OpenSSL error codes that result from connecting to a server without TLS. */
const NOT_TLS = ['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG'];

/**
 * Returns why the server failed TLS verification, with advice, or null if the socket error is of
 * another kind.
 */
export function distrustOf(
  socket: Socket,
  { code = '', message }: NodeJS.ErrnoException,
): string | null {
  if (NOT_TLS.includes(code))
    return 'it does not use TLS: give it a certificate, or connect without TLS';
  if (!(socket instanceof TLSSocket) || !socket.authorizationError) return null;
  const advice =
    code === 'ERR_TLS_CERT_ALTNAME_INVALID'
      ? 'connect by a name that the certificate contains'
      : 'it must be valid now, and of a CA that this client was given';
  // Node's text after the semicolon advises trusting the system's CAs, so it is cut off.
  return `its certificate is not trusted (${message.split(';')[0]}): ${advice}`;
}
