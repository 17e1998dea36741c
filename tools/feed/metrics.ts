import { Counter, Gauge, Registry } from '@prometheus-io/client';
import type { FeedStatus } from './feed.ts';

/** Renders a feed's status in the Prometheus text format. */
export async function feedMetrics(
  feedName: string,
  { units, isTargetUp, targetFailures }: FeedStatus,
): Promise<{ readonly body: string; readonly contentType: string }> {
  const registry = new Registry();
  registry.setDefaultLabels({ feed: feedName });
  const registers = [registry];
  const ofUnits = { registers, labelNames: ['unit'] };
  const lag = new Gauge({
    ...ofUnits,
    name: 'evenkeel_feed_lag_seconds',
    help: 'How far the target is behind the unit, or 0 if it has caught up.',
  });
  const stored = new Counter({
    ...ofUnits,
    name: 'evenkeel_feed_events_total',
    help: 'Events of the unit that this process has stored in the target.',
  });
  for (const { unit, events, lagMs } of units) {
    lag.set({ unit }, lagMs / 1_000);
    stored.inc({ unit }, events);
  }
  new Gauge({
    registers,
    name: 'evenkeel_feed_target_up',
    help: '1 while the target is open and has not failed.',
  }).set(Number(isTargetUp));
  new Counter({
    registers,
    name: 'evenkeel_feed_target_failures_total',
    help: 'Failed attempts to open the target or to write to it.',
  }).inc(targetFailures);
  return { body: await registry.metrics(), contentType: registry.contentType };
}
