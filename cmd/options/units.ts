export const DEFAULT_UNITS = '4';

/** Tells those who found a cluster when one unit is the better choice. */
export const ONE_UNIT_ADVICE =
  'Choose 1 if the cluster will never need more than one server a zone: it is faster, but one server does all the leading.';
