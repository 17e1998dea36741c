import { shortLine } from '../../server/system/text/plain-text.ts';
import { table } from '../terminal/show.ts';
import { timeText } from '../terminal/time.ts';
import type { PromotionFiles, PromotionOutcome } from './promote.ts';
import type { PromotionFindings, PromotionReport } from './report.ts';

export const REASON_CHARS_MAX = 1_000;
const ACCOUNTS_NAMED = 20;
const OVERRIDES = { both: '', alone: ' --accept-loss', ignored: ' --ignore-arbiter' } as const;

/** Formats the outcome of `evenkeel promote` for the operator, with the next steps. */
export function outcomeText(
  outcome: PromotionOutcome,
  configFile: string,
  keepConfig = false,
): string {
  const { report } = outcome;
  const config = `--config ${shellWord(configFile)}`;
  const override = OVERRIDES[report.arbiter?.says ?? 'both'];
  const command = `  evenkeel promote ${config}${keepConfig ? ' --keep-config' : ''}${override} --confirm ${report.confirmation} --reason 'WHY'`;
  const body = [unitsText(report), lossText(report), fenceText(report)];
  const who = `Server ${report.server} (${report.zone}) of cluster ${report.formerClusterId}`;
  if (outcome.state === 'proposed') {
    const first = `${who} can be promoted to a new cluster of its own. Nothing has been changed.`;
    return [first, ...body, `A promotion cannot be undone. To carry it out:\n${command}`].join(
      '\n\n',
    );
  }
  const { clusterId, promotedAt, reason } = outcome.report;
  if (outcome.state === 'unfinished') {
    const first = `${who} is being promoted to cluster ${clusterId}. That is not finished, and no server starts until it is.`;
    return [first, ...body, `To finish it:\n${command}`].join('\n\n');
  }
  const first =
    outcome.state === 'promoted'
      ? `${who} is promoted to cluster ${clusterId}.`
      : `${who} was already promoted to cluster ${clusterId}, at ${promotedAt}. Nothing has been changed.`;
  return [
    `${first}\nReason: ${shortLine(reason, REASON_CHARS_MAX)}`,
    ...body,
    stepsText(outcome.report, outcome.files, config),
  ].join('\n\n');
}

function unitsText({ units }: PromotionFindings): string {
  return table([
    ['unit', 'last entry kept', 'its time', 'entries cut off', 'open crossings'],
    ...units.map(({ unit, index, timestamp, entriesCutOff, openCrossings }) => {
      const time = timestamp === '0' ? '-' : timeText(BigInt(timestamp));
      return [unit, index, time, entriesCutOff, openCrossings].map(String);
    }),
  ]);
}

function lossText(findings: PromotionFindings): string {
  const { isLossless, survives, resendFrom, cutOff, missingLedgers, partialAccounts } = findings;
  const beside = findings.formerServers.filter(({ city }) => city === findings.city);
  const from = `${timeText(BigInt(resendFrom))} (${resendFrom})`;
  const lines = isLossless
    ? [
        'Nothing that was acknowledged is lost: no commit could be made without this server.',
        'Programs must resend the requests that got no answer, with the same ids, as after any outage.',
      ]
    : [
        `Acknowledged transfers and accounts may be lost. The commit rule was 'survive ${survives}', and commits could be made without this server.`,
        `Everything that was answered with a timestamp before ${from} is kept.`,
        'Programs must send everything from that time on again, with the same ids, and also their latest imports.',
        'The latest changes of rights, ledgers and blocks may be lost too.',
        'Erasures of notes may be lost too, which brings their texts back: repeat all erasures from that time on.',
      ];
  const named = partialAccounts.slice(0, ACCOUNTS_NAMED).join(', ');
  const more = partialAccounts.length > ACCOUNTS_NAMED ? ', and more that --json lists' : '';
  return [
    ...lines,
    cutOff.requests > 0 &&
      `${cutOff.requests} accounts, transfers and erasures reached this server, but depend on entries that it is missing, and are cut off.`,
    beside.length > 0 &&
      !isLossless &&
      `${serversText(beside)} in the same city may have more entries. Compare the reports, and promote only one server.`,
    missingLedgers.length > 0 &&
      `Ledgers that have accounts and must be added again: ${missingLedgers.join(', ')}.`,
    partialAccounts.length > 0 && `Spread accounts that must be created again: ${named}${more}.`,
  ]
    .filter(Boolean)
    .join('\n');
}

function fenceText({ formerServers, hasSecret, isLossless, arbiter }: PromotionFindings): string {
  if (formerServers.length === 0) {
    return 'The cluster has no other server, so it needs no promotion: this one can run as it is.';
  }
  const fenced = hasSecret
    ? 'Former servers that come back stop for good once they hear from the new cluster.'
    : "The cluster has no audit secret, so former servers that come back can't be told to stop: wipe them before they start.";
  const split = isLossless
    ? "If they are only cut off, they can't commit without this server."
    : "Make sure that they are down, and stay down. If they are only cut off and have a quorum, they can't be fenced: they go on booking for clients that reach only them, and there are two banks (split brain).";
  return `No answer came from ${serversText(formerServers).toLowerCase()}. ${fenced}\n${split}${arbiterText(arbiter)}`;
}

function arbiterText(arbiter: PromotionFindings['arbiter']): string {
  if (arbiter === undefined) return '';
  const said = {
    both: 'says that this server has every commit. The former servers stop when they read the promotion there',
    alone:
      'does not confirm that this server has every commit. The former servers stop only when they read the promotion there',
    ignored:
      'was not asked, and does not learn of the promotion: it may still let the former servers go on alone',
  };
  return `\nThe arbiter ${arbiter.url} ${said[arbiter.says]}. The new cluster has no arbiter.`;
}

function stepsText(report: PromotionReport, files: PromotionFiles, config: string): string {
  const steps = [
    files.successor !== null &&
      `Install the files of ${files.successor}: replace the current configuration with the new one, and put the new secret, if there is one, beside the former secret. Then delete that folder.`,
    `Start the server: 'systemctl start evenkeel', or 'evenkeel server ${config}'.`,
    !report.isLossless &&
      `Have programs send again from ${timeText(BigInt(report.resendFrom))}. Check 'evenkeel access list' and 'evenkeel ledger list', and run 'evenkeel day check' if you lend.`,
    "Add servers, because the bank now depends on one disk, and start a backup in a new location. Set the commit rule ('evenkeel survive') and the zones of units ('evenkeel unit place') again.",
    files.secret !== null &&
      `Keep a copy of the new audit secret, ${files.secret}, and give auditors the new 'evenkeel audit policy'${files.formerCheckpoint === null ? '' : ` and ${files.formerCheckpoint}`}.`,
    !report.isLossless && "Keep the former servers' disks for 'evenkeel salvage'.",
  ].filter(Boolean);
  return [
    'Next steps (docs/operate/city-loss.md):',
    ...steps.map((step, i) => `${i + 1}. ${step}`),
    '',
    `The ${report.hasSecret ? 'signed ' : ''}report is ${files.report}, with cut-off.jsonl beside it.`,
    "cut-off.jsonl, the former log beside it and the former servers' disks keep the texts of notes, even of notes that are erased later: delete them when you no longer need them.",
  ].join('\n');
}

function serversText(servers: PromotionFindings['formerServers']): string {
  const names = servers.map(({ id, zone }) => `${id} (${zone})`).join(', ');
  return `${servers.length === 1 ? 'Server' : 'Servers'} ${names}`;
}

export function shellWord(text: string): string {
  return /^[\w./@+-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
