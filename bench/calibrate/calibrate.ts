import { cpus, loadavg } from 'node:os';
import { round } from '../runner/timings.ts';
import { type DiskTimes, measureDisk } from './disk-times.ts';
import { measureRegimes, type RegimeOptions } from './regimes.ts';
import { meanError, solveCosts } from './solve.ts';

interface Measured {
  readonly date: string;
  readonly cpu: string;
  readonly cores: number;
  readonly node: string;
  /**
   * The machine's average load over the minute before: the work of others makes all of it dearer.
   */
  readonly loadAverage: number;
  /**
   * All CPU was multiplied by this share, which is what it costs on the idle machine over what it
   * cost on the busy one.
   */
  readonly scale: number;
}

export interface Calibration {
  /** The costs in the form of sim/world/costs.json. */
  readonly costs: {
    readonly measured: Measured;
    readonly logic: Readonly<Record<(typeof LOGIC)[number], number>>;
    readonly storage: Readonly<Record<(typeof STORAGE)[number], number>>;
    readonly client: Readonly<Record<(typeof CLIENT)[number], number>>;
    readonly disk: DiskTimes;
  };
  /** The average share by which the CPU of a run is missed. */
  readonly errors: { readonly logic: number; readonly storage: number; readonly client: number };
}

const LOGIC = [
  'turnUs',
  'tickUnitUs',
  'frameUs',
  'frameKibUs',
  'requestUs',
  'requestTransferUs',
  'leaderPartUs',
  'leaderTransferUs',
  'followerTransferUs',
  'entryUs',
  'flushUs',
] as const;
const STORAGE = ['commitUs', 'rowKibUs'] as const;
const CLIENT = ['requestUs', 'transferUs'] as const;

/** Measures what this machine's CPU and disk take for what servers and clients do. */
export async function calibrate(
  options: RegimeOptions & { readonly scale: number },
): Promise<Calibration> {
  const loadAverage = round(loadavg()[0]!, 3);
  options.progress('writes and syncs');
  const disk = await measureDisk(options.dataDir);
  const samples = await measureRegimes(options);
  const logic = solveCosts(LOGIC, samples.logic);
  const storage = solveCosts(STORAGE, samples.storage);
  const client = solveCosts(CLIENT, samples.client);
  const machine = cpus();
  return {
    costs: {
      measured: {
        date: new Date().toISOString().slice(0, 10),
        cpu: machine[0]?.model.trim() ?? 'unknown',
        cores: machine.length,
        node: process.version,
        loadAverage,
        scale: options.scale,
      },
      logic: scaled(logic, options.scale),
      storage: scaled(storage, options.scale),
      client: scaled(client, options.scale),
      disk: {
        ...disk,
        writeKibUs: round(disk.writeKibUs, 3),
      },
    },
    errors: {
      logic: round(meanError(logic, samples.logic), 3),
      storage: round(meanError(storage, samples.storage), 3),
      client: round(meanError(client, samples.client), 3),
    },
  };
}

function scaled<Name extends string>(
  costs: Record<Name, number>,
  scale: number,
): Record<Name, number> {
  const entries = Object.entries<number>(costs).map(([name, us]) => [name, round(us * scale, 3)]);
  return Object.fromEntries(entries) as Record<Name, number>;
}
