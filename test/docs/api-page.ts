// Makes the API reference from the comments of the .proto files and the server's table of roles.
import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import protobuf from 'protobufjs';
import { type CallerKind, ruleOf } from '../../server/api/access/rules.ts';
import { table } from './markdown.ts';

const FOLDER = join(import.meta.dirname, '../../proto/evenkeel/v1');
/** In the order of the page. peer.proto is left out, because only servers speak it. */
const FILES = ['ledger', 'bank', 'cluster', 'access', 'audit', 'access_log', 'feed'];
export const STATUS_ENUMS = ['TransferStatus', 'AccountStatus'];

/** The comment of a status ends with one of these sentences if a retry can get another answer. */
const RETRIES: readonly (readonly [ending: string, retry: string])[] = [
  [' Burns the id.', '`id_already_failed`'],
  [' A retry may differ.', 'may differ'],
];

const CALLERS: Readonly<Partial<Record<CallerKind, string>>> = {
  named: 'any authenticated caller',
  server: 'servers of the cluster',
};

const INTRODUCTION = `<!-- Generated from proto/. To write it anew: npx vitest run test/docs/api-page -u -->

# gRPC API

This page lists every service, call, message and status of the package \`evenkeel.v1\`, as
[the .proto files](../../proto/evenkeel/v1) define them. [Plain gRPC](../develop/stubs.md) shows how
to generate stubs and fail over between servers. The roles named with each call apply once
[rights are enabled](../operate/security.md), and any one of them is enough. Servers also offer
gRPC's standard health and reflection services.

**In JSON, ids and amounts are base64, except in the service Bank.** They are \`bytes\`, which protobuf's JSON form, used by
\`grpcurl\` and HTTP gateways, writes in base64. \`"amount": "1250"\` is valid base64, so it is
accepted, and it means 14,118,516. The amount 1250 is the bytes \`04 e2\`, written \`"BOI="\`.

Enum values are shown in lower case and without their prefix, as the TypeScript client names
statuses: \`exceeds_credits\` is \`TRANSFER_STATUS_EXCEEDS_CREDITS\` in generated code.`;

export interface Value {
  readonly name: string;
  readonly number: number;
  readonly meaning: string;
}

/** Returns all services, messages and enums, with their comments. */
export function loadApi(): protobuf.ReflectionObject[] {
  const known = [...FILES, 'peer'].map((name) => `${name}.proto`);
  const unknown = readdirSync(FOLDER).filter((f) => f.endsWith('.proto') && !known.includes(f));
  if (unknown.length > 0) throw new Error(`add ${unknown.join(', ')} to FILES`);
  const paths = FILES.map((name) => join(FOLDER, `${name}.proto`));
  const root = new protobuf.Root();
  root.resolvePath = (_, path) => resolve(FOLDER, '../..', path);
  root.loadSync(paths, { keepCase: true, alternateCommentMode: true });
  return (root.lookup('evenkeel.v1') as protobuf.Namespace).nestedArray;
}

export function apiPage(api: readonly protobuf.ReflectionObject[]): string {
  const services = api.filter((item) => item instanceof protobuf.Service);
  const messages = api.filter((item) => item instanceof protobuf.Type);
  const enums = api.filter((item) => item instanceof protobuf.Enum);
  const chapters: [title: string, parts: string[]][] = [
    ...services.map((item): [string, string[]] => [`Service ${item.name}`, serviceParts(item)]),
    ['Statuses', STATUS_ENUMS.flatMap((name) => statusParts(enums.find((e) => e.name === name)!))],
    ['Messages', messages.flatMap(messageParts)],
    ['Enums', enums.filter(({ name }) => !STATUS_ENUMS.includes(name)).flatMap(enumParts)],
  ];
  const parts = [
    INTRODUCTION,
    chapters.map(([title]) => `- ${link(title)}`).join('\n'),
    ...chapters.flatMap(([title, chapter]) => [`## ${title}`, ...chapter]),
  ];
  return `${parts.filter((part) => part !== '').join('\n\n')}\n`;
}

export function valuesOf(item: protobuf.Enum): Value[] {
  const prefix = `${item.name.replace(/\B[A-Z]/g, '_$&')}_`;
  return Object.entries(item.values).map(([name, number]) => ({
    name: name.slice(prefix.length).toLowerCase(),
    number,
    meaning: item.comments[name] ?? '',
  }));
}

function serviceParts(service: protobuf.Service): string[] {
  const calls = service.methodsArray.flatMap((method) => {
    const { who } = ruleOf(`/evenkeel.v1.${service.name}/${method.name}`);
    const request = `${method.requestStream ? 'a stream of ' : ''}${link(method.requestType)}`;
    const response = `${method.responseStream ? 'a stream of ' : ''}${link(method.responseType)}`;
    const callers = who.map((one) => CALLERS[one] ?? one).join(', ');
    return [
      `#### ${method.name}`,
      `Takes ${request} and returns ${response}. Allowed for: ${callers}.`,
      prose(method.comment),
    ];
  });
  return [prose(service.comment), `### Calls of ${service.name}`, ...calls];
}

function messageParts(message: protobuf.Type): string[] {
  const rows = message.fieldsArray.map((field) => {
    const type = field.type in protobuf.types.basic ? field.type : link(field.type);
    const oneof = message.oneofsArray.find(({ oneof }) => oneof.includes(field.name));
    const isAlone = oneof?.oneof.length === 1;
    const label = field.repeated ? 'repeated ' : isAlone ? 'optional ' : '';
    const group = oneof === undefined || isAlone ? '' : ` (one of \`${oneof.name}\`)`;
    const comment = field.comment ?? (isAlone ? oneof.comment : null);
    return [`\`${field.name}\``, String(field.id), `${label}${type}${group}`, prose(comment)];
  });
  const fields =
    rows.length === 0 ? 'No fields.' : table(['Field', 'No.', 'Type', 'Meaning'], rows);
  return [`### ${message.name}`, prose(message.comment), fields];
}

function enumParts(item: protobuf.Enum): string[] {
  const rows = valuesOf(item).map((v) => [`\`${v.name}\``, String(v.number), prose(v.meaning)]);
  return [`### ${item.name}`, prose(item.comment), table(['Value', 'No.', 'Meaning'], rows)];
}

function statusParts(item: protobuf.Enum): string[] {
  const rows = valuesOf(item).map(({ name, number, meaning }) => {
    const text = meaning.replaceAll('\n', ' ');
    const [ending, retry] = RETRIES.find(([end]) => text.endsWith(end)) ?? ['', retryOf(name)];
    return [
      `\`${name}\``,
      String(number),
      prose(text.slice(0, text.length - ending.length)),
      retry,
    ];
  });
  const head = ['Status', 'No.', 'Meaning', 'The same request again'];
  return [`### ${item.name}`, prose(item.comment), table(head, rows)];
}

function retryOf(status: string): string {
  if (status === 'unspecified') return '';
  return status === 'created' || status === 'exists' ? '`exists`' : 'refused';
}

/** Comments are Markdown. Their headings go below the page's, and paths of pages become links. */
function prose(comment: string | null): string {
  return (comment ?? '').replace(/^## /gm, '### ').replace(/\bdocs\/([\w/-]+\.md)/g, '[$1](../$1)');
}

function link(title: string): string {
  return `[${title}](#${title.toLowerCase().replaceAll(' ', '-')})`;
}
