import { Ajv } from 'ajv';
import { openApiDocument } from '../openapi.ts';

const ajv = new Ajv({ strict: false, allErrors: true, validateFormats: false });
const document = JSON.parse(JSON.stringify(openApiDocument('1.0.0')));
// The document lets answers gain fields, but today's must all be in it.
for (const schema of Object.values<object>(document.components.schemas))
  if ('properties' in schema) Object.assign(schema, { additionalProperties: false });
ajv.addSchema(document, 'api');

/** Lists the ways in which an answer differs from the OpenAPI document. */
export function misfitsOf(path: string, status: number, body: unknown): string[] {
  const listed = document.paths[path].post.responses[status];
  if (listed === undefined) return [`status ${status} is not in the document`];
  const { content } = listed.$ref
    ? document.components.responses[listed.$ref.split('/').at(-1)]
    : listed;
  const validate = ajv.getSchema(`api${content['application/json'].schema.$ref}`)!;
  if (validate(body) === true) return [];
  return validate.errors!.map(({ instancePath, message }) => `${instancePath} ${message}`);
}
