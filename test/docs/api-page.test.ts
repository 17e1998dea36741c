import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fromJson, toBinary } from '@bufbuild/protobuf';
import protobuf from 'protobufjs';
import { expect, it } from 'vitest';
import { TRANSIENT_TRANSFER_STATUSES } from '../../ledger/status.ts';
import { LookupAccountsRequestSchema } from '../../proto/evenkeel/v1/ledger_pb.ts';
import { decodeLookup } from '../../server/core/codec/requests.ts';
import { apiPage, loadApi, STATUS_ENUMS, valuesOf } from './api-page.ts';

const DOCS = join(import.meta.dirname, '../../docs');
const API = loadApi();
const PAGE = apiPage(API);
const CLIENTS = readFileSync(join(DOCS, 'develop/stubs.md'), 'utf8');
const CALLS = API.filter((item) => item instanceof protobuf.Service).flatMap(
  (service) => service.methodsArray,
);
const statusesOf = (name: string) =>
  valuesOf(API.find((item) => item.name === name) as protobuf.Enum);

it('docs/reference/api.md says what the .proto files say', async () => {
  await expect(PAGE).toMatchFileSnapshot(join(DOCS, 'reference/api.md'));
});

it('describes every call and every status', () => {
  expect(CALLS.filter(({ comment }) => !comment).map(({ name }) => name)).toEqual([]);
  expect(STATUS_ENUMS.flatMap(statusesOf).filter(({ meaning }) => meaning === '')).toEqual([]);
});

it('marks as failing the id for good exactly those statuses for which the ledger does', () => {
  const said = [...PAGE.matchAll(/^\| `\w+` \| (\d+) \|.*\| `id_already_failed` \|$/gm)];
  expect(new Set(said.map(([, number]) => Number(number)))).toEqual(
    new Set(TRANSIENT_TRANSFER_STATUSES),
  );
});

it.for([
  ['1250', 14_118_516],
  ['BOI=', 1250],
] as const)('a server reads the JSON "%s" as %d, as both pages say', ([text, number]) => {
  const request = fromJson(LookupAccountsRequestSchema, { ids: [text] });
  const { ids } = decodeLookup(toBinary(LookupAccountsRequestSchema, request));
  expect([...ids]).toEqual([number, 0, 0, 0]);
  for (const page of [PAGE, CLIENTS]) {
    expect(page).toContain(`"${text}"`);
    expect(page.replaceAll(',', '')).toContain(` ${number}`);
  }
});

it('stubs.md shows the service configuration, which gives no stream a timeout or retries', () => {
  const text = readFileSync(join(DOCS, 'develop/service-config.json'), 'utf8');
  const config = JSON.parse(text) as { methodConfig: { name: { method?: string }[] }[] };
  expect(JSON.parse(/```json\n(.*?)```/s.exec(CLIENTS)![1]!)).toEqual(config);
  const streams = CALLS.filter(
    (call) => call.parent!.name === 'Ledger' && (call.requestStream || call.responseStream),
  );
  expect(config.methodConfig.at(-1)).toEqual({
    name: streams.map(({ name }) => ({ service: 'evenkeel.v1.Ledger', method: name })),
    waitForReady: true,
  });
});
