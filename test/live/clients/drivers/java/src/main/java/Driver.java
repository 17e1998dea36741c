import evenkeel.*;
import evenkeel.v1.BankGrpc;
import evenkeel.v1.GetAccountTransfersRequest;
import evenkeel.v1.Note;
import evenkeel.v1.OpenAccountRequest;
import evenkeel.v1.QueryAccountsRequest;
import evenkeel.v1.QueryTransfersRequest;
import evenkeel.v1.TransferFlag;
import evenkeel.v1.WatchEventsRequest;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.stream.*;

/** The driver for the Java client. driver.ts describes what a driver does. */
public class Driver {
  static final ThreadLocal<String> TRACE = new ThreadLocal<>();
  static final ExecutorService THREADS = Executors.newCachedThreadPool();
  static Client client;
  static long pauseNs;
  static volatile boolean isLoading;

  static void say(String number, List<?> words) {
    System.out.println(number + " " + words.stream().map(String::valueOf).collect(Collectors.joining(" ")));
  }

  static String word(Enum<?> status) {
    return status.name().split("_", 3)[2].toLowerCase();
  }

  static BigInteger number(String text) {
    return text.contains(".") ? Numbers.amount(new BigDecimal(text), 0) : new BigInteger(text);
  }

  static NewTransfer payment(BigInteger id, String debit, String credit) {
    return new NewTransfer(id).debitAccountId(number(debit)).creditAccountId(number(credit)).amount(1).ledger(978).code(1);
  }

  static CompletableFuture<List<?>> run(String name, String[] args) {
    if (!name.equals("transfer")) {
      return CompletableFuture.supplyAsync(() -> blocking(name, args), THREADS);
    }
    NewTransfer transfer = payment(number(args[0]), args[1], args[2]).amount(number(args[3]));
    transfer.ledger(Long.parseLong(args[4])).flags(TransferFlag.forNumber(Integer.parseInt(args[5])));
    if (!args[6].equals("0")) {
      transfer.note(Note.newBuilder().setText("x".repeat(Integer.parseInt(args[6]))).build());
    }
    TRACE.set(args[7]);
    return client.transfer(transfer).thenApply(result -> List.of(result.ok(), word(result.status())));
  }

  static List<?> blocking(String name, String[] args) {
    TRACE.set(name.equals("chain") ? args[2] : null);
    switch (name) {
      case "account":
        NewAccount account = new NewAccount(number(args[0])).ledger(978).code(1);
        return List.of(word(client.createAccounts(List.of(account)).join().get(0).status()));
      case "decimal":
        return List.of(Numbers.amount(new BigDecimal(args[0]), Integer.parseInt(args[1])));
      case "chain":
        NewTransfer first = payment(Ids.next(), args[0], args[1]).flags(TransferFlag.TRANSFER_FLAG_LINKED);
        var results = client.createTransfers(List.of(first, payment(Ids.next(), args[1], args[0]))).join();
        return results.stream().map(one -> word(one.status())).toList();
      case "lookup":
        Transfer found = client.lookupTransfers(List.of(number(args[1]))).join().get(0);
        Account own = client.lookupAccounts(List.of(number(args[0]))).join().get(0);
        return List.of(own.debitsPosted(), found.amount(), found.creditAccountId());
      case "pages":
        var request = GetAccountTransfersRequest.newBuilder().setAccountId(Numbers.toBytes(number(args[0])));
        List<Booking> rows = client.accountTransfers(request.setBalances(true).setLimit(7).build()).toList();
        return List.of(
            rows.size(),
            rows.get(rows.size() - 1).balances().debitsPosted(),
            client.queryTransfers(QueryTransfersRequest.newBuilder().setLedger(978).setLimit(7).build()).count(),
            client.queryAccounts(QueryAccountsRequest.newBuilder().setLedger(978).setLimit(3).build()).count());
      case "watch":
        try (var messages = client.watch(WatchEventsRequest.newBuilder().setUnit(Integer.parseInt(args[0])).build())) {
          var events = messages.flatMap(message -> message.getEventsList().stream());
          return events.limit(Long.parseLong(args[1])).map(event -> event.getTimestamp()).toList();
        }
      case "open":
        var opening = OpenAccountRequest.newBuilder().setLedger(Integer.parseInt(args[0])).setCustomer(args[1]);
        return List.of(word(client.call(BankGrpc.getOpenAccountMethod(), opening.build()).join().getStatus()));
      case "load":
        return load(Integer.parseInt(args[0]), Arrays.copyOfRange(args, 1, args.length));
      case "stop":
        isLoading = false;
        return List.of();
      case "close":
        client.close();
        return List.of();
      default:
        return List.of();
    }
  }

