import { join } from 'node:path';
import type { ServicePort } from '../../server/system/config/testing/service-links.ts';
import { DEPLOY, output } from './tools.ts';

export const MANIFESTS = join(DEPLOY, 'kubernetes');

export interface Probe {
  readonly httpGet: { readonly port: string; readonly path: string };
}

/** These types have only those fields of Kubernetes's that the checks read. */
export interface PodSpec {
  readonly securityContext: { fsGroup: number };
  readonly volumes: { name: string; secret?: { secretName: string; defaultMode: number } }[];
  readonly containers: {
    readonly env: { name: string; value?: string }[];
    readonly ports: { name: string; containerPort: number }[];
    readonly volumeMounts: { name: string; mountPath: string }[];
    readonly startupProbe: Probe;
    readonly livenessProbe: Probe;
    readonly readinessProbe: Probe;
  }[];
}

interface Specs {
  readonly StatefulSet: { readonly template: { readonly spec: PodSpec } };
  readonly Service: {
    readonly publishNotReadyAddresses?: boolean;
    readonly ports: (Omit<ServicePort, 'protocol'> & { targetPort: string })[];
  };
}

/** Gives the objects of one kind by name, as kubectl makes them of deploy/kubernetes. */
export async function rendered<Kind extends keyof Specs>(
  kind: Kind,
): Promise<Map<string, Specs[Kind]>> {
  const yaml = await output(['kubectl', 'kustomize', MANIFESTS]);
  // An empty patch converts YAML to JSON without contacting a cluster.
  const convert = 'kubectl patch --local --type=merge --patch={} --filename=- --output=json';
  const objects = (await output(convert.split(' '), yaml))
    .split(/^(?=\{)/m)
    .map((text) => JSON.parse(text));
  return new Map(
    objects.filter((one) => one.kind === kind).map(({ metadata, spec }) => [metadata.name, spec]),
  );
}
