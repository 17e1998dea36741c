import type { Command } from 'commander';
import { CA_DAYS, LEAF_DAYS } from '../../server/system/tls/issue.ts';
import { addValue } from '../../tools/terminal/parse.ts';
import { makeCa, makeClient, makeServer, renew } from './make.ts';
import { showCert } from './show.ts';

/** Adds `cert`, which creates and inspects TLS certificate files, without contacting a server. */
export function register(program: Command): void {
  const cert = program.command('cert');
  withFiles(cert.command('ca'), CA_DAYS)
    .option('--name <text>', 'the common name; by default "Evenkeel CA" and some random digits')
    .action(makeCa);
  withCa(cert.command('server <name>'))
    .option(
      '--host <name>',
      'another DNS name or IP address by which clients reach the server; repeatable',
      addValue,
      [],
    )
    .action(makeServer);
  withCa(cert.command('client <name>')).action(makeClient);
  cert
    .command('renew <file...>')
    .option(
      '--host <name>',
      "another DNS name or IP address for a server's certificate; repeatable",
      addValue,
      [],
    )
    .option('--days <n>', 'how long the new certificates are valid', `${LEAF_DAYS}`)
    .option(
      '--ca-dir <folder>',
      'where ca.crt and ca.key are; by default beside the file, or in ../certs or ../../certs',
    )
    .option('--json', 'print a line of JSON for each certificate')
    .action(renew);
  cert
    .command('show <file>')
    .option('--ca <file>', 'also check that the first certificate chains to a CA in this file')
    .option('--key <file>', 'also check that this private key matches the certificate')
    .option('--json', 'print JSON')
    .action(showCert);
}

function withFiles(command: Command, days: number): Command {
  return command
    .option('--dir <folder>', 'where the files are written', 'certs')
    .option('--days <n>', 'how long the certificate is valid', `${days}`)
    .option('--json', 'print JSON');
}

function withCa(command: Command): Command {
  return withFiles(command, LEAF_DAYS)
    .option('--ca-dir <folder>', 'where ca.crt and ca.key are; by default --dir')
    .option('--force', 'overwrite existing files');
}
