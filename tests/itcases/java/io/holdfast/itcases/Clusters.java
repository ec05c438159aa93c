package io.holdfast.itcases;

import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.HighAvailabilityOptions;

import java.util.UUID;

/** Moves MiniClusters onto the HA service under test. Its Flink options are the system properties that start with "itcases.ha.". */
public final class Clusters {
    private static final String PREFIX = "itcases.ha.";

    private Clusters() {}

    /** A test that selects an HA service keeps it, because the test controls or inspects that service. */
    public static Configuration configure(Configuration original) {
        if (original.contains(HighAvailabilityOptions.HA_MODE)) {
            return original;
        }
        Configuration moved = new Configuration(original);
        moved.set(HighAvailabilityOptions.HA_CLUSTER_ID, UUID.randomUUID().toString());
        for (String name : System.getProperties().stringPropertyNames()) {
            if (name.startsWith(PREFIX)) {
                moved.setString(name.substring(PREFIX.length()), System.getProperty(name));
            }
        }
        return moved;
    }

    /** Reports the HA services that a MiniCluster really uses, which can differ from its configuration. */
    public static void started(Object services) {
        Events.send("cluster", services.getClass().getName());
    }
}
