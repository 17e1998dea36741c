package evenkeel;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Chooses the order in which a call tries the servers. Calls stay with the server that has answered
 * last, unless a group that is at least as near has healthy members. Only a probe makes a member
 * healthy, so no caller waits to find out whether it is back.
 */
final class Route {
  /** A member that has failed rests before it is probed. That doubles if it fails again soon. */
  private static final long REST_MS_MIN = 1_000;

  private static final long REST_MS_MAX = 32_000;
  private static final long SOON_MS = 60_000;

  /** Healthy members are probed too, since callers may give up before a frozen one fails a try. */
  private static final long HEALTHY_PROBE_MS = 5_000;

  /** An address in the list. A lone one is no member, and so is never probed or healthy. */
  private static final class Place {
    String address;
    int group;
    boolean isMember;
    boolean isHealthy;
    boolean isProbed;
    long probeAtMs = Servers.nowMs();
    long failedAtMs = probeAtMs - SOON_MS;
    long restMs;
  }

  /** Each group is shuffled, so that clients differ. */
  private final List<Place> places = new ArrayList<>();

  private final Function<String, CompletableFuture<Boolean>> probe;
  private Place preferred;
  private int batches;

  /** The probe tells on the loop whether a server is serving. */
  Route(List<List<String>> groups, Function<String, CompletableFuture<Boolean>> probe) {
    this.probe = probe;
    for (int group = 0; group < groups.size(); group += 1) {
      List<String> addresses = new ArrayList<>(groups.get(group));
      Collections.shuffle(addresses);
      for (String address : addresses) {
        Place place = new Place();
        place.address = address;
        place.group = group;
        place.isMember = addresses.size() > 1;
        place.isHealthy = place.isMember && address.equals(addresses.get(0));
        places.add(place);
      }
    }
    preferred = places.get(0);
  }

  /**
   * Gives all addresses for a call, and starts the probes that are due. Batches take turns. Other
   * calls stay together, since some show one server's own view.
   */
  List<String> order(boolean isBatch) {
    List<Place> near = places.stream().filter(one -> one.group <= preferred.group).toList();
    near.forEach(this::probeIfDue);
    Place home = near.stream().filter(one -> one.isHealthy).findFirst().orElse(preferred);
    List<Place> healthy = healthyOf(home.group);
    Set<Place> order = new LinkedHashSet<>();
    if (isBatch && !healthy.isEmpty()) {
      batches = (batches + 1) % healthy.size();
      order.add(healthy.get(batches));
    }
    order.add(home);
    order.addAll(healthy);
    places.stream().filter(one -> one.group >= home.group).forEach(order::add);
    order.addAll(places);
    return order.stream().map(one -> one.address).toList();
  }

  void answered(String address) {
    preferred =
        places.stream().filter(one -> one.address.equals(address)).findFirst().orElse(preferred);
  }

  /** Takes a member out of its group's turns. */
  void rest(String address) {
    long nowMs = Servers.nowMs();
    for (Place place : places) {
      if (place.address.equals(address) && place.isHealthy) {
        boolean isSoon = nowMs - place.failedAtMs < SOON_MS;
        place.restMs = isSoon ? Math.min(2 * place.restMs, REST_MS_MAX) : REST_MS_MIN;
        place.isHealthy = false;
        place.failedAtMs = nowMs;
        place.probeAtMs = nowMs + place.restMs;
      }
    }
  }

  /** Hears that a server is silent, or takes no connection. */
  void lost(String address) {
    rest(address);
    if (preferred.address.equals(address) && healthyOf(preferred.group).isEmpty()) {
      preferred = places.get((places.indexOf(preferred) + 1) % places.size());
    }
  }

  private List<Place> healthyOf(int group) {
    return places.stream().filter(one -> one.group == group && one.isHealthy).toList();
  }

  private void probeIfDue(Place place) {
    if (place.isMember && !place.isProbed && Servers.nowMs() >= place.probeAtMs) {
      place.isProbed = true;
      probe.apply(place.address).thenAccept(isServing -> probed(place, isServing));
    }
  }

  private static void probed(Place place, boolean isServing) {
    place.isProbed = false;
    // A failure during the probe counts for more.
    if (Servers.nowMs() >= place.probeAtMs) {
      place.isHealthy = isServing;
      place.probeAtMs = Servers.nowMs() + (isServing ? HEALTHY_PROBE_MS : REST_MS_MIN);
    }
  }
}
