import type { Command } from 'commander';
import { asList } from '../options/list.ts';
import { withConnection, withServers } from './connect.ts';
import { CROSSINGS_MAX, printCrossings } from './unit-crossings.ts';
import { printUnits } from './unit-list.ts';
import { registerMoves } from './unit-moves.ts';

export function register(program: Command): void {
  const unit = program
    .command('unit')
    .description('the shards of the books: where they live, and the money between them');
  withServers(
    asList(unit.command('list')).description(
      'each unit: its leader, how far its replicas are behind, its load and crossings',
    ),
  ).action(printUnits);
  withConnection(
    asList(unit.command('crossings'))
      .description('transfers on their way from one unit to another, oldest first')
      .option('--unit <n>', 'out of this unit only (default: of all)')
      .option('--older-than <time>', 'open for longer than that, such as 500ms or 5s')
      .option('--limit <n>', `at most so many, up to ${CROSSINGS_MAX}`, '20'),
  ).action(printCrossings);
  registerMoves(unit);
}
