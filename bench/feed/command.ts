import { execFile } from 'node:child_process';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { until } from '../../live/until.ts';

/** The summary that `evenkeel feed --json` prints when it exits. */
interface FeedEnd {
  readonly events: number;
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly residentMibMax: number;
}

export interface FeedScrape {
  readonly isTargetUp: boolean;
  readonly events: number;
  readonly lagSeconds: number;
}

const START_MS_MAX = 60_000;
/**
 * Matches the feed's message that its target has failed. The feed would retry for ever, so the
 * benchmark stops it.
 */
const TARGET_FAILED = /the target has failed.*/;

/** Runs `evenkeel feed` as a child process, so that its CPU time can be measured separately. */
export class FeedCommand {
  readonly #words: readonly string[];
  readonly #signal: AbortSignal | undefined;

  constructor(words: readonly string[], signal: AbortSignal | undefined) {
    this.#words = words;
    this.#signal = signal;
  }

  catchUp(): Promise<FeedEnd> {
    return this.#start(['--until', 'now']).ended;
  }

  /**
   * Keeps the feed running while `work` runs. `work` gets a function that scrapes the feed's
   * metrics.
   */
  async following<T>(work: (scrape: () => Promise<FeedScrape>) => Promise<T>): Promise<T> {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const { child, ended } = this.#start(['--metrics-listen', address]);
    const scrape = async () => scraped(await (await fetch(`http://${address}/metrics`)).text());
    const measure = async () => {
      await until('the feed to open its target', START_MS_MAX, async () => {
        if (child.exitCode !== null) await ended;
        return (await scrape().catch(() => null))?.isTargetUp === true;
      });
      return work(scrape);
    };
    return (await Promise.all([measure().finally(() => child.kill('SIGTERM')), ended]))[0];
  }

  #start(flags: readonly string[]) {
    const [file, ...args] = this.#words;
    const { promise: ended, resolve, reject } = Promise.withResolvers<FeedEnd>();
    const options = { signal: this.#signal };
    // Don't pass on the error of `execFile`: it shows the command line, which may contain a
    // password.
    const child = execFile(file!, [...args, ...flags, '--json'], options, (error, out, stderr) => {
      if (error === null) resolve(JSON.parse(out));
      else reject(new RangeError(`the feed has failed: ${stderr.trim().split('\n').at(-1)}`));
    });
    child.stderr!.on('data', (stderr: string) => {
      const failure = TARGET_FAILED.exec(stderr)?.[0];
      if (failure === undefined) return;
      reject(new RangeError(`the benchmark stopped because the feed reported: ${failure}`));
      child.kill('SIGTERM');
    });
    return { child, ended };
  }
}

function scraped(text: string): FeedScrape {
  const values = (name: string) =>
    [...text.matchAll(new RegExp(`^evenkeel_feed_${name}\\{.*\\} (.*)$`, 'gm'))].map(([, value]) =>
      Number(value),
    );
  return {
    isTargetUp: values('target_up')[0] === 1,
    events: values('events_total').reduce((sum, count) => sum + count, 0),
    lagSeconds: Math.max(...values('lag_seconds')),
  };
}
