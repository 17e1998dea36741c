package example;

import com.google.protobuf.ByteString;
import evenkeel.v1.Account;
import evenkeel.v1.AccountFlag;
import evenkeel.v1.CreateAccountsRequest;
import evenkeel.v1.CreateTransfersRequest;
import evenkeel.v1.GetAccountBalanceRequest;
import evenkeel.v1.LedgerGrpc;
import evenkeel.v1.LedgerGrpc.LedgerBlockingStub;
import evenkeel.v1.Transfer;
import java.math.BigInteger;
import java.security.SecureRandom;
import java.util.List;
import java.util.Scanner;

/** Opens a wallet with 10,000 cents, and pays from it each amount that stdin names. */
public final class Pay {
  private static final int EUR = 978;
  private static final SecureRandom RANDOM = new SecureRandom();

  /** BigInteger writes a 17th byte for the sign of large numbers, which servers refuse. */
  static ByteString bytesOf(BigInteger number) {
    if (number.signum() < 0 || number.bitLength() > 128) {
      throw new IllegalArgumentException(number + " is no unsigned number of 128 bits");
    }
    ByteString signed = ByteString.copyFrom(number.toByteArray());
    return signed.substring(Math.max(0, signed.size() - 16));
  }

  static BigInteger numberOf(ByteString bytes) {
    return new BigInteger(1, bytes.toByteArray());
  }

  /** Random high bits spread accounts over the units. */
  static ByteString accountId() {
    return bytesOf(new BigInteger(128, RANDOM));
  }

  /** An id has 48 bits of milliseconds, and then 80 random bits. */
  static ByteString transferId() {
    BigInteger nowMs = BigInteger.valueOf(System.currentTimeMillis());
    return bytesOf(nowMs.shiftLeft(80).or(new BigInteger(80, RANDOM)));
  }

  static ByteString openAccount(Cluster<LedgerBlockingStub> cluster, AccountFlag flag)
      throws InterruptedException {
    var account = Account.newBuilder().setId(accountId()).setLedger(EUR).setCode(1);
    account.setFlags(flag.getNumber());
    var request = CreateAccountsRequest.newBuilder().addAccounts(account).build();
    var status = cluster.call(ledger -> ledger.createAccounts(request)).getResults(0).getStatus();
    return switch (status) {
      case ACCOUNT_STATUS_CREATED, ACCOUNT_STATUS_EXISTS -> account.getId();
      default -> throw new IllegalStateException("account refused: " + status);
    };
  }

  static String book(
      Cluster<LedgerBlockingStub> cluster, ByteString debit, ByteString credit, BigInteger cents)
      throws InterruptedException {
    // The id is made once, before the first try, so that no retry can book twice.
    var transfer =
        Transfer.newBuilder()
            .setId(transferId())
            .setDebitAccountId(debit)
            .setCreditAccountId(credit)
            .setAmount(bytesOf(cents))
            .setLedger(EUR)
            .setCode(1);
    var request = CreateTransfersRequest.newBuilder().addTransfers(transfer).build();
    var status = cluster.call(ledger -> ledger.createTransfers(request)).getResults(0).getStatus();
    return switch (status) {
      case TRANSFER_STATUS_CREATED -> "booked";
      case TRANSFER_STATUS_EXISTS -> "booked by an earlier try";
      default -> "refused, " + status;
    };
  }

  static BigInteger balance(Cluster<LedgerBlockingStub> cluster, ByteString account)
      throws InterruptedException {
    var request = GetAccountBalanceRequest.newBuilder().setAccountId(account).build();
    var sums = cluster.call(ledger -> ledger.getAccountBalance(request)).getBalances();
    return numberOf(sums.getCreditsPosted()).subtract(numberOf(sums.getDebitsPosted()));
  }

  public static void main(String[] args) throws InterruptedException {
    if (args.length != 1) {
      exit("usage: Pay HOST:PORT,HOST:PORT,...");
    }
    try (var cluster = new Cluster<>(List.of(args[0].split(",")), LedgerGrpc::newBlockingStub)) {
      var bank = openAccount(cluster, AccountFlag.ACCOUNT_FLAG_NONE);
      var wallet = openAccount(cluster, AccountFlag.ACCOUNT_FLAG_DEBITS_MUST_NOT_EXCEED_CREDITS);
      String deposit = book(cluster, bank, wallet, BigInteger.valueOf(10_000));
      System.out.printf("wallet 0x%032x%ndeposit 10000: %s%n", numberOf(wallet), deposit);
      for (var words = new Scanner(System.in); words.hasNext(); ) {
        String word = words.next();
        if (!word.matches("\\d+") || new BigInteger(word).bitLength() > 128) {
          exit(word + " is no amount: give whole cents, such as 2500");
        }
        String outcome = book(cluster, wallet, bank, new BigInteger(word));
        System.out.printf("pay %s: %s; balance %s%n", word, outcome, balance(cluster, wallet));
      }
    }
  }

  private static void exit(String message) {
    System.err.println(message);
    System.exit(1);
  }
}