  static List<?> load(int callers, String[] accounts) {
    isLoading = true;
    AtomicLong booked = new AtomicLong(), failed = new AtomicLong(), slowestNs = new AtomicLong();
    AtomicReference<String> lastWhy = new AtomicReference<>("-");
    List<CompletableFuture<Void>> all = new ArrayList<>();
    for (int i = 0; i < callers; i++) {
      int caller = i, step = 1 + caller % (accounts.length - 1);
      all.add(CompletableFuture.runAsync(() -> {
        BigInteger last = BigInteger.ZERO;
        for (int n = caller; isLoading; n++) {
          BigInteger id = Ids.next();
          NewTransfer transfer = payment(id, accounts[n % accounts.length], accounts[(n + step) % accounts.length]);
          long begunNs = System.nanoTime();
          String why;
          try {
            var result = client.transfer(transfer).join();
            why = !result.ok() ? word(result.status()) : id.compareTo(last) > 0 ? null : "descending";
          } catch (CompletionException error) {
            why = ((EvenkeelException) error.getCause()).code().name();
          }
          last = id;
          slowestNs.accumulateAndGet(System.nanoTime() - begunNs, Math::max);
          (why == null ? booked : failed).incrementAndGet();
          if (why != null) lastWhy.set(why);
          java.util.concurrent.locks.LockSupport.parkNanos(pauseNs);
        }
      }, THREADS));
    }
    all.forEach(CompletableFuture::join);
    return List.of(booked, failed, slowestNs.get() / 1_000_000, lastWhy);
  }

  static List<?> failure(Throwable thrown) {
    Throwable cause = thrown instanceof CompletionException ? thrown.getCause() : thrown;
    if (cause instanceof EvenkeelException error
        && error instanceof OutcomeUnknownException == (error.code() == EvenkeelException.Code.OUTCOME_UNKNOWN)) {
      return List.of("error", error.code().name().toLowerCase(), error.serverCode());
    }
    cause.printStackTrace();
    System.exit(1);
    return null;
  }

  public static void main(String[] flags) throws Exception {
    Map<String, String> given = new HashMap<>();
    for (String flag : flags) given.put(flag.split("=")[0], flag.split("=")[1]);
    pauseNs = 1_000_000 * Long.parseLong(given.getOrDefault("pauseMs", "0"));
    List<String> addresses = List.of(given.get("addresses").split(","));
    List<List<String>> groups = addresses.stream().map(one -> List.of(one.split("\\+"))).toList();
    Options options = (given.get("addresses").contains("+") ? Options.ofGroups(groups) : new Options(addresses))
        .timeout(Duration.ofMillis(Long.parseLong(given.getOrDefault("timeoutMs", "60000"))))
        .maxPending(Integer.parseInt(given.getOrDefault("maxPending", "65536")))
        .serverName(given.get("name"))
        .traceparent(TRACE::get)
        .onPromotion(one -> say("0", List.of(one.clusterId(), one.formerClusterId(), one.resendFrom())));
    if (given.containsKey("cluster")) options.clusterId(given.get("cluster"));
    if (given.containsKey("ca")) options.tls(Path.of(given.get("ca")));
    if (given.containsKey("cert")) options.certificate(Path.of(given.get("cert")), Path.of(given.get("key")));
    if (given.containsKey("token")) options.token(() -> Files.readString(Path.of(given.get("token"))));
    client = new Client(options);
    new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
      String[] words = line.split(" ");
      CompletableFuture.completedFuture(null)
          .thenCompose(any -> run(words[1], Arrays.copyOfRange(words, 2, words.length)))
          .exceptionally(Driver::failure)
          .thenAccept(answer -> say(words[0], answer));
    });
    System.exit(0);
  }
}
