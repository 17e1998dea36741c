package evenkeel;

import evenkeel.EvenkeelException.Code;
import java.util.concurrent.CompletableFuture;

/** One caller's wait for an answer. Many may share a call. */
final class Waiter<T> {
  final CompletableFuture<T> future = new CompletableFuture<>();
  final long deadlineMs;
  final String traceparent;

  /** The request may change the books. */
  final boolean writes;

  /** The call that carries the request, or null while it is queued. */
  Call<?, ?> call;

  /** A former call may have booked the request. */
  boolean wasUnanswered;

  /** The client's own clean-up, and that of whatever holds the request. */
  Runnable onDone;

  Runnable onGaveUp = () -> {};
  boolean isDone;

  private final Servers servers;

  Waiter(Servers servers, long timeoutMs, boolean writes) {
    this.servers = servers;
    this.writes = writes;
    deadlineMs = Servers.nowMs() + timeoutMs;
    String trace = servers.options.traceparent.get();
    traceparent = trace != null && trace.matches("[0-9a-f-]{55}") ? trace : "";
  }

  void complete(T value) {
    finish(() -> future.complete(value));
  }

  void fail(Failure failure) {
    boolean mayBeDone = writes && (wasUnanswered || (call != null && call.mayBeDone()));
    finish(() -> future.completeExceptionally(failure.toException(mayBeDone)));
  }

  /** Ends the wait before the call has ended. Null stands for the reason that the call has. */
  void giveUp(Failure reason) {
    if (isDone) {
      return;
    }
    Failure queued = Failure.unsent(Code.OVERLOADED, "the time was over before its turn");
    fail(reason != null ? reason : call != null ? call.lastFailure : queued);
    onGaveUp.run();
  }

  private void finish(Runnable complete) {
    if (!isDone) {
      isDone = true;
      onDone.run();
      servers.runForUser(complete);
    }
  }
}
