import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { status } from '@grpc/grpc-js';
import { Registry } from '@prometheus-io/client';
import {
  type ConnectionInfo,
  type ConnectionRules,
  connectionInfoOf,
} from '../../system/net/connection-info.ts';
import type { HttpReply } from '../../system/net/http-port.ts';
import type { AccessDeps } from '../access/access.ts';
import { CallLogger } from '../access/call-logger.ts';
import { Caller } from '../access/caller.ts';
import { SCRAPE_RULE } from '../access/rules.ts';
import { type MetricSources, metricsText } from './metrics.ts';

/** What is needed to authenticate a Prometheus scraper in the same way as an API client. */
export interface ScrapeAuth extends ConnectionRules {
  readonly access: AccessDeps;
}

/** Cached connection info per socket, because a socket's peer certificate can be read only once. */
const conns = new WeakMap<Socket, ConnectionInfo>();

/** Answers a request for `/metrics`. If `auth` is null, anybody may read them. */
export async function scrape(
  request: IncomingMessage,
  auth: ScrapeAuth | null,
  sources: () => MetricSources,
): Promise<HttpReply> {
  const refusal = auth === null ? null : await refusalOf(request, auth);
  if (refusal !== null) return refusal;
  const headers = { 'content-type': Registry.PROMETHEUS_CONTENT_TYPE };
  return { status: 200, body: await metricsText(sources()), headers };
}

async function refusalOf(
  { socket, headers: { authorization } }: IncomingMessage,
  auth: ScrapeAuth,
): Promise<HttpReply | null> {
  const conn = conns.get(socket) ?? connectionInfoOf(socket, auth);
  conns.set(socket, conn);
  const caller = new Caller(auth.access, conn, SCRAPE_RULE);
  if (authorization !== undefined) await caller.authenticate(authorization);
  const refusal = caller.authorize();
  if (refusal === null) return null;
  // Only a new connection can present another certificate.
  const answer = { body: `${refusal.message}\n`, headers: { connection: 'close' } };
  if (refusal.code === 'overloaded' || refusal.code === 'certificate_lapsed') {
    return { ...answer, status: 503 };
  }
  new CallLogger(auth.access, caller).end(status.UNAUTHENTICATED, refusal.message);
  return { ...answer, status: 401, headers: { ...answer.headers, 'www-authenticate': 'Bearer' } };
}
