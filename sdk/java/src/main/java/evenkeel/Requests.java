package evenkeel;

import evenkeel.EvenkeelException.Code;
import evenkeel.v1.CreateTransferResult;
import evenkeel.v1.WatchEventsRequest;
import io.grpc.MethodDescriptor;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;

/**
 * Passes the requests of all threads to the client's loop thread, and tracks the unanswered ones.
 */
final class Requests {
  private static final Failure CLOSED = Failure.unsent(Code.CLOSED, "the client is closed");

  private final Servers servers;
  private final Batcher batcher;
  private final Semaphore permits;
  private final Set<Waiter<?>> waiters = new HashSet<>();
  private final Set<Watch> watches = new HashSet<>();
  private boolean isClosed;

  Requests(Options options) {
    servers = new Servers(options);
    batcher = new Batcher(servers);
    permits = new Semaphore(options.maxPending);
  }

  CompletableFuture<CreateTransferResult> transfer(evenkeel.v1.Transfer transfer, long timeoutMs) {
    Waiter<CreateTransferResult> waiter = new Waiter<>(servers, timeoutMs, true);
    return submit(waiter, timeoutMs, () -> batcher.add(transfer, waiter));
  }

  <Q, R> CompletableFuture<R> call(MethodDescriptor<Q, R> method, Q request, long timeoutMs) {
    Waiter<R> waiter = new Waiter<>(servers, timeoutMs, Unary.writes(method, request));
    Runnable begin = () -> servers.enter(new Unary<>(servers, method, request, waiter));
    return submit(waiter, timeoutMs, begin);
  }

  private <T> CompletableFuture<T> submit(Waiter<T> waiter, long timeoutMs, Runnable begin) {
    if (!permits.tryAcquire()) {
      String text = "maxPending calls are unanswered; ask again later, with less at a time";
      return CompletableFuture.failedFuture(new NothingDoneException(Code.OVERLOADED, "", text));
    }
    servers.loop.execute(
        () -> {
          Future<?> timer = servers.after(timeoutMs, () -> waiter.giveUp(null));
          waiters.add(waiter);
          waiter.onDone =
              () -> {
                timer.cancel(false);
                waiters.remove(waiter);
                permits.release();
              };
          if (isClosed) {
            waiter.giveUp(CLOSED);
          } else {
            begin.run();
          }
        });
    // Give up the request if the caller cancels its future or times it out.
    waiter.future.whenComplete(
        (value, error) -> {
          if (error != null) {
            servers.loop.execute(() -> waiter.giveUp(null));
          }
        });
    return waiter.future;
  }

  Watch watch(WatchEventsRequest request, long timeoutMs) {
    Watch watch = new Watch(servers, request, timeoutMs);
    servers.loop.execute(
        () -> {
          if (isClosed) {
            watch.close(CLOSED);
          } else {
            watches.add(watch);
            watch.start();
          }
        });
    return watch;
  }

  void unwatch(Watch watch) {
    servers.loop.execute(
        () -> {
          watches.remove(watch);
          watch.close(null);
        });
  }

  void close() {
    Runnable close =
        () -> {
          isClosed = true;
          servers.dropWaiting();
          List.copyOf(waiters).forEach(one -> one.giveUp(CLOSED));
          watches.forEach(one -> one.close(CLOSED));
          servers.closeAllBut(null, CLOSED.text());
        };
    CompletableFuture.runAsync(close, servers.loop).join();
  }
}
