import type { Fault, FaultTarget } from '../plan/faults.ts';

/**
 * A class of faults, with its assumed frequency. Only the report's projection of yearly downtime
 * depends on it.
 */
export interface FaultClass {
  readonly name: string;
  readonly perYear: number;
  readonly rate: string;
}

export const FAULT_CLASSES = {
  cities: { name: 'two zones lost at once', perYear: 0.1, rate: 'once in ten years' },
  zone: { name: 'zone lost', perYear: 2, rate: 'twice a year' },
  cut: { name: 'partition between zones', perYear: 4, rate: 'four times a year' },
  disk: { name: 'disk fault', perYear: 4, rate: 'four times a year' },
  clock: { name: 'clock wrong', perYear: 2, rate: 'twice a year' },
  server: { name: 'server lost or paused', perYear: 12, rate: 'once a month' },
  slow: { name: 'slow server or link', perYear: 12, rate: 'once a month' },
  planned: { name: 'planned work', perYear: 52, rate: 'once a week' },
} as const satisfies Record<string, FaultClass>;

/** Returns the class of an incident: the rarest class among the faults that started together. */
export function classOf(faults: readonly Fault[]): FaultClass {
  const zones = new Set(faults.flatMap(zonesDown));
  if (zones.size > 1) return FAULT_CLASSES.cities;
  return faults.map(ownClass).reduce((a, b) => (b.perYear < a.perYear ? b : a));
}

function ownClass(fault: Fault): FaultClass {
  switch (fault.kind) {
    case 'crash':
    case 'stop':
    case 'pause':
    case 'wipe':
      return zonesDown(fault).length > 0 ? FAULT_CLASSES.zone : FAULT_CLASSES.server;
    case 'cut':
    case 'half-open':
    case 'clog':
      return isWide(fault.from) && isWide(fault.to) ? FAULT_CLASSES.cut : FAULT_CLASSES.slow;
    case 'stalled disk':
    case 'full disk':
    case 'failed sync':
    case 'lying disk':
    case 'bit rot':
    case 'corrupt log':
    case 'lost write':
    case 'misdirected write':
    case 'corrupt books':
    case 'restore':
    case 'clone':
      return FAULT_CLASSES.disk;
    case 'clock jump':
    case 'clock drift':
      return FAULT_CLASSES.clock;
    case 'upgrade':
    case 'downgrade':
    case 'drain':
      return FAULT_CLASSES.planned;
    default:
      return FAULT_CLASSES.slow;
  }
}

function zonesDown(fault: Fault): string[] {
  const ends =
    fault.kind === 'crash' ||
    fault.kind === 'stop' ||
    fault.kind === 'pause' ||
    fault.kind === 'wipe';
  if (!ends) return [];
  if ('zone' in fault.at) return [fault.at.zone];
  // A city counts as two zones.
  return 'city' in fault.at ? [`${fault.at.city} one`, `${fault.at.city} two`] : [];
}

function isWide(target: FaultTarget): boolean {
  return 'zone' in target || 'city' in target;
}
