import { retireAuditKeys, rotateAuditKeys } from './audit-keys.ts';
import { damageDisk } from './bad-disk.ts';
import {
  archive,
  backUp,
  block,
  closeDays,
  DAYS_MAX,
  erasable,
  erase,
  nextHorizon,
} from './books.ts';
import { loseCity, restore } from './disasters.ts';
import type { Life } from './life.ts';
import { bootWithWrongClock, restoreSnapshot } from './mishaps.ts';
import { grow, isUpgraded, moveUnit, renewCertificates, replaceDisk, upgrade } from './servers.ts';
import { cosign } from './witness.ts';

export interface LifeStep {
  readonly name: string;
  /** Runs the step, and returns a description of what it did. */
  readonly take: (life: Life) => Promise<string>;
  /** Approximate duration of the step. A fault is injected within that time. */
  readonly seconds: number;
  /**
   * Relative probability of the step, or 0 if it can't be taken now. `taken` has the names of all
   * steps so far.
   */
  readonly weight: (life: Life, taken: readonly string[]) => number;
}

const CERTIFICATE_DAYS = 365;
const RENEWING: LifeStep = {
  name: 'renew certificates',
  take: renewCertificates,
  seconds: 10,
  weight: () => 0,
};

/** A life is short, so a step that takes long is likely only until it has been taken. */
function rare(name: string, take: LifeStep['take'], seconds: number): LifeStep {
  return { name, take, seconds, weight: (_, taken) => (taken.includes(name) ? 0.1 : 2) };
}

function losing(name: string, salvages: boolean): LifeStep {
  const step = rare(name, (life) => loseCity(life, salvages), 40);
  return { ...step, weight: (life, taken) => step.weight(life, taken) / 2 };
}

/** Returns a rare step that needs this release on all servers. */
function afterUpgrade(name: string, take: LifeStep['take'], seconds: number): LifeStep {
  const step = rare(name, take, seconds);
  return { ...step, weight: (life, taken) => (isUpgraded(life) ? step.weight(life, taken) : 0) };
}

const GROWING = rare('grow', grow, 15);

const AFTER_UPGRADE = [
  afterUpgrade('retire audit keys', retireAuditKeys, 5),
  afterUpgrade('restore a snapshot', restoreSnapshot, 25),
  afterUpgrade('boot with a wrong clock', bootWithWrongClock, 20),
];

const STEPS: readonly LifeStep[] = [
  { name: 'upgrade', take: upgrade, seconds: 6, weight: (life) => (isUpgraded(life) ? 0 : 14) },
  { name: 'close days', take: closeDays, seconds: 15, weight: () => 7 },
  { name: 'block', take: block, seconds: 2, weight: () => 1 },
  {
    name: 'erase',
    take: erase,
    seconds: 6,
    weight: (life) => (erasable(life).length > 1 ? 1.5 : 0),
  },
  { name: 'back up', take: backUp, seconds: 4, weight: ({ cuts }) => (cuts.length === 0 ? 5 : 1) },
  {
    ...{ name: 'archive', take: archive, seconds: 15 },
    weight: (life) => (nextHorizon(life) !== undefined ? 6 : 0),
  },
  rare('replace a disk', replaceDisk, 10),
  rare('damage a disk', damageDisk, 25),
  rare('move a unit', moveUnit, 15),
  { ...GROWING, weight: (life, taken) => life.setting.spareUnits * GROWING.weight(life, taken) },
  rare('rotate audit keys', rotateAuditKeys, 3),
  ...AFTER_UPGRADE,
  rare('cosign', cosign, 2),
  losing('lose a city', false),
  losing('lose a city and salvage', true),
  rare('restore', restore, 30),
];

const isRenewalDue = ({ model, certifiedOn }: Life): boolean =>
  model.day + DAYS_MAX >= certifiedOn + CERTIFICATE_DAYS;

export function drawStep(life: Life, taken: readonly string[]): LifeStep {
  if (isRenewalDue(life)) return RENEWING;
  const lots = STEPS.flatMap((step) =>
    Array<LifeStep>(Math.round(10 * step.weight(life, taken))).fill(step),
  );
  return life.random.pick(lots);
}

/** Returns a step of this release that a life has not taken yet. Every life ends with these. */
export function nextUntakenReleaseStep(life: Life, taken: readonly string[]): LifeStep | undefined {
  const step = AFTER_UPGRADE.find(({ name }) => !taken.includes(name));
  // A clock that is set ahead must not pass the certificates' expiry.
  return step && isRenewalDue(life) ? RENEWING : step;
}

export function stepNamed(name: string): LifeStep {
  const steps = [...STEPS, RENEWING];
  const step = steps.find((one) => one.name === name);
  if (step === undefined)
    throw new Error(`there is no step '${name}', only: ${steps.map((one) => one.name).join(', ')}`);
  return step;
}
