import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { firstFile, newFolder, openLog, record } from '../../api/access-log/testing/logs.ts';
import { assertNoStopRequest, requestStop } from '../../arbiter/stop-request.ts';
import { CLUSTER_VERSION_MIN } from '../../core/release.ts';
import {
  clusterIdOf,
  markSuperseded,
  noticeIn,
  openDataFolder,
  reassignFolder,
} from '../../system/files/data-folder.ts';
import { formerFolderOf } from '../../system/files/promoted-folder.ts';
import { pageDamages, withFlip } from '../../system/files/testing/page-damages.ts';
import { HistoryFile } from '../peers/history-file.ts';
import { KnownDisks } from '../peers/known-disks.ts';
import { Forecaster } from './forecaster.ts';
import { GrowthTracker } from './growth.ts';
import { recordStart } from './skipped-release.ts';

// The files of a data folder other than the log, the books and the audit log, under each kind of damage.

const OWN = { clusterId: 'ab'.repeat(16), server: 1, zone: 'hz1', formatVersion: 3 };
const IDENTITIES = ['identity.json', 'identity-copy.json'];
const [DISK, OTHER_DISK] = ['12'.repeat(16), '34'.repeat(16)];
const quiet = () => {};
let folder: string;

const read = (name: string) => readFileSync(join(folder, name));
const write = (name: string, bytes: Buffer | string) => writeFileSync(join(folder, name), bytes);

function start() {
  const held = openDataFolder(folder, OWN, [1, 2, 3]);
  held.release();
  return held;
}

/** Damages the file before each iteration of a loop. Flips of low bits mostly leave valid JSON. */
function* damages(name: string, ...older: Buffer[]): Generator<void> {
  const file = read(name);
  const others = readdirSync(folder)
    .filter((other) => other.endsWith('.json'))
    .map(read);
  const flips = Array.from(file.keys(), (at) => withFlip(file, 8 * at + (at % 2)));
  for (const bytes of [...flips, ...older, ...pageDamages(file, 0, [...others, ...older])])
    yield write(name, bytes);
}

beforeEach(() => {
  folder = newFolder();
  start();
});

it.each(IDENTITIES)('%s is written again from the other file', (name) => {
  const { disk, founders } = start();
  const whole: unknown = JSON.parse(read(name).toString());
  for (const _ of damages(name)) {
    expect(start()).toMatchObject({ disk, founders });
    expect(JSON.parse(read(name).toString())).toEqual(whole);
  }
});

it.each(IDENTITIES)('a stale %s takes back neither a notice nor a promotion', (name) => {
  const [held, older] = [start(), read(name)];
  markSuperseded(held, 'by another');
  write(name, older);
  expect(noticeIn(folder)).toBe('by another');
  reassignFolder(held, 'cd'.repeat(16));
  mkdirSync(formerFolderOf(folder, OWN.clusterId));
  write(name, older);
  expect(clusterIdOf(folder)).toBe('cd'.repeat(16));
});

describe('a deleted identity.json', () => {
  const deleteIdentity = () => rmSync(join(folder, 'identity.json'));
  beforeEach(() => {
    mkdirSync(join(folder, 'log'));
    write('log/votes', '');
  });

  it('is read from its copy, and written again by the next start', () => {
    const [{ disk }, whole] = [start(), read('identity.json')];
    deleteIdentity();
    expect(clusterIdOf(folder)).toBe(OWN.clusterId);
    expect(() => openDataFolder(folder, { ...OWN, server: 2 }, [])).toThrow('belongs to');
    expect(start()).toMatchObject({ disk, wasIdentityCorrupt: true });
    expect(read('identity.json')).toEqual(whole);
  });

  it.each(['log', 'log/votes'])('is not restored if %s was removed with it', (name) => {
    deleteIdentity();
    rmSync(join(folder, name), { recursive: true });
    expect(start).toThrow(/^data_folder_foreign: .* but no identity.json/);
  });

  it('takes back no notice', () => {
    markSuperseded(start(), 'by another');
    deleteIdentity();
    expect(noticeIn(folder)).toBe('by another');
  });

  it('is not restored if the notice has not reached the copy', () => {
    const held = start();
    mkdirSync(join(folder, 'identity-copy.json.tmp'));
    expect(() => markSuperseded(held, 'by another')).toThrow('EISDIR');
    deleteIdentity();
    expect(start).toThrow('data_folder_foreign');
  });

  it('takes back no promotion', () => {
    const [held, older] = [start(), read('identity-copy.json')];
    mkdirSync(formerFolderOf(folder, OWN.clusterId));
    reassignFolder(held, 'cd'.repeat(16));
    deleteIdentity();
    expect(clusterIdOf(folder)).toBe('cd'.repeat(16));
    write('identity-copy.json', older);
    expect(start).toThrow('data_folder_foreign');
  });
});

