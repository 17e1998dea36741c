import { expect } from 'vitest';
import type { Account, Ledger, NewAccount, NewTransfer, Transfer } from '../client/index.ts';
import { accountStatus, transferStatus } from '../client/status.ts';
import { RECORD_WORDS, TRANSFER_ROW_WORDS } from '../ledger/layout.ts';
import { slotOf } from '../ledger/slot.ts';
import {
  accountOf,
  idWords,
  packAccounts,
  packTransfers,
  transferOf,
  unpackAccount,
  unpackTransfer,
} from '../ledger/testing/records.ts';
import type { GatewayDone } from '../server/core/gateway/api.ts';
import { findCut } from '../server/core/promotion/cut.ts';
import { loadSurvivor } from '../server/core/promotion/survivor.ts';
import { slotOwners } from '../server/core/topology.ts';
import { concat } from '../server/core/words.ts';
import { leadersArePreferred } from '../sim/check/settle.ts';
import { runUntil } from '../sim/testing/run-until.ts';
import { statusesOf } from '../sim/testing/three-units.ts';
import { foundSuccessor } from '../sim/world/successor.ts';
import { World } from '../sim/world/world.ts';
import { loadDiverged } from '../tools/salvage/fork.ts';
import { loadOldCluster, type PromotionBounds } from '../tools/salvage/old-cluster.ts';
import { salvage } from '../tools/salvage/salvage.ts';
import type { SuccessorClient } from '../tools/salvage/successor.ts';
import type { SalvageLine } from '../tools/salvage/verdict.ts';

export const EUR = 978;
export const UNITS = [1, 2, 3, 4];
const FAR = 3;
const OWNERS = slotOwners(UNITS.length);

type Event = NewAccount | NewTransfer;
type Results = { readonly status: string }[];

/**
 * A simulated cluster that loses its first city. Calls go to server 1, and later to the successor.
 */
export class LostCity {
  readonly world: World;
  /** The last salvage has warned of this. */
  warnings: readonly string[] = [];
  /** Whether salvage also books what is only logged. */
  sendsLogged = false;
  #server = 1;
  #lastAccount = 1_000_000n;
  #kept: PromotionBounds | null = null;
  readonly #lost = new Map<string, 'corrupt' | 'gone'>();

