"""A real pair of ResourceManagers with Kerberos and TLS, and a failover between them."""
import json
import os
import subprocess
from contextlib import ExitStack

from tests.lib import maven, yarn
from tests.lib.failure import wait_until
from tests.lib.flink import java
from tests.lib.kerberos import REALM, Kdc
from tests.lib.ports import free_port
from tests.lib.process import Process
from tests.lib.yarn import PREFIX
from tests.lib.zookeeper import ZooKeeper
from tests.orphans.base import CLI, CONFLICT
from tests.rpc.harness import Daemon, JobManager

TIMEOUT_S, NOT_CHECKED, PASSWORD = 300, 8, "changeit"


def run(*words, env=None):
    return subprocess.run(list(map(str, words)), capture_output=True, text=True, timeout=TIMEOUT_S, check=False, env={**os.environ, **(env or {})})


class Pair:
    """The first of the two becomes active. ZooKeeper elects the active one, as in production."""

    def __init__(self, work, stack):
        self.kdc = Kdc(work, ["flink", "yarn/localhost", "HTTP/localhost"])
        self.zookeeper = ZooKeeper(work, 40000)
        for server in self.kdc, self.zookeeper:
            stack.callback(server.stop)
            server.start()
        self.certificate, key, store = work / "rm.crt", work / "rm.key", work / "rm.p12"
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost",
            "-out", self.certificate).check_returncode()
        run("openssl", "pkcs12", "-export", "-in", self.certificate, "-inkey", key, "-out", store, "-passout", f"pass:{PASSWORD}").check_returncode()
        (secret := work / "secret").write_text("of the tests", "utf-8")
        self.web = {name: f"localhost:{free_port()}" for name in ("rm0", "rm1")}
        site = {key: value.replace("127.0.0.1", "localhost") for name in self.web for key, value in yarn.addresses(f".{name}").items()}
        site |= {f"{PREFIX}webapp.https.address.{name}": address for name, address in self.web.items()}
        site |= {"yarn.http.policy": "HTTPS_ONLY", f"{PREFIX}ha.enabled": "true", f"{PREFIX}ha.rm-ids": ",".join(self.web), f"{PREFIX}cluster-id": "pair",
                 f"{PREFIX}principal": f"yarn/localhost@{REALM}", f"{PREFIX}keytab": self.kdc.keytab, f"{PREFIX}recovery.enabled": "true",
                 f"{PREFIX}store.class": "org.apache.hadoop.yarn.server.resourcemanager.recovery.ZKRMStateStore"}
        authentication = "hadoop.http.authentication."
        core = {"hadoop.security.authentication": "kerberos", "hadoop.zk.address": f"127.0.0.1:{self.zookeeper.port}", "hadoop.zk.timeout-ms": 20000,
                "hadoop.http.filter.initializers": "org.apache.hadoop.security.AuthenticationFilterInitializer", f"{authentication}type": "kerberos",
                f"{authentication}kerberos.principal": f"HTTP/localhost@{REALM}", f"{authentication}kerberos.keytab": self.kdc.keytab,
                f"{authentication}signature.secret.file": secret}
        self.managers = {}
        for name in self.web:
            self.conf = work / name
            yarn.write_site(self.conf / "yarn-site.xml", {**site, f"{PREFIX}ha.id": name})
            yarn.write_site(self.conf / "core-site.xml", core)
            yarn.write_site(self.conf / "ssl-server.xml", {f"ssl.server.keystore.{key}": value for key, value in
                                                           (("location", store), ("type", "pkcs12"), ("password", PASSWORD), ("keypassword", PASSWORD))})
            yarn.write_queue(self.conf)
            self.managers[name] = Process(name, [java(), *yarn.JVM, *self.kdc.java_options, f"-Djava.io.tmpdir={self.conf}", "-cp", f"{self.conf}:{maven.yarn_lib()}/*",
                                                 "org.apache.hadoop.yarn.server.resourcemanager.ResourceManager"], work / f"{name}.log")
            stack.callback(self.managers[name].stop)
            self.managers[name].start()
            self.wait_for(name, "ACTIVE" if name == "rm0" else "STANDBY")

    def call(self, name, method, path, body=None):
        data = ["-H", "Content-Type: application/json", "-d", json.dumps(body)] if body else []
        done = run("curl", "-sSf", "--negotiate", "-u", ":", "--cacert", self.certificate, "-X", method, *data, f"https://{self.web[name]}/ws/v1/cluster/{path}",
                   env={**self.kdc.environment("flink"), "no_proxy": "localhost"})
        return json.loads(done.stdout) if done.stdout.startswith("{") else {}

    def wait_for(self, name, state):
        wait_until(lambda: self.managers[name].require_alive() or self.call(name, "GET", "info").get("clusterInfo", {}).get("haState") == state,
                   TIMEOUT_S, f"{name} to be {state}", poll=1)


def test_the_application_is_followed_through_a_failover(tmp_path):
    with ExitStack() as stack:
        pair = Pair(tmp_path, stack)
        application = pair.call("rm0", "POST", "apps/new-application")["application-id"]
        pair.call("rm0", "POST", "apps", {"application-id": application, "application-name": "orders", "application-type": "Apache Flink",
                                          "am-container-spec": {"commands": {"command": "true"}}, "resource": {"memory": 1024, "vCores": 1}})
        environment = {"HADOOP_CONF_DIR": str(pair.conf), "KRB5_CONFIG": str(pair.kdc.config), "KRB5CCNAME": "MEMORY:none", "no_proxy": "*", "HOME": str(tmp_path)}
        daemon = Daemon(**{"orphans.interval": "2s", "hdfs.ca-file": pair.certificate, "hdfs.kerberos.keytab": pair.kdc.keytab_of("flink")})
        daemon.environment = environment
        stack.enter_context(daemon)
        manager = JobManager(daemon, application).wait_granted()
        assert manager.commit("a" * 32, 1)[0] == 200
        daemon.call("DELETE", f"{manager.base}/sessions/{manager.sid}")
        (config := tmp_path / "holdfast.yaml").write_text(f"hdfs.ca-file: {pair.certificate}\n", "utf-8")

        def wait_for(state):
            wait_until(lambda: daemon.call("GET", "/v1/jobs")[1]["jobs"][0].get("yarn", {}).get("state") == state, TIMEOUT_S, f"the state {state}", poll=0.5)

        def clean(code, **credentials):
            done = run(CLI, "orphans", "clean", application, "--holdfast", "--endpoint", f"http://127.0.0.1:{daemon.port}", "--config", config,
                       "--min-age", "1s", "--wait", "--yes", env={**environment, **credentials})
            assert done.returncode == code, done.stdout + done.stderr

        wait_for("active")
        clean(NOT_CHECKED)
        clean(CONFLICT, **pair.kdc.environment("flink"))
        pair.managers["rm0"].kill()
        pair.wait_for("rm1", "ACTIVE")
        clean(CONFLICT, **pair.kdc.environment("flink"))
        pair.call("rm1", "PUT", f"apps/{application}/state", {"state": "KILLED"})
        wait_for("killed")
        clean(0, **pair.kdc.environment("flink"))
