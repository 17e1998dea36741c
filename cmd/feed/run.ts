import {
  CdcFeed,
  type FeedNotice,
  type FeedOptions,
  type FeedStatus,
} from '../../tools/feed/feed.ts';
import { feedMetrics } from '../../tools/feed/metrics.ts';
import { ProgressReporter, type ReportProgress } from '../../tools/feed/progress-reporter.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { timeText } from '../../tools/terminal/time.ts';
import { serveMetrics } from '../metrics-endpoint.ts';

interface Display {
  readonly json: boolean;
  readonly isFromGiven: boolean;
  readonly metricsListen: string | undefined;
  readonly report: ReportProgress;
}

const SHOW_MS = 1_000;
/** Minimum interval between messages about a persistent failure of the target or the cluster. */
const REPEAT_MS = 60_000;

/**
 * Runs an event feed until it ends or is interrupted. Shows progress, serves metrics if requested,
 * and reports its position to the cluster, so that archiving waits for it.
 */
export function runFeed(options: Omit<FeedOptions, 'onEvent'>, display: Display): Promise<void> {
  return interruptible(async (signal) => {
    const progress = new ProgressLine();
    const onEvent = loggerOf(progress, options.after, display);
    const feed = await CdcFeed.create({ ...options, onEvent }, signal);
    const metrics = () => feedMetrics(options.feedName, feed.status);
    const whyNotReady = () => (feed.status.isTargetUp ? null : 'the target is not open');
    const endpoint = await serveMetrics(display.metricsListen, metrics, whyNotReady);
    const { clusterId, units } = feed.status;
    progress.step(`feeding the ${units.length} units of cluster ${clusterId}`);
    const startMs = performance.now();
    let before = 0;
    const reports = new ProgressReporter(display.report, (text) => progress.note(text));
    const showing = setInterval(() => {
      reports.sendIfIdle(feed.storedBeforeMs);
      const { status } = feed;
      const { events, lagSeconds } = summaryOf(status);
      // Show the rate of reading, because a target that buffers for minutes stores in bursts.
      const read = events + status.waitingEvents;
      const rate = Math.round((Math.max(0, read - before) * 1_000) / SHOW_MS);
      before = read;
      const counts = `${events} events stored, ${status.waitingEvents} waiting`;
      progress.update(`${counts}, ${rate} read a second, lag ${lagSeconds.toFixed(1)} s`);
    }, SHOW_MS);
    try {
      const hasCaughtUp = await feed.run(signal);
      await reports.send(feed.storedBeforeMs, signal.aborted ? SHOW_MS : undefined);
      // An `--until now` run that was interrupted before it caught up must not exit with success.
      if (options.endsCaughtUp && !hasCaughtUp) signal.throwIfAborted();
      progress.stop();
      printEnd(
        feed.status,
        (performance.now() - startMs) / 1_000,
        reports.isAccepted,
        display.json,
      );
    } finally {
      clearInterval(showing);
      reports.close();
      progress.stop();
      endpoint?.close();
    }
  });
}

function loggerOf(
  progress: ProgressLine,
  from: bigint,
  display: Display,
): (event: FeedNotice) => void {
  const loggedMs = new Map<string, number>();
  let wasOpen = false;
  return (event) => {
    if (event.kind === 'opened') {
      const { positions, after, warnings = [] } = event.target;
      const begin = after === 0n ? 'the first event' : timeText(after + 1n);
      if (wasOpen) progress.note('the target is open again');
      else if (positions.size > 0) progress.note("continuing from the target's position");
      else progress.note(`beginning at ${begin}`);
      if (!wasOpen && display.isFromGiven && after !== from)
        progress.note(`--from applies only to a new target, and this target began at ${begin}`);
      for (const warning of warnings) progress.note(`warning: ${warning}`);
      wasOpen = true;
      loggedMs.delete('target_failed');
      return;
    }
    if (event.kind === 'succeeded') {
      progress.note(`the cluster was succeeded by a promotion; now feeding ${event.clusterId}`);
      return;
    }
    if (performance.now() - (loggedMs.get(event.kind) ?? -Infinity) < REPEAT_MS) return;
    loggedMs.set(event.kind, performance.now());
    const who =
      event.kind === 'target_failed' ? 'the target has failed' : 'the cluster does not answer';
    progress.note(`${who}, and the feed keeps trying: ${reasonOf(event.error)}`);
  };
}

/**
 * Returns an error's message. For an `AggregateError` without one, as from a connection tried at
 * several addresses, it uses the first inner error.
 */
function reasonOf(error: unknown): string {
  if (error instanceof AggregateError && error.message === '') return reasonOf(error.errors[0]);
  return error instanceof Error ? error.message : String(error);
}

function summaryOf({ units }: FeedStatus): { events: number; lagSeconds: number } {
  return {
    events: units.reduce((sum, { events }) => sum + events, 0),
    lagSeconds: Math.max(...units.map(({ lagMs }) => lagMs)) / 1_000,
  };
}

function printEnd(status: FeedStatus, seconds: number, reported: boolean, json: boolean): void {
  const { clusterId, targetFailures } = status;
  const { events, lagSeconds } = summaryOf(status);
  const units = status.units.map(({ lagMs, ...unit }) => ({ ...unit, lagSeconds: lagMs / 1_000 }));
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
  const cost = {
    cpuSeconds: (userCPUTime + systemCPUTime) / 1e6,
    residentMibMax: Math.round(maxRSS / 1_024),
  };
  const facts = { clusterId, events, seconds, lagSeconds, targetFailures, reported };
  const text = `${events} events stored in ${seconds.toFixed(1)} s; the lag is ${lagSeconds.toFixed(1)} s`;
  printOut({ json }, { ok: true, ...facts, ...cost, units }, text);
}
