package evenkeel;

import static evenkeel.NothingDoneException.invalid;

import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.TrustManagerFactory;

/** The settings of a {@link Client}. They must not be changed once it is made. */
public final class Options {
  /**
   * Reports that a successor has replaced the cluster after a disaster. The successor may have lost
   * the results with a timestamp from {@code resendFrom} on, so send those requests again.
   */
  public record Promotion(String clusterId, String formerClusterId, long resendFrom) {}

  /** Reports that calls have moved from one server to another, and why. */
  public record Failover(String from, String to, String reason) {}

  /** Adds CAs or a client certificate to the credentials of a new connection. */
  private interface TlsPart {
    void addTo(TlsChannelCredentials.Builder tls) throws IOException, GeneralSecurityException;
  }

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
  Consumer<Failover> onFailover =
      one -> System.getLogger("evenkeel").log(System.Logger.Level.WARNING, one);
  private TlsPart trust;
  private TlsPart identity;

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

  /**
   * Turns TLS on, with the CAs of this PEM file, or for null with those that Java trusts. The file
   * is reread for each new connection.
   */
  public Options tls(Path ca) {
    trust =
        ca == null ? tls -> {} : tls -> tls.trustManager(Pem.read("CA file", ca).certificates());
    return this;
  }

  /** Turns TLS on, with the CAs of this PEM text. */
  public Options tlsPem(String ca) {
    trust = tls -> tls.trustManager(new Pem("CA", ca).certificates());
    return this;
  }

  /** Turns TLS on, with the CAs of this store. */
  public Options trustStore(KeyStore store) {
    trust =
        tls -> {
          var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
          factory.init(store);
          tls.trustManager(factory.getTrustManagers());
        };
    return this;
  }

  /**
   * Sets the client certificate. The PEM files may be the same, and are reread for each new
   * connection. The key is PKCS#8, PKCS#1 or SEC1, without a passphrase.
   */
  public Options certificate(Path cert, Path key) {
    if (cert != null && key == null) {
      throw invalid("certificate: give the key's file too, which may be the certificate's file");
    }
    identity =
        cert == null
            ? tls -> {}
            : tls -> identify(tls, Pem.read("certificate file", cert), Pem.read("key file", key));
    return this;
  }

  /** Sets the client certificate and its key from PEM text. */
  public Options certificatePem(String cert, String key) {
    identity = tls -> identify(tls, new Pem("certificate", cert), new Pem("key", key));
    return this;
  }

  /** Sets the store that has the client certificate, and the password of its key. */
  public Options keyStore(KeyStore store, char[] keyPassword) {
    char[] password = keyPassword == null ? null : keyPassword.clone();
    identity =
        tls -> {
          var factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
          factory.init(store, password);
          tls.keyManager(factory.getKeyManagers());
        };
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
   * Sets the listener for failovers. The default logs a warning. A switch within a group is not
   * reported.
   */
  public Options onFailover(Consumer<Failover> listener) {
    onFailover = listener;
    return this;
  }

  /**
   * Sets the executor that completes the futures. It must not run tasks on the calling thread. The
   * default adds threads while callbacks block, up to 4,096.
   */
  public Options executor(Executor value) {
    executor = value;
    return this;
  }

  ChannelCredentials credentials() {
    if (trust == null && identity == null) {
      if (token != null) {
        throw invalid("token: needs tls, because anybody could read it otherwise");
      }
      return InsecureChannelCredentials.create();
    }
    TlsChannelCredentials.Builder tls = TlsChannelCredentials.newBuilder();
    try {
      for (TlsPart part : Stream.of(trust, identity).filter(Objects::nonNull).toList()) {
        part.addTo(tls);
      }
    } catch (IOException | GeneralSecurityException error) {
      throw invalid("tls: " + error);
    }
    return tls.build();
  }

  private static void identify(TlsChannelCredentials.Builder tls, Pem cert, Pem key)
      throws IOException {
    tls.keyManager(cert.certificates(), key.privateKeyOf(cert));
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
