"""The doctor's cases for FlinkDeployments, Compose files and unknown formats. test_doctor.py runs them."""
import json
import textwrap

from tests.doctor.cases import BAD, breaks

PLUGIN = "io.holdfast.flink.HoldfastHaServicesFactory"
OPERATOR_PLUGIN = "org.apache.flink.kubernetes.highavailability.KubernetesHAServicesFactory"
ZK = "high-availability.zookeeper."
TLS = "-Dzookeeper.client.secure=true"
DIRECTORIES = {"high-availability.storageDir": "s3://state/ha", "state.checkpoints.dir": "s3://state/checkpoints"}
ON_KUBERNETES = {"high-availability.type": "kubernetes", **DIRECTORIES}
ON_ENDPOINT = {"high-availability.type": "zookeeper", **DIRECTORIES, ZK + "quorum": "127.0.0.1:1,127.0.0.2:1,127.0.0.3:1", ZK + "path.root": "/flink/team",
               ZK + "client.authorization.token": "orders:secret-0123456789", ZK + "client.tolerate-suspended-connections": "true",
               "env.java.opts.all": TLS, "execution.checkpointing.interval": "10 s"}
#: True of every FlinkDeployment that keeps the defaults of Flink and of the operator.
USUAL = {"flink.num-retained": "WARN"}
PROPERTIES = "high-availability.type: kubernetes\nhigh-availability.storageDir: s3://state/ha\nhigh-availability.cluster-id: orders\n" \
             "state.checkpoints.dir: s3://state/checkpoints\nexecution.checkpointing.interval: 1 min\n"


def deployment(options, version="v1_20", mode="last-state", name="orders", **spec):
    job = {"job": {"jarURI": "local:///job.jar", "upgradeMode": mode}} if mode else {}
    return {"apiVersion": "flink.apache.org/v1beta1", "kind": "FlinkDeployment", "metadata": {"name": name, "namespace": "team"},
            "spec": {"flinkVersion": version, "flinkConfiguration": options, **job, **spec}}


def without(options, name):
    return {key: value for key, value in options.items() if key != name}


def helm_values(defaults="", **more):
    return {"defaultConfiguration": {"flink-conf.yaml": defaults}, **more}


def faults(found):
    return {entry["id"]: entry["state"] for entry in found.checks if entry["state"] in BAD}


