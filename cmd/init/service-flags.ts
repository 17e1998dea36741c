import type { Command } from 'commander';
import { isCertName } from '../../server/core/address.ts';
import { CONSOLE_PORT_OFFSET, HTTP_PORT_OFFSET } from '../../tools/init/configs.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { addAdministrator } from '../access/administrators.ts';

/**
 * Adds the options that `init` and `restore` share for extra host names, the web console, the HTTP
 * API and token authentication.
 */
export function withServices(command: Command): Command {
  return command
    .option(
      '--host <name>',
      "a name or address to add to all servers' certificates, such as a shared DNS name or a load balancer; repeatable",
      addHost,
    )
    .option('--console', `serve the console at each server's PORT + ${CONSOLE_PORT_OFFSET}`)
    .option('--http', `serve the HTTP/JSON API at each server's PORT + ${HTTP_PORT_OFFSET}`)
    .option('--token-issuer <iss>', 'accept tokens from this identity provider')
    .option('--token-audience <aud>', 'the audience that tokens must have')
    .option('--token-keys-url <url>', "the URL of the provider's JWK set (its jwks_uri)")
    .option('--token-keys-ca-file <file>', 'CAs of --token-keys-url; copied for each machine')
    .option('--token-keys-file <file>', 'the JWK set, in place of a URL; copied for each machine')
    .option('--token-name-claim <claim>', "the claim that holds the caller's name (default: sub)")
    .option('--token-groups-claim <claim>', "the claim with the caller's groups (default: groups)")
    .option('--token-type <typ>', 'the type that tokens must have, such as at+jwt')
    .option('--allow-id-tokens', 'accept ID tokens; only if access tokens look like ID tokens');
}

/**
 * Parses a repeated `--administrator` of `init` or `restore`, and returns `names` with it appended.
 * It is either `token:NAME`, or a name for which a certificate will be issued.
 */
export function addAdminOrToken(text: string, names: readonly string[] = []): string[] {
  return text.startsWith('token:') ? [...new Set([...names, text])] : addAdministrator(text, names);
}

/**
 * Parses a repeated `--host`, which goes into every server's certificate. Rejects names such as
 * server-1, which would let every server impersonate that one.
 */
function addHost(text: string, hosts: readonly string[] = []): string[] {
  if (isCertName(text) && !/^server-\d+$/i.test(text)) return [...hosts, text];
  throw new MisuseError(
    `--host takes a DNS name without a port or wildcard, or an IP address; names such as server-1 are reserved; got '${text}'`,
  );
}
