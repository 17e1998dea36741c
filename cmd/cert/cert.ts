import type { Command } from 'commander';
import { CA_DAYS, LEAF_DAYS } from '../../server/node/tls/issue.ts';
import { addValue } from '../../tools/terminal/parse.ts';
import { makeCa, makeClient, makeServer } from './make.ts';
import { show } from './show.ts';

/** Adds `cert`, which works on files alone and asks no server. */
export function register(program: Command): void {
  const cert = program.command('cert').description('make and inspect certificates for TLS');
  withFiles(cert.command('ca'), CA_DAYS)
    .description('make a certificate authority: ca.crt and ca.key')
    .option('--name <text>', 'its common name; by default "Evenkeel CA" and some random digits')
    .action(makeCa);
  withCa(cert.command('server <name>'))
    .description('make NAME.crt and NAME.key for the server with that certName')
    .option(
      '--host <name>',
      'a further DNS name or IP address that clients reach it by; repeatable',
      addValue,
      [],
    )
    .action(makeServer);
  withCa(cert.command('client <name>'))
    .description('make NAME.crt and NAME.key for a program or a person')
    .action(makeClient);
  cert
    .command('show <file>')
    .description('what the certificates of a file say; exits with 1 if one is not valid now')
    .option('--ca <file>', 'also check that the first one leads to a CA of this file')
    .option('--key <file>', 'also check that this is its key')
    .option('--json', 'print JSON')
    .action(show);
}

function withFiles(command: Command, days: number): Command {
  return command
    .option('--dir <folder>', 'where the files are written', 'certs')
    .option('--days <n>', 'how long it is valid', `${days}`)
    .option('--json', 'print JSON');
}

function withCa(command: Command): Command {
  return withFiles(command, LEAF_DAYS)
    .option('--ca-dir <folder>', 'where ca.crt and ca.key are; by default --dir')
    .option('--force', 'replace the files if they are there');
}
