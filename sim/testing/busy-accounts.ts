import { expect } from 'vitest';
import { RESOLVING } from '../../ledger/fields.ts';
import {
  AccountFlag,
  BALANCES_WORDS,
  PendingState,
  RECORD_WORDS,
  TRANSFER_ROW_WORDS,
  TransferFlag,
  TransferRowWord,
} from '../../ledger/layout.ts';
import { TransferStatus } from '../../ledger/status.ts';
import {
  type AccountFields,
  accountOf,
  packTransfers,
  type TransferFields,
  transferOf,
  unpackAccount,
  unpackTransfer,
} from '../../ledger/testing/records.ts';
import { fourOf } from '../../server/core/reads/testing/query.ts';
import { Random } from '../world/random.ts';
import { LEDGER, SEED, statusesOf, type ThreeUnits, UNITS } from './three-units.ts';

const F = TransferFlag;

export type ShownTransfer = TransferFields & { readonly state: number };

export interface Statement {
  readonly account: AccountFields;
  readonly rows: readonly (ShownTransfer & { readonly balances: bigint[] })[];
}

export function transfersIn(words: Uint32Array): ShownTransfer[] {
  const count = words.length / TRANSFER_ROW_WORDS;
  return Array.from({ length: count }, (_, i) => transferAt(words, i * TRANSFER_ROW_WORDS));
}

export function accountsIn(words: Uint32Array): AccountFields[] {
  const count = words.length / RECORD_WORDS;
  return Array.from({ length: count }, (_, i) => unpackAccount(words, i * RECORD_WORDS));
}

/** Decodes a page of an account statement. The page must have been requested with balances. */
export function statementIn(words: Uint32Array): Statement {
  const stride = TRANSFER_ROW_WORDS + BALANCES_WORDS;
  const rows = Array.from({ length: (words.length - RECORD_WORDS) / stride }, (_, i) => {
    const at = RECORD_WORDS + i * stride;
    return { ...transferAt(words, at), balances: fourOf(words, at + TRANSFER_ROW_WORDS) };
  });
  return { account: unpackAccount(words, 0), rows };
}

function transferAt(words: Uint32Array, at: number): ShownTransfer {
  return { ...unpackTransfer(words, at), state: words[at + TransferRowWord.pendingState]! };
}

/**
 * A closed-loop write load for tests of consistent reads. It creates two accounts in each unit, one
 * of which may not be overdrawn, and books all kinds of transfers on them until it is stopped.
 */
export class BusyAccounts {
  readonly ids: readonly bigint[];
  /** The ids of each transfer or chain that was sent, in the order of sending. */
  readonly sent: bigint[][] = [];
  readonly acknowledged: bigint[] = [];
  readonly #units: ThreeUnits;
  readonly #random = new Random(SEED, 'busy accounts');
  readonly #pendings: TransferFields[] = [];
  #nextId = 1_000n;
  #isStopped = false;
  #unanswered = 0;

  constructor(units: ThreeUnits, writers: number, servers: readonly number[]) {
    this.#units = units;
    this.ids = UNITS.flatMap((unit) => [units.accountIn(unit), units.accountIn(unit, 100n)]);
    const flagsOf = (id: bigint) => (id < 100n ? 0 : AccountFlag.debitsMustNotExceedCredits);
    units.create(this.ids.map((id) => accountOf({ id, ledger: LEDGER, flags: flagsOf(id) })));
    for (let i = 0; i < writers; i += 1) this.#write(servers[i % servers.length]!);
  }

  /** Stops the writers, and runs the simulation until every write has been answered. */
  stop(): void {
    this.#isStopped = true;
    this.#units.until(() => this.#unanswered === 0);
  }

