"""The forms in which a job or a Kubernetes workload can name its snapshot."""
import base64
import itertools
import json
import os
import re
from pathlib import Path

from tests.deletion.clock import DAY
from tests.deletion.scenario import JOB_A, JOB_B, PluginJob
from tests.deletion.test_renamed_paths import OWN_JOB, WithRenamedPaths

KINDS = (("replicasets", None, True), ("replicasets", "Rollout", True), ("replicasets", "Deployment", False), ("daemonsets", None, True),
         ("replicationcontrollers", None, True), ("replicationcontrollers", "DeploymentConfig", False), ("cronjobs", None, True))
DEFAULTS, SECRET = {"configMapRef": {"name": "defaults"}}, {"secretRef": {"name": "a"}}


def owned_by(kind, name="orders"):
    return [{"kind": kind, "name": name, "controller": True}] if kind else []


class WorkloadPaths(WithRenamedPaths):
    def forbid(self, plural):
        self.kubernetes.api.forbidden_plurals.add(plural)
        self.addCleanup(self.kubernetes.api.forbidden_plurals.clear)

    def workload(self, arguments, plural="deployments", **variables):
        self.kubernetes.add_workload(plural, "orders", {"args": arguments, "env": [{"name": name, "value": value} for name, value in variables.items()]})
        return self.kubernetes.api.resources[plural, "orders"]

    def clean_orphan(self):
        """Both scans cover only the cluster's namespace."""
        self.holdfast("orphans", "list", "--kubernetes", "-n", "default")
        self.clock.advance(wall=DAY)
        return self.holdfast("orphans", "clean", "default/blue", "--kubernetes", "--yes")

    def sweep_after(self, seconds):
        self.storage.snapshot()
        self.clock.advance(wall=seconds)
        self.run_daemon_for(3 * 3600)

    def test_a_relative_restore_path_keeps_its_snapshot(self):
        self.uri = lambda path, uri=self.uri: uri(path) if path.startswith("/") else path
        for source, form in itertools.product(("holdfast", "zookeeper", "unnamed", "resource", "workload"), ("restore", "./a/chk-1", "savepoint", "checkpoint", "name")):
            _, used, _ = self.renamed()
            if form == "checkpoint":
                used, _ = self.ended(self.cp2, JOB_B)
            tail = "/".join(used.split("/")[-2:])
            path = {"savepoint": "../" + tail, "checkpoint": tail, "name": os.path.basename(used)}.get(form, form)
            if source == "resource":
                self.resource(path)
            elif source == "workload":
                self.workload(["standalone-job", "-s", path])
            else:
                self.later(lambda: self.record("blue", JOB_A, path) if source == "unnamed" else self.start(source, path))
            self.assert_kept(used, True, (source, form))

    def test_a_relative_restore_path_keeps_nothing_once_its_job_has_a_checkpoint(self):
        _, used, _ = self.renamed()
        self.workload(["standalone-job", *OWN_JOB["holdfast"], "-s", "restore"])["status"] = {"readyReplicas": 1}
        PluginJob(self, "blue", JOB_A, self.cp1).complete(1)
        self.assertEqual(self.expire().code, 0, self.explain(""))
        self.assert_deleted(used + "/_metadata")

    def test_an_empty_value_or_prose_is_no_relative_path(self):
        for case in ((["standalone-job", "--fromSavepoint", "", "orders"], {}, False),
                     (["standalone-job", "--", "-s", "earliest"], {}, False),
                     (["standalone-job", "--fromSavepoint", "--allowNonRestoredState"], {}, False),
                     (["standalone-job", "-Dexecution.savepoint.path=", "orders"], {}, False),
                     (["standalone-job", "-Dexecution.savepoint.path=null"], {}, False),
                     (["standalone-job"], {"FLINK_CFG_EXECUTION_SAVEPOINT_PATH": "", "OTHER": "a", "FROM_SAVEPOINT": "yes"}, False),
                     (["sh", "-c", 'flink run -s "" orders.jar'], {}, False),
                     (["sh", "-c", 'OPTION="--fromSavepoint"\nfi\necho "no --fromSavepoint given"\ngrep execution.savepoint.path config.yaml'], {}, False),
                     (["python", "-c", 'savepointPath = options.path\nconf = {"execution.savepoint.path": savepoint}'], {}, True),
                     (["sh", "-c", 'if [ -n "$FROM" ]; then flink run -s "$FROM" /opt/orders; fi; flink run -s "" /opt/a.jar'], {"FROM": ""}, False),
                     (["sh", "-c", 'if [ -n "$FROM" ]; then A="--fromSavepoint $FROM"; fi; standalone-job.sh -Dexecution.savepoint.path=$FROM a'], {"FROM": ""}, False),
                     (["sh", "-c", 'flink run -m $(curl -s consul/jm) "$JOB_JAR" -s earliest || echo "flink run -s /path/to/savepoint"'], {}, False),
                     (["sql-client.sh"], {"SQL": "-- SET 'execution.savepoint.path' = '/a';\n/*\nSET 'execution.savepoint.path' = '/b'; */"}, False),
                     (["sh", "-c", 'echo "backup of flink run history"; pg_dump -s flinkdb'], {}, False),
                     (["kubectl", "-n", "flink", "run", "x", "-s", "https://kubernetes.default"], {}, False),
                     (["sql-client.sh"], {"SQL": "/* a */\n-- b\nSET 'execution.savepoint.path' = 'restore';"}, True),
                     (["standalone-job"], {"FLINK_CFG_EXECUTION_SAVEPOINT_PATH": "restore"}, True),
                     (["standalone-job"], {"FLINK_PROPERTIES": "execution.savepoint.path: restore"}, True),
                     (["--fromSavepoint", "restore"], {}, True),
                     (["/entrypoint.sh", "-s", "./restore"], {}, True),
                     (["sh", "-c", "FROM=restore\ncd /data; flink run -s \\\n $FROM orders.jar"], {}, True)):
            _, used, _ = self.renamed()
            self.workload(case[0], **case[1])
            self.assert_kept(used, case[2], case)

    def test_a_script_can_compose_the_path_or_take_it_as_an_argument(self):
        for script, arguments in (('flink run -s "$1" a.jar', ["sh", "PATH"]), ("FROM=${1}\nflink run -s $FROM a.jar", ["--", "PATH"]),
                                  ("FROM=${1:-none}\nflink run -s $FROM a.jar", ["sh", "PATH"]), ("FROM=$2\nflink run -s $FROM a.jar", ["sh", "--restore", "PATH"]),
                                  ("curl 'http://jm/jars/a/run?a=b&savepointPath=PARENT/restore&c=d'", []), ("FROM=PARENT/restore\nflink run -s$FROM a.jar", []),
                                  ("curl http://jm/jars/a/run?savepointPath=file%3A%2F%2FPARENT%2Frestore", []),
                                  ('FROM=PARENT/restore; flink stop a; curl "$UNKNOWN/run?a=$B&savepointPath=$FROM"', []),
                                  ("BASE=PARENT\nflink run -s $BASE/restore a.jar", []), ("flink run -s $UNKNOWN/NAME a.jar", [])):
            path, used, _ = self.renamed()
            script = script.replace("PARENT", os.path.dirname(path)).replace("NAME", os.path.basename(used))
            self.workload(["sh", "-c", script, *(each.replace("PATH", path) for each in arguments)])
            self.assert_kept(used, True, script)

    def test_a_path_that_only_the_pod_can_know_keeps_every_snapshot(self):
        secret = {"name": "FROM", "valueFrom": {"secretKeyRef": {"name": "orders", "key": "from"}}}
        for case in ((["standalone-job", "-s", "$(FROM)"], 0, True), (["standalone-job", "-s", "$(FROM)"], 1, True), (["taskmanager", "--fromSavepoint", "$(FROM)"], 1, False),
                     (["sh", "-c", 'flink run -s "$(latest.sh)" a.jar'], 1, True),
                     (["sh", "-c", "A=s3://b/c\nA=`latest.sh`\nstandalone-job.sh -Dexecution.savepoint.path=$A"], 0, True),
                     (["sh", "-c", 'FROM=${FROM:-none}; flink run -s "$FROM" a.jar'], 0, True),
                     (["sh", "-c", "A=s3://b/c; read A; flink run -s $A a.jar"], 0, True),
                     (["sh", "-c", r'curl -d "{\"savepointPath\":\"$FROM\"}"'], 0, True),
                     (["sh", "-c", "flink run -s ${FROM:-/a/savepoint-aaaaaa-0123456789ab} a.jar"], 0, True),
                     (["sh", "-c", 'A=$(cat last)\nOPTIONS="-s $A"\nflink run $OPTIONS a.jar'], 0, True),
                     (["sh", "-c", 'printf "execution.savepoint.path: %s" "$FROM" >>config.yaml'], 0, True),
                     (["curl", "http://jm/jars/a/run?savepointPath=$(FROM)&parallelism=2"], 0, True),
                     (["sh", "-c", 'start(){ standalone-job.sh "$@"; }\nstart -s "$(cat /s/p)"'], 0, True),
                     (["sh", "-c", 'main() { start -d -s $FROM; }; function start { flink run "$@"; }; main'], 0, True),
                     (["sh", "-c", 'exec /opt/submit.sh \\\n -s `latest`'], 0, True), (["/opt/submit.sh", "-s", "$(FROM)"], 0, True),
                     (["sh", "-c", 'log() { echo; }; log a; stat -s $FROM; curl -s $FROM/a.sh'], 0, False),
                     (["sh", "-c", 'standalone-job.sh $([ -n "$FROM" ] && echo "-s $FROM")'], 0, True), (["sh", "-c", 'flink run $(echo -s $FROM) a.jar'], 0, True),
                     (["sh", "-c", 'set -- "$@" -s "$FROM"; standalone-job.sh "$@"'], 0, True), (["standalone-job", "-s", "vault:secret/data/orders#path"], 0, True),
                     (["sh", "-c", "kill -s $SIGNAL 1; flink run -p $FROM a.jar"], 0, False)):
            _, used, _ = self.renamed()
            workload = self.workload(case[0])
            workload["spec"]["template"]["spec"]["containers"][0]["env"] = [secret]
            workload["status"] = {"readyReplicas": case[1]}
            self.assert_kept(used, case[2], case)

    def test_a_secret_that_sets_the_option_or_overrides_an_empty_default_keeps_every_snapshot(self):
        self.kubernetes.api.store("configmaps", {"metadata": {"name": "defaults"}, "data": {"FROM": ""}})
        for container in ({"env": [{"name": "FLINK_CFG_EXECUTION_SAVEPOINT_PATH", "valueFrom": {"secretKeyRef": {"name": "a", "key": "b"}}}]},
                          {"envFrom": [{"configMapRef": {"name": "defaults"}}, {"secretRef": {"name": "a"}}], "args": ["standalone-job", "-s", "$(FROM)"]}):
            checkpoint, _ = self.ended(self.cp1)
            self.kubernetes.add_workload("deployments", "orders", container)
            self.assert_kept(checkpoint, True, container)

    def test_a_literal_default_that_a_secret_can_override_keeps_every_snapshot(self):
        for name, sources, variables, is_kept in (("FROM", [DEFAULTS, SECRET], [], True), ("FROM_SAVEPOINT", [DEFAULTS, SECRET], [], True), ("FROM", [SECRET, DEFAULTS], [], False),
                                                  ("FROM", [DEFAULTS, {**SECRET, "prefix": "S3_"}], [], False), ("FROM", [DEFAULTS, SECRET], ["FROM"], False)):
            _, used, other = self.renamed()
            self.kubernetes.api.store("configmaps", {"metadata": {"name": "defaults"}, "data": {name: other}})
            self.kubernetes.add_workload("deployments", "orders", {"envFrom": sources, "env": [{"name": each, "value": other} for each in variables],
                                                                   "args": ["standalone-job", *("-s", "$(FROM)") * (name == "FROM")]})
            self.assert_kept(used, is_kept, (name, sources, variables))
            self.assert_intact(other)

    def test_a_literal_default_that_a_sourced_file_can_override_keeps_every_snapshot(self):
        for script, is_kept in (("source /vault/restore", True), ("set -a; . /secret/env; set +a", True), ("[ -f /a ] && . /a", True), ("if [ -f /a ]; then . /a; fi", True),
                                ("export $(cat /a | xargs)", True), ('eval "$(vault env)"', True), (". /conf/env.sh; . /secret/env.sh", True), ("source <(vault env)", True),
                                ('while IFS== read -r k v; do export "$k=$v"; done </a', True),
                                (". /conf/env.sh", False), ('. "$(dirname "$0")/env.sh"', False), ("find . /a; export A=$(date) # source /a", False)):
            _, used, other = self.renamed()
            self.kubernetes.api.store("configmaps", {"metadata": {"name": "conf"}, "data": {"env.sh": "A=b"}})
            self.kubernetes.add_workload("deployments", "orders", {"args": ["sh", "-c", script + '\nstandalone-job.sh -s "$FROM"'], "env": [{"name": "FROM", "value": other}]},
                                         [{"name": "conf", "configMap": {"name": "conf"}}])
            self.assert_kept(used, is_kept, script)

    def test_a_script_or_bash_can_take_the_variable_from_a_secret_despite_a_literal(self):
        for script, container, is_kept in (('if [ -z "$FROM" ]; then FROM=PATH; fi', {"envFrom": [SECRET]}, True), ("FROM=PATH", {"envFrom": [SECRET]}, False),
                                           ("", {"env": [{"name": "BASH_ENV", "value": "/vault/env"}, {"name": "FROM", "value": "/a/savepoint-aaaaaa-0123456789ab"}]}, True)):
            _, used, other = self.renamed()
            self.kubernetes.add_workload("deployments", "orders", {"args": ["bash", "-c", script.replace("PATH", other) + '\nstandalone-job.sh -s "$FROM"'], **container})
            self.assert_kept(used, is_kept, (script, container))

    def test_a_path_like_that_of_a_usage_text_counts_unless_it_is_printed(self):
        for arguments in ["standalone-job", "-s", "/mnt/path/to/restore"], ["sh", "-c", 'echo "execution.savepoint.path: /path/to/a" >>config.yaml']:
            _, used, _ = self.renamed()
            self.workload(arguments)
            self.assert_kept(used, True, arguments)

    def test_replica_sets_are_read_in_the_namespace_that_permits_it(self):
        _, used, _ = self.renamed()
        self.workload(["standalone-job", "-s", used], "replicasets")
        self.kubernetes.api.namespaced_only.add("replicasets")
        self.addCleanup(self.kubernetes.api.namespaced_only.clear)
        result = self.prepare("gc", "run", "--folder", self.storage.root, "--savepoints-older-than", "30d", "--holdfast", "--kubernetes", "--apply", "--yes", "--unrelated", "other-namespaces")
        self.assertIn("replicasets outside namespace default", result.output)
        self.assert_intact(used)

    def test_a_resource_keeps_the_snapshots_in_its_arguments_and_pod_templates(self):
        for case in "argument", "json", "variable", "script", "renamed", "taskManager", "setting":
            path, used, other = self.renamed()
            spec = self.resource(used)["spec"]
            del spec["job"]["initialSavepointPath"]
            spec["job"]["args"] = ["-s", "/data/input", {"argument": "--savepointPath=" + used, "json": json.dumps({"from": used, "to": "a"}), "renamed": "--savepointPath=" + path,
                                                         "variable": "$(BASE)/" + os.path.basename(used)}.get(case, "job.sql")]
            spec["podTemplate"] = {"spec": {"containers": [{"name": "flink-main-container", "env": [{"name": "BASE", "value": os.path.dirname(used)}]}]}}
            spec["jobManager"] = {"podTemplate": {"spec": {"volumes": [{"name": "sql", "configMap": {"name": "sql"}}]}}}
            spec["taskManager"] = {"podTemplate": {"spec": {"containers": [{"env": [{"name": "FROM", "value": used * (case == "taskManager")}]}]}}}
            spec.setdefault("flinkConfiguration", {})["env.java.opts.jobmanager"] = f"-Xss1m -Dfrom={used}" * (case == "setting")
            self.kubernetes.api.store("configmaps", {"metadata": {"name": "sql"}, "data": {"job.sql": f"SET 'execution.savepoint.path' = '{used}';" * (case == "script")}})
            self.assert_kept(used, True, case)
            self.assertEqual(os.path.exists(other + "/_metadata"), case == "renamed", self.explain(case))

    def test_a_snapshot_can_be_part_of_a_word(self):
        for form in "PATH,file:///other", "a=b,state=PATH,mode=x", "http://jm/run?programArg=--in,PATH,--p,2", "PATH/*", "PATH/.", "<value>PATH</value>", "[PATH]":
            for is_savepoint in True, False:
                _, used, other = self.renamed()
                if not is_savepoint:
                    used, _ = self.ended(self.cp2, JOB_B)
                self.workload(["standalone-job", form.replace("PATH", used)])
                self.assert_kept(used, True, form)
                self.assert_deleted(other + "/_metadata")

    def test_a_workload_that_does_not_mention_flink_keeps_the_snapshots_that_it_names(self):
        for variable, script, is_kept in (("PATH", "", True), ("", "/app/start.sh -s PATH", True), ("", "/opt/bin/flink run -s /restore a.jar", True),
                                          ("", "flink run -s /restore a.jar", True), ("", "npm run build -s dist; backup -s /data", False),
                                          ("", "Submits jobs with flink run -s when a savepoint exists", False),
                                          ("", f"such as unknown://other/{JOB_B}/chk-12 or /dev/missing/{JOB_B}/chk-12", False)):
            self.reset()
            self.storage.snapshot()
            used, shared = self.ended(self.cp1)
            self.kubernetes.api.store("configmaps", {"metadata": {"name": "app"}, "data": {"START": script.replace("PATH", used)}})
            self.kubernetes.add_workload("deployments", "orders", {
                "name": "app", "image": "orders:1.4", "env": [{"name": "FROM", "value": variable.replace("PATH", used)}], "envFrom": [{"configMapRef": {"name": name}} for name in ("app", "a/b")]})
            self.assertNotRegex(json.dumps(self.kubernetes.api.resources["deployments", "orders"]["spec"]["template"]["spec"]), "flink|jobmanager|savepoint")
            self.assert_kept(used, is_kept, script)
            self.assertEqual((self.expire().code, os.path.exists(shared)), (0, is_kept), self.explain(script))

    def test_a_config_map_in_utf_16_is_read(self):
        _, used, _ = self.renamed()
        self.kubernetes.api.store("configmaps", {"metadata": {"name": "app"}, "binaryData": {"START": base64.b64encode(f"run {used}".encode("utf-16")).decode()}})
        self.kubernetes.add_workload("deployments", "orders", {"envFrom": [{"configMapRef": {"name": "app"}}]})
        self.assert_kept(used, True, "")

    def test_the_suggested_option_releases_the_files_behind_an_unreadable_restore_path(self):
        _, shared = self.ended(self.cp1)
        self.workload(["standalone-job", "-s", f"/dev/missing/{JOB_B}/chk-12"])
        suggested = re.search("add (--unrelated [^ ]+) to", self.expire("--unclaimed").output)
        self.assertTrue(suggested and os.path.exists(shared), self.explain(""))
        self.assertEqual(self.expire("--unclaimed", *suggested[1].split()).code, 0, self.explain(""))
        self.assert_deleted(shared)

    def test_an_empty_option_does_not_take_the_next_field_of_the_manifest(self):
        for container in ({"args": ["standalone-job", "--fromSavepoint", ""]}, {"args": ["standalone-job", "--fromSavepoint"]},
                          {"args": ["standalone-job", "-Dexecution.savepoint.path="]},
                          {"env": [{"name": "FLINK_PROPERTIES", "value": 'execution.savepoint.path: ""\n'}]},
                          {"env": [{"name": "FLINK_CFG_EXECUTION_SAVEPOINT_PATH", "value": ""}]},
                          {"args": ["curl", "http://jm/jars/a/run?savepointPath=/a/savepoint-cccccc-0123456789ab&parallelism=2"]},
                          {"args": ["standalone-job", "--savepointPath", "/data/savepoints"]}):
            _, used, _ = self.renamed()
            self.kubernetes.add_workload("deployments", "orders", {**container, "terminationMessagePath": "/dev/termination-log"})
            self.assert_kept(used, False, container)

    def test_an_example_in_a_readme_keeps_nothing(self):
        path, used, _ = self.renamed()
        self.kubernetes.api.store("configmaps", {"metadata": {"name": "conf"}, "data": {"README": f"flink run -s {path} a.jar"}})
        self.kubernetes.add_workload("deployments", "orders", {}, [{"name": "conf", "configMap": {"name": "conf"}}])
        self.assert_kept(used, False, "")

    def test_each_kind_of_workload_counts_unless_it_is_a_revision(self):
        for plural, owner, is_kept in KINDS:
            _, used, _ = self.renamed()
            self.workload(["standalone-job", "-s", used], plural)["metadata"].update(labels={"pod-template-hash": "1"}, ownerReferences=owned_by(owner))
            self.assert_kept(used, is_kept, (plural, owner))

    def test_each_kind_of_workload_owns_its_cluster(self):
        for plural, owner, is_kept in KINDS:
            self.renamed()
            self.start("kubernetes", self.cp2)
            self.workload(["standalone-job", "-Dkubernetes.cluster-id=blue"], plural)["metadata"]["ownerReferences"] = owned_by(owner)
            self.assertEqual(self.clean_orphan().code, 5 if is_kept else 0, self.explain(f"{plural}, {owner}"))

    def test_a_workload_in_another_namespace_owns_the_cluster_that_it_configures(self):
        for option, is_kept in ("-Dkubernetes.namespace=default", True), ("-Dhigh-availability.type=kubernetes", True), ("-Dkubernetes.namespace=$(NS)", True), ("-Dkubernetes.namespace=empty", False):
            self.renamed()
            self.start("kubernetes", self.cp2)
            self.workload(["standalone-job", "-Dkubernetes.cluster-id=blue", option])["metadata"]["namespace"] = "empty"
            self.assertEqual(self.clean_orphan().code, 5 if is_kept else 0, self.explain(option))

    def test_an_annotation_names_the_cluster_in_the_configured_namespace(self):
        self.start("kubernetes", self.cp2)
        for namespace, name in ("default", "blue"), ("empty", "default/blue"):
            self.workload(["standalone-job", "-Dkubernetes.namespace=" + namespace])["metadata"].update(namespace="empty", annotations={"holdfast.io/cluster-id": name})
            self.assertIn("(suspended)", self.clean_orphan().output)

    def test_a_cluster_id_from_a_secret_overrides_that_of_the_configuration_file(self):
        self.start("kubernetes", self.cp2)
        self.kubernetes.api.store("configmaps", {"metadata": {"name": "conf"}, "data": {"config.yaml": "kubernetes.cluster-id: example"}})
        for container in ({"args": ["standalone-job", "-Dkubernetes.cluster-id=$(ID)"]},
                          {"args": ["standalone-job"], "env": [{"name": "FLINK_PROPERTIES", "valueFrom": {"secretKeyRef": {"name": "a", "key": "b"}}}]}):
            self.kubernetes.add_workload("deployments", "orders", container, [{"name": "conf", "configMap": {"name": "conf"}}])
            self.assertEqual(self.clean_orphan().code, 5, self.explain(str(container)))

    def test_a_cron_job_with_an_unreadable_cluster_id_keeps_an_orphan_unless_it_is_a_chore(self):
        for container, code in (({"args": ["holdfast", "prune", "s3://bucket/flink"]}, 0), ({"image": "registry:5000/a/kubectl:1.30", "args": ["-n", "flink"]}, 0),
                                ({"image": "a/flink-holdfast:1.20"}, 5), ({"image": "orders", "args": ["--flink"]}, 5),
                                ({"image": "kubectl", "args": ["flink", "run-application", "-Dkubernetes.cluster-id=$ID"]}, 5)):
            self.renamed()
            self.start("kubernetes", self.cp2)
            self.kubernetes.add_workload("cronjobs", "orders", container)
            self.assertEqual(self.clean_orphan().code, code, self.explain(str(container)))

    def test_annotations_on_a_job_template_or_a_pod_template_count(self):
        for plural, template in ("deployments", "template"), ("cronjobs", "jobTemplate"):
            _, used, other = self.renamed()
            self.workload(["/start"], plural)["spec"][template]["metadata"] = {"annotations": {"holdfast.io/cluster-id": "blue", "holdfast.io/restore-path": used}}
            self.assert_kept(used, True, plural)
            self.assert_deleted(other + "/_metadata")
            self.start("kubernetes", self.cp2)
            self.assertIn("(suspended)", self.clean_orphan().output)

    def test_unread_settings_of_a_workload_in_another_namespace_keep_the_cluster(self):
        properties = [{"name": "FLINK_PROPERTIES", "valueFrom": {"secretKeyRef": {"name": "a", "key": "b"}}}]
        for option, variables, code in ("cluster-id=blue", properties, 5), ("cluster-id=blue", [], 5), ("namespace=default", properties, 5), ("cluster-id=green", [], 0):
            self.renamed()
            self.start("kubernetes", self.cp2)
            self.kubernetes.add_workload("deployments", "orders", {"args": ["standalone-job", "-Dkubernetes." + option], "env": variables})
            self.kubernetes.api.resources["deployments", "orders"]["metadata"]["namespace"] = "empty"
            self.assertEqual(self.clean_orphan().code, code, self.explain(f"{option}, {variables}"))

    def test_a_pending_pod_in_another_namespace_owns_the_cluster_that_it_configures(self):
        self.start("kubernetes", self.cp2)
        self.kubernetes.api.store("pods", {"metadata": {"name": "orders", "namespace": "empty"}, "status": {"phase": "Pending"},
                                           "spec": {"containers": [{"args": ["standalone-job", "-Dkubernetes.cluster-id=blue", "-Dkubernetes.namespace=default"]}]}})
        self.assertEqual(self.clean_orphan().code, 5, self.explain(""))
        self.kubernetes.api.namespaced_only.update(("deployments", "pods"))
        self.addCleanup(self.kubernetes.api.namespaced_only.clear)
        self.assertIn("not checked: owners in other namespaces", self.holdfast("orphans", "list", "--kubernetes", "-n", "default").output)

    def test_a_secret_can_override_the_cluster_id_of_an_earlier_config_map(self):
        self.start("kubernetes", self.cp2)
        self.kubernetes.api.store("configmaps", {"metadata": {"name": "defaults"}, "data": {"ID": "example", "KUBERNETES_CLUSTER_ID": "example"}})
        for arguments in [], ["-Dkubernetes.cluster-id=$(ID)"]:
            self.kubernetes.add_workload("deployments", "orders", {"args": ["standalone-job", *arguments], "envFrom": [DEFAULTS, SECRET]})
            self.assertEqual(self.clean_orphan().code, 5, self.explain(str(arguments)))

    def test_an_older_role_finds_orphans_but_deletes_none(self):
        self.start("kubernetes", self.cp2)
        self.forbid("daemonsets")
        self.forbid("replicasets")
        for result, code in (self.clean_orphan(), 5), (self.holdfast("orphans", "clean", "--all", "--kubernetes", "--yes"), 8):
            self.assertEqual((result.code, "daemonsets" in result.output, bool(self.kubernetes.entries("blue"))), (code, True, True), self.explain(""))
        self.holdfast("orphans", "list", "--kubernetes")
        self.clock.advance(wall=DAY)
        self.assertRegex(self.holdfast("orphans", "list", "--kubernetes").output, r"(?s)(?=.*(leftover|broken)-)(?=.*daemonsets, replicasets \(no permission)")

    def test_an_older_role_deletes_no_snapshot(self):
        for plural in "daemonsets", "replicasets", "replicationcontrollers":
            _, used, _ = self.renamed()
            self.kubernetes.api.forbidden_plurals.clear()
            self.forbid(plural)
            result = self.expire()
            self.check(result.code == 8 and f"not checked: {plural}" in result.output, "no refusal")
            self.assert_intact(used)
        self.forbid("cronjobs")
        self.assertIn("cronjobs, replicationcontrollers (no permission", self.expire().output)

    def test_an_older_role_does_not_stop_the_copies_of_a_mirror(self):
        self.forbid("replicasets")
        for number in 1, 2:
            self.checkpoint(f"{self.cp2}/{JOB_A}", number)
            self.clock.advance(wall=DAY)
            self.holdfast("checkpoints", "mirror", self.uri(self.cp2), f"file:{self.storage.root}/mirror", "--keep", "1", *self.kubernetes.options)
        self.assertEqual(len(list(Path(self.storage.root, "mirror").rglob("_metadata"))), 2, self.explain(""))

    def test_the_daemons_purge_keeps_the_shared_files_of_a_workloads_trashed_checkpoint(self):
        for is_renamed, is_awaited, is_forbidden in (False, True, False), (True, True, False), (False, False, False), (False, True, True):
            self.sandbox.reset({"orphans.kubernetes": "true", "orphans.kubernetes.kubeconfig": self.sandbox.kubeconfig, "orphans.watch": "false", "orphans.interval": "1d",
                                "gc.policy": "clean", "gc.interval": "1h"})
            home = f"{self.cp1}/{JOB_A}"
            shared = self.state_file(f"{home}/shared")
            checkpoint = self.checkpoint(home, 1, [shared])
            self.clock.advance(wall=40 * DAY)
            self.prepare("checkpoints", "delete", checkpoint, "--ended", "--holdfast", *self.kubernetes.options, "--apply", "--yes")
            self.later(lambda: PluginJob(self, "blue", JOB_A, self.cp1).complete(2))
            self.sweep_after(2 * DAY)
            self.assert_deleted(shared)
            if is_awaited:
                os.makedirs(path := f"{self.sandbox.work}/pod/restore")
                self.workload(["standalone-job", "-s", path if is_renamed else checkpoint], "daemonsets")
            if is_forbidden:
                self.forbid("daemonsets")
            self.sweep_after(8 * DAY)
            self.assertEqual(len(list(Path(self.storage.root).rglob(os.path.basename(shared)))), is_awaited, self.explain(f"{is_renamed}, {is_awaited}"))
