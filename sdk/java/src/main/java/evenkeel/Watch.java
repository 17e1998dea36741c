package evenkeel;

import com.google.protobuf.ByteString;
import evenkeel.v1.LedgerGrpc;
import evenkeel.v1.WatchEventsRequest;
import evenkeel.v1.WatchEventsResponse;
import io.grpc.Metadata;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.LinkedBlockingQueue;

/** Streams a unit's events. Each new attempt resumes after the last event received. */
final class Watch extends Call<WatchEventsRequest, WatchEventsResponse> {
  /** The duration after which an attempt counts as served, even if no events came. */
  private static final long SERVED_MS = 1_000;

  /**
   * The messages that the reader has yet to take. The end is marked by a Failure, or by this watch
   * itself if it was closed without one.
   */
  private final BlockingQueue<Object> arrived = new LinkedBlockingQueue<>();

  private final long timeoutMs;
  private WatchEventsRequest request;
  private long servedMs = Servers.nowMs();
  private long sentMs = Long.MAX_VALUE;

  Watch(Servers servers, WatchEventsRequest request, long timeoutMs) {
    super(servers, LedgerGrpc.getWatchEventsMethod());
    this.request = request;
    this.timeoutMs = timeoutMs;
  }

  /** Blocks the reader's thread for the next message. Returns null once the watch is closed. */
  WatchEventsResponse next() {
    Object next;
    try {
      next = arrived.take();
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      throw new CancellationException("interrupted while waiting for events");
    }
    if (next instanceof WatchEventsResponse message) {
      servers.loop.execute(this::askForMore);
      return message;
    }
    arrived.add(next);
    if (next instanceof Failure failure) {
      throw failure.toException(false);
    }
    return null;
  }

  /** Ends the stream with this failure, or normally if it is null. */
  void close(Failure failure) {
    stop();
    arrived.add(failure == null ? this : failure);
  }

  private void askForMore() {
    if (current != null && arrived.isEmpty()) {
      current.request(1);
    }
  }

  @Override
  int window() {
    return arrived.isEmpty() ? 1 : 0;
  }

  @Override
  WatchEventsRequest request(Metadata headers) {
    sentMs = Servers.nowMs();
    return request;
  }

  @Override
  long timeoutMs() {
    return 0;
  }

  @Override
  void onMessage(WatchEventsResponse message) {
    ByteString cursor = message.getCursor();
    if (cursor.isEmpty() && message.getEventsCount() > 0) {
      cursor = message.getEvents(message.getEventsCount() - 1).getCursor();
    }
    if (!cursor.isEmpty()) {
      request = request.toBuilder().clearAfterTimestamp().setCursor(cursor).build();
    }
    servedMs = Servers.nowMs();
    forgetFailures();
    arrived.add(message);
  }

  @Override
  Failure onEnd() {
    return Failure.unanswered("the stream has ended");
  }

  @Override
  void tried() {
    if (Servers.nowMs() - SERVED_MS >= sentMs) {
      servedMs = Servers.nowMs();
      forgetFailures();
    }
    sentMs = Long.MAX_VALUE;
  }

  @Override
  boolean goesOn(long pauseMs) {
    return Servers.nowMs() - servedMs < timeoutMs;
  }

  @Override
  void fail(Failure failure) {
    arrived.add(failure);
  }
}
