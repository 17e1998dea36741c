package example;

import io.grpc.Channel;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.AbstractStub;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;

/** Calls the servers of a cluster in turn until one answers. */
final class Cluster<Stub extends AbstractStub<Stub>> implements AutoCloseable {
  private static final Duration ATTEMPT = Duration.ofSeconds(3);
  private static final Duration RETRY_WINDOW = Duration.ofSeconds(60);
  private static final long PAUSE_MS_MIN = 50;
  private static final long PAUSE_MS_MAX = 1_000;
  private static final Set<Code> RETRIED =
      Set.of(Code.UNAVAILABLE, Code.DEADLINE_EXCEEDED, Code.RESOURCE_EXHAUSTED);
  private static final Metadata.Key<String> PUSHBACK_MS =
      Metadata.Key.of("grpc-retry-pushback-ms", Metadata.ASCII_STRING_MARSHALLER);

  private final List<ManagedChannel> servers;
  private final Function<Channel, Stub> newStub;
  private final AtomicInteger current = new AtomicInteger();

  Cluster(List<String> addresses, Function<Channel, Stub> newStub) {
    this.newStub = newStub;
    var plain = InsecureChannelCredentials.create();
    servers = addresses.stream().map(to -> Grpc.newChannelBuilder(to, plain).build()).toList();
  }

  /** Each attempt must send the same request. If this throws, a write may still be booked. */
  <T> T call(Function<Stub, T> attempt) throws InterruptedException {
    long startNs = System.nanoTime();
    for (long pauseMs = PAUSE_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
      int at = current.get();
      ManagedChannel server = servers.get(at);
      try {
        return attempt.apply(newStub.apply(server).withDeadlineAfter(ATTEMPT));
      } catch (StatusRuntimeException error) {
        Code code = error.getStatus().getCode();
        if (!RETRIED.contains(code) || System.nanoTime() - startNs > RETRY_WINDOW.toNanos()) {
          throw error;
        }
        System.err.printf("%s: %s, asking the next server%n", server.authority(), code);
        current.compareAndSet(at, (at + 1) % servers.size());
        Thread.sleep(pushbackMs(error) + ThreadLocalRandom.current().nextLong(pauseMs));
      }
    }
  }

  @Override
  public void close() {
    servers.forEach(ManagedChannel::shutdown);
  }

  /** An overloaded server says how long to stay away. */
  private static long pushbackMs(StatusRuntimeException error) {
    String text = error.getTrailers() == null ? null : error.getTrailers().get(PUSHBACK_MS);
    return text == null ? 0 : Math.max(0, Long.parseLong(text));
  }
}