class Manifests:
    def file(self, name, content):
        path = self.work / name
        path.write_text(content if isinstance(content, str) else json.dumps(content), "utf-8")
        return path

    def look(self, content, *more, operator=None, name="manifest.yaml", only="flink"):
        if operator is not None:
            more += ("--operator-conf", self.file("operator.yaml", operator))
        return self.doctor("--only", only, "--flink-conf", self.file(name, content), *more)

    def seen(self, found, check):
        return [(entry["state"], entry["seen"]) for entry in found.of(check)]

    def not_checked(self, found, check, words):
        self.assertTrue(any(state == "SKIPPED" and "not checked" in seen and words in seen for state, seen in self.seen(found, check)), found.of(check))

    def test_the_options_that_the_operator_sets(self):
        for options in (ON_ENDPOINT, ON_KUBERNETES):
            found = self.look(deployment(options))
            self.assertEqual(faults(found), USUAL)
            self.fine(found, "flink.job-result-store", "flink.checkpoint-interval", "flink.operator-spec", "flink.operator-upgrades")
            self.assertIn("RETAIN_ON_CANCELLATION", found.of("flink.retention")[0]["seen"])
        self.assertEqual(self.seen(found, "flink.checkpoint-interval"), [("OK", "5 min")])
        self.bad(self.look(deployment(ON_KUBERNETES, mode="stateless")), "flink.checkpoint-interval", "not set", "WARN")
        self.bad(self.look(deployment({**ON_KUBERNETES, "job-result-store.delete-on-commit": True})), "flink.job-result-store", "is true", "WARN")
        self.assertEqual(faults(self.look(deployment(without(ON_KUBERNETES, "state.checkpoints.dir"), mode=None), operator=helm_values())), USUAL)

    def test_an_absent_option_may_be_a_default_of_the_operator(self):
        found = self.look(deployment({}))
        self.assertEqual(faults(found), USUAL)
        for check in ("flink.ha-type", "flink.checkpoint-dir", "flink.operator-spec", "flink.downtime"):
            self.not_checked(found, check, "--operator-conf")
        self.not_checked(self.look(deployment({"high-availability.type": "kubernetes"})), "flink.storage-dir", "--operator-conf")
        self.bad(self.look(deployment({"high-availability.type": "none"})), "flink.ha-type", "is off", "FAIL")
        self.bad(self.look(deployment({}), operator=helm_values()), "flink.ha-type", "is off", "FAIL")

    def test_the_operator_s_defaults_in_each_form(self):
        text = "".join(f"{key}: {value}\n" for key, value in ON_KUBERNETES.items())
        config_map = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "flink-operator-config"}, "data": {"flink-conf.yaml": text}}
        for operator in (text, helm_values(text), {"defaultConfiguration": {"config.yaml": text}}, config_map):
            found = self.look(deployment({}), operator=operator)
            self.assertEqual(faults(found), USUAL)
            self.fine(found, "flink.ha-type", "flink.storage-dir", "flink.operator-spec")
        self.not_checked(self.look(config_map), "flink.file", "--operator-conf")
        self.bad(self.look(deployment({}), operator=deployment({})), "flink.file", "not the operator's Helm values", "FAIL")
        self.bad(self.look(PROPERTIES, operator=text), "flink.file", "has no effect", "WARN")

    def test_defaults_by_namespace_and_version(self):
        scopes = {"": "all", "namespace.team.": "team", "namespace.other.": "other", "flink-version.v1_19+.": "since-1.19", "flink-version.v2_0+.": "since-2.0",
                  "flink-version.v2_1.": "2.1"}
        text = "".join(f"{'kubernetes.operator.default-configuration.' * bool(scope)}{scope}state.checkpoints.dir: s3://{name}\n" for scope, name in scopes.items())
        for version, own, expected in (("v1_18", {}, "team"), ("v1_20", {}, "since-1.19"), ("v2_1", {}, "2.1"), ("v2_2", {}, "since-2.0"),
                                       ("v2_1", {"state.checkpoints.dir": "s3://own"}, "own")):
            self.assertEqual(self.seen(self.look(deployment(own, version), operator=text), "flink.checkpoint-dir"), [("OK", f"s3://{expected}")])

    @breaks("flink.operator-spec")
    def test_what_the_operator_rejects(self):
        for resource, words in (
                (deployment({**ON_KUBERNETES, "high-availability.cluster-id": "x"}), "high-availability.cluster-id must not be set"),
                (deployment({**ON_KUBERNETES, "kubernetes": {"cluster-id": "x"}}), "kubernetes.cluster-id must not be set"),
                (deployment(ON_KUBERNETES, "v1_14"), "flinkVersion"), (deployment(ON_KUBERNETES, name="o" * 46), "not a valid cluster name"),
                (deployment({**ON_KUBERNETES, "state.backend": "rocksdb", "state.backend.incremental": "true"}, "v2_0"), "state.backend is both"),
                (deployment(ON_KUBERNETES, mode="savepoint"), "state.savepoints.dir"), (deployment({}), "state.checkpoints.dir"),
                (deployment(DIRECTORIES, jobManager={"replicas": 2}), "standby JobManagers")):
            self.bad(self.look(resource, operator=helm_values()), "flink.operator-spec", words, "FAIL")

    @breaks("flink.operator-upgrades")
    def test_the_plugin_under_the_operator(self):
        def look(ha_type, mode="last-state", **more):
            return self.look(deployment({**DIRECTORIES, "high-availability.type": ha_type, "holdfast.endpoints": "https://hf-0:7070", **more}, mode=mode))
        found = look(OPERATOR_PLUGIN)
        self.assertEqual(faults(found), USUAL)
        self.fine(found, "flink.endpoints", "flink.operator-upgrades")
        self.assertIn("holdfast.session.timeout", found.of("flink.downtime")[1]["seen"])
        self.bad(look(PLUGIN), "flink.operator-upgrades", "last-state upgrade requires a running job", "WARN")
        self.assertIn(OPERATOR_PLUGIN, look(PLUGIN).of("flink.operator-upgrades")[0]["change"])
        self.bad(look(PLUGIN, None), "flink.operator-upgrades", "FlinkSessionJob", "WARN")
        for flinks_own in ("kubernetes", OPERATOR_PLUGIN.replace("HA", "Ha")):
            self.bad(look(flinks_own), "flink.ha-type", "Flink's own Kubernetes HA", "WARN")
        self.bad(look(OPERATOR_PLUGIN.lower()), "flink.ha-type", "not a class", "FAIL")
        self.bad(look("kubernetes", **{"kubernetes.jobmanager.entrypoint.args": f"-D high-availability.type={PLUGIN}"}), "flink.operator-upgrades", "entrypoint", "FAIL")

    @breaks("flink.operator-job-graphs", "flink.operator-root")
    def test_the_zookeeper_paths(self):
        for version, paths, state in (("v1_20", {}, "OK"), ("v2_2", {}, "FAIL"), ("v2_2", {"jobgraphs": "/execution-plans"}, "OK"),
                                      ("v2_2", {"jobgraphs": "/jobgraphs"}, "WARN"), ("v2_2", {"execution-plans": "/jobgraphs"}, "OK"),
                                      ("v2_2", {"jobgraphs": "/jobgraphs", "execution-plans": "/execution-plans"}, "FAIL")):
            found = self.look(deployment({**ON_ENDPOINT, ZK + "path": paths}, version))
            self.assertEqual(found.states("flink.operator-job-graphs"), {state}, (version, paths))
            if state != "OK":
                self.bad(found, "flink.operator-job-graphs", "starts the old job again")
        self.bad(self.look(deployment(without(ON_ENDPOINT, ZK + "path.root"))), "flink.operator-root", "another namespace", "WARN")

    @breaks("flink.operator-tls")
    def test_tls_of_the_operator_and_of_flink(self):
        plain, secure = without(ON_ENDPOINT, "env.java.opts.all"), helm_values(jvmArgs={"operator": TLS})
        self.fine(self.look(deployment(ON_ENDPOINT), operator=secure), "flink.operator-tls")
        self.fine(self.look(deployment(plain), operator=helm_values()), "flink.operator-tls")
        self.bad(self.look(deployment(ON_ENDPOINT), operator=helm_values()), "flink.operator-tls", "the operator does not", "FAIL")
        self.bad(self.look(deployment(plain), operator=secure), "flink.operator-tls", "stays down", "WARN")
        self.not_checked(self.look(deployment(ON_ENDPOINT)), "flink.operator-tls", "Helm values")

    @breaks("flink.credentials")
    def test_credentials_that_flink_prints(self):
        name = ZK + "client.authorization"
        for key, value in ((name + ".digest", "orders:secret-0123456789"), (name, "token:'orders:secret-0123456789'")):
            found = self.look(deployment({**without(ON_ENDPOINT, name + ".token"), key: value}))
            self.bad(found, "flink.credentials", f"{key} in its logs", "WARN")
            self.assertNotIn("secret-0123456789", json.dumps(found.answer))
        proxy = self.config(door_listen="127.0.0.1:1", door_upstream="127.0.0.1:2")
        self.bad(self.look(deployment(ON_ENDPOINT), "--config", proxy, only="flink.credentials"), "flink.credentials", "proxy mode", "FAIL")

    def test_blue_green_is_two_clusters(self):
        resource = deployment(ON_KUBERNETES)
        found = self.look({**resource, "kind": "FlinkBlueGreenDeployment", "spec": {"template": {"spec": resource["spec"]}}})
        self.assertEqual(faults(found), USUAL)
        self.assertEqual([(entry["object"], entry["seen"].split()[0]) for entry in found.of("flink.cluster-id")],
                         [(f"FlinkBlueGreenDeployment team/orders ({color})", f"orders-{color}") for color in ("blue", "green")])

    def test_nested_options_lists_and_several_documents(self):
        nested = {"high-availability": {"type": OPERATOR_PLUGIN, "storageDir": "s3://state/ha"}, "holdfast": {"endpoints": ["http://a:1", "http://b:1"]},
                  "state": {"checkpoints": {"dir": "s3://state/checkpoints", "num-retained": 3}}}
        objects = [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team"}},
                   *(deployment(nested, version, name=name) for version, name in (("v1_18", "old"), ("v2_2", "new"))),
                   {"apiVersion": "flink.apache.org/v1beta1", "kind": "FlinkSessionJob", "metadata": {"name": "job"}},
                   {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "other"}, "data": {"config.yaml": "port: 80"}}]
        for content in ({"apiVersion": "v1", "kind": "List", "items": objects}, "".join(f"---\n{json.dumps(each)}\n" for each in objects)):
            found = self.look(content)
            self.assertEqual(faults(found), {})
            self.assertEqual(self.seen(found, "flink.endpoints"), [("OK", "http://a:1;http://b:1")] * 2)
            self.assertEqual([state for state, _ in self.seen(found, "flink.file")], ["OK", "OK", "SKIPPED", "SKIPPED"])

    def test_the_version_decides_how_options_are_read(self):
        options = {**ON_KUBERNETES, "s3.secret-key": "a#b"}
        self.bad(self.look(deployment(options, "v1_20")), "flink.file", "truncated at #", "WARN")
        self.fine(self.look(deployment(options, "v2_0")), "flink.file")
        self.bad(self.look(deployment({"execution.checkpointing.dir": "s3://state"}, "v1_19")), "flink.checkpoint-dir", "before 1.20", "FAIL")

    def test_compose(self):
        def indented(depth):
            return textwrap.indent(PROPERTIES, " " * depth)
        taskmanager = "  taskmanager:\n    command: taskmanager\n    environment: {FLINK_PROPERTIES: 'jobmanager.rpc.address: jobmanager'}\n"
        arguments = " ".join(f"-D '{line.replace(': ', '=')}'" for line in PROPERTIES.splitlines())
        for text in (f"services:\n  jobmanager:\n    image: flink:1.20\n    command: jobmanager\n    environment:\n      FLINK_PROPERTIES: |\n{indented(8)}",
                     f"services:\n  jobmanager:\n    image: apache/flink:1.18.1\n    command: [standalone-job]\n    environment:\n      - |\n"
                     f"        FLINK_PROPERTIES=\n{indented(8)}",
                     f"x-flink: &flink\n  environment:\n    FLINK_PROPERTIES: |\n{indented(6)}services:\n  jobmanager:\n    <<: *flink\n",
                     f"services:\n  jobmanager:\n    command: jobmanager {arguments}\n"):
            found = self.look(text + taskmanager, name="compose.yaml")
            self.assertEqual(faults(found), {"flink.num-retained": "WARN", "flink.job-result-store": "WARN"}, text)
            self.assertEqual([(entry["object"], entry["seen"]) for entry in found.of("flink.checkpoint-interval")], [("Compose service jobmanager", "1 min")])

        def service(properties, **more):
            return {"services": {"jobmanager": {"command": "jobmanager", "environment": {"FLINK_PROPERTIES": properties} if properties else {}, **more}}}
        self.bad(self.look(service("jobmanager.rpc.address: jobmanager")), "flink.ha-type", "is off", "FAIL")
        for content, words in ((service("high-availability.type: ${HA}"), "variables"), (service(None, env_file="flink.env"), "another file"),
                               (service("a: b", volumes=["./conf:/opt/flink/conf"]), "mounts"), (service(None), "no FLINK_PROPERTIES")):
            found = self.look(content)
            self.not_checked(found, "flink.file", words)
            self.assertEqual(faults(found), {})

    def test_an_unknown_format_is_not_a_failure(self):
        def resource(api, kind):
            return {"apiVersion": api, "kind": kind, "metadata": {"name": "orders"}, "spec": {"flinkProperties": ON_KUBERNETES}}
        for content, words in (
                (resource("flinkoperator.k8s.io/v1beta1", "FlinkCluster"), "flinkoperator.k8s.io/v1beta1 is not a known format"),
                (resource("flink.k8s.io/v1beta1", "FlinkApplication"), "not a known format"),
                (resource("cmf.confluent.io/v1", "FlinkApplication"), "not a known format"),
                (resource("cmf.confluent.io/v1", "ComputePool"), "neither a FlinkDeployment"), ("services: {db: {image: postgres}}", "neither a FlinkDeployment"),
                ("image: {tag: 1.20}\njobmanager: {replicas: 2}\n", "format is not known"), ("volumes: [{name: a}]\n", "format is not known"),
                ({**deployment({}), "metadata": {"name": "canary", "labels": {"flink.apache.org/canary": "true"}}}, "canary resource"),
                ("high-availability.type=zookeeper\n", "format is not known"),
                ("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{ .Release.Name }}\n{{- if .Values.a }}\n", "template")):
            found = self.look(content)
            self.not_checked(found, "flink.file", words)
            self.assertEqual({entry["state"] for entry in found.checks}, {"SKIPPED"})
        for broken in ("apiVersion: v1\nkind: [", "high-availability.type: kubernetes\nhigh-availability.type: zookeeper\n"):
            self.bad(self.look(broken), "flink.file", "line", "FAIL")
        self.bad(self.look(""), "flink.file", "is empty", "FAIL")

    def test_quoted_values_in_flink_conf_yaml(self):
        for quote in "\"'":
            text = PROPERTIES.replace("s3://state/ha", f"{quote}s3://state/ha{quote}")
            found = self.look(text, name="flink-conf.yaml")
            self.bad(found, "flink.file", "high-availability.storageDir is quoted", "WARN")
            self.bad(found, "flink.storage-dir", "not a valid path", "FAIL")
            self.fine(self.look(text, name="config.yaml", only="flink.storage-dir"), "flink.storage-dir")
        found = self.look(PROPERTIES + 's3.secret-key: "hunter2"\n', name="flink-conf.yaml")
        self.bad(found, "flink.file", "s3.secret-key is quoted", "WARN")
        self.assertNotIn("hunter2", json.dumps(found.answer))
        self.fine(self.look(PROPERTIES + 'env.java.opts: "-Da=b"\n', name="flink-conf.yaml"), "flink.file")
