package evenkeel;

import static evenkeel.Numbers.fromBytes;

import evenkeel.v1.Note;
import evenkeel.v1.PendingState;
import java.math.BigInteger;

/** A transfer as it was read. ledger.proto describes the fields. The note may be empty. */
public record Transfer(
    BigInteger id,
    BigInteger debitAccountId,
    BigInteger creditAccountId,
    BigInteger amount,
    BigInteger pendingId,
    long timeout,
    long ledger,
    int code,
    int flags,
    BigInteger userData128,
    long userData64,
    long userData32,
    long timestamp,
    PendingState pendingState,
    long expiresTimestamp,
    Note note) {

  public static Transfer of(evenkeel.v1.Transfer message) {
    return new Transfer(
        fromBytes(message.getId()),
        fromBytes(message.getDebitAccountId()),
        fromBytes(message.getCreditAccountId()),
        fromBytes(message.getAmount()),
        fromBytes(message.getPendingId()),
        Integer.toUnsignedLong(message.getTimeout()),
        Integer.toUnsignedLong(message.getLedger()),
        message.getCode(),
        message.getFlags(),
        fromBytes(message.getUserData128()),
        message.getUserData64(),
        Integer.toUnsignedLong(message.getUserData32()),
        message.getTimestamp(),
        message.getPendingState(),
        message.getExpiresTimestamp(),
        message.getNote());
  }
}
