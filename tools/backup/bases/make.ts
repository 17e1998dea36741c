import { RECORD_KIND } from '../../../ledger/audit-layout.ts';
import { KEEP_RULES_MAX, type KeepRule, REMOTE_NOTES } from '../../../ledger/horizon.ts';
import { AccountWord } from '../../../ledger/layout.ts';
import { readU64 } from '../../../ledger/words.ts';
import { DAY_MS, NS_PER_MS } from '../../../proto/time.ts';
import { SnapshotReader } from '../../../server/books/snapshot/reader.ts';
import {
  type BooksChunk,
  SNAPSHOT_ROW_WORDS,
  SnapshotTable,
} from '../../../server/core/books/snapshot.ts';
import { asciiText, encodeState } from '../../../server/core/catch-up/state-text.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import {
  type ClusterHorizon,
  covers,
  horizonRefusal,
} from '../../../server/core/registry/horizon.ts';
import type { Backup } from '../backup.ts';
import {
  BASE_FORMAT,
  type BaseAbout,
  BaseBackup,
  type BasePlan,
  baseFileHash,
  horizonTimeOf,
} from '../base.ts';
import { BackupChain } from '../chain.ts';
import { BackupCut, fingerprintOf, fromBase64 } from '../cut.ts';
import { type CutPoint, isUpTo, type NamedCut } from '../folder-names.ts';
import type { Recipients } from '../keys.ts';
import { lastCut } from '../last-cut.ts';
import { buildUnits, inWorkFolder } from '../replay/threads.ts';
import type { BuiltUnit } from '../replay/unit.ts';
import { firstBodyOf } from '../unit-records.ts';
import { type BaseListeners, BaseWriter } from './write.ts';

/**
 * A rule that exempts transfers, by ranges of account and code, from being archived and deleted
 * from the servers. Its start time (`since`) is set when a full (base) backup first includes the
 * rule.
 */
export type NewKeepRule = Omit<KeepRule, 'since'>;

export interface MakeBaseOptions extends BaseListeners {
  /** Selects the increment at which the base backup is made: the last one up to this point. */
  readonly before: CutPoint;
  /** Selects the earlier base backup to build from. With null it is chosen automatically. */
  readonly from: CutPoint;
  /**
   * Rules for transfers that archiving must keep, in addition to those of the previous base backup.
   */
  readonly rules: readonly NewKeepRule[];
  /**
   * Whether the servers keep the ids of archived transfers, to detect duplicates. Otherwise they
   * drop those ids, and refuse every new id from that time range.
   */
  readonly keepsIds: boolean;
  readonly recipients?: Recipients | undefined;
}

/** Uncompressed size at which a base backup's file is ended. */
const FILE_BYTES = 8 << 20;

/**
 * Adds a base backup to a backup by replaying its increments, without contacting the cluster.
 * Throws `no_cut`, `ids_not_timed`, `too_many_rules`, and the errors of reading and restoring a
 * backup.
 */
export async function makeBase(backup: Backup, options: MakeBaseOptions): Promise<BaseBackup> {
  const { recipients, onProgress } = options;
  const { readers } = await lastCut(backup.store, recipients?.keys ?? []);
  const { chain, cut, prior, rules } = await chooseStart(backup, options);
  await backup.assertRecipients(readers);
  const plan = await planOf(chain, prior, rules, options.keepsIds);
  const writer = new BaseWriter(backup.store, chain.last, recipients);
  await writer.begin();
  const erasures = await chain.erasures(options.onWarning);
  return inWorkFolder(async (folder) => {
    const built = await buildUnits(chain, { folder, erasures, onProgress }, () => ({ plan }));
    if (!options.keepsIds) assertTimedIds(built);
    const counts = new Map<number, number>();
    const units: BaseAbout['units'] = [];
    for (const { unit, file } of built) {
      const reader = new SnapshotReader(file, null, null);
      const files: string[] = [];
      try {
        for (const chunks of inFiles(reader.chunks())) {
          for (const { table, rows } of chunks)
            counts.set(table, (counts.get(table) ?? 0) + rows.length / SNAPSHOT_ROW_WORDS[table]!);
          await writer.putChunks(unit, files.push(baseFileHash(chunks)), chunks);
          onProgress(chain.records, chain.records);
        }
      } finally {
        reader.close();
      }
      const state = asciiText(encodeState({ state: reader.offer.state, parts: false }));
      units.push({ state, files });
    }
    const ends = chain.last.about.units.map(({ root }, i) => {
      return { row: `${built[i]!.row}`, root: fromBase64(root).toString('hex') };
    });
    const count = (table: number): number => counts.get(table) ?? 0;
    const { accounts, keptTransfers, keptIds } = SnapshotTable;
    const about: BaseAbout = {
      format: BASE_FORMAT,
      cut: fingerprintOf(chain.last.texts.manifest),
      from: chain.base && { epoch: chain.base.epoch, hash: chain.base.horizon.baseHash },
      horizon: { ...plan, units: ends },
      kept: { accounts: count(accounts), rows: count(keptTransfers), ids: count(keptIds) },
      units,
    };
    const text = Buffer.from(`${JSON.stringify(about, null, 2)}\n`);
    const files = backup.filesOf(cut);
    await writer.finish(files, text, readers);
    return new BaseBackup(files, new BackupCut(writer.folder, chain.last.texts), text, about);
  });
}