it('a folder is refused if both files of its identity are corrupt', () => {
  for (const name of IDENTITIES) write(name, '');
  expect(start).toThrow(/^data_folder_foreign: .*identity.json can't be read/);
});

it('the files of an earlier release count, and get their checksums', () => {
  const copy = read('identity-copy.json');
  rmSync(join(folder, 'identity-copy.json'));
  start();
  expect(read('identity-copy.json')).toEqual(copy);
  write('peer-logs.json', '{"2":500}');
  expect(new HistoryFile(folder, quiet).stored.get(2)).toMatchObject({ logEnd: 500 });
  write('peer-disks.json', JSON.stringify({ 2: DISK }));
  expect(new KnownDisks(folder, quiet).refusalOf(2, OTHER_DISK)).not.toBeNull();
  write('peer-disks.json', read('peer-disks.json').toString().replace(DISK, OTHER_DISK));
  expect(new KnownDisks(folder, quiet).refusalOf(2, DISK)).toBeNull();
});

it('peer-disks.json refuses no healthy peer, and is written again', () => {
  new KnownDisks(folder, quiet).refusalOf(3, OTHER_DISK);
  const older = read('peer-disks.json');
  new KnownDisks(folder, quiet).refusalOf(2, DISK);
  for (const _ of damages('peer-disks.json', older)) {
    expect(new KnownDisks(folder, quiet).refusalOf(2, DISK)).toBeNull();
    expect(new KnownDisks(folder, quiet).refusalOf(2, OTHER_DISK)).not.toBeNull();
  }
});

it('histories.json holds nothing that was not written, and is written again', async () => {
  const historiesAt = (logEnd: number) =>
    new Map([[2, { epoch: 7, incarnations: [{ epoch: 7, startPosition: 1 }], logEnd }]]);
  const stored = () => new HistoryFile(folder, quiet).stored;
  new HistoryFile(folder, quiet).save(historiesAt(4_000));
  const older = read('histories.json');
  new HistoryFile(folder, quiet).save(historiesAt(4_440));
  for (const _ of damages('histories.json', older)) {
    expect([undefined, historiesAt(4_000).get(2), historiesAt(4_440).get(2)]).toContainEqual(
      stored().get(2),
    );
    await new HistoryFile(folder, quiet).saveInBackground(historiesAt(4_440));
    expect(stored()).toEqual(historiesAt(4_440));
  }
});

it('release.json is written again', () => {
  recordStart(folder);
  for (const _ of damages('release.json', Buffer.from('{"clusterVersionMin":1}'))) {
    recordStart(folder);
    const { clusterVersionMin } = JSON.parse(read('release.json').toString());
    expect(clusterVersionMin).toBeGreaterThanOrEqual(CLUSTER_VERSION_MIN);
  }
});

it('growth.json costs nothing but measurements', async () => {
  const growth = new GrowthTracker(null);
  const older = Buffer.from(JSON.stringify(growth.record));
  growth.observe(1_000, [{ unit: 1, usedBytes: 4_096, accounts: 2, state: 'current' }]);
  write('growth.json', JSON.stringify(growth.record));
  for (const _ of damages('growth.json', older)) {
    const forecaster = new Forecaster(folder, 1 << 30, [], null);
    expect(forecaster.forecast(100).diskRoomBytes).toBe(100);
    await forecaster.close();
  }
});

it('the locks have no page, and the journal that a killed holder leaves does not matter', () => {
  const held = openDataFolder(folder, OWN, []);
  const journal = read('lock-journal');
  held.release();
  requestStop(folder)();
  for (const bytes of pageDamages(journal, 0, IDENTITIES.map(read))) {
    for (const name of ['lock-journal', 'promote-lock-journal']) write(name, bytes);
    assertNoStopRequest(folder);
    start();
    expect([read('lock').length, read('promote-lock').length]).toEqual([0, 0]);
  }
});

it('the access log takes and shows further lines', async () => {
  const first = openLog(folder).log;
  for (let i = 0; i < 50; i += 1) await first.write(record());
  await first.close();
  const file = readFileSync(firstFile(folder));
  for (let offset = 0; offset < file.length; offset += 4_096) {
    const older = file.subarray(offset, file.indexOf('\n', offset) + 1);
    for (const bytes of pageDamages(file, offset, [older, file, read('identity.json')])) {
      writeFileSync(firstFile(folder), bytes);
      const { log } = openLog(folder);
      await log.write(record({ call: 'Later' }));
      expect(Buffer.from((await log.page('calls', '')).lines).toString()).toContain('Later');
      await log.close();
    }
  }
});