  #write(server: number): void {
    if (this.#isStopped) return;
    const length = this.#random.chance(0.4) ? 2 + this.#random.below(2) : 1;
    const events = Array.from({ length }, (_, i) => this.#draw(length, i));
    this.sent.push(events.map(({ id }) => id));
    const gateway = this.#units.gateway(server);
    this.#unanswered += 1;
    gateway.createTransfers(packTransfers(events), length, false, (error, results) => {
      this.#unanswered -= 1;
      if (error === null && statusesOf(results)[0] === TransferStatus.created) {
        this.acknowledged.push(...events.map(({ id }) => id));
        this.#pendings.push(
          ...events.filter(({ flags, timeout }) => flags & F.pending && !timeout),
        );
      }
      this.#units.world.scheduler.after(this.#random.below(12_000), 'write', () =>
        this.#write(server),
      );
    });
  }

  #draw(length: number, member: number): TransferFields {
    const random = this.#random;
    this.#nextId += 1n;
    const linked = member < length - 1 ? F.linked : 0;
    const common = { id: this.#nextId, ledger: LEDGER };
    const pending = random.chance(0.5) ? this.#pendings.pop() : undefined;
    if (pending !== undefined) {
      const isVoid = random.chance(0.5);
      const flags = linked | (isVoid ? F.voidPendingTransfer : F.postPendingTransfer);
      const amount = isVoid ? 0n : pending.amount / 2n;
      return { ...pending, ...common, pendingId: pending.id, amount, flags };
    }
    const from = random.below(this.ids.length);
    const to = (from + 1 + random.below(this.ids.length - 1)) % this.ids.length;
    const isPending = random.chance(0.5);
    const isSweep = !isPending && this.ids[from]! >= 100n && random.chance(0.2);
    return transferOf({
      ...common,
      debit: this.ids[from]!,
      credit: this.ids[to]!,
      amount: BigInt(2 + random.below(1_000)),
      flags: linked | (isPending ? F.pending : 0) | (isSweep ? F.balancingDebit : 0),
      timeout: isPending && random.chance(0.5) ? 1 : 0,
    });
  }

  /**
   * Asserts that a read has shown each of `chains` completely or not at all, and that the states of
   * its pending transfers agree with the posts and voids shown.
   */
  expectWhole(shown: ReadonlyMap<bigint, ShownTransfer>, chains: readonly bigint[][]): void {
    const parts = chains.filter((ids) => ids.some((id) => shown.has(id) !== shown.has(ids[0]!)));
    expect(parts).toEqual([]);
    const ends = new Map<bigint, number>();
    for (const { flags, pendingId } of shown.values()) {
      if (flags & F.postPendingTransfer) ends.set(pendingId, PendingState.posted);
      if (flags & F.voidPendingTransfer) ends.set(pendingId, PendingState.voided);
    }
    const ended = [...shown.values()].filter(
      ({ state }) => state === PendingState.posted || state === PendingState.voided,
    );
    expect(new Map(ended.map(({ id, state }) => [id, state]))).toEqual(ends);
  }

  /**
   * Asserts that statements agree with each other and with their accounts' balances, and returns
   * their transfers by id. Pass the complete statements of all accounts, each oldest first.
   */
  expectAgreement(statements: readonly Statement[]): Map<bigint, ShownTransfer> {
    const shown = new Map(statements.flatMap(({ rows }) => rows.map((row) => [row.id, row])));
    for (const { account, rows } of statements) {
      const own = [...shown.values()].filter((row) => [row.debit, row.credit].includes(account.id));
      const states = (some: readonly ShownTransfer[]) =>
        some.map((row) => `${row.id} ${row.state}`);
      expect(states(rows).sort()).toEqual(states(own).sort());
      const sums = [0n, 0n, 0n, 0n];
      const wrong = rows.filter(({ debit, flags, amount, state, balances }) => {
        const side = debit === account.id ? 0 : 2;
        if (state === PendingState.pending) sums[side]! += amount;
        if (!(flags & (F.pending | RESOLVING)) || flags & F.postPendingTransfer) {
          sums[side + 1]! += amount;
        }
        return balances[1] !== sums[1] || balances[3] !== sums[3];
      });
      expect(wrong).toEqual([]);
      const { debitsPending, debitsPosted, creditsPending, creditsPosted } = account;
      expect([debitsPending, debitsPosted, creditsPending, creditsPosted]).toEqual(sums);
    }
    return shown;
  }
}
