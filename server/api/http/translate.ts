// All JSON of the HTTP port is parsed and written here, in the worker thread.
import { CALLS } from './calls.ts';
import { requestOf } from './request.ts';
import { responseOf } from './response.ts';

/** The JSON body of an HTTP error response. */
export interface Problem {
  readonly code: string;
  readonly message: string;
  readonly nothingDone: boolean;
  readonly horizon?: string;
}

export type Translation =
  | { readonly kind: 'request' | 'response'; readonly path: string; readonly bytes: Uint8Array }
  | { readonly kind: 'problem'; readonly problem: Problem }
  | { readonly kind: 'openapi'; readonly version: string };

/**
 * Translates a JSON request to protobuf, or renders a response, an error or the OpenAPI document as
 * JSON. Rejects with `invalid_request` for a bad request.
 */
export async function translate(job: Translation): Promise<Uint8Array> {
  switch (job.kind) {
    case 'request':
      return requestOf(CALLS.get(job.path)!.input, job.bytes);
    case 'response':
      return bytesOf(responseOf(CALLS.get(job.path)!.output, job.bytes));
    case 'problem':
      return bytesOf(JSON.stringify(job.problem));
    case 'openapi':
      return bytesOf(
        JSON.stringify((await import('./openapi.ts')).openApiDocument(job.version), null, 1),
      );
  }
}

function bytesOf(json: string): Uint8Array {
  return new TextEncoder().encode(`${json}\n`);
}
