import type { ServerId } from '../../consensus/types.ts';
import {
  type AdminOp,
  type Fault,
  type FaultTarget,
  isAdminOp,
  type LinkTarget,
} from './faults.ts';

/** Describes a fault in words, including the `servers` that it affected. */
export function faultText(what: Fault, servers: readonly ServerId[]): string {
  if (what.kind === 'drain') return `drain of zone ${what.zone}`;
  if (what.kind === 'archive') return `horizon, ${what.ageMs} ms after its base`;
  if (isAdminOp(what)) return adminOpText(what);
  if (what.kind === 'promote') {
    const when = what.whenAloneMs === undefined ? '' : ` when alone for ${what.whenAloneMs} ms`;
    return `promotion of the far server${when}${what.crash ? ', after a power cut' : ''}`;
  }
  const text = `${what.kind}${sizeText(what)}`;
  const hit = servers.length === 0 ? 'no server' : `server ${servers.join(', ')}`;
  if ('at' in what) return `${text} at ${targetText(what.at)} (${hit})`;
  return `${text} ${directionText(what)} (${hit})`;
}

function adminOpText(op: AdminOp): string {
  switch (op.kind) {
    case 'add zone':
    case 'remove zone':
      return `${op.kind} ${op.zone}`;
    case 'add server':
    case 'remove server':
      return `${op.kind} in zone ${op.zone}`;
    case 'weight':
      return `leader weight ${op.leaderWeight} for zone ${op.zone}`;
    case 'move': {
      const units = op.unit === undefined ? 'every unit' : `unit ${op.unit}`;
      return `move of replica ${op.place + 1} of ${units}${op.andBack ? ', and back' : ''}`;
    }
    case 'balance':
      return op.copies === undefined ? 'balance' : `balance with ${op.copies} replicas`;
    case 'limit':
      return `limit of unit ${op.unit} to ${op.zones.join(', ') || 'any zones'}`;
    case 'keeper':
      return `server ${op.server} as a keeper`;
    case 'survive':
      return `survive ${op.survives}${op.arbiter ? ' with an arbiter' : ''}`;
  }
}

/** Describes a fault's parameters. A field means the same in every kind of fault that has it. */
function sizeText(what: Fault): string {
  const parts: string[] = [];
  if ('books' in what) parts.push(` (commit of the books ${what.books})`);
  if ('swallows' in what) parts.push(' that swallows connections');
  if ('times' in what) parts.push(` (${what.times} times)`);
  if ('ms' in what) parts.push(` of ${what.ms} ms`);
  if ('jitterMs' in what) parts.push(` and up to ${what.jitterMs} ms more`);
  if ('share' in what) parts.push(` of ${Math.round(what.share * 1_000) / 10} %`);
  if ('bytesPerMs' in what) parts.push(` of ${what.bytesPerMs} bytes a ms`);
  if ('afterMs' in what) parts.push(` of a snapshot that is ${what.afterMs} ms old`);
  if ('places' in what) parts.push(` in ${what.places} places`);
  if ('ppm' in what) parts.push(` of ${what.ppm} ppm`);
  return parts.join('');
}

function directionText({ from, to, oneWay }: LinkTarget): string {
  return oneWay === true
    ? `from ${targetText(from)} to ${targetText(to)}`
    : `between ${targetText(from)} and ${targetText(to)}`;
}

function targetText(target: FaultTarget): string {
  if ('server' in target) return `server ${target.server}`;
  if ('zone' in target) return `zone ${target.zone}`;
  if ('city' in target) return `city ${target.city}`;
  if ('leaderOf' in target) return `the leader of unit ${target.leaderOf}`;
  return target.rank === 0
    ? 'the server that leads most'
    : `the server of rank ${target.rank} by units led`;
}
