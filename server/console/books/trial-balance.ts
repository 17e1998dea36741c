import { h } from 'preact';
import {
  type ClearingPair,
  Cluster,
  type CodeBalance,
} from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import { roleNotice, type Session } from '../parts/session.ts';
import { type Column, longTable } from '../parts/table.ts';
import { badge, goTo, heading, problem, section, timeLabel } from '../parts/widgets.ts';
import { decodeU128, parseNumber } from '../text/u128.ts';
import { namedCode } from './codes.ts';

/**
 * Number of recent cluster-wide snapshots (epochs) whose balance totals each unit keeps for trial
 * balances.
 */
const EPOCHS_KEPT = 16;
/**
 * Rows per call: the API's maximum. A trial balance can be long, because it reconciles the
 * transfers between each pair of units (shards), and 256 units make 65,280 pairs in each ledger.
 */
const PAGE_ROWS = 8_190;
const PAGES_MAX = 16;

const SUMS = {
  debitsPosted: 'Debits',
  creditsPosted: 'Credits',
  debitsPending: 'Debits pending',
  creditsPending: 'Credits pending',
} as const;
const PAIR_SUMS = {
  sentPosted: 'Sent',
  receivedPosted: 'Received',
  sentPending: 'Sent pending',
  receivedPending: 'Received pending',
} as const;

interface Props {
  readonly session: Session;
  /**
   * Number of the newest cluster-wide snapshot for which all units have recorded their balances, or
   * 0 if there is none.
   */
  readonly newest: number;
  /**
   * Number of the cluster-wide snapshot whose trial balance the user chose, or empty until the form
   * is submitted.
   */
  readonly epoch: string;
  /** The ledger number that the user chose. Empty or 0 means all ledgers. */
  readonly ledger: string;
}

export function TrialBalanceView(props: Props): Markup {
  return [
    heading('Trial balance'),
    roleNotice(props.session, 'Trial balances are', 'operator', 'auditor') ??
      h(EpochChooser, props),
  ];
}

function EpochChooser(props: Props): Markup {
  const { session, newest, epoch, ledger } = props;
  const { value: ledgers = [] } = useLoaded((signal) => session.ledgers.list(signal));
  const how = html`<p class="quiet">
    ${'The console reads epochs that are sealed already. The audit log seals one now and then, and '}
    <code>evenkeel trial-balance</code> does so at once.
  </p>`;
  if (newest === 0) return html`<div class="card"><p>No epoch is sealed yet.</p>${how}</div>`;
  const epochs = Array.from({ length: Math.min(newest, EPOCHS_KEPT) }, (_, i) => newest - i);
  const option = (value: number, chosen: string, text: string) =>
    html`<option key=${value} value=${value} defaultSelected=${`${value}` === chosen}>${text}</option>`;
  return [
    html`<div class="card">
      <form class="fields" onSubmit=${goTo('#/trial-balance')}>
        <label>Epoch <select name="epoch">${epochs.map((one) => option(one, epoch, `${one}`))}</select></label>
        <label>Ledger <select name="ledger">
          ${option(0, ledger, 'all')}
          ${ledgers.map(({ number, currency }) => option(number, ledger, `${number} (${currency})`))}
        </select></label>
        <button class="primary">Show</button>
      </form>
      ${how}
    </div>`,
    epoch !== '' && h(Sums, { ...props, key: `${epoch} ${ledger}` }),
  ];
}

interface LedgerSums {
  readonly ledger: number;
  readonly settled: CodeBalance[];
  readonly codes: CodeBalance[];
  readonly pairs: ClearingPair[];
}

