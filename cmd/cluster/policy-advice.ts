/**
 * What the operator must do after a command has changed the keys that sign the books. The backup job
 * can't take the new keys from the cluster, because it would then trust whatever an intruder sends.
 */
export const NEW_POLICY_ADVICE =
  "the signing keys have changed: run 'evenkeel audit policy', and give the new policy to the backup job, auditors and witnesses. The backup job fails until it has the new policy";
