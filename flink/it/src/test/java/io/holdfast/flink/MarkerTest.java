package io.holdfast.flink;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.HighAvailabilityOptions;
import org.apache.flink.runtime.checkpoint.CompletedCheckpointStore;
import org.apache.flink.runtime.highavailability.HighAvailabilityServicesUtils;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;

/** The ConfigMap through which the Flink Kubernetes Operator sees and discards a cluster's HA metadata. */
class MarkerTest extends Leading {
    private static final String UID = "0b5e1c52-7d0a-4a7e-9a53-1f0c2f6d8e11";
    private static final String SAVEPOINT = "execution.savepoint.path";
    private static final String LAST_STATE = "KUBERNETES_OPERATOR_LAST_STATE";

    private FakeKubernetes kubernetes;

    @BeforeEach
    void serve() throws IOException {
        kubernetes = new FakeKubernetes(folder);
    }

    @AfterEach
    void stopServing() {
        kubernetes.close();
    }

    @Override
    Cluster newCluster(Configuration configuration) {
        Cluster made = new Cluster(configuration);
        made.marker.api = () -> kubernetes.connect();
        return made;
    }

    /** Replaces the JobManager by one of an application that the operator has deployed. */
    private void deploy(String key, String value) throws Exception {
        leadAgain(
                HighAvailabilityOptions.HA_MODE.key(), OperatorSettings.HA_TYPE, "execution.target", "embedded",
                "kubernetes.namespace", "flink", "kubernetes.cluster-id", "test",
                "kubernetes.jobmanager.owner.reference", "kind:FlinkDeployment,name:test,uid:" + UID + ",controller:false", key, value);
    }

    private void deploy() throws Exception {
        deploy(SAVEPOINT, "");
    }

    private ObjectNode written() {
        assertTrue(cluster.marker.awaitWritten(Duration.ofSeconds(30)));
        return kubernetes.map;
    }

    private boolean hasCheckpoint() {
        return written().path("data").has("checkpointID-holdfast");
    }

    @Test
    void the_type_is_kubernetes_ha_for_the_operator_and_the_plugin_for_flink() throws Exception {
        assertTrue(OperatorSettings.HA_TYPE.equalsIgnoreCase("org.apache.flink.kubernetes.highavailability.KubernetesHaServicesFactory"));
        Configuration configuration = configuration();
        configuration.set(HighAvailabilityOptions.HA_MODE, OperatorSettings.HA_TYPE);
        try (AutoCloseable services = HighAvailabilityServicesUtils.createClientHAService(configuration, error -> {})) {
            assertEquals(ClientServices.class, services.getClass());
        }
    }

    @Test
    void it_follows_the_job_without_a_request_per_checkpoint() throws Exception {
        deploy();
        CompletedCheckpointStore store = store();
        JsonNode metadata = written().path("metadata");
        assertEquals("test-holdfast-config-map", metadata.path("name").asText());
        assertEquals("{\"app\":\"test\",\"type\":\"flink-native-kubernetes\",\"holdfast.io/marker\":\"true\","
                + "\"configmap-type\":\"high-availability\"}",
                metadata.path("labels").toString());
        assertEquals(UID, metadata.path("ownerReferences").path(0).path("uid").asText());
        assertFalse(hasCheckpoint());
        for (int id = 1; id <= 5; id++) {
            add(store, id);
            assertTrue(hasCheckpoint());
        }
        cluster.recovery.cleanUp(JOB);
        assertNull(written());
        assertEquals(List.of("GET", "POST", "GET", "PUT", "GET", "DELETE"), kubernetes.requests);
    }

    @Test
    void the_ordinary_type_makes_no_request() throws Exception {
        deploy(HighAvailabilityOptions.HA_MODE.key(), HoldfastHaServicesFactory.class.getName());
        cluster.deployment.declare();
        add(store(), 1);
        written();
        assertEquals(List.of(), kubernetes.requests);
        assertFalse(daemon.declared.has("marker"));
    }

    @Test
    void a_job_has_no_marker_until_its_savepoint_is_stored() throws Exception {
        deploy();
        store(cluster, new JobID(3, 4));
        assertNotNull(written());
        deploy(SAVEPOINT, "s3://b/savepoint-1");
        CompletedCheckpointStore store = store();
        assertNull(written());
        add(store, 1);
        assertTrue(hasCheckpoint());
    }

    @Test
    void a_last_state_deployment_without_checkpoints_does_not_become_stateless() throws Exception {
        deploy();
        add(store(cluster, new JobID(3, 4)), 1);
        written();
        deploy(SAVEPOINT, LAST_STATE);
        store();
        assertTrue(hasCheckpoint());
    }

