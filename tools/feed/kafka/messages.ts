import type { KafkaRecord } from '@platformatic/kafka';
import { noteColumnsOf } from '../note-columns.ts';
import { type EventRow, rowJson, rowOf } from '../row.ts';
import type { EventRun, FedEvent } from '../target.ts';
import type { MessageFormat } from './address.ts';
import { partitionOf } from './partition.ts';
import { rowProtobuf } from './protobuf.ts';

export interface KafkaMessage {
  readonly topic: string;
  readonly partition: number;
  readonly key: Buffer;
  readonly value: Buffer;
  readonly headers?: Map<Buffer, Buffer>;
}

const TRANSACTION_HEADER = Buffer.from('evenkeel-transaction');

/** Upper bound on Kafka's framing overhead per message. */
const MESSAGE_FRAME_BYTES = 32;
/**
 * Upper bound on the bytes that a Kafka record batch needs besides its messages. It includes the
 * header with the transaction's number, which the feed adds to one message per partition.
 */
const BATCH_FRAME_BYTES = 128;

/**
 * Returns one Kafka message for each account that an event touches in its unit. A transfer within a
 * unit becomes two messages, just like one between units, so consumers need not know where accounts
 * are. A note erasure names no account, so it goes to every partition.
 */
export function messagesOf(
  runs: readonly EventRun[],
  format: MessageFormat,
  topic: { readonly name: string; readonly partitions: number },
): KafkaMessage[] {
  const messages: KafkaMessage[] = [];
  for (const { unit, events } of runs) {
    for (const event of events) {
      const note = noteColumnsOf(event);
      for (const side of sidesOf(event)) {
        const row = rowOf(unit, side);
        const key = Buffer.from(`${accountOf(row)}`, 'latin1');
        const value =
          format === 'json'
            ? Buffer.from(rowJson(row, note), note === null ? 'latin1' : 'utf8')
            : rowProtobuf(row, note);
        const partitions =
          event.kind === 'note_erased'
            ? Array(topic.partitions).keys()
            : [partitionOf(key, topic.partitions)];
        for (const partition of partitions)
          messages.push({ topic: topic.name, partition, key, value });
      }
    }
  }
  return messages;
}

/**
 * Adds a header with the transaction's number to the last message for each partition, so that a
 * hanging transaction can be identified.
 */
export function numbered(messages: readonly KafkaMessage[], transaction: bigint): KafkaMessage[] {
  const headers = new Map([[TRANSACTION_HEADER, Buffer.from(`${transaction}`)]]);
  const lastAt = new Map<number, number>();
  for (const [at, { partition }] of messages.entries()) lastAt.set(partition, at);
  const result = [...messages];
  for (const at of lastAt.values()) result[at] = { ...messages[at]!, headers };
  return result;
}

/**
 * Returns the transaction number from a record's header. Null unless the record is its
 * transaction's last in that partition.
 */
export function transactionOf({ headers }: KafkaRecord): bigint | null {
  const value = headers.find(([key]) => key?.equals(TRANSACTION_HEADER))?.[1];
  return value ? BigInt(value.toString()) : null;
}

/**
 * Splits messages into produce requests with at most `batchBytesMax` per partition. The client
 * library would put all of a request's messages for a partition into one batch, however large.
 */
export function requestsOf(
  messages: readonly KafkaMessage[],
  batchBytesMax: number,
): KafkaMessage[][] {
  const requests: KafkaMessage[][] = [];
  const batchBytes = new Map<number, number>();
  const bytesIn = (partition: number) => batchBytes.get(partition) ?? BATCH_FRAME_BYTES;
  for (const message of messages) {
    const { partition, key, value } = message;
    const bytes = key.length + value.length + MESSAGE_FRAME_BYTES;
    if (requests.length === 0 || bytesIn(partition) + bytes > batchBytesMax) {
      requests.push([]);
      batchBytes.clear();
    }
    batchBytes.set(partition, bytesIn(partition) + bytes);
    requests.at(-1)!.push(message);
  }
  return requests;
}

function sidesOf(event: FedEvent): FedEvent[] {
  if (!('side' in event) || event.side !== 'both') return [event];
  return [
    { ...event, side: 'debit', creditAccount: null },
    { ...event, side: 'credit', debitAccount: null },
  ];
}

function accountOf(row: EventRow): bigint {
  if (row.side === null) return row.id;
  return row.side === 'debit' ? row.debit_account_id! : row.credit_account_id!;
}
