package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.checkpoint.CompletedCheckpointStore;
import org.apache.flink.runtime.persistence.PossibleInconsistentStateException;

import com.sun.net.httpserver.HttpServer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A proxy or gateway responds in the daemon's place, or retries a request on its own. */
@Timeout(120)
class ForeignResponsesTest extends Leading {
    private static final Duration LONG = Duration.ofSeconds(30);
    /** The headers of a stream, and then nothing. */
    private static final String SILENT = "200 silent";
    private static final List<String> FOREIGN = List.of(
            "502 <html><h1>502 Bad Gateway</h1></html>",
            "503 no healthy upstream",
            "504 {\"title\":\"Gateway Timeout\",\"status\":504}",
            "502 {\"status\":\"error\"}",
            "502 {\"status\":\"FENCED\",\"message\":\"the code does not match\",\"retry\":false}",
            "503 {\"status\":\"UNAVAILABLE\",\"message\":\"upstream reset\"}",
            "404 {\"status\":\"NOT_FOUND\",\"message\":\"no route\"}",
            "401 {\"message\":\"Unauthorized\"}",
            "413 <html><h1>413 Request Entity Too Large</h1></html>",
            "429 ",
            "302 ",
            "202 {\"revision\":1}",
            "200 <html>Please sign in</html>\n",
            "200 {\"status\":\"OK\"}\n",
            "200 ");

    private HttpServer proxy;
    private volatile String response;

    @BeforeEach
    void startProxy() throws Exception {
        proxy = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        proxy.createContext("/", exchange -> {
            exchange.getRequestBody().readAllBytes();
            String now = response;
            exchange.sendResponseHeaders(Integer.parseInt(now.substring(0, 3)), 0);
            if (now.equals(SILENT)) {
                exchange.getResponseBody().flush();
                return;
            }
            exchange.getResponseBody().write(now.substring(4).getBytes(StandardCharsets.UTF_8));
            exchange.close();
        });
        proxy.start();
    }

    @AfterEach
    void stopProxy() {
        proxy.stop(0);
    }

    private String proxyUrl() {
        return "http://127.0.0.1:" + proxy.getAddress().getPort();
    }

    private Client client(String... endpoints) {
        return new Client(List.of(endpoints), LONG, new Security(new Configuration()));
    }

    private Client.Call commit() throws Exception {
        return new Client.Call("POST", cluster.path + "/jobs/" + JOB + "/checkpoints").json(Client.object());
    }

    private HoldfastException failure(Client.Call call) {
        return assertThrows(HoldfastException.class, () -> OneAttempt.call(client(proxyUrl()), call), response);
    }

    @Test
    void write_has_an_unknown_outcome_and_the_message_shows_the_response() throws Exception {
        for (String each : FOREIGN) {
            response = each;
            HoldfastException e = failure(commit());
            assertTrue(e.isAmbiguous() && e.is("UNKNOWN"), each);
            assertTrue(e.getMessage().contains("HTTP " + each.substring(0, 3)), e.getMessage());
        }
    }

    /** An empty list would start a job without state, and a wrong payload would quarantine its job graph. */
    @Test
    void read_is_neither_empty_nor_not_found() {
        for (String each : FOREIGN) {
            response = each;
            for (String path : List.of("", "/graphs", "/graphs/" + JOB, "/graphs/" + JOB + "/info", "/results?state=dirty",
                    "/results/" + JOB, "/jobs/" + JOB + "/checkpoints")) {
                assertTrue(failure(new Client.Call("GET", cluster.path + path)).is("UNAVAILABLE"), each + " " + path);
            }
        }
    }

    @Test
    void call_continues_at_the_next_endpoint_and_a_refusal_there_is_not_definite() throws Exception {
        for (String each : FOREIGN) {
            response = each;
            Client.Call stale = commit().fenced(new Leadership("0".repeat(32), 0, UUID.randomUUID()));
            HoldfastException e = assertThrows(HoldfastException.class, () -> client(proxyUrl(), daemon.endpoint()).call(stale, LONG));
            assertTrue(e.is("FENCED") && e.isAmbiguous(), each);
            assertTrue(e.getMessage().contains("HTTP " + each.substring(0, 3)), e.getMessage());
        }
    }

    @Test
    void errors_of_the_daemons_http_layer_are_definite() throws Exception {
        for (String each : List.of("400 INVALID", "413 TOO_LARGE", "414 HEADERS", "431 HEADERS", "408 TIMEOUT", "503 NO_MEMORY")) {
            response = each.substring(0, 4) + "{\"status\":\"" + each.substring(4) + "\",\"message\":\"why\",\"retry\":false}\n";
            HoldfastException e = failure(commit());
            assertTrue(e.is(each.substring(4)), e.getMessage());
        }
    }

    private void watchFindsTheLeader(String first) throws Exception {
        response = first;
        Configuration configuration = configuration();
        configuration.setString(HoldfastOptions.ENDPOINTS.key(), proxyUrl() + "," + daemon.endpoint());
        configuration.setString(HoldfastOptions.REQUEST_TIMEOUT.key(), "1 s");
        Cluster taskManager = new Cluster(configuration);
        try {
            CompletableFuture<String> address = new CompletableFuture<>();
            taskManager.watch.retrieve("dispatcher", leader -> address.complete(leader.getLeaderAddress()));
            assertEquals("pekko://leader", address.completeOnTimeout("none", 20, TimeUnit.SECONDS).get(), first);
        } finally {
            taskManager.close();
        }
    }

    @Test
    void watch_continues_at_the_next_endpoint() throws Exception {
        driver.publishAddress("dispatcher", events.granted, "pekko://leader");
        for (String each : FOREIGN) {
            watchFindsTheLeader(each);
        }
        watchFindsTheLeader(SILENT);
    }

    /** The plugin sees one request and one refusal, but the proxy's first attempt was stored. */
    @Test
    void stored_checkpoint_is_not_reported_as_refused_after_a_retry_by_a_proxy() throws Exception {
        CompletedCheckpointStore store = store();
        daemon.fault(FakeDaemon.Fault.STORED_THEN_FENCED, "POST " + commit().path, 1);
        assertThrows(PossibleInconsistentStateException.class, () -> add(store, 1));
        assertEquals(List.of(1L), daemon.checkpoints(JOB.toHexString()));
    }

    @Test
    void refusal_that_cannot_be_checked_is_not_definite() throws Exception {
        CompletedCheckpointStore store = store();
        daemon.faults(request -> request.endsWith("/checkpoints") ? FakeDaemon.Fault.UNAVAILABLE : FakeDaemon.Fault.NONE);
        assertThrows(PossibleInconsistentStateException.class, () -> add(store, 1));
    }

    @Test
    void checkpoint_that_reached_no_server_is_definitely_not_stored() throws Exception {
        CompletedCheckpointStore store = store();
        cluster.client.close();
        daemon.close();
        assertFalse(assertThrows(HoldfastException.class, () -> add(store, 1)).isAmbiguous());
    }
}
