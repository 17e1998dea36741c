const POSTING = /^ {4}(\S+) {2}(-?[\d.]+) (\S+?)(?: = (-?[\d.]+) \S+)?(?: {2};.*)?$/;

/**
 * Computes balances from a journal as hledger does, by account and in minor units, for the few
 * forms that our journals have. Throws if a transaction does not balance, an assertion fails, an
 * account was not declared, or a date is before the last one.
 */
export function readJournal(text: string): Map<string, bigint> {
  const balances = new Map<string, bigint>();
  const declared = new Set(Array.from(text.matchAll(/^account (.+)$/gm), (match) => match[1]));
  let lastDay = '';
  for (const block of text.split('\n\n').slice(1)) {
    const [head = '', ...postings] = block.trimEnd().split('\n');
    const day = head.slice(0, 10);
    if (day < lastDay) throw new Error(`${head}: after ${lastDay}`);
    lastDay = day;
    const sums = new Map<string, bigint>();
    for (const line of postings) {
      const [, account = '', amount = '', commodity = '', asserted] = POSTING.exec(line) ?? [];
      if (!declared.has(account)) throw new Error(`${line}: not declared`);
      const balance = (balances.get(account) ?? 0n) + minorOf(amount);
      balances.set(account, balance);
      sums.set(commodity, (sums.get(commodity) ?? 0n) + minorOf(amount));
      if (asserted !== undefined && minorOf(asserted) !== balance) {
        throw new Error(`${line}: the balance is ${balance}`);
      }
    }
    for (const [commodity, sum] of sums) {
      if (sum !== 0n) throw new Error(`${head}: ${sum} ${commodity} too much`);
    }
  }
  return balances;
}

function minorOf(text: string): bigint {
  return BigInt(text.replace('.', ''));
}
