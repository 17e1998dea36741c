import { execFileSync, spawnSync } from 'node:child_process';
import { onTestFinished } from 'vitest';
import { guard } from './guard.ts';

/**
 * Each zone has a network of its own. The office routes between them, and nothing leads outside.
 */
export const MACHINES = [
  { place: 'hangzhou/hz1', folder: 'hz1-1', network: '10.0.0' },
  { place: 'hangzhou/hz2', folder: 'hz2-2', network: '10.0.1' },
  { place: 'shanghai/sh1', folder: 'sh1-3', network: '10.1.0' },
];

const spaceOf = (machine: string) => `evenkeel-${process.pid}-${machine}`;
/** These words run a program in a machine's network. */
export const on = (machine: string) => ['ip', 'netns', 'exec', spaceOf(machine)];

export function mayIsolate(): boolean {
  return spawnSync('unshare', ['--net', 'ip', 'link']).status === 0;
}

/** Makes the networks, which are gone when the test has ended. */
export function connectMachines(): void {
  const ip = (machine: string, line: string) =>
    execFileSync('ip', ['-n', spaceOf(machine), ...line.split(' ')]);
  for (const machine of ['office', ...MACHINES.map(({ folder }) => folder)]) {
    execFileSync('ip', ['netns', 'add', spaceOf(machine)]);
    const guarded = guard('ip netns delete "$1"', spaceOf(machine));
    onTestFinished(() => {
      execFileSync('ip', ['netns', 'delete', spaceOf(machine)]);
      guarded.release();
    });
    ip(machine, 'link set lo up');
  }
  execFileSync('ip', [
    ...on('office').slice(1),
    'sh',
    '-c',
    'echo 1 >/proc/sys/net/ipv4/ip_forward',
  ]);
  for (const { folder, network } of MACHINES) {
    ip('office', `link add ${folder} up type veth peer name eth0 netns ${spaceOf(folder)}`);
    ip('office', `address add ${network}.254/24 dev ${folder}`);
    ip(folder, `address add ${network}.1/24 dev eth0`);
    ip(folder, 'link set eth0 up');
    ip(folder, `route add default via ${network}.254`);
  }
}