/**
 * Chooses the increments to replay for a new full (base) backup. Normally they start at the
 * previous base. But that base may omit transfers or ids that the cluster still has, and that the
 * new base must keep. The replay then starts earlier, where a restore would.
 */
async function chooseStart(
  backup: Backup,
  { before, from, rules: requested, keepsIds }: MakeBaseOptions,
): Promise<{
  chain: BackupChain;
  cut: NamedCut;
  prior?: ClusterHorizon | undefined;
  rules: NewKeepRule[];
}> {
  const { folders } = backup;
  const newest = await folders.newest();
  const given = [...requested, REMOTE_NOTES];
  const adopted = (await BackupCut.read(backup.filesOf(newest), newest)).about.registry.horizon;
  const after = adopted?.epoch ?? 0;
  const cut = await folders.findAncestor(
    newest,
    (one) => !one.isBase && one.epoch > after && isUpTo(one, before),
  );
  const previous =
    cut && (await folders.findAncestor(cut, ({ isBase, epoch }) => isBase && epoch < cut.epoch));
  const start =
    cut && (from === null ? (previous?.epoch ?? 0) : await backup.startEpoch(from, cut));
  if (cut === undefined || start === undefined || start >= cut.epoch) {
    const text = `no_cut: ${backup.store.name} has no such cut after epoch ${start ?? after}; 'evenkeel backup --list' shows all`;
    throw new EvenkeelError('no_cut', text);
  }
  let chain = await BackupChain.of(backup, cut, { epoch: start }, adopted);
  const last = chain.base?.horizon;
  const rules = [...(last?.rules ?? []), ...given];
  const fits =
    last === undefined ||
    (given.every((rule) => covers(last.rules, rule)) &&
      (!keepsIds || last.idsToMs === (adopted?.idsToMs ?? last.idsFromMs)) &&
      horizonRefusal(last, adopted ?? null, last.units.length) === null);
  if (!fits && from === null) {
    const epoch = Math.min(start, await backup.startEpoch('horizon', cut, after));
    chain = await BackupChain.of(backup, cut, { epoch }, adopted);
  }
  return { chain, cut, prior: chain.base?.horizon ?? adopted, rules };
}

async function planOf(
  chain: BackupChain,
  prior: ClusterHorizon | undefined,
  wanted: readonly NewKeepRule[],
  keepsIds: boolean,
): Promise<BasePlan> {
  const { epoch, time } = chain.last.about;
  const ms = Date.parse(time);
  const rules = [...(prior?.rules ?? [])];
  for (const rule of wanted) {
    if (!covers(rules, rule)) rules.push({ ...rule, since: prior?.time ?? '0' });
  }
  if (rules.length > KEEP_RULES_MAX) {
    const text = `too_many_rules: a base keeps at most ${KEEP_RULES_MAX} ranges of codes, and this one would have ${rules.length}; merge some ranges in --keep-codes`;
    throw new EvenkeelError('too_many_rules', text);
  }
  const idsFromMs = prior?.idsFromMs ?? Math.max(0, (await firstAccountMs(chain, ms)) - DAY_MS);
  const idsToMs = Math.max(prior?.idsToMs ?? idsFromMs, keepsIds ? 0 : ms - DAY_MS);
  return { epoch, time: horizonTimeOf(chain.last), idsFromMs, idsToMs, rules };
}

/**
 * Returns the creation time (ms) of the first account in the chain's records, or `latest` if there
 * is none.
 */
async function firstAccountMs(chain: BackupChain, latest: number): Promise<number> {
  const firstIn = async (unit: number): Promise<number> => {
    for await (const { records } of chain.blocksOf(unit)) {
      const account = firstBodyOf(records, RECORD_KIND.account);
      if (account !== undefined) return Number(readU64(account, AccountWord.timestamp) / NS_PER_MS);
    }
    return latest;
  };
  let first = latest;
  for (const unit of chain.units) first = Math.min(first, await firstIn(unit));
  return first;
}

/**
 * Throws `ids_not_timed` if most transfer ids don't begin with a timestamp. Archiving drops old ids
 * by refusing their whole time range, which would then save little, and would refuse new random ids
 * that fall into it.
 */
function assertTimedIds(built: readonly BuiltUnit[]): void {
  const ids = built.reduce((sum, unit) => sum + unit.ids, 0);
  const others = built.reduce((sum, unit) => sum + unit.untimedIds, 0);
  if (2 * others <= ids) return;
  const text = `ids_not_timed: ${others} of ${ids} transfer ids don't begin with their time, so retiring ids would save little space, and would cause some new ids to be refused at random; give --keep-ids`;
  throw new EvenkeelError('ids_not_timed', text);
}

function* inFiles(chunks: Iterable<BooksChunk>): Generator<BooksChunk[]> {
  const file: BooksChunk[] = [];
  let bytes = 0;
  for (const chunk of chunks) {
    if (chunk.rows.length > 0) file.push(chunk);
    bytes += chunk.rows.byteLength;
    if (bytes < FILE_BYTES) continue;
    yield file.splice(0);
    bytes = 0;
  }
  if (file.length > 0) yield file;
}
