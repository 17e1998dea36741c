import type { Command } from 'commander';
import { runDoctor } from '../../tools/doctor/examine.ts';
import type { DoctorFinding } from '../../tools/doctor/finding.ts';
import { coloured } from '../../tools/terminal/colour.ts';
import { EXIT_FAILED } from '../../tools/terminal/exit.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { type ConfigFlags, withConfig } from './config-options.ts';

const COLOURS = { ok: 'green', warn: 'yellow', fail: 'red' } as const;

interface Flags extends ConfigFlags {
  readonly json?: true;
}

/**
 * Adds `doctor`, which checks a machine and a server's configuration. It changes nothing, and
 * contacts only addresses from that configuration.
 */
export function register(program: Command): void {
  const command = program.command('doctor').option('--json', 'print JSON');
  withConfig(command).action(async ({ config, json, ...settings }: Flags) => {
    const findings = await runDoctor(config, settings);
    const ok = findings.every(({ status }) => status !== 'fail');
    console.log(json ? toJson({ ok, findings }) : reportOf(findings));
    if (!ok) process.exitCode = EXIT_FAILED;
  });
}

function reportOf(findings: readonly DoctorFinding[]): string {
  const width = Math.max(...findings.map(({ check }) => check.length));
  const lines = findings.map(({ check, status, message, hint }) => {
    const text = hint === undefined ? message : `${message} -> ${hint}`;
    // Strip control characters, because some of the text comes from other machines.
    const plain = text.replace(/\p{Cc}+/gu, ' ');
    return `${coloured(COLOURS[status], status.padEnd(4))}  ${check.padEnd(width)}  ${plain}`;
  });
  return lines.join('\n');
}
