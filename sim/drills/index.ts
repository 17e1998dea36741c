import { badDisk } from './bad-disk.ts';
import { bitRot } from './bit-rot.ts';
import { bootClock } from './boot-clock.ts';
import { bothCityZonesLost } from './both-city-zones-lost.ts';
import { cityLoss, citySilent } from './city-loss.ts';
import { cityPartition } from './city-partition.ts';
import { clockJump } from './clock-jump.ts';
import { contention } from './contention.ts';
import { dayOnTwoZones } from './day-on-two-zones.ts';
import { doubleFault } from './double-fault.ts';
import type { Drill } from './drill.ts';
import { failedSync } from './failed-sync.ts';
import { flap } from './flap.ts';
import { fullDisk } from './full-disk.ts';
import { gatewayLoss } from './gateway-loss.ts';
import { grow } from './grow.ts';
import { hotAccount } from './hot-account.ts';
import { leaderPause, startInSilence } from './leader-pause.ts';
import { moveEveryUnit, moveUnit } from './move-every-unit.ts';
import { oneWayCut } from './one-way-cut.ts';
import { overload } from './overload.ts';
import { partialCut } from './partial-cut.ts';
import {
  arbiterCityCutOff,
  arbiterFarCityLost,
  arbiterFirstCityLost,
  cityCutOff,
  promotion,
} from './promotion.ts';
import { remoteBrownout } from './remote-brownout.ts';
import { rollingRestart } from './rolling-restart.ts';
import { rollingUpgrade } from './rolling-upgrade.ts';
import { serverCrash } from './server-crash.ts';
import { slowDisk } from './slow-disk.ts';
import { slowDns } from './slow-dns.ts';
import { serverClone, snapshotRestore } from './snapshots.ts';
import { starved } from './starved.ts';
import { zoneLoss, zoneLossOf } from './zone-loss.ts';
import { zoneLossAndReturn } from './zone-loss-and-return.ts';

/** All built-in drills, in the order in which `drill list` shows them. */
export const DRILLS: readonly Drill[] = [
  serverCrash,
  zoneLoss,
  zoneLossOf('hz2'),
  zoneLossOf('sh1'),
  zoneLossAndReturn,
  gatewayLoss,
  cityPartition,
  oneWayCut,
  partialCut,
  remoteBrownout,
  rollingRestart,
  rollingUpgrade,
  leaderPause,
  startInSilence,
  slowDisk,
  fullDisk,
  bitRot,
  badDisk,
  failedSync,
  snapshotRestore,
  serverClone,
  clockJump,
  bootClock,
  doubleFault,
  slowDns,
  bothCityZonesLost,
  cityLoss,
  citySilent,
  moveUnit,
  moveEveryUnit,
  grow,
  hotAccount,
  contention,
  overload,
  starved,
  flap,
  dayOnTwoZones,
  promotion,
  cityCutOff,
  arbiterFarCityLost,
  arbiterFirstCityLost,
  arbiterCityCutOff,
];

/** Returns all drills, with a zone-loss drill for each of `zones` instead of the default ones. */
export function drillsWith(zones: readonly string[]): Drill[] {
  return DRILLS.filter(({ zone }) => zone === undefined).flatMap((drill) =>
    drill === zoneLoss ? [drill, ...zones.map((zone) => zoneLossOf(zone))] : [drill],
  );
}
