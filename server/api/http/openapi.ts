import { fileURLToPath } from 'node:url';
import type { DescEnum, DescField, DescMessage, DescMethod } from '@bufbuild/protobuf';
import protobuf from 'protobufjs';
import { BANK_PROTO, LEDGER_PROTO } from '../../../package/files.ts';
import { ruleOf } from '../access/rules.ts';
import { CALLS, SERVICES } from './calls.ts';
import {
  enumName,
  flagsOf,
  formFields,
  formOf,
  type JsonForm,
  mayBeUuid,
  numberFormOf,
  requiredOf,
  statusOf,
} from './forms.ts';
import { isAlwaysSent } from './response.ts';

type Schema = Readonly<Record<string, unknown>>;

const INTRODUCTION = `The unary calls of Evenkeel's gRPC API, as JSON over HTTP. Any server takes any call.

Ids, amounts, timestamps and other numbers of 64 or 128 bits are strings of digits. Amounts count the
currency's minor unit: 12.50 EUR is "1250". A request may also have an id in hex after 0x, as commands
print large ones, and its fields in snake_case.

If the ledger refuses an operation, the response is HTTP 200 with a \`status\` in the result. After 429, 503 or a broken connection
the outcome is unknown: send the same request, with the same ids, to any server.

A cluster with TLS identifies a caller by a client certificate or a bearer token. The descriptions below come
from the .proto files, and name fields and errors as gRPC does.`;

const FORMS: Readonly<Record<JsonForm, Schema>> = {
  id: {
    type: 'string',
    pattern:
      '^([0-9]{1,39}|0x[0-9a-fA-F]{1,32}|[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12})$',
    example: '1',
  },
  u128: { type: 'string', pattern: '^[0-9]{1,39}$' },
  uint64: { type: 'string', pattern: '^[0-9]{1,20}$' },
  fixed64: { type: 'string', pattern: '^[0-9]{1,20}$' },
  int64: { type: 'string', pattern: '^-?[0-9]{1,19}$' },
  uint32: { type: 'integer', format: 'int64', minimum: 0, maximum: 2 ** 32 - 1 },
  int32: { type: 'integer', format: 'int32', minimum: -(2 ** 31), maximum: 2 ** 31 - 1 },
  token: { type: 'string' },
  text: { type: 'string' },
  bool: { type: 'boolean' },
};

/**
 * Example values by field name. They are valid, so that requests that tools generate from the
 * schema reach the ledger.
 */
const EXAMPLES: Readonly<Record<string, string | number>> = {
  ledger: 978,
  code: 1,
  product: 1,
  amount: '1250',
  limit: '500000',
  credit_account_id: '2',
  day: '2026-01-01',
};

const ERRORS: Readonly<Record<number, string>> = {
  400: 'INVALID_ARGUMENT: the message names the field and what to do. Nothing was done.',
  401: 'UNAUTHENTICATED: the certificate or token is missing or not valid.',
  403: 'PERMISSION_DENIED: the caller is missing a role, or the request has the header Origin.',
  404: 'NOT_FOUND: what the request names does not exist.',
  408: 'The body did not arrive within 30 seconds. Nothing was done.',
  409: 'FAILED_PRECONDITION or ALREADY_EXISTS: the state of the cluster does not allow the call.',
  413: 'The body is larger than 1 MiB. Split the request.',
  415: 'The content type is not application/json.',
  421: 'A plaintext request from the same machine names another host.',
  429: 'RESOURCE_EXHAUSTED: wait as Retry-After says, and send the same request again.',
  500: 'INTERNAL: a defect in the server. The outcome is unknown.',
  503: 'UNAVAILABLE: the outcome is unknown. Send the same request again, to any server.',
};

const ERROR: Schema = {
  type: 'object',
  required: ['code', 'message', 'nothingDone'],
  properties: {
    code: { type: 'string', description: 'A stable code, such as `invalid_request`.' },
    message: { type: 'string', description: 'The cause and what to do, as human-readable text.' },
    nothingDone: { type: 'boolean', description: 'True if this attempt certainly had no effect.' },
    horizon: { type: 'string', description: 'With `archived`: the timestamp of the horizon.' },
  },
};

const CLUSTER_HEADER: Schema = {
  name: 'evenkeel-cluster',
  in: 'header',
  description:
    "The cluster's id, so that no other cluster accepts the call. Send `any` to find out the id.",
  schema: { type: 'string', example: 'any' },
};

/**
 * Builds the OpenAPI 3.0 document of the JSON API, with descriptions from the comments in the
 * .proto files.
 */
