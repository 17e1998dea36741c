import { FeedError } from '../error.ts';

/** An error from the Kafka client library, which wraps the root cause in several layers. */
interface NestedError extends Error {
  readonly code?: string;
  /** The Kafka protocol's name for a broker's error code. */
  readonly apiId?: string;
  readonly serverErrorMessage?: string | null;
  readonly errors?: readonly unknown[];
}

const NO_LOGIN = /^(SASL_AUTHENTICATION_FAILED|UNSUPPORTED_SASL_MECHANISM|ILLEGAL_SASL_STATE)$/;
const NO_RIGHT = /_AUTHORIZATION_FAILED$/;
const FENCED = /^(PRODUCER_FENCED|INVALID_PRODUCER_EPOCH)$/;
const NO_SUCH_FORM =
  /^(POLICY_VIOLATION|INVALID_(REPLICATION_FACTOR|PARTITIONS|CONFIG|TOPIC_EXCEPTION)|MESSAGE_TOO_LARGE|RECORD_LIST_TOO_LARGE)$/;
const BAD_CERTIFICATE = /CERT|UNABLE_TO_VERIFY_LEAF_SIGNATURE|ALERT_UNKNOWN_CA/;

/** Whether `error` or any of its causes is a broker's refusal with the Kafka error code `apiId`. */
export function wasRefused(error: unknown, apiId: string): boolean {
  return causesOf(error).some((cause) => cause.apiId === apiId);
}

/**
 * Converts an error of the Kafka client into one with a one-line message: a `FeedError` if a retry
 * would not help, otherwise a plain `Error`.
 */
export function failureOf(error: unknown, topic: string): Error {
  const causes = causesOf(error);
  const ours = causes.find((cause) => cause instanceof FeedError);
  if (ours !== undefined) return ours;
  const options = { cause: error };
  const refusal = (ids: RegExp) => causes.find(({ apiId }) => ids.test(apiId ?? ''));

  const login = refusal(NO_LOGIN);
  if (login !== undefined) {
    const text = `Kafka refuses the login (${describe(login)}). Check the user, the password and sasl=`;
    return new FeedError('access_denied', text, options);
  }
  if (causes.some(({ message }) => message === 'Broker requires TLS.')) {
    return new FeedError(
      'access_denied',
      'Kafka wants TLS on that port. Use kafka+tls://',
      options,
    );
  }
  const certificate = causes.find(({ code }) => BAD_CERTIFICATE.test(code ?? ''));
  if (certificate !== undefined) {
    const text = `TLS with Kafka fails (${certificate.code}). Check the host's name, ca=, cert= and key=`;
    return new FeedError('access_denied', text, options);
  }
  const right = refusal(NO_RIGHT);
  if (right !== undefined) {
    const text =
      `Kafka denies the feed a right (${right.apiId}). Allow it Read, Write, DescribeConfigs and ` +
      `Create on the topics that begin with ${topic}, and Write on the transactional id ${topic}`;
    return new FeedError('access_denied', text, options);
  }
  const form = refusal(NO_SUCH_FORM);
  if (form !== undefined) {
    const text =
      `Kafka refuses the settings of ${topic} or its cursors (${describe(form)}). ` +
      'Change partitions= or replicas=, or make both topics yourself';
    return new FeedError('other_form', text, options);
  }
  // The broker fences the producer after a transaction timeout just as when a later feed starts.
  // The next open distinguishes the two.
  if (refusal(FENCED) !== undefined) {
    const text = 'Kafka has fenced the feed: another one has started, or a transaction timed out';
    return new Error(text, options);
  }
  const innermost = causes.filter((cause) => innerOf(cause).length === 0);
  return new Error(`Kafka: ${[...new Set(innermost.map(describe))].join('; ')}`, options);
}

function describe({ apiId, serverErrorMessage, message, code }: NestedError): string {
  if (apiId !== undefined) return `${apiId}: ${serverErrorMessage || message}`;
  if (message === 'Connection closed') {
    return 'the broker has hung up: it went down, or its port wants a certificate or a login';
  }
  if (message.includes('before secure TLS connection')) {
    return 'the broker has hung up: it went down, or its port has no TLS';
  }
  return message.trim() || `${code}`;
}

function causesOf(error: unknown): NestedError[] {
  return error instanceof Error ? [error, ...innerOf(error).flatMap(causesOf)] : [];
}

function innerOf(error: NestedError): unknown[] {
  return [...(error.errors ?? []), error.cause].filter((inner) => inner instanceof Error);
}
