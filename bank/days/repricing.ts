import { BorrowerCode } from '../basics/chart.ts';
import { BankError, BusyError } from '../basics/error.ts';
import { inParallel } from '../basics/in-parallel.ts';
import { repriceStep } from '../instalments/servicing.ts';
import type { Institution } from '../institution/institution.ts';
import { Loan } from '../loans/loan.ts';
import { repriceLine } from '../loans/reprice.ts';
import { accountPages } from './accounts-at.ts';
import { Outcomes } from './charging.ts';
import type { WorkPace } from './pace.ts';

export interface Repriced {
  /** This call has booked the difference for so many loans. */
  readonly loans: number;
  /** So many loans have refused it, as for a block. A later call books them. */
  readonly refusals: { readonly count: number; readonly first: string };
}

interface Options {
  /** Hears how many loans are done. */
  readonly tell?: (loans: number) => void;
  readonly pace?: WorkPace | undefined;
  readonly outcomes?: Outcomes;
}

const LOANS_AT_ONCE = 64;

/** Books the difference that backdated rates make, for each loan that lacks it. Any number of callers may do so at once. */
export async function repriceLoans(
  institution: Institution,
  { tell = () => {}, pace, outcomes = new Outcomes() }: Options = {},
): Promise<Repriced> {
  const present = await institution.present();
  const products = new Set(present.backdated.map(({ product }) => product));
  const { client, ledger, units } = institution;
  const counts = { seen: 0, loans: 0 };
  for (const unit of products.size === 0 ? [] : units) {
    for await (const page of accountPages(client, {
      unit,
      ledger: ledger.number,
      code: BorrowerCode.principal,
    })) {
      const all = page.flatMap((account) => Loan.of(institution, account) ?? []);
      const loans = all.filter(({ contract }) => products.has(contract.product));
      await pace?.charges.wait(loans.length);
      await inParallel(loans, LOANS_AT_ONCE, async (loan) => {
        try {
          const isNew = await (loan.contract.instalments ? repriceStep : repriceLine)(
            loan,
            present,
          );
          counts.loans += Number(isNew);
        } catch (error) {
          if (!(error instanceof BankError) || error instanceof BusyError) throw error;
          outcomes.refuse(loan, error);
        }
      });
      counts.seen += loans.length;
      tell(counts.seen);
    }
  }
  return { loans: counts.loans, refusals: outcomes.refusals };
}
