import type { ServerId } from '../../consensus/types.ts';
import { type Direction, type Fault, isOrder, type Order, type Target } from './faults.ts';

/** Describes a fault in words, including the `servers` that it affected. */
export function faultText(what: Fault, servers: readonly ServerId[]): string {
  if (what.kind === 'drain') return `drain of zone ${what.zone}`;
  if (what.kind === 'archive') return `horizon, ${what.ageMs} ms after its base`;
  if (isOrder(what)) return orderText(what);
  if (what.kind === 'promote') {
    const when = what.whenAloneMs === undefined ? '' : ` when alone for ${what.whenAloneMs} ms`;
    return `promotion of the far server${when}${what.crash ? ', after a power cut' : ''}`;
  }
  const text = `${what.kind}${sizeText(what)}`;
  const met = servers.length === 0 ? 'no server' : `server ${servers.join(', ')}`;
  if ('at' in what) return `${text} at ${targetText(what.at)} (${met})`;
  return `${text} ${directionText(what)} (${met})`;
}

function orderText(order: Order): string {
  switch (order.kind) {
    case 'add zone':
    case 'remove zone':
      return `${order.kind} ${order.zone}`;
    case 'add server':
    case 'remove server':
      return `${order.kind} in zone ${order.zone}`;
    case 'weight':
      return `leader weight ${order.leaderWeight} for zone ${order.zone}`;
    case 'move': {
      const units = order.unit === undefined ? 'every unit' : `unit ${order.unit}`;
      return `move of replica ${order.place + 1} of ${units}${order.andBack ? ', and back' : ''}`;
    }
    case 'balance':
      return order.copies === undefined ? 'balance' : `balance with ${order.copies} replicas`;
    case 'limit':
      return `limit of unit ${order.unit} to ${order.zones.join(', ') || 'any zones'}`;
    case 'keeper':
      return `server ${order.server} as a keeper`;
    case 'survive':
      return `survive ${order.survives}${order.arbiter ? ' with an arbiter' : ''}`;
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
  if ('places' in what) parts.push(` in ${what.places} places`);
  if ('ppm' in what) parts.push(` of ${what.ppm} ppm`);
  return parts.join('');
}

function directionText({ from, to, oneWay }: Direction): string {
  return oneWay === true
    ? `from ${targetText(from)} to ${targetText(to)}`
    : `between ${targetText(from)} and ${targetText(to)}`;
}

function targetText(target: Target): string {
  if ('server' in target) return `server ${target.server}`;
  if ('zone' in target) return `zone ${target.zone}`;
  if ('city' in target) return `city ${target.city}`;
  if ('leaderOf' in target) return `the leader of unit ${target.leaderOf}`;
  return target.rank === 0
    ? 'the server that leads most'
    : `the server of rank ${target.rank} by units led`;
}
