"""A single-node Kafka broker on loopback, the records that its consumers receive, and Flink jobs that write to it."""
from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

from tests.lib import cache, flink, flink_home, javac, maven
from tests.lib.failure import wait_until
from tests.lib.logs import LogFile
from tests.lib.paths import FIXTURE
from tests.lib.ports import free_port
from tests.lib.process import Process

SOURCES = FIXTURE.parent / "kafka"
#: The last connector for Flink 1. It uses one transactional ID for each checkpoint ID, also for skipped IDs.
CONNECTOR = "3.4.0-1.20"
CONNECTOR_CLIENT = "3.4.0"


def flink_lib() -> str:
    """The class path of Flink's distribution, which includes Flink SQL, with the Kafka connector."""
    connector = maven.released("Flink's Kafka connector", "org.apache.flink", "flink-connector-kafka", CONNECTOR)
    client = maven.released("Kafka's client", "org.apache.kafka", "kafka-clients", CONNECTOR_CLIENT)
    return f"{flink_home.original()}/lib/*:{connector}:{client}"


def jobs_jar() -> Path:
    """KafkaJob and SqlJob."""
    return _jar("kafka-jobs", sorted((SOURCES / "jobs").glob("*.java")), flink_lib())


def broker_jar() -> Path:
    return _jar("kafka-broker", [SOURCES / "Broker.java"], f"{maven.kafka_lib()}/*")


def _jar(name: str, sources: list[Path], class_path: str) -> Path:
    def make(scratch: Path) -> Path:
        return javac.jar(scratch / "made.jar", javac.classes(name, sources, class_path, scratch / "classes"))
    return cache.derived(f"{name}-{cache.digest(sources, class_path)}.jar", make)


class Kafka:
    """Each topic has one partition."""

    def __init__(self, work: Path, topics: Sequence[str]) -> None:
        self.address = f"127.0.0.1:{free_port()}"
        controller = f"127.0.0.1:{free_port()}"
        directory = work / "kafka"
        directory.mkdir()
        properties = {
            "process.roles": "broker,controller", "node.id": 1, "log.dirs": directory / "data",
            "listeners": f"PLAINTEXT://{self.address},CONTROLLER://{controller}", "advertised.listeners": f"PLAINTEXT://{self.address}",
            "controller.listener.names": "CONTROLLER", "controller.quorum.voters": f"1@{controller}", "broker.session.timeout.ms": 120_000,
            "transaction.state.log.num.partitions": 1, "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
            "transaction.max.timeout.ms": 3_600_000,  # KafkaSink's default timeout
            "auto.create.topics.enable": "false", "log.cleaner.enable": "false"}
        (directory / "server.properties").write_text("".join(f"{key}={value}\n" for key, value in properties.items()), "utf-8")
        self._process = Process("kafka", [flink.java(), "-Xmx256m", *flink.JAVA_OPTIONS, f"-Djava.io.tmpdir={directory}", "-cp",
                                          f"{broker_jar()}:{maven.kafka_lib()}/*", "Broker", directory / "server.properties", *topics],
                                directory / "kafka.log")
        self._lines = LogFile(self._process.log)

    def start(self) -> None:
        self._process.start()

    def wait_ready(self) -> None:
        wait_until(lambda: self._find("^ready$"), flink.START_TIMEOUT, "Kafka to start", poll=0.2)

    def stop(self) -> None:
        self._process.stop()

    def records(self, topic: str, isolation: str = "read_committed") -> list[str]:
        """The values that a consumer has received so far, in order."""
        return self._find(rf"^record {isolation} {re.escape(topic)} (.*)")

    def transactional_ids(self, prefix: str) -> set[str]:
        """The IDs that producers have registered."""
        return set(self._find(rf"Initialized transactionalId ({re.escape(prefix)}-\S+)"))

    def _find(self, pattern: str) -> list[str]:
        self._process.require_alive()
        return [match[match.lastindex or 0] for _, match in self._lines.find(pattern)]
