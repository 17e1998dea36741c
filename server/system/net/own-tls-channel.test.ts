import { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { OwnTlsChannel } from './own-tls-channel.ts';

it.each([true, false])('a connection is secure only if it has got TLS: %s', async (secure) => {
  const tcp = new Socket();
  const socket = secure ? new TLSSocket(tcp) : tcp;
  onTestFinished(() => void socket.destroy());
  const channel = new OwnTlsChannel(() => Promise.resolve(socket));
  const connected = await channel._createSecureConnector().connect(tcp);
  expect(connected.socket).toBe(socket);
  expect(connected.secure).toBe(secure);
});
