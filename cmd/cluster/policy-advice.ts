/**
 * What the operator must do after a command has changed the keys that sign the books. The backup job
 * can't take the new keys from the cluster, because it would then trust whatever an intruder sends.
 */
export const NEW_POLICY_ADVICE =
  "the signing keys have changed: give what 'evenkeel audit policy' prints to the backup job, which fails without it, and to auditors and witnesses";
