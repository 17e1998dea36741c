import type { Command } from 'commander';
import type { Account } from '../../client/index.ts';
import { formatId, parseId } from '../../tools/terminal/parse.ts';

export type UserData = Pick<Account, 'userData128' | 'userData64' | 'userData32'>;
export type UserDataFlags = { readonly [Field in keyof UserData]?: string };

/**
 * Adds `--user-data-128`, `--user-data-64` and `--user-data-32`. `what` begins their help texts.
 */
export function withUserData(command: Command, what: string): Command {
  for (const bits of [128, 64, 32]) {
    command.option(`--user-data-${bits} <n>`, `${what}: ${bits} bits, decimal or 0x...`);
  }
  return command;
}

/** Parses the user data flags. Fields whose flag was not given are omitted. */
export function userDataOf({
  userData128,
  userData64,
  userData32,
}: UserDataFlags): Partial<UserData> {
  const parse = (bits: bigint, text: string) =>
    parseId(`--user-data-${bits}`, text, 2n ** bits - 1n);
  return {
    ...(userData128 !== undefined && { userData128: parse(128n, userData128) }),
    ...(userData64 !== undefined && { userData64: parse(64n, userData64) }),
    ...(userData32 !== undefined && { userData32: Number(parse(32n, userData32)) }),
  };
}

/** Returns an output line with the user data, or no line if all 3 fields are 0. */
export function userDataLines({ userData128, userData64, userData32 }: UserData): string[] {
  if (userData128 === 0n && userData64 === 0n && userData32 === 0) return [];
  return [`  user data  128: ${formatId(userData128)}, 64: ${userData64}, 32: ${userData32}`];
}
