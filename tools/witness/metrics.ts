import { Gauge, Registry } from '@prometheus-io/client';

export interface WitnessStatus {
  readonly url: string;
  readonly everyMs: number;
  cosignedMs: number;
  isRefused: boolean;
}

/**
 * Formats the status of the job that has an external witness cosign the audit logs, as Prometheus
 * metrics.
 */
export async function witnessMetrics({
  url,
  everyMs,
  cosignedMs,
  isRefused,
}: WitnessStatus): Promise<{ readonly body: string; readonly contentType: string }> {
  const registry = new Registry();
  registry.setDefaultLabels({ witness: url });
  const gauge = (name: string, help: string): Gauge =>
    new Gauge({ registers: [registry], name, help });
  gauge(
    'evenkeel_witness_cosigned_timestamp_seconds',
    'When the witness last cosigned all logs, or 0 if it never has.',
  ).set(cosignedMs / 1_000);
  gauge('evenkeel_witness_interval_seconds', 'The time between rounds.').set(everyMs / 1_000);
  gauge('evenkeel_witness_refused', '1 from a refusal of the witness until it cosigns again.').set(
    Number(isRefused),
  );
  return { body: await registry.metrics(), contentType: registry.contentType };
}
