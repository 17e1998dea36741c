package evenkeel;

import static evenkeel.Numbers.fromBytes;

import java.math.BigInteger;

/** The four sums of an account's transfers. */
public record Balances(
    BigInteger debitsPending,
    BigInteger debitsPosted,
    BigInteger creditsPending,
    BigInteger creditsPosted) {

  public static Balances of(evenkeel.v1.Balances message) {
    return new Balances(
        fromBytes(message.getDebitsPending()),
        fromBytes(message.getDebitsPosted()),
        fromBytes(message.getCreditsPending()),
        fromBytes(message.getCreditsPosted()));
  }
}
