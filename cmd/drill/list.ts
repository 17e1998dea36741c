import type { Command } from 'commander';
import { DRILLS } from '../../sim/drills/index.ts';
import { boundsText } from '../../sim/report/bounds-text.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { asList, type ListFlags } from '../options/list.ts';

export function register(drill: Command): void {
  asList(drill.command('list'))
    .option('--json', 'print JSON', false)
    .action(({ json, jsonl }: ListFlags & { json: boolean }) => {
      if (jsonl) for (const item of items()) console.log(toJson(item));
      else console.log(json ? toJson(items()) : asText());
    });
}

function asText(): string {
  return DRILLS.map(({ name, hypothesis, bounds, notLive }) =>
    [
      `${name}${notLive === null ? '' : ' (simulated only)'}`,
      `    ${hypothesis}`,
      `    holds if ${boundsText(bounds).join('; ')}`,
      notLive === null ? '    runs live too' : `    not live: ${notLive}`,
    ].join('\n'),
  ).join('\n');
}

function items(): object[] {
  return DRILLS.map((drill) => ({
    drill: drill.name,
    hypothesis: drill.hypothesis,
    topology: drill.topology,
    weights: drill.weights,
    units: drill.units,
    spare_units: drill.spareUnits,
    duration_ms: drill.durationMs,
    rate: drill.load.perSecond,
    cores: drill.cores,
    surge: drill.load.surge,
    faults: drill.faults(drill.durationMs),
    bounds: drill.bounds,
    live: drill.notLive === null,
    not_live: drill.notLive,
  }));
}