async function read({ session, epoch, ledger }: Props, signal: AbortSignal) {
  const request = {
    epoch: Number(parseNumber(epoch, 32)),
    ledger: Number(parseNumber(ledger || '0', 32)),
    limit: PAGE_ROWS,
  };
  const readPage = (pageToken: Uint8Array) =>
    session.consoles.call(Cluster.method.getTrialBalance, { ...request, pageToken }, signal);
  const pages = [await readPage(new Uint8Array(0))];
  const next = () => pages.at(-1)!.nextPageToken;
  while (next().length > 0 && pages.length < PAGES_MAX) pages.push(await readPage(next()));
  const parts = Map.groupBy(
    pages.flatMap((page) => page.ledgers),
    (part) => part.ledger,
  );
  const books = [...parts].map(
    ([number, own]): LedgerSums => ({
      ledger: number,
      settled: own.flatMap(({ settled }) => settled),
      codes: own.flatMap(({ codes }) => codes),
      pairs: own.flatMap(({ pairs }) => pairs),
    }),
  );
  await session.ledgers.ensureLoaded(books, signal);
  const isComplete = next().length === 0;
  // Drop the last ledger if it was cut short, because its totals would be wrong.
  return { ...pages[0]!, books: isComplete ? books : books.slice(0, -1), isComplete };
}

function Sums(props: Props): Markup {
  const { session } = props;
  return showLoaded(
    useLoaded((signal) => read(props, signal)),
    ({ epoch, wrong, cuts, books, isComplete }) => {
      const lastCut = cuts.reduce(
        (last, { timestamp }) => (timestamp > last ? timestamp : last),
        0n,
      );
      return [
        html`<p role="status">
          ${wrong.length === 0 ? badge('good', 'debits equal credits') : badge('bad', 'the books do not balance')}
          ${` in epoch ${epoch}`}${lastCut > 0n && html`, as of ${timeLabel(session.format, lastCut)}`}
        </p>`,
        wrong.map(problem),
        !isComplete &&
          problem('Further ledgers are left out, because there are too many rows: choose one.'),
        isComplete && books.length === 0 && html`<p class="note">There was no account.</p>`,
        books.map((book) => ledgerSection(session, book)),
      ];
    },
  );
}

function ledgerSection(session: Session, book: LedgerSums): Markup {
  const { format, ledgers } = session;
  const { ledger, settled, codes, pairs } = book;
  const currency = ledgers.of(ledger);
  const title = `Ledger ${ledger} (${currency.currency})`;
  // A row stands for one code, and the total for all of them.
  type Row = { readonly name: Markup; readonly of: readonly CodeBalance[] };
  const sum = ({ of }: Row, value: (code: CodeBalance) => bigint) =>
    of.reduce((all, code) => all + value(code), 0n);
  const columns: Column<Row>[] = [
    { name: 'Code', cell: ({ name }) => name },
    {
      name: 'Accounts',
      isNumber: true,
      cell: (row) => format.count(sum(row, (code) => code.accounts)),
    },
    ...Object.entries(SUMS).map(
      ([field, name]): Column<Row> => ({
        name,
        isNumber: true,
        cell: (row) =>
          format.money(
            sum(row, (code) => decodeU128(code[field as keyof typeof SUMS])),
            currency,
          ),
      }),
    ),
  ];
  const pairColumns: Column<ClearingPair>[] = [
    { name: 'Units', cell: (pair) => `${pair.fromUnitId} to ${pair.toUnitId}` },
    { name: 'In flight', isNumber: true, cell: (pair) => format.count(pair.crossings) },
    ...Object.entries(PAIR_SUMS).map(
      ([field, name]): Column<ClearingPair> => ({
        name,
        isNumber: true,
        cell: (pair) => format.money(decodeU128(pair[field as keyof typeof PAIR_SUMS]), currency),
      }),
    ),
  ];
  const codesTable = (name: string, of: readonly CodeBalance[]) => {
    const rows = of.map((one) => ({
      name: one.code === 0 ? 'clearing' : namedCode(session, ledger, one.code),
      of: [one],
    }));
    return longTable({ name, columns, rows, total: { name: 'Total', of } }, format);
  };
  return section(
    title,
    codesTable(title, settled),
    html`<details>
      <summary>As the units have booked it, with clearing accounts</summary>
      ${codesTable(`${title} as booked`, codes)}
    </details>`,
    pairs.length > 0 &&
      html`<details>
        <summary>What went from unit to unit</summary>
        ${longTable({ name: `${title} between units`, columns: pairColumns, rows: pairs }, format)}
      </details>`,
  );
}
