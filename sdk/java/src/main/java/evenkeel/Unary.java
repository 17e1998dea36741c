package evenkeel;

import evenkeel.v1.ArchiveRequest;
import evenkeel.v1.BalanceUnitsRequest;
import evenkeel.v1.ImportAccountsRequest;
import evenkeel.v1.ImportCreditLinesRequest;
import evenkeel.v1.ImportDepositsRequest;
import evenkeel.v1.ImportLoanRequest;
import evenkeel.v1.ImportLoansRequest;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.util.regex.Pattern;

/** A unary call: one request with one response, retried until its deadline. */
final class Unary<Q, R> extends Call<Q, R> {
  private static final Pattern READS =
      Pattern.compile("/(Get|List|Lookup|Preview|Query|Read|Resolve|WhoAmI)");

  /**
   * The calls that are not idempotent: a repeat would start another epoch, or rotate the keys
   * again.
   */
  private static final Pattern ONCE = Pattern.compile("Audit/(Seal|RotateKeys)$");

  /**
   * The least time that must be left for a retry, because an attempt that the deadline interrupts
   * leaves the outcome unknown.
   */
  private static final long TRY_MS_MIN = 100;

  private final String name;
  private final Q request;
  private final Waiter<R> waiter;
  private R response;

  Unary(Servers servers, MethodDescriptor<Q, R> method, Q request, Waiter<R> waiter) {
    super(servers, method);
    name = method.getFullMethodName();
    this.request = request;
    this.waiter = waiter;
    waiter.call = this;
    waiter.onGaveUp = this::stop;
  }

  static boolean writes(MethodDescriptor<?, ?> method, Object request) {
    return !READS.matcher(method.getFullMethodName()).find() && !isDryRun(request);
  }

  private static boolean isDryRun(Object request) {
    if (request instanceof ImportLoansRequest all) {
      return all.getLoansCount() > 0 && all.getLoans(0).getDryRun();
    }
    return (request instanceof ImportLoanRequest loan && loan.getDryRun())
        || (request instanceof ImportDepositsRequest deposits && deposits.getDryRun())
        || (request instanceof ImportAccountsRequest accounts && accounts.getDryRun())
        || (request instanceof ImportCreditLinesRequest lines && lines.getDryRun())
        || (request instanceof ArchiveRequest archive && archive.getDryRun())
        || (request instanceof BalanceUnitsRequest balance && !balance.getApply());
  }

  @Override
  Q request(Metadata headers) {
    response = null;
    if (!waiter.traceparent.isEmpty()) {
      headers.put(Failure.key("traceparent"), waiter.traceparent);
    }
    return request;
  }

  @Override
  long timeoutMs() {
    long leftMs = Math.max(1, waiter.deadlineMs - Servers.nowMs());
    return name.startsWith("evenkeel.v1.Ledger/") ? Math.min(STALL_MS, leftMs) : leftMs;
  }

  @Override
  void onMessage(R message) {
    response = message;
  }

  @Override
  Failure onEnd() {
    if (response == null) {
      return Failure.unanswered("the call has ended without an answer");
    }
    waiter.complete(response);
    servers.leave(this);
    return null;
  }

  @Override
  boolean goesOn(long pauseMs) {
    boolean hasTime = Servers.nowMs() + pauseMs + TRY_MS_MIN < waiter.deadlineMs;
    return hasTime && !(mayBeDone() && ONCE.matcher(name).find());
  }

  @Override
  void fail(Failure failure) {
    waiter.fail(failure);
  }

  @Override
  void stop() {
    super.stop();
    servers.leave(this);
  }
}
