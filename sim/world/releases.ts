import { CLUSTER_VERSION_MIN, RELEASE, type Release } from '../../server/core/release.ts';

/**
 * Makes this code act as the previous release in upgrade tests: it announces and accepts only the
 * oldest supported cluster version.
 */
export const OLDER_RELEASE: Release = { ...RELEASE, ruleVersion: CLUSTER_VERSION_MIN };
