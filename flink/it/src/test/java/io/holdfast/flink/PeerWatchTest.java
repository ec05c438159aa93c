package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.flink.Probe.Result;

import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.rpc.RpcService;
import org.apache.flink.runtime.rpc.RpcSystem;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.Future;

/** The leader's mirror rule on a clock of the test's own, and the probe against Flink's real RPC service. */
@Timeout(120)
class PeerWatchTest {
    private static final long MILLI = 1_000_000;

    private final PeerWatch watch = new PeerWatch(Duration.ofSeconds(5), this::renew, () -> isCutOff = true);
    private long now = System.nanoTime();
    private boolean leads = true;
    private boolean daemonReplies = true;
    private boolean isCutOff;
    private String lastQuery;

    private void renew() {
        PeerWatch.Report report = watch.report(leads, now);
        lastQuery = report.query;
        if (daemonReplies) {
            watch.acknowledged(report);
        }
    }

    private void probe(Result result, long millis) {
        for (long end = now + millis * MILLI; now - end < 0 && !isCutOff;) {
            long started = now;
            now += result == Result.UNREACHABLE ? Probe.TIMEOUT_MILLIS * MILLI : 0;
            now = started + watch.observed("standby", result, started);
        }
    }

    private boolean promises() {
        return lastQuery.endsWith("&lost_node_ms=5000");
    }

    @BeforeEach
    void meetThePeer() {
        watch.watch("standby", null);
    }

    @Test
    void a_leader_without_daemon_and_standby_steps_down_after_the_timeout() {
        probe(Result.REPLIED, 1000);
        assertEquals("?report=1&peer=standby&probe=replied&lost_node_ms=5000", lastQuery);
        daemonReplies = false;
        probe(Result.UNREACHABLE, 5000);
        assertFalse(isCutOff);
        assertTrue(promises(), "in a one-way partition this renewal arrives");
        probe(Result.UNREACHABLE, 200);
        assertTrue(isCutOff);
    }

    @Test
    void a_single_answer_under_heavy_loss_does_not_restart_the_timeout() {
        probe(Result.REPLIED, 1000);
        daemonReplies = false;
        probe(Result.UNREACHABLE, 3000);
        probe(Result.REPLIED, 1);
        probe(Result.UNREACHABLE, 2000);
        assertTrue(isCutOff);
    }

    @Test
    void an_armed_leader_keeps_its_pace_while_its_probes_are_refused() {
        probe(Result.REPLIED, 1000);
        probe(Result.REFUSED, 60_000);
        assertTrue(promises());
        assertEquals(250 * MILLI, watch.observed("standby", Result.REFUSED, now));
    }

    @Test
    void short_losses_do_not_add_up() {
        probe(Result.REPLIED, 1000);
        daemonReplies = false;
        for (int i = 0; i < 5; i++) {
            probe(Result.UNREACHABLE, 4000);
            probe(Result.REPLIED, 1000);
        }
        assertFalse(isCutOff);
    }

    @Test
    void an_outage_of_the_daemon_costs_nothing_while_the_host_of_the_standby_answers() {
        probe(Result.REPLIED, 1000);
        daemonReplies = false;
        for (Result result : new Result[] {Result.REPLIED, Result.ACCEPTED, Result.CLOSED, Result.REFUSED}) {
            probe(result, 20_000);
        }
        assertFalse(isCutOff);
    }

    @Test
    void a_leader_that_loses_only_its_standby_withdraws_its_promise() {
        probe(Result.REPLIED, 1000);
        probe(Result.UNREACHABLE, 1000);
        assertFalse(promises());
        daemonReplies = false;
        probe(Result.UNREACHABLE, 20_000);
        assertFalse(isCutOff);
        daemonReplies = true;
        probe(Result.REPLIED, 1000);
        assertTrue(promises());
    }

    @Test
    void a_promise_holds_from_the_moment_it_is_sent() {
        daemonReplies = false;
        probe(Result.REPLIED, 1000);
        probe(Result.UNREACHABLE, 6000);
        assertTrue(isCutOff);
    }

    @Test
    void no_promise_is_made_by_a_standby_or_about_a_peer_that_was_never_reached() {
        probe(Result.UNREACHABLE, 10_000);
        renew();
        assertFalse(promises());
        leads = false;
        probe(Result.REPLIED, 1000);
        assertFalse(promises());
        daemonReplies = false;
        probe(Result.UNREACHABLE, 10_000);
        assertFalse(isCutOff);
    }

    @Test
    void a_pause_of_this_process_does_not_count_as_silence() {
        probe(Result.REPLIED, 1000);
        daemonReplies = false;
        probe(Result.UNREACHABLE, 200);
        now += 20_000 * MILLI;
        probe(Result.UNREACHABLE, 4000);
        assertFalse(isCutOff);
    }

    @Test
    void the_rpc_service_of_this_flink_replies_to_the_probe_until_it_is_gone() throws Exception {
        Configuration configuration = new Configuration();
        /* Not closed: Netty's threads still load classes after the service has stopped, and Flink exits the JVM if that fails. */
        RpcSystem system = RpcSystem.load(configuration);
        RpcService service = system.remoteServiceBuilder(configuration, "127.0.0.1", "0").withBindAddress("127.0.0.1").createAndStart();
        Probe probe = Probe.of("pekko.tcp://flink@127.0.0.1:" + service.getPort());
        Await.until("a reply", () -> probe.run() == Result.REPLIED);
        /* stopService() up to Flink 1.16. */
        String stop = Arrays.stream(RpcService.class.getMethods()).anyMatch(each -> each.getName().equals("stopService"))
                ? "stopService" : "closeAsync";
        ((Future<?>) RpcService.class.getMethod(stop).invoke(service)).get();
        Await.until("a refusal", () -> probe.run() == Result.REFUSED);
    }

    @Test
    void a_port_that_accepts_and_stays_silent_is_present() throws Exception {
        try (ServerSocket paused = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            Await.until("the probe", () -> Probe.of("pekko.tcp://flink@127.0.0.1:" + paused.getLocalPort()).run() == Result.ACCEPTED);
        }
    }

    @Test
    void the_own_address_comes_from_the_configuration() {
        assertEquals("", Probe.ownAddressQuery(new Configuration()));
        assertEquals("&rpc=%5Bfd00%3A%3A1%5D%3A6123&rpc_tls=true", Probe.ownAddressQuery(Configuration.fromMap(Map.of(
                "jobmanager.rpc.address", "fd00::1", "jobmanager.rpc.port", "6123", "security.ssl.internal.enabled", "true"))));
        assertNull(Probe.of("pekko.tcp://flink@jm-1:70000"));
    }
}
