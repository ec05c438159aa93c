package io.holdfast.flink;

import org.apache.flink.configuration.ConfigOption;
import org.apache.flink.configuration.ConfigOptions;

import java.time.Duration;
import java.util.List;

/** The plugin's settings, in Flink's configuration. */
public final class HoldfastOptions {
    public static final ConfigOption<List<String>> ENDPOINTS =
            ConfigOptions.key("holdfast.endpoints").stringType().asList().noDefaultValue()
                    .withDescription("Addresses of holdfastd, as http://host:port or https://host:port, separated by ';' or ','.");
    public static final ConfigOption<String> NAMESPACE =
            ConfigOptions.key("holdfast.namespace").stringType().defaultValue("default")
                    .withDescription("Namespace of the cluster in Holdfast.");
    public static final ConfigOption<Duration> SESSION_TIMEOUT =
            ConfigOptions.key("holdfast.session.timeout").durationType().defaultValue(Duration.ofSeconds(30))
                    .withDescription("Session timeout. A JobManager that does not renew its session for this long loses the leadership.");
    public static final ConfigOption<Duration> LOST_NODE_TIMEOUT =
            ConfigOptions.key("holdfast.lost-node.timeout").durationType().defaultValue(Duration.ofSeconds(5))
                    .withDescription(
                            "A leader that is cut off from both holdfastd and its standby for this long exits and is replaced. At "
                                    + "least 1 s; 0 disables lost-node detection, and the JobManagers do not probe each other.");
    public static final ConfigOption<Duration> REQUEST_TIMEOUT =
            ConfigOptions.key("holdfast.request.timeout").durationType().defaultValue(Duration.ofSeconds(5))
                    .withDescription("Timeout for one request. A request that times out is retried.");
    public static final ConfigOption<Duration> COMMIT_TIMEOUT =
            ConfigOptions.key("holdfast.commit.timeout").durationType().defaultValue(Duration.ofSeconds(20))
                    .withDescription("Timeout for one write, including retries. After this time, the outcome is reported as unknown.");

    public static final ConfigOption<Boolean> FAILSAFE =
            ConfigOptions.key("holdfast.failsafe").booleanType().defaultValue(false)
                    .withDescription(
                            "Whether jobs keep running while holdfastd is unavailable, and complete their checkpoints through "
                                    + "high-availability.storageDir.");

    public static final ConfigOption<Boolean> ALLOW_OLDER =
            ConfigOptions.key("holdfast.recovery.allow-older-checkpoint").booleanType().defaultValue(false)
                    .withDescription(
                            "Whether a job resumes from older state if its latest checkpoint cannot be read, is missing from a restored "
                                    + "backup, or cannot be determined. This repeats work whose output may already be visible, so it is "
                                    + "disabled by default.");

    public static final ConfigOption<Boolean> WARM_UP =
            ConfigOptions.key("holdfast.standby.warm-up").booleanType().defaultValue(true)
                    .withDescription(
                            "Whether a standby JobManager preloads the classes for a takeover and reads job graphs and the latest "
                                    + "checkpoints in advance. Jobs resume about 0.4 s sooner after a failover.");

    public static final ConfigOption<String> OWNER =
            ConfigOptions.key("holdfast.owner").stringType().defaultValue("auto")
                    .withDescription(
                            "The owner of these JobManagers. Jobs that one owner left under a cluster-id are not recovered by another "
                                    + "owner. auto: on Kubernetes, the FlinkDeployment or Deployment that owns the pod; elsewhere none. "
                                    + "none: all stored jobs are recovered.");

    public static final ConfigOption<String> CA_FILE =
            ConfigOptions.key("holdfast.security.ca-file").stringType().noDefaultValue()
                    .withDescription("PEM file with the CAs to trust for holdfastd. If not set, the JDK's trust store is used.");
    public static final ConfigOption<String> CERTIFICATE_FILE =
            ConfigOptions.key("holdfast.security.certificate-file").stringType().noDefaultValue()
                    .withDescription("PEM file with the client certificate. All security files are reloaded when they change.");
    public static final ConfigOption<String> KEY_FILE =
            ConfigOptions.key("holdfast.security.key-file").stringType().noDefaultValue()
                    .withDescription("PEM file with the unencrypted private key of the client certificate. Default: the certificate file.");
    public static final ConfigOption<String> TOKEN_FILE =
            ConfigOptions.key("holdfast.security.token-file").stringType().noDefaultValue()
                    .withDescription("File with the bearer token, such as a projected service account token.");

    private HoldfastOptions() {}
}
