package evenkeel;

import com.google.protobuf.ByteString;
import evenkeel.v1.AccountStatus;
import evenkeel.v1.AccountTransfer;
import evenkeel.v1.CreateAccountsRequest;
import evenkeel.v1.CreateTransfersRequest;
import evenkeel.v1.GetAccountTransfersRequest;
import evenkeel.v1.GetAccountTransfersResponse;
import evenkeel.v1.LedgerGrpc;
import evenkeel.v1.LookupAccountsRequest;
import evenkeel.v1.LookupTransfersRequest;
import evenkeel.v1.QueryAccountsRequest;
import evenkeel.v1.QueryAccountsResponse;
import evenkeel.v1.QueryTransfersRequest;
import evenkeel.v1.QueryTransfersResponse;
import evenkeel.v1.TransferStatus;
import evenkeel.v1.WatchEventsRequest;
import evenkeel.v1.WatchEventsResponse;
import io.grpc.MethodDescriptor;
import java.math.BigInteger;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * A client of one cluster, which all threads of a program should share. It retries each call with
 * the same ids until a server answers. A future fails with an {@link EvenkeelException}.
 */
public final class Client implements AutoCloseable {
  private final Requests requests;
  private final long timeoutMs;

  /** Takes the servers as host:port, the nearest first. The client connects on its first call. */
  public Client(String... addresses) {
    this(new Options(List.of(addresses)));
  }

  public Client(Options options) {
    this(new Requests(options), options.timeout);
  }

  private Client(Requests requests, Duration timeout) {
    this.requests = requests;
    timeoutMs = timeout.toMillis();
  }

  /** Returns a client that shares this one's connections, but whose calls have another timeout. */
  public Client withTimeout(Duration timeout) {
    return new Client(requests, Options.positive("timeout", timeout));
  }

  /**
   * Books one transfer, batched with the transfers of other callers. It succeeds or fails
   * independently of them.
   */
  public CompletableFuture<Result<TransferStatus>> transfer(NewTransfer transfer) {
    return map(requests.transfer(transfer.toMessage(), timeoutMs), Result::of);
  }

  /** Books up to 8,190 transfers in the given order. Use it for a chain of linked transfers. */
  public CompletableFuture<List<Result<TransferStatus>>> createTransfers(List<NewTransfer> all) {
    var request = CreateTransfersRequest.newBuilder();
    all.forEach(one -> request.addTransfers(one.toMessage()));
    return map(
        call(LedgerGrpc.getCreateTransfersMethod(), request.build()),
        answer -> answer.getResultsList().stream().map(Result::of).toList());
  }

  /** Creates up to 8,190 accounts. */
  public CompletableFuture<List<Result<AccountStatus>>> createAccounts(List<NewAccount> all) {
    var request = CreateAccountsRequest.newBuilder();
    all.forEach(one -> request.addAccounts(one.toMessage()));
    return map(
        call(LedgerGrpc.getCreateAccountsMethod(), request.build()),
        answer -> answer.getResultsList().stream().map(Result::of).toList());
  }

  /** Returns the accounts with these ids, leaving out those that do not exist. */
  public CompletableFuture<List<Account>> lookupAccounts(List<BigInteger> ids) {
    var request = LookupAccountsRequest.newBuilder().addAllIds(bytesOf(ids));
    return map(
        call(LedgerGrpc.getLookupAccountsMethod(), request.build()),
        answer -> answer.getAccountsList().stream().map(Account::of).toList());
  }

  /** Returns the transfers with these ids, without notes, leaving out those that do not exist. */
  public CompletableFuture<List<Transfer>> lookupTransfers(List<BigInteger> ids) {
    var request = LookupTransfersRequest.newBuilder().addAllIds(bytesOf(ids));
    return map(
        call(LedgerGrpc.getLookupTransfersMethod(), request.build()),
        answer -> answer.getTransfersList().stream().map(Transfer::of).toList());
  }