export function openApiDocument(version: string): object {
  const components = new Components();
  const paths = [...CALLS].map(([path, method]) => [path, { post: components.operation(method) }]);
  const errors = Object.entries(ERRORS).map(([status, description]) => {
    const headers = { 'Retry-After': { required: true, schema: { type: 'integer' } } };
    const isRetried = status === '429' || status === '503';
    const content = contentOf(refTo('Error'));
    return [`Error${status}`, { description, content, ...(isRetried && { headers }) }];
  });
  return {
    openapi: '3.0.3',
    info: { title: 'Evenkeel', version, description: INTRODUCTION },
    tags: SERVICES.map(({ name, typeName }) => ({
      name,
      // That section is about `bytes`, which JSON does not have.
      description: components.commentOf(typeName).replace(/^## Numbers$.*?(?=^## )/ms, ''),
    })),
    security: [{}, { token: [] }],
    paths: Object.fromEntries(paths),
    components: {
      schemas: { ...components.schemas, Error: ERROR },
      responses: Object.fromEntries(errors),
      parameters: { cluster: CLUSTER_HEADER },
      securitySchemes: { token: { type: 'http', scheme: 'bearer', bearerFormat: 'JWT' } },
    },
  };
}

/**
 * Collects the OpenAPI schemas that operations refer to. A message gets one schema for requests,
 * which forbids unknown fields, and one for responses, which may gain fields.
 */
class Components {
  readonly schemas: Record<string, Schema> = {};
  readonly #source = sourceOf([LEDGER_PROTO, BANK_PROTO]);

  operation({ parent, name, input, output }: DescMethod): Schema {
    const roles = ruleOf(`/${parent.typeName}/${name}`).who.join(', ');
    const errors = Object.keys(ERRORS).map((status) => [
      status,
      { $ref: `#/components/responses/Error${status}` },
    ]);
    return {
      operationId: name,
      tags: [parent.name],
      description: `${this.commentOf(`${parent.typeName}.${name}`)}\n\nRoles: ${roles}.`,
      parameters: [{ $ref: '#/components/parameters/cluster' }],
      requestBody: { required: true, content: contentOf(this.#message(input, true)) },
      responses: {
        200: { description: 'The result.', content: contentOf(this.#message(output, false)) },
        ...Object.fromEntries(errors),
      },
    };
  }

  commentOf(name: string): string {
    return this.#source.lookup(name)!.comment ?? '';
  }

  #message(message: DescMessage, isInput: boolean): Schema {
    const name =
      isInput && !message.name.endsWith('Request') ? `${message.name}Input` : message.name;
    if (name in this.schemas) return refTo(name);
    // A message may contain itself.
    this.schemas[name] = {};
    const fields = formFields(message);
    const properties = Object.fromEntries(
      fields.map((field) => [field.jsonName, this.#field(field, isInput)]),
    );
    const required = (isInput ? requiredOf(message) : fields.filter(isAlwaysSent)).map(
      ({ jsonName }) => jsonName,
    );
    if (!isInput && statusOf(message) !== undefined) {
      properties.ok = {
        type: 'boolean',
        description: 'True if the operation succeeded, in this attempt or an earlier one.',
      };
      required.push('ok');
    }
    this.schemas[name] = {
      ...described({ type: 'object' }, this.commentOf(message.typeName)),
      properties,
      ...(required.length > 0 && { required }),
      ...(isInput && { additionalProperties: false }),
    };
    return refTo(name);
  }

  #field(field: DescField, isInput: boolean): Schema {
    const { parent, oneof, name } = field;
    const comments = [
      this.commentOf(`${parent.typeName}.${name}`) ||
        (oneof && this.commentOf(`${parent.typeName}.${oneof.name}`)),
      name === 'flags' && this.#valuesOf(`${parent.typeName}Flag`, true),
    ];
    const comment = comments.filter(Boolean).join('\n\n');
    const value = field.message
      ? this.#message(field.message, isInput)
      : field.enum
        ? this.#enum(field.enum)
        : {
            ...FORMS[numberFormOf(field) ?? formOf(field)],
            ...exampleOf(field),
            ...(isInput && mayBeUuid(field) && { pattern: FORMS.id.pattern }),
          };
    const names = isInput ? flagsOf(field)?.values.map(enumName) : undefined;
    if (names !== undefined)
      return described(
        { oneOf: [value, { type: 'array', items: { type: 'string', enum: names } }] },
        comment,
      );
    if (field.fieldKind === 'list') return described({ type: 'array', items: value }, comment);
    if (field.fieldKind !== 'map') return described(value, comment);
    return described({ type: 'object', additionalProperties: value }, comment);
  }

  #enum({ name, typeName, values }: DescEnum): Schema {
    const description = `${this.commentOf(typeName)}\n\n${this.#valuesOf(typeName, false)}`.trim();
    this.schemas[name] = { type: 'string', description, enum: values.map(enumName) };
    return refTo(name);
  }

  /** Returns a Markdown list of an enum's values with their comments. */
  #valuesOf(typeName: string, withNumbers: boolean): string {
    const found = this.#source.lookup(typeName);
    if (!(found instanceof protobuf.Enum)) return '';
    const prefix = found.name.replace(/(?<=.)[A-Z]/g, '_$&').length + 1;
    const lines = Object.entries(found.values).map(([name, number]) => {
      const comment = found.comments[name]?.replaceAll('\n', ' ') ?? '';
      return `- \`${name.slice(prefix).toLowerCase()}\`${withNumbers ? ` = ${number}` : ''}: ${comment}`;
    });
    return lines.join('\n');
  }
}

/** Parses the .proto files to get their comments, which the generated descriptors lack. */
function sourceOf(files: readonly URL[]): protobuf.Root {
  const root = new protobuf.Root();
  root.resolvePath = (_, path) => fileURLToPath(new URL(path.split('/').at(-1)!, files[0]));
  const paths = files.map(({ pathname }) => pathname);
  return root.loadSync(paths, { keepCase: true, alternateCommentMode: true });
}

function exampleOf(field: DescField): Schema {
  const example = EXAMPLES[field.name];
  const type = FORMS[formOf(field)].type === 'integer' ? 'number' : 'string';
  return typeof example === type ? { example } : {};
}

/**
 * Adds a description to a schema. A `$ref` is wrapped in `allOf`, because OpenAPI 3.0 ignores its
 * siblings.
 */
function described(schema: Schema, description: string): Schema {
  if (description === '') return schema;
  return '$ref' in schema ? { description, allOf: [schema] } : { description, ...schema };
}

function refTo(name: string): Schema {
  return { $ref: `#/components/schemas/${name}` };
}

function contentOf(schema: Schema): Schema {
  return { 'application/json': { schema } };
}
