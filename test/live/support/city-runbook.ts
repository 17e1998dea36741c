import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { tempFolder } from './defer.ts';
import { bootMachine, openOffice, type Shell, stepsOf } from './machines.ts';
import { connectMachines, MACHINES } from './networks.ts';
import { CHECKOUT } from './releases.ts';

const PAGE = readFileSync(join(CHECKOUT, 'docs/operate/city-loss.md'), 'utf8');
const AS_BOB = '--tls-cert retail/certs/bob.crt --tls-key retail/certs/bob.key';
export const KILL = ['kill -9 "$(cat /run/server.pid)"', 'systemctl stop evenkeel'];

const linesOf = (page: string, heading: string): string[][] =>
  stepsOf(page, heading).map(({ lines }) => lines);

const installing = (): string[] => linesOf('deploy.md', 'Three machines')[1]!;

/**
 * Follows the manual on three machines, from their deployment to the way back after a promotion.
 */
export class CityRunbook {
  /**
   * This is the office's folder. Each machine's /var is below it, under the name of its first
   * server.
   */
  readonly root: string;
  readonly near: readonly Shell[];
  readonly far: Shell;
  readonly office: Shell;
  transcript = '';

  static async boot(): Promise<CityRunbook> {
    connectMachines();
    const root = tempFolder(onTestFinished);
    mkdirSync(join(root, 'cache'));
    chmodSync(join(root, 'cache'), 0o1777);
    const servers = await Promise.all(MACHINES.map((machine) => bootMachine(root, machine)));
    return new CityRunbook(root, servers);
  }

  private constructor(root: string, servers: readonly Shell[]) {
    this.root = root;
    this.near = servers.slice(0, 2);
    this.far = servers[2]!;
    this.office = openOffice(root);
  }

  /** The four lines of a promotion, in which CODE stands for the confirmation. */
  get promoting(): string[] {
    return /^## Promoting$.*?^#/ms.exec(PAGE)![0].match(/(?<=^ {4})\S.*/gm)!;
  }

  /** Gives what the last line has said. Bob approves whatever waits for a second person. */
  async type(shell: Shell, lines: readonly string[]): Promise<string> {
    let last = '';
    for (const line of lines) {
      let end = await shell(line);
      // `status` may meet a moment in which leaders move.
      const tries = line === 'evenkeel status' ? 10 : 0;
      for (let i = 0; i < tries && end.code !== 0; i += 1) end = await shell(line);
      this.transcript += `$ ${line}\n${end.said}`;
      const approval = /^ +(evenkeel access approve \d+)$/m.exec(end.said)?.[1];
      if (approval === undefined) expect(end.code, this.transcript).toBe(0);
      else await this.type(this.office, [`${approval} ${AS_BOB}`]);
      last = end.said;
    }
    return last;
  }

  async typeNear(lines: readonly string[]): Promise<void> {
    await Promise.all(this.near.map((shell) => this.type(shell, lines)));
  }

  /** `beforeCopying` may change the files that `init` has written. */
  async deploy(beforeCopying: () => void = () => {}): Promise<void> {
    const [create, , wait] = linesOf('deploy.md', 'Three machines');
    await this.type(this.office, create!.slice(0, 1));
    beforeCopying();
    await this.type(this.office, create!.slice(1));
    await Promise.all([this.typeNear(installing()), this.type(this.far, installing())]);
    await this.type(this.office, wait!.slice(0, -1));
  }

  /** Wipes the first city's machines, and adds them to the successor. */
  async takeWayBack(): Promise<void> {
    const [fetch, , add, check] = linesOf('city-loss.md', 'The way back');
    await this.typeNear(['rm -rf /etc/evenkeel /var/lib/evenkeel']);
    await this.type(this.office, fetch!);
    await this.typeNear(installing());
    await this.type(this.office, add!);
    const status = await this.type(this.office, ['evenkeel status']);
    const epoch = /^horizon: .*\(epoch (\d+)\)/m.exec(status)?.[1];
    const copyBase = PAGE.match(/^evenkeel backup .* --copy-base .*/gm) ?? [];
    if (epoch !== undefined)
      await this.type(
        this.office,
        copyBase.map((line) => line.replace('EPOCH', epoch)),
      );
    await this.type(this.office, check!);
    await expect
      .poll(async () => JSON.parse((await this.office('evenkeel status --json')).said).promotion, {
        timeout: 60_000,
        interval: 500,
      })
      .toMatchObject({ isPromotable: true, serverId: 3 });
  }
}
