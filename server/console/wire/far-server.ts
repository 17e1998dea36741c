// The console and 'evenkeel status' say the same of the far server, in these words.

/** What one server says of promotions. Older releases say nothing. */
export interface PromotionFigures {
  readonly farServerIds: readonly number[];
  readonly state: string;
  /** This is negative if it is not known. */
  readonly lossMs: number;
  readonly formers: readonly { readonly clusterId: string }[];
}

export interface FarServer {
  readonly isPromotable: boolean;
  /** `promotable`, `none`, `silent`, `unknown`, or the server's own reason. */
  readonly state: string;
  readonly serverId: number | null;
  /** About so many ms of acknowledged writes would be lost by a promotion now. */
  readonly lossMs: number | null;
  readonly text: string;
}

interface View {
  readonly serverId: number;
  readonly promotion?: PromotionFigures | undefined;
}

const REASONS: Readonly<Record<string, string>> = {
  catching_up: 'it is catching up',
  log_damaged: 'its log is corrupt, and is being repaired',
  not_all_units: 'it does not hold all units yet',
};

/** Takes the views of the servers that answer, and describes the far server that is best prepared. */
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