  /**
   * Returns all matching transfers of one account. The stream blocks to fetch each page. The
   * request's limit is the page size.
   */
  public Stream<Booking> accountTransfers(GetAccountTransfersRequest request) {
    var method = LedgerGrpc.getGetAccountTransfersMethod();
    return pages(
            token -> call(method, request.toBuilder().setPageToken(token).build()),
            request.getPageToken(),
            GetAccountTransfersResponse::getNextPageToken)
        .flatMap(page -> page.getTransfersList().stream().map(Client::bookingOf));
  }

  /**
   * Returns all matching transfers. The stream blocks to fetch each page. The request's limit is
   * the page size.
   */
  public Stream<Booking> queryTransfers(QueryTransfersRequest request) {
    var method = LedgerGrpc.getQueryTransfersMethod();
    return pages(
            token -> call(method, request.toBuilder().setPageToken(token).build()),
            request.getPageToken(),
            QueryTransfersResponse::getNextPageToken)
        .flatMap(page -> page.getTransfersList().stream())
        .map(row -> new Booking(Transfer.of(row.getTransfer()), row.getBookedTimestamp(), null));
  }

  /**
   * Returns all matching accounts. The stream blocks to fetch each page. The request's limit is the
   * page size.
   */
  public Stream<Account> queryAccounts(QueryAccountsRequest request) {
    var method = LedgerGrpc.getQueryAccountsMethod();
    return pages(
            token -> call(method, request.toBuilder().setPageToken(token).build()),
            request.getPageToken(),
            QueryAccountsResponse::getNextPageToken)
        .flatMap(page -> page.getAccountsList().stream().map(Account::of));
  }

  /**
   * Streams a unit's events, each exactly once, and resumes after a failover. Close the stream to
   * end the watch.
   */
  public Stream<WatchEventsResponse> watch(WatchEventsRequest request) {
    Watch watch = requests.watch(request, timeoutMs);
    return Stream.generate(watch::next)
        .takeWhile(Objects::nonNull)
        .onClose(() -> requests.unwatch(watch));
  }

  /** Makes any unary call, such as {@code BankGrpc.getOpenLoanMethod()}, with retries. */
  public <Q, R> CompletableFuture<R> call(MethodDescriptor<Q, R> method, Q request) {
    if (method.getType() != MethodDescriptor.MethodType.UNARY) {
      throw NothingDoneException.invalid(method.getFullMethodName() + " is a stream");
    }
    return requests.call(method, Objects.requireNonNull(request), timeoutMs);
  }

  /** Closes the connections. Calls in progress fail, so wait for them first. */
  @Override
  public void close() {
    requests.close();
  }

  /**
   * Maps a future's value. Unlike thenApply, it passes a failure on unwrapped, and propagates a
   * cancellation to the source.
   */
  private static <A, B> CompletableFuture<B> map(CompletableFuture<A> source, Function<A, B> to) {
    CompletableFuture<B> mapped = new CompletableFuture<>();
    source.whenComplete(
        (value, error) -> {
          if (error == null) {
            mapped.complete(to.apply(value));
          } else {
            mapped.completeExceptionally(error);
          }
        });
    mapped.whenComplete((value, error) -> source.cancel(false));
    return mapped;
  }

  private static <P> Stream<P> pages(
      Function<ByteString, CompletableFuture<P>> ask,
      ByteString first,
      Function<P, ByteString> tokenOf) {
    Function<ByteString, P> read =
        token -> {
          try {
            return ask.apply(token).join();
          } catch (CompletionException error) {
            throw (RuntimeException) error.getCause();
          }
        };
    return Stream.iterate(
        read.apply(first),
        Objects::nonNull,
        page -> tokenOf.apply(page).isEmpty() ? null : read.apply(tokenOf.apply(page)));
  }

  private static Booking bookingOf(AccountTransfer row) {
    Balances balances = row.hasBalances() ? Balances.of(row.getBalances()) : null;
    return new Booking(Transfer.of(row.getTransfer()), row.getBookedTimestamp(), balances);
  }

  private static List<ByteString> bytesOf(List<BigInteger> ids) {
    return ids.stream().map(id -> Numbers.toBytes("id", id)).toList();
  }
}
