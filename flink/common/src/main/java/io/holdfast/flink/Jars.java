package io.holdfast.flink;

import org.apache.flink.api.common.JobID;
import org.apache.flink.runtime.blob.BlobStoreService;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;

/**
 * The job jars in high-availability.storageDir. Flink deletes those of each job that it did not recover; the jars of jobs
 * that Holdfast keeps or has quarantined stay, since the jobs cannot run without them. So do those that another metadata
 * store needs, as after a move of the cluster.
 *
 * <p>A JobManager that slept while another one took over may take its job for failed on waking. Its result is refused, and
 * Flink ends the process, but cleans up meanwhile.
 */
final class Jars {
    private static final Logger LOG = LoggerFactory.getLogger(Jars.class);

    private static final String CLOSE_AND_CLEAN_UP = "closeAndCleanupAllData"; /* up to Flink 1.18 */

    private Jars() {}

    /** A proxy, because the methods of the interface differ between the lines of Flink. */
    static BlobStoreService keep(BlobStoreService jars, Cluster cluster) {
        return (BlobStoreService)
                Proxy.newProxyInstance(
                        Jars.class.getClassLoader(), new Class<?>[] {BlobStoreService.class},
                        (proxy, method, arguments) -> {
                            if (staysUntouched(cluster, method, arguments)) {
                                if (method.getName().equals(CLOSE_AND_CLEAN_UP)) {
                                    jars.close();
                                }
                                return method.getReturnType() == boolean.class ? true : null;
                            }
                            if (method.getName().equals("deleteAll")) {
                                cluster.submissions.ended(String.valueOf(arguments[0]));
                                try {
                                    if (isLeftToQuarantine(cluster, arguments[0]) || isLeftToOtherStore(cluster, arguments[0])) {
                                        return true;
                                    }
                                } catch (IOException e) {
                                    LOG.warn("Holdfast: the JARs of {} are not deleted now: {}", arguments[0], e.toString());
                                    return false;
                                }
                            }
                            try {
                                return method.invoke(jars, arguments);
                            } catch (InvocationTargetException e) {
                                throw e.getCause();
                            }
                        });
    }

    private static boolean isLeftToQuarantine(Cluster cluster, Object id) throws IOException {
        boolean isLeft = cluster.deployment.mayBeQuarantined(id.toString());
        if (isLeft && id instanceof JobID) {
            cluster.submissions.deleteRunFiles(id.toString());
        }
        return isLeft;
    }

    /** {@code id} is a JobID, or since Flink 2.3 an ApplicationID. */
    private static boolean isLeftToOtherStore(Cluster cluster, Object id) throws IOException {
        String directory = (id instanceof JobID ? "job_" : "application_") + id;
        boolean isLeft = cluster.submissions.leaveToOtherStore(directory);
        if (isLeft) {
            LOG.warn("Holdfast: the JARs in {} are kept, because another metadata store has a submission record there. "
                    + "If that store is out of use, `holdfast gc run --ha-folder DIR --holdfast --ended-store ID` releases them", directory);
        }
        return isLeft;
    }

    private static boolean mayBeShared(Cluster cluster) {
        try {
            return cluster.submissions.isClusterShared();
        } catch (IOException e) {
            LOG.warn("Holdfast: the job JARs in high-availability.storageDir cannot be listed: {}", e.toString());
            return true;
        }
    }

    private static boolean staysUntouched(Cluster cluster, Method method, Object[] arguments) {
        boolean all = method.getName().equals("cleanupAllData") || method.getName().equals(CLOSE_AND_CLEAN_UP);
        if (all && (cluster.jarsAreNeeded() || mayBeShared(cluster))) {
            LOG.warn("Holdfast: the job JARs in high-availability.storageDir are kept, because jobs that can still be restored need them");
            return true;
        }
        if (!method.getName().startsWith("delete")) {
            return false;
        }
        if (cluster.leadership() == null) {
            LOG.warn("Holdfast: the JARs of job {} are kept: this process is no longer the "
                    + "leader, and the next leader may run the job", arguments[0]);
            return true;
        }
        return cluster.recovery.keeps(String.valueOf(arguments[0]));
    }
}
