package evenkeel;

/** A row of a statement or a query. {@code balances} is null unless the request asked for them. */
public record Booking(Transfer transfer, long bookedTimestamp, Balances balances) {}
