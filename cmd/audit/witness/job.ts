import { setTimeout as sleep } from 'node:timers/promises';
import { NS_PER_MS } from '../../../proto/time.ts';
import { FEED_NAME_CHARS_MAX } from '../../../server/core/limits.ts';
import { misuseOnError } from '../../../tools/terminal/exit.ts';
import { withProgress } from '../../../tools/terminal/progress.ts';
import { type WitnessStatus, witnessMetrics } from '../../../tools/witness/metrics.ts';
import { isWitnessRefusal, type Witness } from '../../../tools/witness/protocol.ts';
import { type RoundOptions, type WitnessRound, witnessOnce } from '../../../tools/witness/round.ts';
import { WitnessStateFile } from '../../../tools/witness/state.ts';
import { withRestarts } from '../../cluster/audit-chunks.ts';
import { type ConnectionFlags, withClient } from '../../cluster/connect.ts';
import { errorJson, errorText } from '../../exit-with.ts';
import { serveMetrics } from '../../metrics-endpoint.ts';
import { type ExportSource, runningCluster } from '../export/export-source.ts';

/** Submits a running cluster's audit log checkpoints to one external witness for cosigning. */
export class WitnessJob {
  readonly #witness: Witness;
  readonly #file: WitnessStateFile;
  readonly #flags: ConnectionFlags;
  readonly #source: ExportSource;

  constructor(witness: Witness, folder: string, flags: ConnectionFlags) {
    this.#witness = witness;
    this.#flags = flags;
    this.#source = runningCluster(flags);
    this.#file = misuseOnError(
      `--state ${folder}`,
      () => new WitnessStateFile(folder, witness.url),
    );
  }

  /**
   * Has the cluster sign checkpoints of its audit logs that cover everything booked so far, and has
   * the witness cosign them.
   */
  once(options?: RoundOptions): Promise<WitnessRound> {
    const { url, signal } = this.#witness;
    const beganNs = BigInt(Date.now()) * NS_PER_MS;
    let to: { epoch: number } | null = null;
    const exported = async (since: readonly string[]): Promise<Map<string, string>> => {
      const files = new Map<string, Buffer>();
      const request = {
        scope: { kind: 'consistency' },
        from: null,
        to,
        since,
        frontiers: true,
      } as const;
      for await (const { path, bytes } of this.#source.chunks(request, signal))
        files.set(path, Buffer.concat([files.get(path) ?? Buffer.alloc(0), bytes]));
      // Later exports of this round reuse the epoch, so that only one seal is taken.
      to = { epoch: JSON.parse(files.get('bundle.json')!.toString()).toEpoch };
      return new Map(Array.from(files, ([path, bytes]) => [path, bytes.toString()]));
    };
    const consistency = (since: readonly string[]): Promise<Map<string, string>> =>
      withProgress((progress) => withRestarts(progress, () => exported(since)));
    return withClient(this.#flags, async (client) => {
      const { clusterId } = await client.topology({ signal });
      const round = await witnessOnce(
        this.#witness,
        this.#file,
        { clusterId, consistency },
        options,
      );
      // Report progress like a feed, so that archiving keeps the hashes that the next consistency
      // proofs need.
      await client
        .reportFeed(`witness@${url}`.slice(0, FEED_NAME_CHARS_MAX), beganNs, { signal })
        .catch(({ message }: Error) =>
          console.error(`warning: archiving may delete hashes that this witness needs: ${message}`),
        );
      return round;
    });
  }

  print({ epoch, notContinued, notClosed }: WitnessRound): void {
    const { url } = this.#witness;
    for (const cluster of notContinued)
      console.error(
        `warning: there is no proof that the logs begin with everything that the witness saw of cluster ${cluster}; tell auditors what was lost`,
      );
    for (const cluster of notClosed)
      console.error(
        `warning: auditors will refuse these logs while the witness would still cosign the logs of cluster ${cluster}; if that cluster is gone for good, run this command once with --close ${cluster}`,
      );
    const text = `${url} has cosigned all logs up to epoch ${epoch}`;
    console.log(
      this.#flags.json ? JSON.stringify({ witness: url, epoch, notContinued, notClosed }) : text,
    );
  }

  /**
   * Runs a round every `everyMs` until interrupted, printing failures and continuing. Serves
   * Prometheus metrics at `metricsListen`, if given.
   */
  async repeat(everyMs: number, metricsListen: string | undefined): Promise<void> {
    const { url, signal } = this.#witness;
    const { cosignedMs } = this.#file.read();
    const status: WitnessStatus = { url, everyMs, cosignedMs, isRefused: false };
    const whyNotReady = () => (status.isRefused ? 'the witness has refused' : null);
    const endpoint = await serveMetrics(metricsListen, () => witnessMetrics(status), whyNotReady);
    while (!signal.aborted) {
      const next = sleep(everyMs, null, { signal }).catch(() => {});
      try {
        this.print(await this.once());
        Object.assign(status, { cosignedMs: Date.now(), isRefused: false });
      } catch (error) {
        status.isRefused ||= isWitnessRefusal(error);
        if (!signal.aborted) console.error(this.#flags.json ? errorJson(error) : errorText(error));
      }
      await next;
    }
    endpoint?.close();
  }
}
