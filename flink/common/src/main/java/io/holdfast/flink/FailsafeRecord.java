package io.holdfast.flink;

import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.node.ObjectNode;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Collection;

/** What a job has confirmed without the daemon. In a file, a line with the digest precedes the JSON. */
final class FailsafeRecord {
    private static final int VERSION = 1;

    /** Sends a request under the caller's leadership. */
    interface Sender {
        void send(Client.Call call) throws IOException;
    }

    private final JsonNode json;

    private FailsafeRecord(JsonNode json) {
        this.json = json;
    }

    /** {@code checkpoints} are entries, oldest first. {@code result} and {@code savepoint}, which is from {@link RunFacts}, may be null. */
    FailsafeRecord(String job, String run, long nextId, Collection<ObjectNode> checkpoints, ObjectNode result, String savepoint, long failsafeMillis) {
        ObjectNode node = Client.object().put("version", VERSION).put("job", job).put("run", run).put("next_id", nextId)
                .put("savepoint", savepoint).put("failsafe_ms", failsafeMillis);
        node.putArray("checkpoints").addAll(checkpoints);
        json = node.set("result", result);
    }

    FailsafeRecord ofStore(String id) {
        return new FailsafeRecord(json.<ObjectNode>deepCopy().put("store_id", id));
    }

    /** False also for the record of an older plugin, which has no store ID. */
    boolean isOfOtherStoreThan(String id) {
        String own = json.path("store_id").asText();
        return !own.isEmpty() && !own.equals(id);
    }

    byte[] encode() throws IOException {
        byte[] body = Client.JSON.writeValueAsBytes(json);
        return (PayloadStore.digest(body) + "\n" + new String(body, StandardCharsets.UTF_8)).getBytes(StandardCharsets.UTF_8);
    }

    /** Null: the file is partial. */
    static FailsafeRecord decode(byte[] bytes) throws IOException {
        String[] lines = new String(bytes, StandardCharsets.UTF_8).split("\n", 2);
        if (lines.length < 2 || !PayloadStore.digest(lines[1].getBytes(StandardCharsets.UTF_8)).equals(lines[0])) {
            return null;
        }
        JsonNode json = Client.JSON.readTree(lines[1]);
        if (json.path("version").asInt() != VERSION) {
            throw new IOException("a record of job " + json.path("job").asText() + " was written by a newer plugin: upgrade this one");
        }
        return new FailsafeRecord(json);
    }

    /** The daemon takes only what is newer than its own state of the run, so any part can be repeated. */
    void sendCounter(Cluster cluster, Sender daemon) throws IOException {
        ObjectNode body = Client.object().put("to", Math.max(1, json.path("next_id").asLong()));
        daemon.send(call(cluster, "POST", "/jobs/%s/counter/raise", "").json(body));
    }

    void sendRest(Cluster cluster, Sender daemon) throws IOException {
        JsonNode checkpoints = json.path("checkpoints");
        for (int i = 0; i < checkpoints.size(); i++) {
            String event = i + 1 < checkpoints.size() ? "" : "&failsafe_ms=" + Math.max(1, json.path("failsafe_ms").asLong());
            daemon.send(call(cluster, "POST", "/jobs/%s/checkpoints", event).json((ObjectNode) checkpoints.get(i)));
        }
        if (json.hasNonNull("result")) {
            daemon.send(call(cluster, "PUT", "/results/%s", "").json(Client.object().set("result", json.get("result"))));
        }
    }

    private Client.Call call(Cluster cluster, String method, String path, String query) {
        String target = cluster.path + String.format(path, json.path("job").asText()) + "?run=" + Cluster.encode(json.path("run").asText());
        return new Client.Call(method, target + query).run(json.path("savepoint").textValue());
    }

    @Override
    public String toString() {
        JsonNode checkpoints = json.path("checkpoints");
        return "job " + json.path("job").asText() + ", newest checkpoint " + checkpoints.path(checkpoints.size() - 1).path("id").asText("none")
                + (json.hasNonNull("result") ? ", ended" : "");
    }
}
