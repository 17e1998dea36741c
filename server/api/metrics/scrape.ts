import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { status } from '@grpc/grpc-js';
import { Registry } from '@prometheus-io/client';
import {
  type ConnectionInfo,
  type ConnectionRules,
  connectionInfoOf,
} from '../../system/net/connection-info.ts';
import type { Answer } from '../../system/net/http-port.ts';
import type { AccessParts } from '../access/access.ts';
import { CallRecord } from '../access/call-record.ts';
import { Caller } from '../access/caller.ts';
import { SCRAPE_RULE } from '../access/rules.ts';
import { type Figures, metricsText } from './metrics.ts';

/** What is needed to authenticate a Prometheus scraper in the same way as an API client. */
export interface ScrapeGate extends ConnectionRules {
  readonly access: AccessParts;
}

/** Cached connection info per socket, because a socket's peer certificate can be read only once. */
const lines = new WeakMap<Socket, ConnectionInfo>();

/** Answers a request for `/metrics`. If `auth` is null, anybody may read them. */
export async function scrape(
  request: IncomingMessage,
  gate: ScrapeGate | null,
  figures: () => Figures,
): Promise<Answer> {
  const refusal = gate === null ? null : await refusalOf(request, gate);
  if (refusal !== null) return refusal;
  const headers = { 'content-type': Registry.PROMETHEUS_CONTENT_TYPE };
  return { status: 200, body: await metricsText(figures()), headers };
}

async function refusalOf(
  { socket, headers: { authorization } }: IncomingMessage,
  gate: ScrapeGate,
): Promise<Answer | null> {
  const line = lines.get(socket) ?? connectionInfoOf(socket, gate);
  lines.set(socket, line);
  const caller = new Caller(gate.access, line, SCRAPE_RULE);
  if (authorization !== undefined) await caller.showToken(authorization);
  const refusal = caller.judge();
  if (refusal === null) return null;
  // Only a new connection can present another certificate.
  const answer = { body: `${refusal.message}\n`, headers: { connection: 'close' } };
  if (refusal.code === 'overloaded' || refusal.code === 'certificate_lapsed') {
    return { ...answer, status: 503 };
  }
  new CallRecord(gate.access, caller).end(status.UNAUTHENTICATED, refusal.message);
  return { ...answer, status: 401, headers: { ...answer.headers, 'www-authenticate': 'Bearer' } };
}
