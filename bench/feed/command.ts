import { execFile } from 'node:child_process';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { until } from '../../live/until.ts';

/** The feed prints this at its end. */
interface FeedEnd {
  readonly events: number;
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly residentMibMax: number;
}

export interface Scraped {
  readonly isTargetUp: boolean;
  readonly events: number;
  readonly lagSeconds: number;
}

const START_MS_MAX = 60_000;
/** The feed would try for ever, and says so with these words. */
const TARGET_FAILED = /the target has failed.*/;

/** Runs `evenkeel feed` as a process of its own, so that its CPU time is its own too. */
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

  /** Lets the feed run for as long as the work, which can read its metrics. */
  async following<T>(work: (scrape: () => Promise<Scraped>) => Promise<T>): Promise<T> {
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
    // The error of `execFile` would show the command line, which may hold a password.
    const child = execFile(file!, [...args, ...flags, '--json'], options, (error, out, said) => {
      if (error === null) resolve(JSON.parse(out));
      else reject(new RangeError(`the feed has failed: ${said.trim().split('\n').at(-1)}`));
    });
    child.stderr!.on('data', (said: string) => {
      const failure = TARGET_FAILED.exec(said)?.[0];
      if (failure === undefined) return;
      reject(new RangeError(`the benchmark stopped because the feed reported: ${failure}`));
      child.kill('SIGTERM');
    });
    return { child, ended };
  }
}

function scraped(text: string): Scraped {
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
