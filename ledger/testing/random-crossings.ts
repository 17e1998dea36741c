import { CrossingKind } from '../layout.ts';
import { InternalStatus, TransferStatus as S } from '../status.ts';
import { makeResolution } from './make-transfers.ts';
import { type Command, chainFlags } from './oracle.ts';
import { chainsOf } from './oracle-chains-over-units.ts';
import { Flag, has } from './oracle-flags.ts';
import type { Open, OracleLedger } from './oracle-ledger.ts';
import { isSpread } from './oracle-spread.ts';
import type { DecideItem, NewAccountItem } from './oracle-types.ts';
import type { Pool } from './pool.ts';
import type { Random } from './random.ts';
import { answerAccounts, askedAccounts } from './random-account-chains.ts';
import { type TransferFields, transferOf } from './records.ts';

const LINKED = 1 << 0;

/** The other units are here as far as one unit sees them. */
export class ForeignUnits {
  /** Each other unit has these debit accounts. */
  readonly #accounts: ReadonlyMap<number, readonly bigint[]>;
  /** The other units asked this one to decide these crossings. */
  readonly #asked = new Map<number, (DecideItem | NewAccountItem)[]>();
  /** These transfers are resolved elsewhere, or were refused. */
  readonly #ended = new Set<bigint>();
  readonly #told = new Set<bigint>();
  /**
   * Earlier commands of the entry that is being made may end these transfers, or book less of them.
   * Their home unit would know that, but the oracle shows it only after the entry.
   */
  readonly #changing = new Set<bigint>();

  constructor(accounts: ReadonlyMap<number, readonly bigint[]>) {
    this.#accounts = accounts;
  }

  beginEntry(): void {
    this.#changing.clear();
  }

  /**
   * Makes the other units' answer to an open crossing. It may come again, be it in the same entry.
   */
  complete(random: Random, { open, openAccounts }: OracleLedger): Command {
    const picked = random.pick([...open, ...openAccounts]);
    if ('account' in picked) return answerAccounts(random, openAccounts, picked);
    const { farUnit, sequence, kind, record } = picked;
    if (kind === CrossingKind.chain) return this.#completeChain(random, open, picked);
    // The far unit refuses nothing that home has decided; and what is resolved was there.
    const mayFail = isNew(kind) && !this.#told.has(record.id);
    const others = mayFail ? 1 : 0;
    const status = random.weighted([
      [12, S.created],
      [others, S.credit_account_not_found],
      [others, S.exceeds_debits],
      [others, S.credit_account_already_closed],
      [others, S.overflows_credits_posted],
      [others, S.exists_with_different_debit_account_id],
      [kind === CrossingKind.earmarked ? others : 0, S.imported_event_timestamp_must_not_regress],
      [others, InternalStatus.wrong_unit],
    ]);
    if (status !== S.created) this.#ended.add(record.id);
    const isLess = !this.#told.has(record.id) && random.oneIn(2);
    const booked = isLess ? record.amount / BigInt(1 + random.below(3)) : record.amount;
    const tells = balancesBoth(record) && status === S.created;
    if (tells && isLess) this.#changing.add(record.id);
    const item = tells ? { sequence, status, booked } : { sequence, status };
    const items = random.oneIn(6) ? [item, item] : [item];
    return { kind: 'complete', farUnit, items, balances: random.oneIn(2) };
  }

  /** A chain's members have one outcome, and come together. */
  #completeChain(random: Random, open: readonly Open[], picked: Open): Command {
    const { farUnit } = picked;
    const ofUnit = open.filter((other) => other.farUnit === farUnit && other.kind === picked.kind);
    const chain = chainsOf(ofUnit, ({ record }) => record.flags).find((all) =>
      all.includes(picked),
    )!;
    // No chain can resolve what is resolved elsewhere meanwhile.
    const mustFail = chain.some(({ record }) => this.#ended.has(record.pendingId));
    const failed = mustFail || random.oneIn(3) ? random.below(chain.length) : -1;
    for (const { record } of chain) this.#changing.add(record.pendingId);
    const own = random.pick([
      S.exceeds_debits,
      S.id_already_failed,
      InternalStatus.chain_gives_way,
    ]);
    const items = chain.map(({ sequence }, i) => ({
      sequence,
      status: failed < 0 ? S.created : i === failed ? own : S.linked_event_failed,
    }));
    return { kind: 'complete', farUnit, items, balances: random.oneIn(2) };
  }

