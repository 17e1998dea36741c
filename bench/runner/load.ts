import { randomFillSync } from 'node:crypto';
import type { CallOptions, EvenkeelClient, NewTransfer } from '../../client/index.ts';
import { assertOk } from '../accounts.ts';
import { openBooks } from '../peers/books.ts';
import { sessionOf, transferOf } from '../peers/systems/evenkeel.ts';
import {
  drawMany,
  layoutOf,
  type Payments,
  paymentsOn,
  type TransferShape,
} from '../peers/workload.ts';
import { afterSeconds, closedLoop, sendAtRate, type Throughput } from './loops.ts';
import type { Timings } from './timings.ts';

/**
 * A workload of random transfers between a benchmark's accounts, sent through `clients` in
 * round-robin order.
 */
export interface Load {
  readonly clients: readonly EvenkeelClient[];
  readonly payments: Payments;
  /** Transfers per request. With 1, each is sent as a single transfer on a stream. */
  readonly batch: number;
  /** Whether each transfer carries a 100-byte note (remittance data) with a unique reference. */
  readonly notes?: boolean;
  /** Whether transfer ids are 128 random bits, like UUIDs, instead of ascending with time. */
  readonly hasRandomIds?: boolean;
}

interface LoadOptions extends Partial<Pick<Load, 'batch'>> {
  readonly accounts: number;
  /** Fraction of transfers that cross units. Null or absent picks both accounts at random. */
  readonly crossings?: number | null;
}

export const BATCH_MAX = 8_190;
export const NOTED_BATCH_MAX = 3_000;
/** Requests in flight, over all clients, that saturate a cluster with single transfers. */
export const IN_FLIGHT_SINGLE = 6_000;
/** Requests in flight, over all clients, that saturate a cluster with batches. */
export const IN_FLIGHT_BATCHES = 12;

/**
 * Creates and funds a benchmark's accounts, and returns a workload of random transfers between
 * them.
 */
export async function openLoad(
  clients: readonly EvenkeelClient[],
  options: LoadOptions,
): Promise<Load> {
  const load = await reuseLoad(clients, options);
  await openBooks(sessionOf(clients), load.payments);
  return load;
}

/** Returns a workload on accounts that an earlier `openLoad` has created. Books nothing. */
export async function reuseLoad(
  clients: readonly EvenkeelClient[],
  { accounts, batch = BATCH_MAX, crossings = null }: LoadOptions,
): Promise<Load> {
  const topology = await clients[0]!.topology();
  const layout = layoutOf(topology.units.length, accounts, crossings);
  return { clients, payments: paymentsOn(topology, layout), batch };
}

export function drawTransfer(load: Load): NewTransfer {
  return load.payments.between(shapeOf(load));
}

function shapeOf({ notes, hasRandomIds }: Load): TransferShape<NewTransfer> {
  const shape = notes === true ? notedTransferOf : transferOf;
  if (hasRandomIds !== true) return shape;
  return (_, debit, credit, amount, reference) =>
    shape(randomId(), debit, credit, amount, reference);
}

/** Random 64-bit halves of ids, drawn in bulk because a call for each id would slow the client. */
const randomHalves = new BigUint64Array(4_096);
let halvesLeft = 0;

function randomId(): bigint {
  if (halvesLeft === 0) halvesLeft = randomFillSync(randomHalves).length;
  halvesLeft -= 2;
  return (randomHalves[halvesLeft]! << 64n) | randomHalves[halvesLeft + 1]!;
}

let references = 1_000_000_000;
const TEXT =
  'Rent for January, flat 12, second floor, with heating, water and parking space'.padEnd(86, '.');

const notedTransferOf: TransferShape<NewTransfer> = (id, debit, credit, amount, userData64) => {
  const note = { reference: `INV-${references++}`, text: TEXT };
  return Object.assign(transferOf(id, debit, credit, amount, userData64), { note });
};

/** Books transfers as fast as the servers accept them (a closed loop), for `seconds`. */
export function loadFully(
  load: Load,
  seconds: number,
  inFlight = load.batch === 1 ? IN_FLIGHT_SINGLE : IN_FLIGHT_BATCHES,
): Promise<Throughput> {
  return closedLoop(inFlight, afterSeconds(seconds), (caller) => book(load, caller));
}

/** Books exactly `count` transfers, as fast as the servers accept them. */
export async function loadCount(
  load: Load,
  count: number,
  inFlight = IN_FLIGHT_BATCHES,
): Promise<void> {
  let left = count;
  const send = (caller: number): Promise<number> => {
    const batch = Math.min(load.batch, left);
    left -= batch;
    return book({ ...load, batch }, caller);
  };
  await closedLoop(inFlight, () => left <= 0, send);
}

/**
 * Sends `perSecond` transfers per second for `seconds`, whether or not the servers keep up (an open
 * loop).
 */
export function loadAtRate(load: Load, perSecond: number, seconds: number): Promise<Timings> {
  return sendAtRate({ perSecond: perSecond / load.batch, seconds }, (number) => book(load, number));
}

/**
 * Books one request through client number `index`, modulo the number of clients, and returns its
 * number of transfers. Throws if any is refused.
 */
export async function book(load: Load, index: number, options?: CallOptions): Promise<number> {
  const { clients, payments, batch } = load;
  const client = clients[index % clients.length]!;
  if (batch === 1) {
    assertOk([await client.transfer(drawTransfer(load), options)]);
  } else {
    const transfers = drawMany(payments.between, shapeOf(load), batch);
    assertOk(await client.createTransfers(transfers, options));
  }
  return batch;
}
