import { statSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import {
  createAccountsSubBatch,
  createTransfersSubBatch,
  EntryBuilder,
  unitInitSubBatch,
} from '../../../ledger/entry-builder.ts';
import { AccountWord, RECORD_WORDS, RuleVersion, TransferWord } from '../../../ledger/layout.ts';
import { Machine } from '../../../ledger/machine/machine.ts';
import { emptyImage } from '../../../ledger/write-batch.ts';
import { Noise } from '../../core/books/random.fixture.ts';
import { WRITE_BACK_BYTES } from '../../core/limits.ts';
import { slotOwners } from '../../core/topology.ts';
import { openToWrite, prepareFile } from '../file/connection.ts';
import { newFile, rowsIn } from '../testing/made-books.ts';
import { BooksWriter } from './writer.ts';

/**
 * Factor by which the number of accounts and the write batches are scaled down, so that a batch
 * changes the same fraction of accounts as with a million. The pages that every commit writes weigh
 * more by that factor.
 */
const SCALE = 10;
const ACCOUNTS = 1_000_000 / SCALE;
const BATCH = 100;
const BYTES_MAX = 400;

/** A unit without crossings, in which anybody pays anybody with a random reference. */
class Unit {
  readonly file = newFile();
  readonly #writer: BooksWriter;
  readonly #noise = new Noise(1);
  readonly #machine = Machine.load(
    {
      unit: 1,
      residentTransfersMax: 1_000,
      idFilter: { bytesMax: () => 1 << 20, windowIds: 65_536 },
      hashSeed: 7,
    },
    { ...emptyImage(1), ruleVersion: RuleVersion.last },
  );
  #time = 1_800_000_000_000_000_000n;
  transfers = 0;

  constructor() {
    prepareFile(this.file, 1, 'c');
    this.#writer = new BooksWriter(this.file, 1);
    onTestFinished(() => this.#writer.close());
    this.#apply(unitInitSubBatch(1, slotOwners(1)));
    for (let first = 1; first <= ACCOUNTS; first += BATCH) {
      const words = records((at, i) => [at + AccountWord.id, first + i]);
      this.#apply(createAccountsSubBatch(words, BATCH));
    }
    this.batch(0);
  }

  /** Books transfers until the write batch has `bytes` bytes, and commits it. */
  batch(bytes: number): void {
    while (this.#machine.dirtyBytes < bytes) this.#pay();
    const batch = this.#machine.takeWriteBatch()!;
    this.#writer.commit(batch);
    this.#machine.writtenBack(batch.throughIndex);
  }

  #pay(): void {
    const noise = this.#noise;
    const words = records((at) => [at + TransferWord.id + 3, 400]);
    for (let at = 0; at < words.length; at += RECORD_WORDS) {
      const debit = noise.below(ACCOUNTS);
      words[at + TransferWord.id] = ++this.transfers;
      words[at + TransferWord.id + 2] = this.transfers >>> 6;
      words[at + TransferWord.debitAccountId] = 1 + debit;
      words[at + TransferWord.creditAccountId] =
        1 + ((debit + 1 + noise.below(ACCOUNTS - 1)) % ACCOUNTS);
      words[at + TransferWord.amount] = 1 + noise.below(100_000);
      words.set([noise.next(), noise.next()], at + TransferWord.userData64);
    }
    this.#apply(createTransfersSubBatch(words, BATCH));
  }

  #apply(subBatch: Uint32Array): void {
    const builder = new EntryBuilder();
    builder.add(subBatch);
    this.#time += 1_000_000n;
    const entry = new Uint32Array(builder.finish(this.#time).buffer);
    expect(this.#machine.missing(entry).ids).toHaveLength(0);
    this.#machine.apply(this.#machine.index + 1, 1, entry, [], []);
  }
}

/** Makes a batch of records with ledger and code, and with the one word that `set` gives. */
function records(set: (at: number, i: number) => [word: number, value: number]): Uint32Array {
  const words = new Uint32Array(BATCH * RECORD_WORDS);
  for (let i = 0, at = 0; i < BATCH; i += 1, at += RECORD_WORDS) {
    const [word, value] = set(at, i);
    words[word] = value;
    words[at + AccountWord.ledger] = 978;
    words[at + AccountWord.codeAndFlags] = 1;
  }
  return words;
}

test(`the books write at most ${BYTES_MAX} bytes a transfer, with write batches as for a million accounts`, () => {
  const unit = new Unit();
  const dropped = (): number =>
    Number(rowsIn(unit.file, 'SELECT min(place) FROM account_block')[0]);
  // Old blocks are dropped at their lasting rate only once the table has been full for a while.
  while (dropped() < ACCOUNTS) unit.batch(WRITE_BACK_BYTES / 4);
  const database = openToWrite(unit.file);
  onTestFinished(() => void database.close());
  database.pragma('wal_checkpoint(TRUNCATE)');
  const before = unit.transfers;
  for (let i = 0; i < 8; i += 1) unit.batch(WRITE_BACK_BYTES / SCALE);
  // Checkpoints write each page of the WAL again at most once.
  const written = 2 * statSync(`${unit.file}-wal`).size;
  expect(rowsIn(unit.file, 'SELECT transfer_count FROM meta').map(Number)).toEqual([
    unit.transfers,
  ]);
  expect(written / (unit.transfers - before)).toBeLessThanOrEqual(BYTES_MAX);
});
