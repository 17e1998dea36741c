import { setImmediate as yieldToLoop } from 'node:timers/promises';
import { constants, zstdCompressSync } from 'node:zlib';
import { ByteWriter, ParquetWriter, type SchemaElement } from 'hyparquet-writer';
import { DAY_MS, DAY_NS } from '../../../proto/time.ts';
import { noteColumnsOf } from '../note-columns.ts';
import { rowOf } from '../row.ts';
import type { EventRun, FedEvent, FeedSource } from '../target.ts';
import { FILE_COLUMNS, NOTE_ELEMENTS } from './columns.ts';
import { formatOf } from './record.ts';

/**
 * Rows per Parquet row group. Only one group is held in memory in all its intermediate forms, and
 * the event loop runs between groups.
 */
const GROUP_ROWS = 25_000;
const ZSTD = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

type Origin = Pick<FeedSource, 'clusterId' | 'notes'>;

/**
 * Strips the decimal annotation from a column's schema, so that the library accepts pre-encoded
 * bytes. Its own decimal encoding goes byte by byte, and would take half of a file's time. The
 * annotation is restored for the footer, and such columns have no statistics.
 */
function asBytes(element: SchemaElement): SchemaElement {
  const { converted_type: _old, logical_type: _new, ...bytes } = element;
  return isDecimal(element) ? bytes : element;
}

/**
 * The events of one Parquet file, which share a UTC day and a ledger. `units[i]` is the unit of
 * `events[i]`.
 */
interface Partition {
  readonly day: number;
  readonly ledger: number;
  readonly units: number[];
  readonly events: FedEvent[];
}

/**
 * Encodes one Parquet file for each day and ledger in `runs`, keeping the events' order. Returns
 * the files by partition folder.
 */
export async function filesOf(
  runs: readonly EventRun[],
  source: Origin,
): Promise<Map<string, Uint8Array>> {
  const files = new Map<string, Uint8Array>();
  for (const partition of partitionsOf(runs)) {
    const date = new Date(partition.day * DAY_MS).toISOString().slice(0, 10);
    files.set(`day=${date}/ledger=${partition.ledger}`, await encode(partition, source));
  }
  return files;
}

function partitionsOf(runs: readonly EventRun[]): Iterable<Partition> {
  const partitions = new Map<number, Partition>();
  for (const { unit, events } of runs) {
    for (const event of events) {
      const [day, ledger] = [Number(event.timestamp / DAY_NS), ledgerOf(event)];
      const key = day * 2 ** 32 + ledger;
      if (!partitions.has(key)) partitions.set(key, { day, ledger, units: [], events: [] });
      const partition = partitions.get(key)!;
      partition.units.push(unit);
      partition.events.push(event);
    }
  }
  return partitions.values();
}

function ledgerOf(event: FedEvent): number {
  if (event.kind === 'note_erased') return event.ledger;
  if (event.kind === 'account_created') return event.account.ledger;
  return (event.kind === 'expired' ? event.pendingTransfer : event.transfer).ledger;
}

async function encode({ units, events }: Partition, source: Origin): Promise<Uint8Array> {
  const ofNotes = source.notes === true ? NOTE_ELEMENTS : [];
  const elements = [...FILE_COLUMNS.map(({ element }) => element), ...ofNotes];
  const schema: SchemaElement[] = [{ name: 'event', num_children: elements.length }, ...elements];
  const bytes = new ByteWriter();
  const writer = new ParquetWriter({
    writer: bytes,
    schema: schema.map(asBytes),
    codec: 'ZSTD',
    compressors: { ZSTD: (page) => zstdCompressSync(page, ZSTD) },
    kvMetadata: [
      { key: 'evenkeel.format', value: `${formatOf(source)}` },
      { key: 'evenkeel.cluster', value: source.clusterId },
    ],
  });
  for (let from = 0; from < events.length; from += GROUP_ROWS) {
    const group = events.slice(from, from + GROUP_ROWS);
    const rows = group.map((event, i) => rowOf(units[from + i]!, event));
    const columnData = FILE_COLUMNS.map(({ element, valuesIn }) => ({
      name: element.name,
      data: valuesIn(rows),
      statistics: !isDecimal(element),
    }));
    const notes = ofNotes.length === 0 ? [] : group.map(noteColumnsOf);
    for (const { name } of ofNotes) {
      // Statistics would repeat texts in the footer.
      columnData.push({ name, data: notes.map((note) => note?.[name] ?? null), statistics: false });
    }
    await writer.write({ columnData, rowGroupSize: GROUP_ROWS });
    await yieldToLoop();
  }
  writer.schema = schema;
  await writer.finish();
  return bytes.getBytes();
}

function isDecimal({ converted_type }: SchemaElement): boolean {
  return converted_type === 'DECIMAL';
}
