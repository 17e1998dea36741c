import type { StreamEnd } from './grpc-wire.ts';

// A transport moves the bytes of one peer stream, and knows nothing of handshakes and frames. Two
// servers with TLS negotiate the bare transport (bare-transport.ts). Without TLS they use gRPC
// (grpc-transport.ts).

export interface TransportEvents {
  /** Called with received bytes: length-prefixed messages, split at arbitrary points. */
  readonly onData: (chunk: Buffer) => void;
  /**
   * Called when the stream has ended. It may be called more than once, and also after this side has
   * closed it.
   */
  readonly onEnd: (end: StreamEnd) => void;
}

/** The sending end of a peer stream's connection. */
export interface SenderTransport {
  /** Sends bytes. `onWritten` is called once the kernel has accepted them. */
  write(bytes: Uint8Array, onWritten: () => void): void;
  close(): void;
}

/** The receiving end of a peer stream's connection. */
export interface ReceiverTransport {
  listen(events: TransportEvents): void;
  /**
   * Accepts the handshake by sending the welcome, which must already have its length prefix. Only
   * then may the sender send much data.
   */
  welcome(reply: Uint8Array): void;
  end(end: StreamEnd): void;
}
