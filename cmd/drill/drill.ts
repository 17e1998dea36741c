import type { Command } from 'commander';
import { register as all } from './all.ts';
import { register as capacity } from './capacity.ts';
import { register as list } from './list.ts';
import { register as live } from './live.ts';
import { register as replay } from './replay.ts';
import { register as report } from './report.ts';
import { register as run } from './run.ts';
import { register as shrink } from './shrink.ts';
import { register as swarm } from './swarm.ts';

/** Adds the `drill` command. Each subcommand has a file in cmd/drill/. */
export function register(program: Command): void {
  const drill = program.command('drill');
  for (const add of [list, run, live, all, swarm, replay, shrink, report, capacity]) add(drill);
}
