/** Prices are in any one currency. They are the user's own, and never stand in a ledger. */
export interface Prices {
  readonly coreHour: number;
  readonly gbMonth: number;
  /** Accounts and transfers are kept for this long. */
  readonly years: number;
}

/** The books say this of a loan. */
export interface Footprint {
  /** The loan has been there for this many closed days, and was read once for each. */
  readonly closedDays: number;
  readonly accounts: number;
  readonly transfers: number;
  /** Up to this timestamp, transfers that only the current account has are archived and not counted. */
  readonly horizon?: bigint;
  /** The institution has booked this many totals and entries of its diary since the loan began. */
  readonly commonTransfers: number;
  readonly institutionLoans: number;
  readonly clusterLoans: number;
}

/** The running cluster gives these figures, all servers together. */
export interface Measured {
  readonly cpuSecondsPerRow: number;
  readonly cpuSecondsPerReading: number;
  /** An account or a transfer takes this much in all copies of books and audit log. */
  readonly bytesPerRow: number;
  readonly cores: number;
  readonly diskBytes: number;
}

/** A loan has used this much, or has this share. The costs are in the currency of the prices. */
export interface Bill {
  readonly cpuSeconds: number;
  readonly cpuCost: number;
  readonly bytes: number;
  readonly diskCost: number;
  readonly cost: number;
}

export interface Estimate {
  /** The loan's bytes are paid for all the years of keeping. */
  readonly used: Bill;
  /** The share of all cores and disks is paid for the loan's days, the open one included. */
  readonly share: Bill;
}

const HOUR_SECONDS = 3_600;
const DAY_SECONDS = 86_400;
const GB_BYTES = 1e9;
const YEAR_MONTHS = 12;
const YEAR_DAYS = 365;

export function estimate(loan: Footprint, measured: Measured, prices: Prices): Estimate {
  const bill = (cpuSeconds: number, bytes: number, years: number): Bill => {
    const cpuCost = (cpuSeconds / HOUR_SECONDS) * prices.coreHour;
    const diskCost = (bytes / GB_BYTES) * years * YEAR_MONTHS * prices.gbMonth;
    return { cpuSeconds, cpuCost, bytes, diskCost, cost: cpuCost + diskCost };
  };
  const rows = loan.accounts + loan.transfers + loan.commonTransfers / loan.institutionLoans;
  const days = loan.closedDays + 1;
  return {
    used: bill(
      rows * measured.cpuSecondsPerRow + loan.closedDays * measured.cpuSecondsPerReading,
      rows * measured.bytesPerRow,
      prices.years,
    ),
    share: bill(
      (measured.cores * days * DAY_SECONDS) / loan.clusterLoans,
      measured.diskBytes / loan.clusterLoans,
      days / YEAR_DAYS,
    ),
  };
}
