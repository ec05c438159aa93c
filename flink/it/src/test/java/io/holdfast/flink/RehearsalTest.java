package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.flink.FakeDaemon.Fault;

import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

import java.io.Serializable;
import java.nio.file.Files;
import java.util.List;
import java.util.stream.Collectors;

/** What a standby reads ahead of a takeover, and that it leaves no trace. */
@Timeout(60)
class RehearsalTest extends Leading {
    private static final String GRAPHS = "GET /v1/clusters/default/test/graphs";
    private static final String NAME = JOB.toHexString();

    private Cluster standby;

    @BeforeEach
    void standBy() {
        standby = new Cluster(configuration());
    }

    @AfterEach
    void leave() {
        standby.close();
    }

    private void submit(String name, Serializable plan) throws Exception {
        new PayloadStore<>(cluster, "graphs").addAndLock(name, plan);
    }

    private Rehearsal rehearse() throws Exception {
        Rehearsal rehearsal = new Rehearsal(standby, new Warmup(standby));
        rehearsal.run();
        return rehearsal;
    }

    private static boolean isWarmingUp() {
        return Thread.getAllStackTraces().keySet().stream().anyMatch(thread -> thread.getName().equals("holdfast-warmup"));
    }

    @Test
    void graphs_and_checkpoints_are_read_some_times_and_nothing_is_written() throws Exception {
        submit(NAME, "plan");
        add(store(), 1);
        daemon.forgetRequests();
        assertTrue(rehearse().isComplete());
        assertTrue(daemon.count(GRAPHS + "/" + NAME) > 1);
        List<String> others = daemon.requests().stream()
                .filter(each -> !each.startsWith("GET ") && !each.contains("/sessions/")).collect(Collectors.toList());
        assertEquals(List.of(), others);
    }

    @Test
    void what_is_large_or_cannot_be_read_is_passed_over_and_not_set_aside() throws Exception {
        String large = new JobID(1, 1).toHexString();
        String damaged = new JobID(1, 3).toHexString();
        submit(large, new byte[Rehearsal.SIZE_MAX]);
        submit(damaged, "plan");
        submit(NAME, "plan");
        add(store(), 1);
        daemon.damage("graphs", damaged);
        Files.move(storageDir.resolve("test"), folder.resolve("hidden"));
        daemon.forgetRequests();
        assertFalse(rehearse().isComplete());
        assertEquals(0, daemon.count(GRAPHS + "/" + large));
        assertTrue(daemon.count(GRAPHS + "/" + NAME) > 1, "it goes on behind one that is damaged");
        for (String each : List.of(large, damaged, NAME)) {
            assertNull(daemon.quarantined("graphs", each));
        }
        assertFalse(daemon.quarantinedCheckpoint(NAME, 1));
        Files.move(folder.resolve("hidden"), storageDir.resolve("test"));
        assertTrue(rehearse().isComplete());
    }

    @Test
    void large_object_is_not_read() throws Exception {
        submit(NAME, "plan");
        add(store(), 1);
        Files.write(object(JOB, 1), new byte[Rehearsal.SIZE_MAX + 1]);
        Rehearsal rehearsal = rehearse();
        assertFalse(rehearsal.isComplete());
        assertTrue(rehearsal.toString().contains(" has " + (Rehearsal.SIZE_MAX + 1) + " bytes"), rehearsal.toString());
    }

    @Test
    void leadership_ends_it_at_once() throws Exception {
        daemon.ttl = 60_000;
        Configuration patient = configuration();
        patient.setString(HoldfastOptions.SESSION_TIMEOUT.key(), "60 s");
        patient.setString(HoldfastOptions.REQUEST_TIMEOUT.key(), "50 s");
        patient.setString(HoldfastOptions.COMMIT_TIMEOUT.key(), "20 s");
        Cluster next = new Cluster(patient);
        daemon.faults(request -> request.equals(GRAPHS) ? Fault.HANG : Fault.NONE);
        Events told = new Events();
        ElectionDriver waiting = next.elect(told);
        try {
            Await.until("a rehearsal that waits for its answer", () -> daemon.count(GRAPHS) > 0);
            assertTrue(isWarmingUp());
            driver.close();
            cluster.close();
            told.expect("grant");
            Await.until("no rehearsal", 10, () -> !isWarmingUp());
        } finally {
            waiting.close();
            next.close();
        }
    }

    @Test
    void first_job_is_rehearsed_when_it_is_there() throws Exception {
        standby.watch.retrieve(Cluster.DISPATCHER, information -> {}); /* as each JobManager does */
        new Warmup(standby, 0, 1).begin();
        Await.until("a first look", () -> daemon.count(GRAPHS) > 0);
        submit(NAME, "plan");
        add(store(), 1);
        driver.publishAddress(Cluster.jobMaster(JOB), events.granted, "pekko.tcp://flink@localhost:1/user/rpc/jobmanager_2");
        Await.until("the job's graph to be read", () -> daemon.count(GRAPHS + "/" + NAME) > 1);
        Await.until("the end of the warm-up", () -> !isWarmingUp());
    }

    @Test
    void warm_standby_begins_to_read_with_the_grant() throws Exception {
        submit(NAME, "plan");
        add(store(), 1);
        Events told = new Events();
        ElectionDriver waiting = standby.elect(told);
        try {
            Await.until("a warm standby", () -> standby.warmup.isWarm() && !isWarmingUp());
            daemon.forgetRequests();
            driver.close();
            cluster.close();
            told.expect("grant");
            Await.until("the graph to be read, though nobody asks", () -> daemon.count(GRAPHS + "/" + NAME) > 0);
            PayloadStore<String> plans = new PayloadStore<>(standby, "graphs");
            assertEquals(List.of(NAME), List.copyOf(plans.getAllHandles()));
            assertEquals("plan", plans.getAndLock(NAME).retrieveState());
            assertEquals(1, daemon.count(GRAPHS + "/" + NAME));
            plans.getAllHandles();
            assertEquals(2, daemon.count(GRAPHS + "/" + NAME), "later it is read anew");
        } finally {
            waiting.close();
        }
    }

    @Test
    void setting_leaves_it_out() throws Exception {
        Await.until("the end of earlier ones", () -> !isWarmingUp());
        standby.configuration.set(HoldfastOptions.WARM_UP, false);
        new Warmup(standby, 60_000, 1).begin();
        assertFalse(isWarmingUp());
    }
}