  /** The clocks move in steps, as real ones do, so different units may give the same timestamps. */
  constructor(seed: number, clockStepMs = 1) {
    this.world = new World({ seed, units: UNITS.length });
    // Timestamps of different units then contradict the order of events.
    const offsets = [0, seed % 2 === 0 ? 0 : -20];
    for (const [i, offset] of offsets.entries()) {
      const get = () => offset - ((this.world.scheduler.nowUs / 1_000) % clockStepMs);
      Object.defineProperty(this.world.host(1 + i), 'clockOffsetMs', { get });
    }
    this.world.start();
    this.until(() => this.#running.registry.topology !== null && leadersArePreferred(this.world));
    this.run(500);
  }

  run(ms: number): void {
    this.world.scheduler.runMs(ms);
  }

  /** Gives a new id each time. */
  accountIn(unit: number): bigint {
    do this.#lastAccount += 1n;
    while (OWNERS[slotOf(idWords(this.#lastAccount), 0)] !== unit);
    return this.#lastAccount;
  }

  cutOff(): void {
    this.run(100);
    for (const near of [1, 2]) {
      this.world.network.cut(near, FAR);
      this.world.network.cut(FAR, near);
    }
  }

  /** Kills all servers, and starts the successor. */
  promote(): void {
    for (const server of [1, 2, FAR]) this.world.kill(server);
    const far = this.world.host(FAR);
    const survivor = loadSurvivor(FAR, far.readLog(), (unit) => far.books.get(unit)!);
    const cut = findCut(survivor);
    const units = survivor.units.map(({ machine, log }) => ({
      index: machine.index,
      lastRowTimestamp: machine.lastRowTimestamp,
      accounts: machine.accountCount,
      logEnd: log.end,
    }));
    this.#kept = { survivor: FAR, resendFrom: cut.resendFrom, units };
    this.#ask((done) => foundSuccessor(this.world, survivor, cut, () => done(null)));
    this.#server = FAR;
    this.world.restart(FAR);
    this.run(1_000);
  }

  /** From now on salvage has no report, and must find the fork, as for a diverged server. */
  forgetReport(): void {
    this.#kept = null;
  }

  /** From now on salvage finds no chain in the logs, as if they were compacted. */
  forgetLogs(): void {
    const units = this.#kept!.units.map((unit) => ({ ...unit, index: Infinity }));
    this.#kept = { ...this.#kept!, units };
  }

  lose(server: number, unit: number, how: 'corrupt' | 'gone' = 'corrupt'): void {
    this.#lost.set(`${server} ${unit}`, how);
  }

  /** Ends without warning after `linesMax` lines. */
  async salvage(
    servers: readonly number[],
    books: boolean,
    linesMax = Infinity,
  ): Promise<SalvageLine[]> {
    const disks = servers.map((server) => ({
      server,
      log: this.world.host(server).readLog(),
      booksOf: (unit: number) => {
        if (this.#lost.get(`${server} ${unit}`) === 'gone') return null;
        if (this.#lost.has(`${server} ${unit}`)) throw new Error('the books are corrupt');
        return this.world.host(server).books.get(unit)!;
      },
    }));
    const pause = (): Promise<void> => Promise.resolve();
    const old = await (this.#kept === null
      ? loadDiverged(disks, this.#successor, pause)
      : loadOldCluster(disks, this.#kept, pause));
    this.warnings = old.warnings;
    const lines: SalvageLine[] = [];
    for await (const line of salvage(
      old,
      this.#successor,
      books,
      pause,
      true,
      true,
      this.sendsLogged,
    )) {
      if (lines.push(line) === linesMax) break;
    }
    return lines;
  }

  send(server: number, events: readonly Event[], done: (results: Results) => void): void {
    const isAccounts = !('amount' in events[0]!);
    const answer: GatewayDone = (error, words) => {
      if (error !== null) return;
      const nameOf = isAccounts ? accountStatus : transferStatus;
      done(statusesOf(words).map((status) => ({ status: nameOf(status) })));
    };
    this.world.host(server).serve((gateway) => {
      if (isAccounts) {
        gateway.createAccounts(packAccounts(events.map(accountOf)), events.length, answer);
        return;
      }
      const transfers = (events as NewTransfer[]).map((one) =>
        transferOf({ ...one, debit: one.debitAccountId, credit: one.creditAccountId }),
      );
      gateway.createTransfers(packTransfers(transfers), events.length, false, answer);
    });
  }

  create(accounts: readonly NewAccount[]): void {
    this.book(accounts);
  }

  book(events: readonly Event[]): void {
    expect(this.call(events)).toEqual(events.map(() => ({ status: 'created' })));
  }

  addLedger({ number, ...rest }: Ledger): void {
    this.#ask((done) =>
      this.#running.ledgers.create({ ledger: number, ...rest }, () => done(null)),
    );
  }

  /** Gives those that exist, as they are stored. */
  find(events: readonly Event[]): (Account | Transfer)[] {
    const ids = events.map(({ id }) => id);
    return 'amount' in events[0]! ? this.#transfers(ids) : this.#accounts(ids);
  }

  balances(ids: readonly bigint[]): unknown[] {
    return this.#accounts(ids).map((account) => ({ ...account, timestamp: 0n }));
  }

  get #running() {
    return this.world.host(this.#server).server!;
  }

  get #successor(): SuccessorClient {
    const { ledgers } = this.#running.registry.topology!;
    const send = (events: readonly Event[]) => Promise.resolve(this.call(events) as never);
    return {
      ledgers: () =>
        Promise.resolve(ledgers.map(({ ledger, ...rest }) => ({ number: ledger, ...rest }))),
      createLedger: (ledger) => {
        this.addLedger(ledger);
        return Promise.resolve({ existed: false });
      },
      lookupAccounts: (ids) => Promise.resolve(this.#accounts(ids)),
      lookupTransfers: (ids) => Promise.resolve(this.#transfers(ids)),
      createAccounts: send,
      createTransfers: send,
      queryTransfers: () => expect.unreachable('there are no loans'),
      eraseNotes: () => expect.unreachable('these transfers have no notes'),
    };
  }

  call(events: readonly Event[]): Results {
    return this.#ask((done) => this.send(this.#server, events, done));
  }

  #accounts(ids: readonly bigint[]): Account[] {
    return this.#lookUp('lookupAccounts', ids, RECORD_WORDS, unpackAccount);
  }

  #transfers(ids: readonly bigint[]): Transfer[] {
    return this.#lookUp('lookupTransfers', ids, TRANSFER_ROW_WORDS, unpackTransfer).map(
      (one) => ({ ...one, debitAccountId: one.debit, creditAccountId: one.credit }) as never,
    );
  }

  #lookUp<T>(
    call: 'lookupAccounts' | 'lookupTransfers',
    ids: readonly bigint[],
    width: number,
    unpack: (words: Uint32Array, at: number) => T,
  ): T[] {
    const words = this.#ask<Uint32Array>((done) =>
      this.world.host(this.#server).serve((gateway) => {
        gateway[call](concat(ids.map(idWords)), ids.length, (_, found) => done(found));
      }),
    );
    return Array.from({ length: words.length / width }, (_, i) => unpack(words, i * width));
  }

  #ask<T>(begin: (done: (answer: T) => void) => void): T {
    const answers: T[] = [];
    begin((answer) => answers.push(answer));
    this.until(() => answers.length > 0);
    return answers[0]!;
  }

  until(holds: () => boolean): void {
    runUntil(this.world, holds, 60);
  }
}
