import type { Command } from 'commander';
import { asList } from '../options/list.ts';
import { withConnection, withServers } from './connect.ts';
import { CROSSINGS_MAX, printCrossings } from './unit-crossings.ts';
import { printUnits } from './unit-list.ts';
import { registerMoves } from './unit-moves.ts';
import { printParty } from './unit-party.ts';

export function register(program: Command): void {
  const unit = program.command('unit');
  withServers(asList(unit.command('list'))).action(printUnits);
  withConnection(
    asList(unit.command('crossings'))
      .option('--unit <n>', 'only crossings out of this unit')
      .option(
        '--older-than <time>',
        'only crossings open for longer than this, such as 500ms or 5s',
      )
      .option('--limit <n>', `how many to list, up to ${CROSSINGS_MAX}`, '20'),
  ).action(printCrossings);
  withConnection(unit.command('party <unit> [number]')).action(printParty);
  registerMoves(unit);
}
