import { ENTRY_BYTES, entryIn, NOTE_ROW_BYTES, rowsOf } from './forger.ts';
import type { Files } from './tampering.ts';

const DAY_NS = 86_400_000_000_000n;

/** Reads a bundle of two-histories.ts as a user would: what it says of transfers, of each account's days, of balances and of notes. */
export function factsOf(files: Files): Map<string, string> {
  const facts = new Map<string, string>();
  const { fromEpoch, toEpoch } = JSON.parse(files.get('bundle.json')!.toString());
  const [id, debit, credit, amount] = [32, 48, 64, 80].map(
    (at) => (entry: Buffer) => entry.readBigUInt64LE(at),
  );
  // The seal of epoch e is on day 2e - 1.
  const epochOf = (entry: Buffer) => Number(entry.readBigUInt64LE(24) / DAY_NS / 2n) + 1;
  const addTransfer = (folder: string, entry: Buffer) =>
    facts.set(
      `transfer ${id!(entry)} in ${folder}`,
      `${amount!(entry)} from ${debit!(entry)} to ${credit!(entry)}`,
    );
  for (const [path, bytes] of files) {
    const [folder, name] = path.split('/');
    if (name === 'transfer-0.tlog-proof') addTransfer(folder!, entryIn(bytes));
    if (name === 'states-from.bin' || name === 'states-to.bin') {
      for (const state of rowsOf(bytes, 128))
        facts.set(
          `balance of ${state.toString('hex', 0, 16)} in ${folder} at ${name === 'states-to.bin' ? toEpoch : fromEpoch}`,
          state.toString('hex', 32, 96),
        );
    }
    if (name === 'totals.bin')
      facts.set(`totals of ${folder} at ${toEpoch}`, bytes.toString('hex', 40));
    if (name === 'records.bin') {
      const transfers = rowsOf(bytes, ENTRY_BYTES).filter((entry) => entry[17] === 1);
      for (const entry of transfers) addTransfer(folder!, entry);
      for (const state of rowsOf(files.get(`${folder}/states-to.bin`)!, 128)) {
        if (state[15] === 0xff) continue;
        const own = transfers.filter((one) =>
          [debit!(one), credit!(one)].includes(BigInt(state[0]!)),
        );
        for (let epoch = fromEpoch + 1; epoch <= toEpoch; epoch += 1)
          facts.set(
            `postings of ${state[0]} in ${epoch}`,
            own
              .filter((one) => epochOf(one) === epoch)
              .map(id!)
              .join(),
          );
      }
    }
    if (name !== 'entries.bin') continue;
    let contents = files.get(`${folder}/contents.bin`)!;
    for (const row of rowsOf(bytes, NOTE_ROW_BYTES).filter((one) => one[8 + 17] === 11)) {
      const end = 4 + contents.readUInt32LE();
      if (end > 4) facts.set(`note of ${id!(row.subarray(8))}`, contents.toString('utf8', 22, end));
      contents = contents.subarray(end);
    }
  }
  return facts;
}
