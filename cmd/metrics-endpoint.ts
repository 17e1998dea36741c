import { serveEndpoint } from '../server/api/metrics/endpoint.ts';

/**
 * Serves the Prometheus metrics and health checks of a long-running command, without TLS. Returns
 * null if there is no `address`. `whyNotReady` returns null while the command is healthy.
 */
export async function serveMetrics(
  address: string | undefined,
  metrics: () => Promise<{ readonly body: string; readonly contentType: string }>,
  whyNotReady: () => string | null,
): Promise<{ close(): void } | null> {
  if (address === undefined) return null;
  return serveEndpoint(address, null, {
    whyNotReady,
    scrape: async () => {
      const { body, contentType } = await metrics();
      return { status: 200, body, headers: { 'content-type': contentType } };
    },
    onDefect: (error) => console.error(error),
  });
}