  /** Picks accounts of this unit alone: nothing crosses for a part of a spread one. */
  #here({ accounts }: Pool): readonly bigint[] {
    return accounts.filter((id) => !isSpread(id));
  }

  /** Makes a chain that another unit has prepared, between accounts of anybody. */
  #chain(pool: Pool, homeUnit: number, sent: readonly TransferFields[]): DecideItem['record'][] {
    const { random } = pool;
    const size = 1 + random.below(4);
    const anywhere = [...pool.accounts, ...[...this.#accounts.values()].flat()];
    const timestamp = pool.now - BigInt(1 + random.below(100));
    const ids = new Set<bigint>();
    const members: TransferFields[] = [];
    for (let i = 0; i < size; i += 1) {
      if (i > 0 && random.oneIn(3)) {
        const end = makeResolution(pool, members);
        // The first unit refuses what is not there, and the home unit what is resolved.
        const mayBe = end.debit !== 0n && !this.#ended.has(end.pendingId);
        if (mayBe)
          members.push({
            ...end,
            flags: end.flags | (i < size - 1 ? LINKED : 0),
            timestamp: timestamp + BigInt(i),
          });
        if (mayBe) continue;
      }
      const flags = random.oneIn(3) ? Flag.pending : 0;
      let id = this.#idOf(pool, sent);
      // The first unit refuses a chain that has one id twice.
      if (ids.has(id)) id = pool.newId();
      ids.add(id);
      // The chain comes here only because it touches an account of this unit.
      const debit = i === 0 ? random.pick(this.#accounts.get(homeUnit)!) : random.pick(anywhere);
      const others = anywhere.filter((account) => account !== debit);
      members.push(
        transferOf({
          id,
          debit,
          credit: random.pick(i === 0 ? this.#here(pool) : others),
          amount: random.oneIn(30) ? 2n ** 127n : BigInt(random.below(9)),
          ledger: random.oneIn(20) ? 2 : 1,
          flags: i < size - 1 ? flags | LINKED : flags,
          timeout: flags !== 0 ? random.below(3) : 0,
          timestamp: timestamp + BigInt(i),
        }),
      );
    }
    return members;
  }

  /**
   * Makes new crossings into this unit, resolutions of what is pending of old ones, and old ones
   * again.
   */
  decide(pool: Pool, sent: readonly TransferFields[]): Command {
    const { random } = pool;
    const homeUnit = random.pick([...this.#accounts.keys()]);
    const known = this.#asked.get(homeUnit) ?? [];
    this.#asked.set(homeUnit, known);
    const again = chainsOf(known, chainFlags)
      .filter(() => random.oneIn(8))
      .slice(-3)
      .flat();
    const fresh: (DecideItem | NewAccountItem)[] = Array.from(
      { length: random.below(4) },
      (_, i) => ({
        sequence: BigInt(known.length + i + 1),
        ...(this.#end(pool, homeUnit, sent) ?? this.#new(pool, homeUnit, sent)),
      }),
    );
    if (random.oneIn(3)) {
      const records = this.#chain(pool, homeUnit, sent);
      const from = known.length + fresh.length + 1;
      for (const { pendingId } of records) this.#changing.add(pendingId);
      const kind = CrossingKind.chain;
      fresh.push(...records.map((record, i) => ({ sequence: BigInt(from + i), kind, record })));
    }
    if (random.oneIn(4)) {
      const from = known.length + fresh.length + 1;
      const accounts = askedAccounts(pool, homeUnit);
      fresh.push(...accounts.map((account, i) => ({ sequence: BigInt(from + i), account })));
    }
    known.push(...fresh);
    // Nobody completes what was not answered: a chain that waits here for a third unit, or what the
    // same entry asks for.
    const { ledger } = pool;
    let answered = Number(ledger.forgottenThrough(homeUnit));
    while (ledger.decided.has(`${homeUnit}/${answered + 1}`)) answered += 1;
    let finished = random.oneIn(3) ? random.below(answered + 1) : 0;
    // A chain is completed whole.
    while (finished > 0 && (chainFlags(known[finished - 1]!) & LINKED) !== 0) finished -= 1;
    const items = [...again, ...fresh];
    return {
      kind: 'decide',
      homeUnit,
      finished: BigInt(finished),
      items,
      balances: random.oneIn(2),
    };
  }

  /** Returns null if no resolution is told now. */
  #end(
    pool: Pool,
    homeUnit: number,
    sent: readonly TransferFields[],
  ): Omit<DecideItem, 'sequence'> | null {
    const { random, ledger } = pool;
    const pendings = [...ledger.pendings.values()]
      .filter(
        ({ state, crossed }) =>
          state === 'pending' && crossed?.side === 'far' && crossed.otherUnit === homeUnit,
      )
      .map(({ record }) => record);
    // A transfer that started here is pending at home before this unit hears of it.
    const early = ledger.open
      .filter(({ farUnit, kind }) => farUnit === homeUnit && isNew(kind))
      .map(({ record }) => record)
      .filter((record) => has(record, Flag.balancingCredit) && has(record, Flag.pending));
    const record = [...early, ...pendings].find(
      ({ id }) => !this.#ended.has(id) && !this.#changing.has(id),
    );
    if (record === undefined || random.oneIn(2)) return null;
    this.#ended.add(record.id);
    this.#told.add(record.id);
    if (random.oneIn(3)) return { kind: CrossingKind.expiry, record };
    const isPost = random.oneIn(2);
    const isImport = random.oneIn(4);
    const part = BigInt(random.below(9));
    const end = {
      ...record,
      id: this.#idOf(pool, sent),
      pendingId: record.id,
      amount: isPost && part < record.amount ? part : record.amount,
      timeout: 0,
      flags: (isPost ? Flag.post : Flag.void) | (isImport ? Flag.imported : 0),
      timestamp: isImport ? this.#past(pool) : pool.now - 1n,
    };
    return { kind: CrossingKind.resolution, record: end };
  }

  /** Makes an id, sometimes one that this unit knows as another transfer's. */
  #idOf({ random, newId }: Pool, sent: readonly TransferFields[]): bigint {
    const used = random.oneIn(5) && sent.length > 0 ? random.pick(sent).id : 0n;
    return used > 0n && used < 2n ** 120n && !this.#wasAsked(used) ? used : newId();
  }

  /**
   * Picks a time at which imports are mostly still possible; by another clock it may be yet to
   * come.
   */
  #past({ random, ledger, now }: Pool): bigint {
    const next = ledger.lastEventTime + BigInt(random.below(4));
    return random.oneIn(20) ? now + BigInt(random.below(9)) : next > 0n ? next : 1n;
  }

  #new(
    pool: Pool,
    homeUnit: number,
    sent: readonly TransferFields[],
  ): Omit<DecideItem, 'sequence'> {
    const record = this.#record(pool, homeUnit, sent);
    if (!pool.random.oneIn(4)) {
      const kind = balancesBoth(record) ? CrossingKind.earmarked : CrossingKind.transfer;
      return { kind, record };
    }
    const flags = record.flags | Flag.imported;
    const imported = { ...record, flags, timeout: 0, timestamp: this.#past(pool) };
    return { kind: CrossingKind.earmarked, record: imported };
  }

  #record(pool: Pool, homeUnit: number, sent: readonly TransferFields[]): TransferFields {
    const { random } = pool;
    const flags = random.weighted([
      [4, 0],
      [4, Flag.pending],
      [1, Flag.balancingDebit],
      [1, Flag.pending | Flag.closingCredit],
      [1, Flag.pending | Flag.closingDebit],
      [1, Flag.balancingCredit],
      [1, Flag.balancingCredit | Flag.pending],
      [2, Flag.balancingCredit | Flag.balancingDebit],
      [1, Flag.balancingCredit | Flag.balancingDebit | Flag.pending],
      [1, Flag.balancingCredit | Flag.balancingDebit | Flag.pending | Flag.closingDebit],
    ]);
    const [there, here] = [
      random.pick(this.#accounts.get(homeUnit)!),
      random.pick(this.#here(pool)),
    ];
    const startsAtCredit = (flags & Flag.balancingCredit) !== 0;
    return transferOf({
      id: this.#idOf(pool, sent),
      flags,
      timeout: (flags & Flag.pending) !== 0 ? random.below(3) : 0,
      debit: startsAtCredit ? here : there,
      credit: startsAtCredit ? there : here,
      amount: random.oneIn(30) ? 2n ** 127n : BigInt(random.below(9)),
      ledger: random.oneIn(20) ? 2 : 1,
      timestamp: pool.now - BigInt(1 + random.below(100)),
    });
  }

  /** If a transfer were asked for under another sequence, one transfer would cross twice. */
  #wasAsked(id: bigint): boolean {
    const asked = [...this.#asked.values()].flat();
    return asked.some((item) => 'record' in item && item.record.id === id);
  }
}

function isNew(kind: number): boolean {
  return kind === CrossingKind.transfer || kind === CrossingKind.earmarked;
}

function balancesBoth(record: TransferFields): boolean {
  return has(record, Flag.balancingDebit) && has(record, Flag.balancingCredit);
}
