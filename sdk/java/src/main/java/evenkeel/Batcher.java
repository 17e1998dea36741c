package evenkeel;

import evenkeel.v1.CreateTransferResult;
import evenkeel.v1.CreateTransfersRequest;
import evenkeel.v1.CreateTransfersResponse;
import evenkeel.v1.LedgerGrpc;
import io.grpc.Metadata;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Future;

/**
 * Combines single transfers. One is sent at once unless earlier batches are unanswered, and those
 * that come meanwhile make the next. Each batch is a SubmitTransfers call with one {@code bundle},
 * whose transfers the server books and answers apart.
 */
final class Batcher {
  /** So many batches may be without any answer. One counts as such for FRESH_MS at most. */
  private static final int FRESH_MAX = 2;

  private static final long FRESH_MS = 50;

  /**
   * A batch of this size takes all their places, unless it is full. Otherwise the first callers
   * that come back from a large batch would each get a call of their own.
   */
  private static final int LARGE = 16;

  /** A busy executor holds the next batch up for this long at most. */
  private static final long HANDING_OUT_MS_MAX = 2;

  /** Beyond this many, as while a unit is down, the rest of the oldest goes with the next. */
  private static final int OPEN_MAX = 256;

  /** A transfer takes its own size, and at most so much more in a request. */
  private static final int BATCH_BYTES_MAX = 768 << 10;

  private static final int TRANSFER_BYTES = 256;

  private record Entry(evenkeel.v1.Transfer transfer, Waiter<CreateTransferResult> waiter) {}

  private final Servers servers;
  private final Map<Waiter<?>, Entry> queue = new LinkedHashMap<>();
  private final Set<Batch> open = new LinkedHashSet<>();
  private int fresh;
  private boolean isFlushDue;

  Batcher(Servers servers) {
    this.servers = servers;
  }

  void add(evenkeel.v1.Transfer transfer, Waiter<CreateTransferResult> waiter) {
    queue.put(waiter, new Entry(transfer, waiter));
    waiter.onGaveUp = () -> queue.remove(waiter);
    flushSoon();
  }

  /** Transfers that are already on their way to the loop come first. */
  private void flushSoon() {
    if (!isFlushDue && fresh < FRESH_MAX) {
      isFlushDue = true;
      servers.loop.execute(this::flush);
    }
  }

  private void flush() {
    isFlushDue = false;
    while (fresh < FRESH_MAX && !queue.isEmpty()) {
      List<Entry> entries =
          open.size() < OPEN_MAX ? new ArrayList<>() : open.iterator().next().end();
      int bytes = entries.stream().mapToInt(Batcher::bytesOf).sum();
      for (Iterator<Entry> next = queue.values().iterator();
          next.hasNext() && bytes < BATCH_BYTES_MAX; ) {
        Entry entry = next.next();
        next.remove();
        entries.add(entry);
        bytes += bytesOf(entry);
      }
      Batch batch = new Batch(entries);
      open.add(batch);
      batch.places = entries.size() >= LARGE && queue.isEmpty() ? FRESH_MAX : 1;
      fresh += batch.places;
      batch.freshness = servers.after(FRESH_MS, batch::makeRoom);
      batch.start();
    }
  }

  private static int bytesOf(Entry entry) {
    return entry.transfer.getSerializedSize() + TRANSFER_BYTES;
  }

  private final class Batch extends Call<CreateTransfersRequest, CreateTransfersResponse> {
    /** The server numbers these from 0 in each try. */
    private List<Entry> entries;

    private int unanswered;
    private int places;
    private Future<?> freshness;

    Batch(List<Entry> entries) {
      super(Batcher.this.servers, LedgerGrpc.getSubmitTransfersMethod());
      this.entries = entries;
      unanswered = entries.size();
      for (Entry entry : entries) {
        entry.waiter.call = this;
        entry.waiter.onGaveUp = this::oneGaveUp;
      }
    }

    private List<Entry> waiting() {
      return new ArrayList<>(entries.stream().filter(one -> !one.waiter.isDone).toList());
    }

    @Override
    CreateTransfersRequest request(Metadata headers) {
      headers.put(Failure.key("evenkeel-drain"), "1");
      entries = waiting();
      CreateTransfersRequest.Builder request = CreateTransfersRequest.newBuilder().setBundle(true);
      entries.forEach(one -> request.addTransfers(one.transfer));
      if (entries.stream().anyMatch(one -> !one.waiter.traceparent.isEmpty())) {
        entries.forEach(one -> request.addTraceparents(one.waiter.traceparent));
      }
      return request.build();
    }

    @Override
    long timeoutMs() {
      return STALL_MS;
    }

    @Override
    void onMessage(CreateTransfersResponse answer) {
      for (int i = 0; i < answer.getResultsCount(); i += 1) {
        int number = answer.getMessagesCount() > 0 ? answer.getMessages(i) : answer.getMessage();
        Waiter<CreateTransferResult> waiter = entries.get(number).waiter;
        unanswered -= waiter.isDone ? 0 : 1;
        waiter.complete(answer.getResults(i));
      }
      if (places == 1) {
        makeRoom();
      } else {
        // The callers get their results first, so that their next transfers share a batch.
        servers.runForUser(() -> servers.loop.execute(this::makeRoom));
        servers.after(HANDING_OUT_MS_MAX, this::makeRoom);
      }
    }

    @Override
    Failure onEnd() {
      if (unanswered > 0) {
        return Failure.unanswered("the batch has ended without all answers");
      }
      leave();
      return null;
    }

    @Override
    boolean mayHaveBooked(Failure failure) {
      return !failure.nothingDone() || (failure.isOfOneTransfer() && entries.size() > 1);
    }

    @Override
    boolean goesOn(long pauseMs) {
      return unanswered > 0;
    }

    /**
     * A refusal may be for the sake of one transfer, so the batch is halved until that is alone.
     * The halves wait for their turn as other calls do.
     */
    @Override
    void fail(Failure failure) {
      List<Entry> rest = end();
      if (!failure.isOfContent() || entries.size() == 1) {
        rest.forEach(one -> one.waiter.fail(failure));
        return;
      }
      int middle = rest.size() / 2;
      for (List<Entry> half : List.of(rest.subList(0, middle), rest.subList(middle, rest.size()))) {
        if (!half.isEmpty()) {
          servers.enter(new Batch(half));
        }
      }
    }

    private void oneGaveUp() {
      unanswered -= 1;
      if (unanswered == 0) {
        end();
      }
    }

    /** Stops the batch, and gives the transfers that still wait. */
    private List<Entry> end() {
      List<Entry> rest = waiting();
      rest.forEach(one -> one.waiter.wasUnanswered |= mayBeDone());
      stop();
      leave();
      makeRoom();
      return rest;
    }

    private void leave() {
      if (!open.remove(this)) {
        servers.leave(this);
      }
    }

    private void makeRoom() {
      if (freshness != null) {
        freshness.cancel(false);
        freshness = null;
        fresh -= places;
        flushSoon();
      }
    }
  }
}
