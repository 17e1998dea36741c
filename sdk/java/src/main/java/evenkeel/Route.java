package evenkeel;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Chooses the order in which a call tries the servers. Calls stay with the server that answered
 * last, unless a group that is at least as near has healthy members. Only a background probe marks
 * a member healthy again, so no caller waits to find out whether it is back.
 */
final class Route {
  /**
   * The first cooldown of a failed group member, after which it is probed. The cooldown doubles if
   * the member fails again within SOON_MS.
   */
  private static final long REST_MS_MIN = 1_000;

  private static final long REST_MS_MAX = 32_000;
  private static final long SOON_MS = 60_000;

  /**
   * The interval between probes of a healthy group member. Callers may give up before an attempt at
   * a frozen member fails, so failures alone would not reveal it.
   */
  private static final long HEALTHY_PROBE_MS = 5_000;

  /**
   * A configured server. One that is alone in its group is not a member, and is never probed or
   * marked healthy.
   */
  private static final class Target {
    String address;
    int group;
    boolean isMember;
    boolean isHealthy;
    boolean isProbed;
    long probeAtMs = Servers.nowMs();
    long failedAtMs = probeAtMs - SOON_MS;
    long restMs;
  }

  /** All servers, the nearest group first. Each group is shuffled, to spread the clients. */
  private final List<Target> targets = new ArrayList<>();

  private final Function<String, CompletableFuture<Boolean>> probe;
  private Target preferred;
  private int batches;

  /** {@code probe} reports whether a server is serving, and must complete on the loop thread. */
  Route(List<List<String>> groups, Function<String, CompletableFuture<Boolean>> probe) {
    this.probe = probe;
    for (int group = 0; group < groups.size(); group += 1) {
      List<String> addresses = new ArrayList<>(groups.get(group));
      Collections.shuffle(addresses);
      for (String address : addresses) {
        Target target = new Target();
        target.address = address;
        target.group = group;
        target.isMember = addresses.size() > 1;
        target.isHealthy = target.isMember && address.equals(addresses.get(0));
        targets.add(target);
      }
    }
    preferred = targets.get(0);
  }

  /**
   * Returns all addresses in the order for one call to try, and starts the probes that are due.
   * Batches go round-robin to the healthy members. Other calls stay with one server, because some
   * return that server's own view.
   */
  List<String> order(boolean isBatch) {
    List<Target> near = targets.stream().filter(one -> one.group <= preferred.group).toList();
    near.forEach(this::probeIfDue);
    Target home = near.stream().filter(one -> one.isHealthy).findFirst().orElse(preferred);
    List<Target> healthy = healthyOf(home.group);
    Set<Target> order = new LinkedHashSet<>();
    if (isBatch && !healthy.isEmpty()) {
      batches = (batches + 1) % healthy.size();
      order.add(healthy.get(batches));
    }
    order.add(home);
    order.addAll(healthy);
    targets.stream().filter(one -> one.group >= home.group).forEach(order::add);
    order.addAll(targets);
    return order.stream().map(one -> one.address).toList();
  }

  void answered(String address) {
    preferred =
        targets.stream().filter(one -> one.address.equals(address)).findFirst().orElse(preferred);
  }

  /** Takes a failed member out of its group's rotation for a cooldown. */
  void rest(String address) {
    long nowMs = Servers.nowMs();
    for (Target target : targets) {
      if (target.address.equals(address) && target.isHealthy) {
        boolean isSoon = nowMs - target.failedAtMs < SOON_MS;
        target.restMs = isSoon ? Math.min(2 * target.restMs, REST_MS_MAX) : REST_MS_MIN;
        target.isHealthy = false;
        target.failedAtMs = nowMs;
        target.probeAtMs = nowMs + target.restMs;
      }
    }
  }

  /** Records that a server is silent or accepts no connection, so that calls prefer another. */
  void lost(String address) {
    rest(address);
    if (preferred.address.equals(address) && healthyOf(preferred.group).isEmpty()) {
      preferred = targets.get((targets.indexOf(preferred) + 1) % targets.size());
    }
  }

  private List<Target> healthyOf(int group) {
    return targets.stream().filter(one -> one.group == group && one.isHealthy).toList();
  }

  private void probeIfDue(Target target) {
    if (target.isMember && !target.isProbed && Servers.nowMs() >= target.probeAtMs) {
      target.isProbed = true;
      probe.apply(target.address).thenAccept(isServing -> probed(target, isServing));
    }
  }

  private static void probed(Target target, boolean isServing) {
    target.isProbed = false;
    // A call's failure during the probe overrides the probe's result.
    if (Servers.nowMs() >= target.probeAtMs) {
      target.isHealthy = isServing;
      target.probeAtMs = Servers.nowMs() + (isServing ? HEALTHY_PROBE_MS : REST_MS_MIN);
    }
  }
}
