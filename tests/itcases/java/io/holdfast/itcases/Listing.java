package io.holdfast.itcases;

import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.UniqueId;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Lists the tests of a class, one for each parameter set. JUnit 5 expands parameters only while it executes a class, so such a class is
 * executed with this extension, which disables every test.
 */
public final class Listing implements ExecutionCondition {
    private static final String ENABLED = "itcases.listing";

    static List<TestIdentifier> of(Launcher launcher, String className) {
        TestPlan plan = launcher.discover(LauncherDiscoveryRequestBuilder.request()
                .selectors(DiscoverySelectors.selectClass(className)).configurationParameter(ENABLED, "true").build());
        List<TestIdentifier> tests = new ArrayList<>();
        plan.getRoots().forEach(root -> plan.getDescendants(root).stream().filter(TestIdentifier::isTest).forEach(tests::add));
        if (plan.countTestIdentifiers(Listing::isTemplate) == 0) {
            return tests;
        }
        List<Throwable> failures = new ArrayList<>();
        launcher.execute(plan, new TestExecutionListener() {
            @Override
            public void dynamicTestRegistered(TestIdentifier test) {
                tests.add(test);
            }

            @Override
            public void executionSkipped(TestIdentifier each, String reason) {
                if (each.isContainer()) {
                    tests.add(each); /* Disabled by Flink, and reported as one skipped test. */
                }
            }

            @Override
            public void executionFinished(TestIdentifier each, TestExecutionResult result) {
                result.getThrowable().ifPresent(failures::add);
            }
        });
        if (!failures.isEmpty()) {
            throw new IllegalStateException("cannot list the tests of " + className, failures.get(0));
        }
        return tests;
    }

    /**
     * A plan with only the test at this index of the list. JUnit 4 puts parameters into a test's ID, and their text can change with each
     * discovery, so its tests are selected by position.
     */
    static TestPlan planOf(Launcher launcher, String className, List<TestIdentifier> tests, int index) {
        UniqueId id = tests.get(index).getUniqueIdObject();
        LauncherDiscoveryRequestBuilder request = LauncherDiscoveryRequestBuilder.request();
        if (!id.getEngineId().equals(Optional.of("junit-vintage"))) {
            return launcher.discover(request.selectors(DiscoverySelectors.selectUniqueId(id)).build());
        }
        AtomicInteger position = new AtomicInteger();
        PostDiscoveryFilter filter = each -> FilterResult.includedIf(each.isTest() && position.getAndIncrement() == index);
        return launcher.discover(request.selectors(DiscoverySelectors.selectClass(className)).filters(filter).build());
    }

    private static boolean isTemplate(TestIdentifier each) {
        return each.isContainer() && each.getSource().filter(MethodSource.class::isInstance).isPresent();
    }

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        boolean isTest = context.getTestInstance().isPresent();
        return isTest && context.getConfigurationParameter(ENABLED).isPresent()
                ? ConditionEvaluationResult.disabled("only listed")
                : ConditionEvaluationResult.enabled("not a listing");
    }
}
