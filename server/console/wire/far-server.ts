// Describes whether the far server, in another city, could take over after the loss of the leading
// city (disaster promotion). The console and 'evenkeel status' share this wording.

/**
 * What one server reports about disaster promotion, in which a server in another city founds a new
 * cluster. Older releases don't report it.
 */
export interface PromotionMetrics {
  readonly farServerIds: readonly number[];
  readonly state: string;
  /**
   * Roughly how many ms of acknowledged writes would be lost if this server were promoted now.
   * Negative if unknown.
   */
  readonly lossMs: number;
  readonly formers: readonly { readonly clusterId: string }[];
}

export interface FarServer {
  readonly isPromotable: boolean;
  /**
   * Whether the far server can take over: `promotable`, `none` (there is no such server), `silent`,
   * `unknown`, or the reason that it reports, such as `catching_up`.
   */
  readonly state: string;
  readonly serverId: number | null;
  /**
   * Roughly how many ms of acknowledged writes would be lost if this server took over now, after a
   * disaster. Null if that is unknown, or if it can't take over.
   */
  readonly lossMs: number | null;
  readonly text: string;
}

interface View {
  readonly serverId: number;
  readonly promotion?: PromotionMetrics | undefined;
}

const REASONS: Readonly<Record<string, string>> = {
  catching_up: 'it is catching up',
  log_damaged: 'its log is corrupt, and is being repaired',
  not_all_units: 'it does not hold all units yet',
};

/**
 * If the city with the Raft leaders is lost, a server elsewhere can be promoted to found a new
 * cluster. Describes the best candidate: one that can be promoted, and would lose the fewest
 * writes. `views` are the reports of the servers that answer.
 */
export function farServerOf(views: readonly View[]): FarServer {
  const none = { isPromotable: false, serverId: null, lossMs: null };
  if (views.every(({ promotion }) => promotion === undefined)) {
    const text = 'not known, because the servers run an older release or are starting';
    return { ...none, state: 'unknown', text };
  }
  const ids = new Set(views.flatMap(({ promotion }) => promotion?.farServerIds ?? []));
  const rank = ({ isPromotable, lossMs }: FarServer) => (isPromotable ? (lossMs ?? 1e15) : 2e15);
  const [best] = [...ids].map((id) => describe(id, views)).sort((a, b) => rank(a) - rank(b));
  const text = 'none can be promoted, because no server outside the leading city holds all units';
  return best ?? { ...none, state: 'none', text };
}

function describe(serverId: number, views: readonly View[]): FarServer {
  const view = views.find((one) => one.serverId === serverId);
  const unfit = (state: string, text: string): FarServer => ({
    isPromotable: false,
    state,
    serverId,
    lossMs: null,
    text: `server ${serverId} ${text}`,
  });
  if (view === undefined) return unfit('silent', 'does not answer, so it is not known to be ready');
  if (view.promotion === undefined) {
    return unfit('unknown', 'cannot be promoted: it runs an older release, or is starting');
  }
  const { state, lossMs } = view.promotion;
  if (state !== 'promotable') return unfit(state, `cannot be promoted: ${REASONS[state] ?? state}`);
  let loss = `about the last ${lossMs} ms would be lost`;
  if (lossMs === 0) loss = 'nothing acknowledged would be lost';
  if (lossMs < 0) loss = 'how much would be lost is not known';
  const text = `server ${serverId} can be promoted; ${loss}`;
  return { isPromotable: true, state, serverId, lossMs: lossMs < 0 ? null : lossMs, text };
}
