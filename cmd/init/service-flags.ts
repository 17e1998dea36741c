import type { Command } from 'commander';
import { CONSOLE_PORT_OFFSET, HTTP_PORT_OFFSET } from '../../tools/init/configs.ts';
import { addAdministrator } from '../access/administrators.ts';

/** Adds the options of `ServiceFlags`. */
export function withServices(command: Command): Command {
  return command
    .option('--console', `serve the console, ${CONSOLE_PORT_OFFSET} above each server's PORT`)
    .option('--http', `serve the HTTP/JSON API, ${HTTP_PORT_OFFSET} above each server's PORT`)
    .option('--token-issuer <iss>', 'accept tokens from this identity provider')
    .option('--token-audience <aud>', 'the audience that tokens must have')
    .option('--token-keys-url <url>', "the URL of the provider's JWK set (its jwks_uri)")
    .option('--token-keys-ca-file <file>', 'the CAs of that URL; copied for each machine')
    .option('--token-keys-file <file>', 'the JWK set, in place of a URL; copied for each machine')
    .option('--token-name-claim <claim>', "the claim that holds the caller's name (default: sub)")
    .option('--token-type <typ>', 'the type that tokens must have, such as at+jwt')
    .option('--allow-id-tokens', 'for a provider whose access tokens look like ID tokens');
}

/** Takes one more `--administrator`: the name of a certificate that is issued, or that of a token. */
export function addFounder(text: string, names: readonly string[] = []): string[] {
  return text.startsWith('token:') ? [...new Set([...names, text])] : addAdministrator(text, names);
}
