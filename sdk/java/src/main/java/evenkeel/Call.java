package evenkeel;

import evenkeel.EvenkeelException.Code;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Pattern;

/** Tries a request at one server after the other, until one answers or the call is stopped. */
abstract class Call<Q, R> {
  /** A server ends a request of the service Ledger after 10 s by itself. */
  static final long STALL_MS = 15_000;

  private static final Pattern BATCHES =
      Pattern.compile("Ledger/(Create|Submit)(Transfers|Accounts)$");

  final Servers servers;

  /** The reason for which the call would fail if its time were over now. */
  Failure lastFailure = Failure.unsent(Code.OVERLOADED, "the client has too many calls under way");

  ClientCall<Q, R> current;

  private final MethodDescriptor<Q, R> method;
  private boolean wasUnanswered;
  private boolean isStopped;
  private List<String> order;
  private String address;
  private int first;
  private int failures;
  private int strangers;
  private int tokenRefusals;

  /** A server has named these, which are asked before the next of the client's own. */
  private List<String> named = List.of();

  private Future<?> pause;

  Call(Servers servers, MethodDescriptor<Q, R> method) {
    this.servers = servers;
    // On the wire, every call here is one request and any number of answers.
    this.method = method.toBuilder().setType(MethodDescriptor.MethodType.SERVER_STREAMING).build();
  }

  /** Gives the request of the next try, and adds its headers. */
  abstract Q request(Metadata headers);

  /** A try ends after this long, or for 0 never. */
  abstract long timeoutMs();

  abstract void onMessage(R message);

  /** A try has ended without an error. Gives why another is needed, or null. */
  abstract Failure onEnd();

  /** The call has stopped, and no other try would help. */
  abstract void fail(Failure failure);

  /** Tells whether a try that has failed so may have booked something. */
  boolean mayHaveBooked(Failure failure) {
    return !failure.nothingDone();
  }

  /** A try has failed, and is yet to be counted. */
  void tried() {}

  /** Tells whether another try is made after this pause. */
  boolean goesOn(long pauseMs) {
    return true;
  }

  /** So many answers are taken before the call asks for more. */
  int window() {
    return Integer.MAX_VALUE;
  }

  final boolean mayBeDone() {
    return wasUnanswered || current != null;
  }

  /** Counts the failures anew, from the present server on. */
  final void forgetFailures() {
    first += failures;
    failures = 0;
    strangers = 0;
    tokenRefusals = 0;
  }

  final void start() {
    order = servers.route.order(BATCHES.matcher(method.getFullMethodName()).find());
    lastFailure = Failure.unsent(Code.UNAVAILABLE, "no server has answered in time");
    connect();
  }

  void stop() {
    isStopped = true;
    if (current != null) {
      current.cancel("nobody waits for the answer", null);
    }
    if (pause != null) {
      pause.cancel(false);
    }
  }

  private void connect() {
    address = named.isEmpty() ? order.get((first + failures) % order.size()) : named.get(0);
    Connection connection = servers.connection(address, failures / order.size());
    connection.greeted.thenAccept(
        failure -> {
          if (failure != null) {
            ended(failure);
          } else if (!isStopped) {
            send(connection);
          }
        });
  }

  private void send(Connection connection) {
    Metadata headers = new Metadata();
    Q request = request(headers);
    current =
        connection.send(
            method,
            request,
            headers,
            timeoutMs(),
            message -> {
              if (!isStopped) {
                servers.route.answered(address);
                onMessage(message);
              }
            },
            failure -> ended(failure == null && !isStopped ? onEnd() : failure));
    current.request(window());
  }

  private void ended(Failure failure) {
    if (isStopped || failure == null) {
      return;
    }
    int count = order.size();
    current = null;
    tried();
    wasUnanswered |= mayHaveBooked(failure);
    lastFailure = failure;
    strangers = failure.isOfStranger() ? strangers + 1 : 0;
    // A new token is tried at the same server, and then at each other, which may have newer keys.
    boolean renews = failure.code() == Code.UNAUTHENTICATED && servers.options.token != null;
    if (renews && ++tokenRefusals == 1) {
      connect();
      return;
    }
    if (!failure.isFinal() && failure.code() != Code.OVERLOADED && failure.servers().isEmpty()) {
      servers.route.rest(address);
    }
    named = named.isEmpty() ? failure.servers() : named.subList(1, named.size());
    failures += named.isEmpty() ? 1 : 0;
    long pauseMs = named.isEmpty() ? pauseMs(failure.pushbackMs(), count) : 0;
    boolean isFinal = renews ? tokenRefusals > count : failure.isFinal();
    if (isFinal || strangers >= count || !goesOn(pauseMs)) {
      stop();
      fail(failure);
    } else {
      pause = servers.after(pauseMs, this::connect);
    }
  }

  /**
   * There is none until all servers were asked. It is partly random, so that clients spread out.
   */
  private long pauseMs(long pushbackMs, int count) {
    double share = ThreadLocalRandom.current().nextDouble(0.5, 1);
    if (pushbackMs > 0) {
      return (long) (2 * share * Math.min(pushbackMs << Math.min(failures - 1, 8), 5_000));
    }
    int more = failures - count;
    return more < 0 ? 0 : (long) (share * Math.min(20L << Math.min(more, 8), 1_000));
  }
}
