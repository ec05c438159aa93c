package io.holdfast.flink;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** Makes a call without a retry. A short timeout would do that too, but on a busy machine it would also end the first attempt. */
final class OneAttempt {
    private OneAttempt() {}

    /** The client reads the deadline once before each attempt, and once after it. */
    static Http.Answer call(Client client, Client.Call call) throws HoldfastException {
        AtomicBoolean hasBegun = new AtomicBoolean();
        return client.call(call, () -> System.nanoTime() + (hasBegun.getAndSet(true) ? 0 : TimeUnit.MINUTES.toNanos(1)));
    }
}