    @Test
    void the_next_leader_writes_a_marker_that_was_never_written() throws Exception {
        add(store(), 1);
        deploy();
        store();
        assertTrue(hasCheckpoint());
    }

    @Test
    void checkpoints_and_failovers_do_not_need_the_api_server() throws Exception {
        kubernetes.failure = 503;
        deploy();
        cluster.deployment.declare();
        assertEquals(List.of(), kubernetes.requests);
        add(store(), 1);
        Await.until("a retry", () -> kubernetes.requests.size() >= 2);
        kubernetes.failure = 0;
        assertTrue(hasCheckpoint());
    }

    @Test
    void a_replaced_leader_does_not_delete_the_marker_of_its_successor() throws Exception {
        deploy();
        add(store(), 1);
        ObjectNode successors = written().deepCopy();
        kubernetes.before = method -> {
            if (method.equals("DELETE")) {
                daemon.reportsOtherLeader = true;
                kubernetes.store(successors);
            }
        };
        kubernetes.requests.clear();
        cluster.recovery.cleanUp(JOB);
        Await.until("two retries", () -> kubernetes.requests.size() >= 4);
        assertEquals(List.of("GET", "DELETE", "GET", "GET"), List.copyOf(kubernetes.requests).subList(0, 4));
        assertNotNull(kubernetes.map);
    }

    @Test
    void a_config_map_without_the_label_is_not_changed() throws Exception {
        kubernetes.store((ObjectNode) Client.JSON.readTree("{\"metadata\":{\"annotations\":{\"a\":\"b\"}}}"));
        deploy();
        store();
        Await.until("a retry", () -> kubernetes.requests.size() >= 2);
        assertFalse(kubernetes.requests.contains("PUT"));
        kubernetes.store((ObjectNode) Client.JSON.readTree(
                "{\"metadata\":{\"annotations\":{\"a\":\"b\"},\"labels\":{\"holdfast.io/marker\":\"true\"}}}"));
        assertEquals("default/test", written().path("data").path("cluster").asText());
        assertEquals("b", written().path("metadata").path("annotations").path("a").asText());
    }

    @Test
    void a_session_cluster_has_one_marker_whatever_its_jobs_do() throws Exception {
        deploy("execution.target", "kubernetes-session");
        assertNotNull(written());
        add(store(), 1);
        cluster.recovery.cleanUp(JOB);
        written();
        assertEquals(List.of("GET", "POST"), kubernetes.requests);
        cluster.cleanUpAll();
        assertNull(written());
    }

    @Test
    void a_session_cluster_does_not_start_without_one_of_its_jobs() throws Exception {
        new PayloadStore<String>(cluster, "graphs").addAndLock(JOB.toHexString(), "plan");
        add(store(), 1);
        Files.delete(folder.resolve("chk-1/_metadata"));
        Files.delete(object(JOB, 1));
        deploy("execution.target", "kubernetes-session");
        String message = assertThrows(IOException.class, new PayloadStore<String>(cluster, "graphs")::getAllHandles).getMessage();
        assertTrue(message.contains("newest checkpoint 1 of job " + JOB), message);
    }

    @Test
    void only_not_found_from_the_api_server_counts_as_deleted() throws Exception {
        daemon.needsMarker = true;
        deploy();
        for (int code : new int[] {403, 404, 503}) {
            kubernetes.failure = code;
            String message = assertThrows(IOException.class, cluster.deployment::declare).getMessage();
            assertTrue(message.contains("flink/test-holdfast-config-map") && message.contains(": " + code), message);
            assertNull(daemon.declared);
        }
        kubernetes.failure = 0;
        cluster.deployment.declare();
        assertEquals("missing", daemon.declared.path("marker").asText());

        deploy(SAVEPOINT, LAST_STATE);
        cluster.deployment.declare();
        assertEquals("present", daemon.declared.path("marker").asText(), "the operator has seen it");
        deploy();
        store();
        written();
        cluster.deployment.declare();
        assertEquals("present", daemon.declared.path("marker").asText());
    }

    @Test
    void an_older_daemon_gets_the_declaration_without_the_marker() throws Exception {
        daemon.knowsMarkers = false;
        deploy("$internal.pipeline.job-id", JOB.toHexString());
        cluster.deployment.declare();
        assertEquals("{\"job\":\"" + JOB.toHexString() + "\"}", daemon.declared.toString());
    }

    @Test
    void the_owner_is_read_from_both_syntaxes_of_the_configuration() throws Exception {
        for (String reference : List.of("uid:" + UID + ",kind:FlinkDeployment", "[{kind: FlinkDeployment, name: uid, uid: '" + UID + "'}]")) {
            deploy("kubernetes.jobmanager.owner.reference", reference);
            assertEquals("FlinkDeployment flink/test (" + UID + ")", cluster.owner().toString());
        }
    }
}
