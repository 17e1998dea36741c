// All JSON of the HTTP port is parsed and written here, in the worker thread.
import { CALLS } from './calls.ts';
import { jsonToProto } from './request.ts';
import { protoToJson } from './response.ts';

/** The JSON body of an HTTP error response. */
export interface ErrorBody {
  readonly code: string;
  readonly message: string;
  readonly nothingDone: boolean;
  readonly horizon?: string;
}

export type TranslationJob =
  | { readonly kind: 'request' | 'response'; readonly path: string; readonly bytes: Uint8Array }
  | { readonly kind: 'problem'; readonly problem: ErrorBody }
  | { readonly kind: 'openapi'; readonly version: string };

/**
 * Translates a JSON request to protobuf, or renders a response, an error or the OpenAPI document as
 * JSON. Rejects with `invalid_request` for a bad request.
 */
export async function translate(job: TranslationJob): Promise<Uint8Array> {
  switch (job.kind) {
    case 'request':
      return jsonToProto(CALLS.get(job.path)!.input, job.bytes);
    case 'response':
      return bytesOf(protoToJson(CALLS.get(job.path)!.output, job.bytes));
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
