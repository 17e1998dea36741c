import {
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import {
  type ChannelCredentials,
  Client,
  Metadata,
  type StatusObject,
  status,
} from '@grpc/grpc-js';
import { encodeMessage } from '../../../core/codec/messages.ts';
import { pathOf, type TypedMethod } from '../../../system/net/server-calls.ts';

const pass = (bytes: Buffer) => bytes;

/** Calls one server directly with grpc-js, without retries or error handling. */
export class TestUser {
  readonly #client: Client;
  readonly #headers = new Metadata();

  constructor(address: string, credentials: ChannelCredentials, token?: string) {
    this.#client = new Client(address, credentials, {
      'grpc.ssl_target_name_override': 'localhost',
    });
    if (token !== undefined) this.#headers.set('authorization', `Bearer ${token}`);
  }

  /** Opens any method as a bidirectional stream, which is what every call is on the wire. */
  open<Input extends DescMessage, Output extends DescMessage>(method: TypedMethod<Input, Output>) {
    const call = this.#client.makeBidiStreamRequest(
      pathOf(method),
      pass,
      pass,
      this.#headers.clone(),
    );
    const answers: MessageShape<Output>[] = [];
    call.on('data', (bytes: Buffer) => answers.push(fromBinary(method.output, bytes)));
    call.on('error', () => {});
    const ended = new Promise<StatusObject>((resolve) => {
      call.on('status', (end) => setImmediate(resolve, end));
    });
    const send = (request: MessageInitShape<Input>) =>
      call.write(encodeMessage(method.input, request));
    return { call, answers, ended, send };
  }

  /** Calls a method. Rejects with the name and text of its error status. */
  async call<Input extends DescMessage, Output extends DescMessage>(
    method: TypedMethod<Input, Output>,
    request: MessageInitShape<Input>,
  ): Promise<MessageShape<Output>> {
    const { call, answers, ended, send } = this.open(method);
    send(request);
    call.end();
    const { code, details } = await ended;
    if (code !== status.OK) throw new Error(`${status[code]} ${details}`);
    return answers[0]!;
  }

  close(): void {
    this.#client.close();
  }
}
