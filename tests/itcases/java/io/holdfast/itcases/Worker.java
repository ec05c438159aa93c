package io.holdfast.itcases;

import io.holdfast.flink.ReadBack;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherFactory;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Runs single tests on request, so that they share one warm JVM. The commands on stdin are "list CLASS", "run CLASS INDEX", and
 * "plant CLASS INDEX", which runs the test with a planted difference. The event "done" ends each response.
 */
public final class Worker {
    private final Launcher launcher = LauncherFactory.create();
    private final Map<String, List<TestIdentifier>> classes = new HashMap<>();

    public static void main(String[] arguments) throws IOException {
        Worker worker = new Worker();
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            try {
                worker.execute(line.split(" "));
            } catch (RuntimeException | LinkageError e) {
                fail(e);
            }
            Thread.interrupted();
            Events.send("done", "");
        }
        Runtime.getRuntime().halt(0); /* Tests can leave threads behind. */
    }

    private void execute(String[] command) {
        List<TestIdentifier> tests = classes.computeIfAbsent(command[1], name -> Listing.of(launcher, name));
        if (command[0].equals("list")) {
            tests.forEach(test -> Events.send("test", test.getLegacyReportingName()));
        } else {
            ReadBack.plantsDifference = command[0].equals("plant");
            run(Listing.planOf(launcher, command[1], tests, Integer.parseInt(command[2])));
        }
    }

    /** Includes the setup and teardown of the test's class. Their failures are failures of the test. */
    private void run(TestPlan plan) {
        launcher.execute(plan, new TestExecutionListener() {
            @Override
            public void executionStarted(TestIdentifier each) {
                if (each.isTest()) {
                    System.out.println("=== " + each.getUniqueId());
                }
            }

            @Override
            public void executionSkipped(TestIdentifier each, String reason) {
                Events.send("skipped", String.valueOf(reason));
            }

            @Override
            public void executionFinished(TestIdentifier each, TestExecutionResult result) {
                if (result.getStatus() == TestExecutionResult.Status.FAILED) {
                    fail(result.getThrowable().orElseThrow());
                } else if (result.getStatus() == TestExecutionResult.Status.ABORTED) {
                    Events.send("skipped", String.valueOf(result.getThrowable().orElse(null)));
                } else if (each.isTest()) {
                    Events.send("passed", "");
                }
            }
        });
    }

    private static void fail(Throwable failure) {
        failure.printStackTrace();
        Throwable cause = failure;
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        Events.send("failed", cause.toString());
    }
}
