import { CLUSTER_VERSION_MIN, RELEASE, type Release } from '../../server/core/release.ts';

/**
 * This code can run as the release before it, and then announces and takes no more than that could.
 */
export const OLDER_RELEASE: Release = { ...RELEASE, ruleVersion: CLUSTER_VERSION_MIN };
