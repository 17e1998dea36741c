/**
 * The user's infrastructure prices for a cost estimate, in any one currency. They are never stored
 * in a ledger.
 */
export interface Prices {
  readonly coreHour: number;
  readonly gbMonth: number;
  /** Retention period of accounts and transfers, in years. */
  readonly years: number;
}

/**
 * Counts of what the ledger stores for one loan, as input for estimating its infrastructure cost.
 */
export interface Footprint {
  /**
   * Business days closed since the loan began. End-of-day processing reads the loan once for each.
   */
  readonly closedDays: number;
  readonly accounts: number;
  readonly transfers: number;
  /**
   * The timestamp up to which transfers have been archived and deleted, if the count reached it.
   * Older transfers that touch only the current account are not counted.
   */
  readonly horizon?: bigint;
  /**
   * Number of bank-wide transfers since the loan began: each product's daily interest accrual, and
   * the records of settings and closed days. All of the bank's loans share their cost.
   */
  readonly commonTransfers: number;
  readonly institutionLoans: number;
  readonly clusterLoans: number;
}

/** Resource usage and capacity measured on the running cluster, summed over all servers. */
export interface Measured {
  readonly cpuSecondsPerRow: number;
  readonly cpuSecondsPerReading: number;
  /**
   * Disk bytes per account or transfer, in the databases and audit logs of all replicas together.
   */
  readonly bytesPerRow: number;
  readonly cores: number;
  readonly diskBytes: number;
}

/**
 * The CPU time and disk space attributed to a loan, and their costs in the currency of the prices.
 */
export interface Bill {
  readonly cpuSeconds: number;
  readonly cpuCost: number;
  readonly bytes: number;
  readonly diskCost: number;
  readonly cost: number;
}

export interface CostEstimate {
  /** Cost by what the loan used. Its disk space is priced for the whole retention period. */
  readonly used: Bill;
  /**
   * Cost as the loan's equal share of all cores and disks, for each of its business days including
   * the open one.
   */
  readonly share: Bill;
}

const HOUR_SECONDS = 3_600;
const DAY_SECONDS = 86_400;
const GB_BYTES = 1e9;
const YEAR_MONTHS = 12;
const YEAR_DAYS = 365;

export function estimate(loan: Footprint, measured: Measured, prices: Prices): CostEstimate {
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
