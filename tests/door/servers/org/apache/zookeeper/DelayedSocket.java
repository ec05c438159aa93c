package org.apache.zookeeper;

import java.io.IOException;
import java.net.InetSocketAddress;
import org.apache.zookeeper.client.ZKClientConfig;

/** Delays a client's first connection, so that a test can register its listener after it has started the client. */
public final class DelayedSocket extends ClientCnxnSocketNIO {
    private static final long DELAY_MS = 150;

    private boolean delayed;

    public DelayedSocket(ZKClientConfig config) throws IOException {
        super(config);
    }

    @Override
    void connect(InetSocketAddress address) throws IOException {
        if (!delayed) {
            delayed = true;
            try {
                Thread.sleep(DELAY_MS);
            } catch (InterruptedException interrupted) {
                Thread.currentThread().interrupt();
            }
        }
        super.connect(address);
    }
}
