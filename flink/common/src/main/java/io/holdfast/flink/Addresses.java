package io.holdfast.flink;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/**
 * The IP addresses of host names. A replaced pod keeps its name, and the JVM and the cluster's DNS can each return its old
 * address for 30 s. DNS can also be down. So a standby announces the leading replica's address, and the last result of each
 * lookup is kept. The JVM's DNS settings are not changed.
 */
final class Addresses {
    /** Tests replace it. */
    interface Resolver {
        InetAddress[] resolve(String host) throws UnknownHostException;
    }

    private static final Pattern LITERAL = Pattern.compile("[0-9.]+|.*:.*");
    /** InetAddress would look up any other text as a name. */
    private static final Pattern IP = Pattern.compile("((25[0-5]|2[0-4]\\d|1?\\d?\\d)\\.){3}(25[0-5]|2[0-4]\\d|1?\\d?\\d)|[0-9a-fA-F]*:[0-9a-fA-F:.]+");

    volatile Resolver resolver = InetAddress::getAllByName;
    private final Map<String, Host> hosts = new ConcurrentHashMap<>();

    static boolean isLiteral(String host) {
        return LITERAL.matcher(host).matches();
    }

    Host of(String name) {
        return hosts.computeIfAbsent(name.toLowerCase(Locale.ROOT), Host::new);
    }

    /** A lookup, which has its own thread because the resolver can take half a minute and ignores interrupts. */
    static final class Lookup {
        final long startedNanos = System.nanoTime();
        final CompletableFuture<List<InetAddress>> result = new CompletableFuture<>();
    }

    final class Host {
        final String name;
        private InetAddress announced;
        private InetAddress connected;
        private List<InetAddress> resolved = List.of();
        private Lookup lookup;

        private Host(String name) {
            this.name = name;
        }

        /** Ignores a text that is not an IP address. */
        synchronized void announce(String ip) {
            try {
                announced = IP.matcher(ip).matches() ? InetAddress.getByName(ip) : null;
            } catch (UnknownHostException e) {
                announced = null;
            }
        }

        /** Null: there is none. */
        synchronized InetAddress announced() {
            return announced;
        }

        /** Reports an attempt that began with the announcement {@code tried}. {@code reached} is null if the attempt failed. */
        synchronized void attempted(InetAddress tried, InetAddress reached) {
            if (tried != null && tried.equals(announced) && !tried.equals(reached)) {
                announced = null;
            }
            if (reached != null) {
                connected = reached;
            }
        }

        /** The addresses to try if the lookup fails or is slow. */
        synchronized InetAddress[] known() {
            InetAddress[] all = resolved.toArray(new InetAddress[resolved.size() + (connected == null ? 0 : 1)]);
            if (connected != null) {
                all[all.length - 1] = connected;
            }
            return all;
        }

        /** Starts a lookup, unless one is running. */
        synchronized Lookup lookUp() {
            if (lookup == null || lookup.result.isDone()) {
                Lookup started = new Lookup();
                lookup = started;
                if (isLiteral(name)) {
                    resolve(started);
                } else {
                    Cluster.threads("holdfast-resolve").newThread(() -> resolve(started)).start();
                }
            }
            return lookup;
        }

        private void resolve(Lookup started) {
            try {
                List<InetAddress> found = List.of(resolver.resolve(name));
                synchronized (this) {
                    resolved = found;
                }
                started.result.complete(found);
            } catch (UnknownHostException | RuntimeException e) {
                started.result.completeExceptionally(e);
            }
        }
    }
}
