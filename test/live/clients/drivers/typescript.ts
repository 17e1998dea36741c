// The driver for the TypeScript client. ../driver.ts describes what a driver does.
import { AsyncLocalStorage } from 'node:async_hooks';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClientError, EvenkeelClient, id, TransferFlag } from '../../../../client/index.ts';

const given = Object.fromEntries(process.argv.slice(2).map((one) => one.split('=')));
const trace = new AsyncLocalStorage<string>();
const client = new EvenkeelClient({
  addresses: given.addresses
    .split(',')
    .map((one: string) => (one.includes('+') ? one.split('+') : one)),
  clusterId: given.cluster,
  retryWindowMs: Number(given.timeoutMs ?? 60_000),
  tls: given.ca && {
    caFile: given.ca,
    certFile: given.cert,
    keyFile: given.key,
    serverName: given.name,
  },
  token: given.token && (() => readFileSync(given.token, 'utf8').trim()),
  traceparent: given.traces && (() => trace.getStore()),
  onEvent: (event) =>
    event.kind === 'succeeded' &&
    console.log(`0 ${event.clusterId} ${event.formerClusterId} ${event.resendFrom}`),
});
let isLoading = false;
/** The limit on the transfers per second of all callers together. */
let perSecondMax = Infinity;

const payment = (debit: string, credit: string) => ({
  ...{ id: id(), debitAccountId: BigInt(debit), creditAccountId: BigInt(credit) },
  ...{ amount: 1n, ledger: 978, code: 1 },
});
const numberOf = (text: string) => (text.includes('.') ? (Number(text) as never) : BigInt(text));

const COMMANDS: Record<string, (...args: string[]) => Promise<unknown[]>> = {
  ping: async () => [],
  async account(own) {
    return [(await client.createAccounts([{ id: BigInt(own), ledger: 978, code: 1 }]))[0]!.status];
  },
  async transfer(own, debit, credit, amount, ledger, flags, noteChars, traceparent) {
    const note = noteChars !== '0' && { note: { text: 'x'.repeat(Number(noteChars)) } };
    const fields = { id: numberOf(own), amount: numberOf(amount), ledger: +ledger, flags: +flags };
    const { ok, status } = await trace.run(traceparent, () =>
      client.transfer({ ...payment(debit, credit), ...fields, ...note }),
    );
    return [ok, status];
  },
  async chain(debit, credit, traceparent) {
    const first = { ...payment(debit, credit), flags: TransferFlag.linked };
    const all = await trace.run(traceparent, () =>
      client.createTransfers([first, payment(credit, debit)]),
    );
    return all.map(({ status }) => status);
  },
  async lookup(account, transfer) {
    const [own] = await client.lookupAccounts([BigInt(account)]);
    const [found] = await client.lookupTransfers([BigInt(transfer)]);
    return [own!.debitsPosted, found!.amount, found!.creditAccountId];
  },
  async pages(account) {
    const rows = await Array.fromAsync(client.statement(BigInt(account), { balances: true }));
    const transfers = await Array.fromAsync(client.queryTransfers({ ledger: 978 }));
    const accounts = await Array.fromAsync(client.queryAccounts({ ledger: 978 }));
    return [rows.length, rows.at(-1)!.balances!.debitsPosted, transfers.length, accounts.length];
  },
  async watch(unit, count) {
    const timestamps = [];
    for await (const { timestamp } of client.watch({ unit: +unit }))
      if (timestamps.push(timestamp) === +count) break;
    return timestamps;
  },
  async open(ledger, customer) {
    return [(await client.bank.openAccount({ ledger: +ledger, customer })).status];
  },
  async limit(perSecond) {
    perSecondMax = +perSecond;
    return [];
  },
  async load(callers, ...accounts) {
    isLoading = true;
    const loadBegunMs = performance.now();
    const seen = { booked: 0, failed: 0, slowestMs: 0, why: '-' };
    // Under a limit all callers share each turn's timer, so that their transfers stay in one batch.
    const turns: Promise<unknown>[] = [];
    const turn = (number: number) => {
      const waitMs = loadBegunMs + (number * +callers * 1_000) / perSecondMax - performance.now();
      turns[number] ??= waitMs > 0 ? sleep(waitMs) : Promise.resolve();
      return turns[number];
    };
    const call = async (caller: number) => {
      for (let n = caller, last = 0n; isLoading; n += 1) {
        const step = 1 + (caller % (accounts.length - 1));
        const transfer = payment(
          accounts[n % accounts.length]!,
          accounts[(n + step) % accounts.length]!,
        );
        const begunMs = performance.now();
        const why = await client.transfer(transfer).then(
          ({ ok, status }) => (!ok ? status : transfer.id > last ? null : 'descending'),
          (error: ClientError) => error.code,
        );
        last = transfer.id;
        seen.slowestMs = Math.max(seen.slowestMs, Math.round(performance.now() - begunMs));
        seen[why === null ? 'booked' : 'failed'] += 1;
        seen.why = why ?? seen.why;
        if (given.pauseMs) await sleep(+given.pauseMs);
        if (perSecondMax < Infinity) await turn(n - caller + 1);
      }
    };
    await Promise.all(Array.from({ length: +callers }, (_, i) => call(i)));
    return Object.values(seen);
  },
  async stop() {
    isLoading = false;
    return [];
  },
  async close() {
    client.close();
    return [];
  },
};

for await (const line of createInterface(process.stdin)) {
  const [number, name, ...args] = line.split(' ');
  COMMANDS[name!]!(...args).then(
    (words) => console.log([number, ...words].join(' ')),
    (error: unknown) => {
      if (!(error instanceof ClientError)) throw error;
      console.log(`${number} error ${error.code}`);
    },
  );
}
client.close();
