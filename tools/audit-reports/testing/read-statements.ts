/**
 * What a program imports from our camt.053 files, in minor units. Credits to the account are
 * positive.
 */
export interface ReadStatement {
  readonly account: string;
  readonly opening: bigint;
  readonly closing: bigint;
  /** The sum of the entries. */
  readonly change: bigint;
  readonly entries: number;
  /** The number of entries and their net sum, as the statement's own summary reports them. */
  readonly summary: { readonly entries: number; readonly change: bigint };
}

const AMOUNT = '<Amt(?: Ccy="[A-Z]{3}")?>([\\d.]+)</Amt><CdtDbtInd>(CRDT|DBIT)</CdtDbtInd>';

export function readStatements(xml: string): ReadStatement[] {
  return xml
    .split('<Stmt>')
    .slice(1)
    .map((text) => {
      const entries = text.split('<Ntry>').slice(1);
      return {
        account: /<Acct><Id><Othr><Id>(\w+)</.exec(text)![1]!,
        opening: amountIn(text, '<Cd>OPBD</Cd></CdOrPrtry></Tp>'),
        closing: amountIn(text, '<Cd>CLBD</Cd></CdOrPrtry></Tp>'),
        change: entries.reduce((sum, entry) => sum + amountIn(entry, '^'), 0n),
        entries: entries.length,
        summary: {
          entries: Number(/<TtlNtries><NbOfNtries>(\d+)</.exec(text)![1]),
          change: amountIn(text, '<TtlNetNtry>'),
        },
      };
    });
}

/** Returns the first amount after the match of the pattern `after`. */
function amountIn(text: string, after: string): bigint {
  const [, decimal = '', side] = new RegExp(after + AMOUNT).exec(text)!;
  const minor = BigInt(decimal.replace('.', ''));
  return side === 'CRDT' ? minor : -minor;
}
