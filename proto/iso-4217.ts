/**
 * The ISO 4217 currencies as alphabetic and numeric code, grouped by their decimal places. Metals
 * and other codes without a minor unit are left out.
 */
const CURRENCIES: readonly (readonly [scale: number, currencies: string])[] = [
  [
    0,
    `BIF108 CLP152 DJF262 GNF324 ISK352 JPY392 KMF174 KRW410 PYG600 RWF646 UGX800 UYI940 VND704 VUV548 XAF950
    XOF952 XPF953`,
  ],
  [
    2,
    `AED784 AFN971 ALL008 AMD051 ANG532 AOA973 ARS032 AUD036 AWG533 AZN944 BAM977 BBD052 BDT050 BGN975 BMD060
    BND096 BOB068 BOV984 BRL986 BSD044 BTN064 BWP072 BYN933 BZD084 CAD124 CDF976 CHE947 CHF756 CHW948 CNY156
    COP170 COU970 CRC188 CUP192 CVE132 CZK203 DKK208 DOP214 DZD012 EGP818 ERN232 ETB230 EUR978 FJD242 FKP238
    GBP826 GEL981 GHS936 GIP292 GMD270 GTQ320 GYD328 HKD344 HNL340 HTG332 HUF348 IDR360 ILS376 INR356 IRR364
    JMD388 KES404 KGS417 KHR116 KPW408 KYD136 KZT398 LAK418 LBP422 LKR144 LRD430 LSL426 MAD504 MDL498 MGA969
    MKD807 MMK104 MNT496 MOP446 MRU929 MUR480 MVR462 MWK454 MXN484 MXV979 MYR458 MZN943 NAD516 NGN566 NIO558
    NOK578 NPR524 NZD554 PAB590 PEN604 PGK598 PHP608 PKR586 PLN985 QAR634 RON946 RSD941 RUB643 SAR682 SBD090
    SCR690 SDG938 SEK752 SGD702 SHP654 SLE925 SOS706 SRD968 SSP728 STN930 SVC222 SYP760 SZL748 THB764 TJS972
    TMT934 TOP776 TRY949 TTD780 TWD901 TZS834 UAH980 USD840 USN997 UYU858 UZS860 VED926 VES928 WST882 XAD396
    XCD951 XCG532 YER886 ZAR710 ZMW967 ZWG924`,
  ],
  [3, 'BHD048 IQD368 JOD400 KWD414 LYD434 OMR512 TND788'],
  [4, 'CLF990 UYW927'],
];

const BY_CODE = new Map(
  CURRENCIES.flatMap(([scale, currencies]) =>
    currencies
      .split(/\s+/)
      .map((text) => [text.slice(0, 3), { scale, number: Number(text.slice(3)) }] as const),
  ),
);

/**
 * Returns a currency's decimal places by its code, in upper or lower case, or undefined if ISO 4217
 * defines none.
 */
export function isoScale(code: string): number | undefined {
  return isoCurrency(code)?.scale;
}

/**
 * Returns a currency's ISO 4217 number by its code, in upper or lower case, or undefined if it is
 * not listed.
 */
export function isoNumber(code: string): number | undefined {
  return isoCurrency(code)?.number;
}

function isoCurrency(code: string) {
  return /^[A-Za-z]{3}$/.test(code) ? BY_CODE.get(code.toUpperCase()) : undefined;
}
