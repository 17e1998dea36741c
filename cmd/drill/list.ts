import type { Command } from 'commander';
import { criteriaFor } from '../../sim/drills/drill.ts';
import { DRILLS } from '../../sim/drills/index.ts';
import { boundsText } from '../../sim/report/bounds-text.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { asList, type ListFlags } from '../options/list.ts';
import { drillPlan } from './plan-flags.ts';

export function register(drill: Command): void {
  asList(drill.command('list'))
    .option('--json', 'print JSON', false)
    .action(({ json, jsonl }: ListFlags & { json: boolean }) => {
      if (jsonl) for (const item of items()) console.log(toJson(item));
      else console.log(json ? toJson(items()) : asText());
    });
}

/** Returns every built-in drill with its hypothesis, bounds and faults on its default topology. */
function described() {
  return DRILLS.map((drill) => {
    const plan = drillPlan(drill, {});
    return { ...drill, ...criteriaFor(drill, plan), faults: plan.faults };
  });
}

function asText(): string {
  return described()
    .map(({ name, hypothesis, bounds, notLive }) =>
      [
        `${name}${notLive === null ? '' : ' (simulated only)'}`,
        `    ${hypothesis}`,
        `    holds if ${boundsText(bounds).join('; ')}`,
        notLive === null ? '    runs live too' : `    not live: ${notLive}`,
      ].join('\n'),
    )
    .join('\n');
}

function items(): object[] {
  return described().map((drill) => ({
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
    faults: drill.faults,
    bounds: drill.bounds,
    live: drill.notLive === null,
    not_live: drill.notLive,
  }));
}
