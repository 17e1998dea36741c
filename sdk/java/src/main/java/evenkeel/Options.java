package evenkeel;

import static evenkeel.NothingDoneException.invalid;

import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The settings of a {@link Client}. They must not be changed once it is made. */
public final class Options {
  /**
   * Reports that a successor has replaced the cluster after a disaster. The successor may have lost
   * the results with a timestamp from {@code resendFrom} on, so send those requests again.
   */
  public record Promotion(String clusterId, String formerClusterId, long resendFrom) {}

  final List<List<String>> groups;
  String clusterId;
  Duration timeout = Duration.ofSeconds(60);
  Duration silenceTimeout = Duration.ofSeconds(1);
  int maxPending = 65_536;
  String serverName;
  Callable<String> token;
  Supplier<String> traceparent = () -> null;
  Executor executor;
  Consumer<Promotion> onPromotion =
      one -> System.getLogger("evenkeel").log(System.Logger.Level.WARNING, one);
  private boolean hasTls;
  private Path caFile;
  private Path certFile;
  private Path keyFile;

  /** Takes the servers as host:port, the nearest first. */
  public Options(List<String> addresses) {
    this(addresses.stream().map(List::of));
  }

  private Options(Stream<List<String>> given) {
    groups = given.map(group -> group.stream().map(String::strip).toList()).toList();
    boolean isEmpty = groups.isEmpty() || groups.contains(List.of());
    if (isEmpty || !groups.stream().flatMap(List::stream).allMatch(Options::isAddress)) {
      throw invalid("addresses: " + groups + ", each list must have at least one host:port");
    }
  }

  /**
   * Takes groups of equally near servers, the nearest first. Batches go round-robin to a group's
   * healthy members, and to a farther group only while all members fail.
   */
  public static Options ofGroups(List<List<String>> groups) {
    return new Options(groups.stream());
  }

  /**
   * Sets the id of the expected cluster. Servers of other clusters refuse the client. The default
   * is the cluster that answers first.
   */
  public Options clusterId(String id) {
    if (!id.matches("[0-9a-f]{32}")) {
      throw invalid("clusterId: " + id + ", must be 32 hex digits in lower case");
    }
    clusterId = id;
    return this;
  }

  /** Sets how long a call is retried. The default is 60 s. */
  public Options timeout(Duration value) {
    timeout = positive("timeout", value);
    return this;
  }

  /** Sets how long a server may be silent before the client fails over. The default is 1 s. */
  public Options silenceTimeout(Duration value) {
    silenceTimeout = positive("silenceTimeout", value);
    return this;
  }

  /** Limits the unanswered calls. Further calls fail with OVERLOADED. The default is 65,536. */
  public Options maxPending(int calls) {
    if (calls < 1) {
      throw invalid("maxPending: " + calls + ", must be at least 1");
    }
    maxPending = calls;
    return this;
  }

  /** Turns TLS on, with the CAs of this PEM file, or for null with those that Java trusts. */
  public Options tls(Path ca) {
    hasTls = true;
    caFile = ca;
    return this;
  }

  /** Sets the client certificate. The PEM files are reread for each new connection. */
  public Options certificate(Path cert, Path key) {
    hasTls = true;
    certFile = cert;
    keyFile = key;
    return this;
  }

  /** Sets the name that each server's certificate must bear. The default is its address's host. */
  public Options serverName(String name) {
    serverName = name;
    return this;
  }

  /**
   * Sets the source of JWTs. It is called for each new connection, and so again after a server has
   * refused a token.
   */
  public Options token(Callable<String> source) {
    token = source;
    return this;
  }

  /**
   * Sets the source of the W3C traceparent, which may return null. It runs on the thread that makes
   * a call.
   */
  public Options traceparent(Supplier<String> source) {
    traceparent = source;
    return this;
  }

  /** Sets the listener for a disaster promotion of the cluster. The default logs a warning. */
  public Options onPromotion(Consumer<Promotion> listener) {
    onPromotion = listener;
    return this;
  }

  /**
   * Sets the executor that completes the futures. It must not run tasks on the calling thread. The
   * default is a thread pool.
   */
  public Options executor(Executor value) {
    executor = value;
    return this;
  }

  ChannelCredentials credentials() throws IOException {
    if (!hasTls) {
      if (token != null) {
        throw invalid("token: needs tls, because anybody could read it otherwise");
      }
      return InsecureChannelCredentials.create();
    }
    TlsChannelCredentials.Builder tls = TlsChannelCredentials.newBuilder();
    if (caFile != null) {
      tls.trustManager(caFile.toFile());
    }
    if (certFile != null) {
      tls.keyManager(certFile.toFile(), keyFile.toFile());
    }
    return tls.build();
  }

  static boolean isAddress(String text) {
    return text.matches("(\\[[0-9a-fA-F:.]+]|[\\w.-]+):[1-9]\\d{0,4}")
        && Integer.parseInt(text.substring(text.lastIndexOf(':') + 1)) < 1 << 16;
  }

  static Duration positive(String name, Duration value) {
    if (value.compareTo(Duration.ofMillis(1)) < 0 || value.toDays() > 366) {
      throw invalid(name + ": " + value + ", must be from 1 ms to a year");
    }
    return value;
  }
}
