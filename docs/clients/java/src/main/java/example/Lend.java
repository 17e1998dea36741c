package example;

import evenkeel.v1.BankGrpc;
import evenkeel.v1.BankStatus;
import evenkeel.v1.DrawRequest;
import evenkeel.v1.GetLoanRequest;
import evenkeel.v1.Note;
import evenkeel.v1.OpenLoanRequest;
import evenkeel.v1.RepayRequest;
import java.math.BigInteger;
import java.security.SecureRandom;
import java.util.List;
import java.util.Scanner;

/** Opens a loan, draws 360,000 cents with a note, and repays each amount that stdin names. */
public final class Lend {
  private static final int LEDGER = 7001;
  private static final SecureRandom RANDOM = new SecureRandom();

  /** An id has 48 bits of milliseconds, and then 80 random bits. */
  static String orderId() {
    BigInteger nowMs = BigInteger.valueOf(System.currentTimeMillis());
    return nowMs.shiftLeft(80).or(new BigInteger(80, RANDOM)).toString();
  }

  static String outcome(BankStatus status) {
    return switch (status) {
      case BANK_STATUS_CREATED -> "booked";
      case BANK_STATUS_EXISTS -> "booked by an earlier try";
      default -> "refused, " + status;
    };
  }

  public static void main(String[] args) throws InterruptedException {
    if (args.length != 1) {
      System.err.println("usage: Lend HOST:PORT,HOST:PORT,...");
      System.exit(1);
    }
    try (var cluster = new Cluster<>(List.of(args[0].split(",")), BankGrpc::newBlockingStub)) {
      String borrower = Long.toString(RANDOM.nextLong(1, Long.MAX_VALUE));
      var open = OpenLoanRequest.newBuilder().setLedger(LEDGER).setBorrower(borrower);
      open.setProduct(1).setLimit("500000");
      var opened = cluster.call(bank -> bank.openLoan(open.build()));
      switch (opened.getStatus()) {
        case BANK_STATUS_CREATED, BANK_STATUS_EXISTS -> System.out.println("borrower " + borrower);
        default -> throw new IllegalStateException("loan refused: " + opened.getMessage());
      }

      // Each id is made once, before the first try, so that no retry can book twice.
      var draw = DrawRequest.newBuilder().setLedger(LEDGER).setBorrower(borrower);
      draw.setId(orderId()).setAmount("360000");
      draw.setNote(Note.newBuilder().setReference("INV-1042").setText("Delivery van"));
      var drawn = cluster.call(bank -> bank.draw(draw.build()));
      System.out.println("draw 360000: " + outcome(drawn.getStatus()));

      var loan = GetLoanRequest.newBuilder().setLedger(LEDGER).setBorrower(borrower).build();
      for (var words = new Scanner(System.in); words.hasNext(); ) {
        var repay = RepayRequest.newBuilder().setLedger(LEDGER).setBorrower(borrower);
        repay.setId(orderId()).setAmount(words.next());
        var status = cluster.call(bank -> bank.repay(repay.build())).getStatus();
        String owed = cluster.call(bank -> bank.getLoan(loan)).getLoan().getOwed();
        System.out.printf("repay %s: %s; owes %s%n", repay.getAmount(), outcome(status), owed);
      }
    }
  }
}
