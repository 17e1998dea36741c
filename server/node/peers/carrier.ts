import type { LaneEnd } from './grpc-wire.ts';

// A carrier moves the bytes of one lane, and knows nothing of hellos and frames. Two servers with TLS
// agree on the bare one (bare-carrier.ts). Plaintext takes gRPC (grpc-carrier.ts).

export interface CarrierEvents {
  /** The bytes are messages with their prefixes, cut anywhere. */
  readonly onData: (chunk: Buffer) => void;
  /** This may be called more than once, and also after the own end. */
  readonly onEnd: (end: LaneEnd) => void;
}

export interface CallingCarrier {
  /** `onWritten` is called when the kernel has taken the bytes. */
  write(bytes: Uint8Array, onWritten: () => void): void;
  close(): void;
}

export interface AnsweringCarrier {
  listen(events: CarrierEvents): void;
  /** Sends the answer to the hello, which has its prefix. Only now may the caller send much. */
  welcome(reply: Uint8Array): void;
  end(end: LaneEnd): void;
}
