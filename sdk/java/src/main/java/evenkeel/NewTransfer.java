package evenkeel;

import static evenkeel.Numbers.toBytes;
import static evenkeel.Numbers.toUint32;
import static evenkeel.Numbers.unsigned;

import evenkeel.v1.Note;
import evenkeel.v1.TransferFlag;
import java.math.BigInteger;

/** A transfer to create. A setter throws {@link NothingDoneException} for a bad number. */
public final class NewTransfer {
  /**
   * The flags of the transfers that need no amount: a void, an account block (freeze), and a
   * transfer that only closes an account.
   */
  private static final int WITHOUT_AMOUNT =
      TransferFlag.TRANSFER_FLAG_VOID_PENDING_TRANSFER_VALUE
          | TransferFlag.TRANSFER_FLAG_CLOSING_DEBIT_VALUE
          | TransferFlag.TRANSFER_FLAG_CLOSING_CREDIT_VALUE
          | TransferFlag.TRANSFER_FLAG_BLOCKING_DEBIT_VALUE
          | TransferFlag.TRANSFER_FLAG_BLOCKING_CREDIT_VALUE;

  private final evenkeel.v1.Transfer.Builder message = evenkeel.v1.Transfer.newBuilder();

  public NewTransfer(BigInteger id) {
    message.setId(toBytes("id", id));
  }

  public NewTransfer debitAccountId(BigInteger value) {
    message.setDebitAccountId(toBytes("debitAccountId", value));
    return this;
  }

  public NewTransfer creditAccountId(BigInteger value) {
    message.setCreditAccountId(toBytes("creditAccountId", value));
    return this;
  }

  /** Sets the amount, in minor units of the currency. {@link Numbers#amount} converts decimals. */
  public NewTransfer amount(BigInteger value) {
    message.setAmount(toBytes("amount", value));
    return this;
  }

  public NewTransfer amount(long value) {
    return amount(BigInteger.valueOf(value));
  }

  public NewTransfer pendingId(BigInteger value) {
    message.setPendingId(toBytes("pendingId", value));
    return this;
  }

  /** Sets the seconds after which a pending transfer expires. 0 means never. */
  public NewTransfer timeout(long value) {
    message.setTimeout(toUint32("timeout", value));
    return this;
  }

  public NewTransfer note(Note value) {
    message.setNote(value);
    return this;
  }

  public NewTransfer ledger(long value) {
    message.setLedger(toUint32("ledger", value));
    return this;
  }

  public NewTransfer code(long value) {
    message.setCode((int) unsigned("code", value, 16));
    return this;
  }

  /** Adds these flags. */
  public NewTransfer flags(TransferFlag... flags) {
    for (TransferFlag flag : flags) {
      message.setFlags(message.getFlags() | flag.getNumber());
    }
    return this;
  }

  public NewTransfer userData128(BigInteger value) {
    message.setUserData128(toBytes("userData128", value));
    return this;
  }

  /** Sets the 64-bit user data. All 64 bits are stored, and the ledger reads them as unsigned. */
  public NewTransfer userData64(long value) {
    message.setUserData64(value);
    return this;
  }

  public NewTransfer userData32(long value) {
    message.setUserData32(toUint32("userData32", value));
    return this;
  }

  /** Sets the past booking time of an imported transfer, in nanoseconds since 1970. */
  public NewTransfer timestamp(long value) {
    message.setTimestamp(unsigned("timestamp", value, 63));
    return this;
  }

  /**
   * Returns the transfer as a generated protobuf message. Throws if it needs an amount and has
   * none.
   */
  public evenkeel.v1.Transfer toMessage() {
    if (message.getAmount().isEmpty() && (message.getFlags() & WITHOUT_AMOUNT) == 0) {
      throw NothingDoneException.invalid("amount: missing");
    }
    return message.build();
  }
}
