/**
 * The programs of city-loss.test.ts, which run in the office's network as Ann.
 *
 * `book` opens an account in each unit, and then two programs book crossings and chains over three units
 * until SIGTERM. After a promotion one of them sends again, as the manual asks, and the other does not.
 * Each answer is printed as an `CityAnswer`. `find FILE` looks up the answers of that file, and prints `CityLookup`.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  accountId,
  type ClientEvent,
  chain,
  EvenkeelClient,
  id,
  type NewTransfer,
} from '../../../client/index.ts';
import { tlsFilesIn } from '../../../server/system/tls/names.ts';

const UNITS = 4;
const EUR = 978;
const IN_FLIGHT = 16;
const PAUSE_MS = 100;
const IDS_AT_ONCE = 4_096;

/** Big numbers are written as decimal digits. */
export interface CityAnswer {
  readonly id: string;
  readonly debit: string;
  readonly credit: string;
  readonly amount: string;
  readonly timestamp: string;
  readonly atMs: number;
  readonly isOfChain: boolean;
  readonly isCareful: boolean;
  readonly bySuccessor: boolean;
  readonly isRepeat: boolean;
}

export interface CityLookup {
  /** Each transfer that exists has its timestamp here, by id. */
  readonly timestamps: Readonly<Record<string, string>>;
  /** Each account has its posted debits and credits here, by id. */
  readonly totals: Readonly<Record<string, readonly [string, string]>>;
}

function connect(onEvent: (event: ClientEvent) => void = () => {}): EvenkeelClient {
  const addresses = ['10.0.0.1:7401', '10.0.1.1:7401', '10.1.0.1:7401'];
  const tls = tlsFilesIn('retail/certs', 'ann');
  return new EvenkeelClient({ addresses, tls, retryWindowMs: Infinity, onEvent });
}

function print(value: unknown): void {
  console.log(JSON.stringify(value, (_, one) => (typeof one === 'bigint' ? `${one}` : one)));
}

async function runProgram(
  accounts: readonly bigint[],
  isCareful: boolean,
  ending: AbortSignal,
): Promise<void> {
  const answered: { transfers: NewTransfer[]; latest: bigint }[] = [];
  const repeats: Promise<void>[] = [];
  let bySuccessor = false;
  const client = connect((event) => {
    if (event.kind !== 'succeeded') return;
    bySuccessor = true;
    const doubtful = answered.filter(({ latest }) => isCareful && latest >= event.resendFrom);
    repeats.push(...doubtful.map(({ transfers }) => send(transfers, true)));
  });
  const send = async (transfers: NewTransfer[], isRepeat: boolean): Promise<void> => {
    const answers = await client.createTransfers(transfers);
    // A chain that was booked before answers `exists` for its first member, and fails the others.
    const wasBooked = answers[0]!.status === 'exists';
    const refused = answers.find(({ ok }) => !ok);
    if (refused !== undefined && !wasBooked) throw new Error(`refused: ${refused.status}`);
    const results = wasBooked
      ? await client.lookupTransfers(
          transfers.map(({ id }) => id),
          { consistent: true },
        )
      : answers;
    const timestamps = results.map((result) => result!.timestamp);
    for (const [i, timestamp] of timestamps.entries()) {
      const { id, debitAccountId: debit, creditAccountId: credit, amount } = transfers[i]!;
      const isOfChain = transfers.length > 1;
      print({
        id,
        debit,
        credit,
        amount,
        timestamp,
        atMs: Date.now(),
        isOfChain,
        isCareful,
        bySuccessor,
        isRepeat,
      });
    }
    const latest = timestamps.reduce((most, one) => (one > most ? one : most));
    answered.push({ transfers, latest });
  };
  const pay = (from: number, to: number, n: number): NewTransfer => ({
    id: id(),
    debitAccountId: accounts[from % UNITS]!,
    creditAccountId: accounts[to % UNITS]!,
    amount: BigInt(1 + (n % 97)),
    ledger: EUR,
    code: 1,
  });
  const keepBooking = async (_: unknown, from: number): Promise<void> => {
    for (let n = from; !ending.aborted; n += 1) {
      const transfers =
        n % 4 === 3
          ? chain([pay(from, from + 1, n), pay(from + 1, from + 2, n)])
          : [pay(from, from + 1 + (n % 4), n)];
      await send(transfers, false);
      await sleep(PAUSE_MS);
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, keepBooking));
  await Promise.all(repeats);
  client.close();
}

async function book(): Promise<void> {
  const ending = new AbortController();
  process.once('SIGTERM', () => ending.abort());
  const client = connect();
  const parties = await Promise.all(Array.from({ length: UNITS }, (_, i) => client.partyIn(i + 1)));
  const accounts = parties.map((party) => accountId(party));
  await client.createAccounts(accounts.map((id) => ({ id, ledger: EUR, code: 1 })));
  client.close();
  await Promise.all(
    [true, false].map((isCareful) => runProgram(accounts, isCareful, ending.signal)),
  );
}

async function find(file: string): Promise<void> {
  const answers = JSON.parse(readFileSync(file, 'utf8')) as CityAnswer[];
  const client = connect();
  const ids = [...new Set(answers.map((answer) => BigInt(answer.id)))];
  const timestamps: Record<string, bigint> = {};
  for (let from = 0; from < ids.length; from += IDS_AT_ONCE) {
    for (const transfer of await client.lookupTransfers(ids.slice(from, from + IDS_AT_ONCE)))
      timestamps[`${transfer.id}`] = transfer.timestamp;
  }
  const accounts = await client.lookupAccounts([
    ...new Set(answers.map(({ debit }) => BigInt(debit))),
  ]);
  const totals = accounts.map((one) => [`${one.id}`, [one.debitsPosted, one.creditsPosted]]);
  print({ timestamps, totals: Object.fromEntries(totals) });
  client.close();
}

const [task, file] = process.argv.slice(2);
await (task === 'book' ? book() : find(file!));
