"""The Flink Kubernetes Operator as the scenario sees it: the real one, or a replay of the calls of its version 1.15 in native mode.

The replay covers only the paths that flink_operator.py takes. To compare it with an operator, run the scenario with each of them,
and compare `calls` and `options` of each step in the two reports.
"""
from __future__ import annotations

import contextlib
import copy
import json
import os
import subprocess
import uuid
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.e2e.operator_client import CORE, DEPLOYMENTS, MERGE, Cluster, Json, SiteClient, resource_path, wait
from tests.e2e.operator_site import JAVA_OPTIONS, NAMESPACE, ZOOKEEPER_TLS
from tests.lib import flink, http, maven, probes
from tests.lib.failure import require
from tests.lib.paths import FIXTURE

APPLICATION, SESSION_JOB = "FlinkDeployment", "FlinkSessionJob"
ROLLBACK = "kubernetes.operator.deployment.rollback.enabled"
#: Stands where a savepoint would, so that Flink fails if the HA metadata is missing.
LAST_STATE = "KUBERNETES_OPERATOR_LAST_STATE"


class Operator:
    """The real operator, which acts on the resources by itself."""

    def __init__(self, site: SiteClient) -> None:
        self.site = site

    def apply(self, kind: str, name: str, spec: Json) -> None:
        if self.site.api.find(resource_path(kind, name)):
            self.site.api.call("PATCH", resource_path(kind, name), [{"op": "replace", "path": "/spec", "value": spec}], "application/json-patch+json")
        else:
            self.site.api.call("POST", resource_path(kind), {"apiVersion": "flink.apache.org/v1beta1", "kind": kind, "metadata": {"name": name}, "spec": spec})

    def delete(self, kind: str, name: str) -> None:
        self.site.api.call("DELETE", resource_path(kind, name))

    def status(self, kind: str, name: str) -> Json | None:
        """None if the resource does not exist. It has no lifecycleState until the operator has seen the current spec."""
        found = self.site.api.find(resource_path(kind, name))
        if not found:
            return None
        status: Json = found.get("status", {})
        return status if status.get("observedGeneration") == found["metadata"]["generation"] else {**status, "lifecycleState": None}

    def close(self) -> None:
        pass


@dataclass
class Deployed:
    spec: Json
    job: str = ""
    restore: str = "stateless"  # how the job resumes: stateless, last-state, or the path of a savepoint
    previous: Json | None = None  # what a rollback returns to
    state: str = "STABLE"


class Replay(Operator):
    """Makes the operator's calls when a resource is applied or deleted, or its status is read."""

    def __init__(self, site: SiteClient) -> None:
        super().__init__(site)
        self.api = site.api_of("operator")
        self.deployed: dict[str, Deployed] = {}
        self.session_jobs: dict[str, Deployed] = {}
        tls = [*ZOOKEEPER_TLS, f"-Dzookeeper.ssl.trustStore.location={site.description['authority']}"] if site.description["mode"] == "endpoint" else []
        class_path = f"{probes.class_path(Path(__file__).parent / 'OperatorCalls.java')}:{maven.kubernetes_jar(maven.flink_version('1.20'))}"
        with open(site.work / "replay.log", "ab") as log:
            self._java = subprocess.Popen([flink.java(), *JAVA_OPTIONS, *tls, f"-Dlog4j.configurationFile={FIXTURE / 'log4j.properties'}", "-cp", class_path, "OperatorCalls"],
                                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
                                          env={**os.environ, "KUBECONFIG": site.description["operator_kubeconfig"]})

    def close(self) -> None:
        self._java.kill()

    def _call(self, request: str, options: Json) -> bool:
        assert self._java.stdin and self._java.stdout
        print(request, *(f"{key}={value}" for key, value in options.items()), sep="\t", file=self._java.stdin, flush=True)
        response = self._java.stdout.readline().strip()
        require(response in ("done", "true", "false"), f"the operator's call \"{request}\" failed: {response or 'no response'}")
        return response != "false"

    # HA metadata

    @staticmethod
    def _options(name: str, spec: Json) -> Json:
        own = {key: value for key, value in spec["flinkConfiguration"].items() if not key.startswith("kubernetes.operator.")}
        return {**own, "kubernetes.namespace": NAMESPACE, "kubernetes.cluster-id": name, "high-availability.cluster-id": name}

    @staticmethod
    def _on_zookeeper(spec: Json) -> bool:
        return bool(spec["flinkConfiguration"]["high-availability.type"] == "zookeeper")

    @staticmethod
    def _config_maps(name: str) -> str:
        return f"{CORE}/configmaps?labelSelector=app={name},type=flink-native-kubernetes,component!=autoscaler"

    def _has_metadata(self, name: str, spec: Json, with_checkpoint: bool = False) -> bool:
        if self._on_zookeeper(spec):
            return self._call("has jobs", self._options(name, spec))
        found = [each for each in self.api.call("GET", self._config_maps(name))["items"]
                 if each["metadata"]["name"].endswith("-config-map") and not each["metadata"]["name"].endswith("-cluster-config-map")]
        older = {each["metadata"]["name"] for each in self.api.call("GET", self._config_maps(name) + ",configmap-type=high-availability")["items"]}
        require(all(each["metadata"]["name"] in older for each in found if each["metadata"]["name"] == f"{name}-holdfast-config-map"),
                "the selector of operators 1.8 to 1.10 does not find the marker")
        return any(not with_checkpoint or any(key.startswith("checkpointID-") for key in each.get("data", ())) for each in found)

    def _delete_graphs(self, name: str, spec: Json) -> None:
        if self._on_zookeeper(spec):
            self._call("delete graphs", self._options(name, spec))
            return
        maps = self.api.call("GET", self._config_maps(name))["items"]
        graphs = [(each, key) for each in maps for key in each.get("data", ()) if key.startswith(("jobGraph-", "executionPlan-"))]
        for each, key in graphs:
            del each["data"][key]
        for each in maps if graphs else ():
            self.api.call("PUT", f"{CORE}/configmaps/{each['metadata']['name']}", each)

    def _delete_cluster(self, name: str, spec: Json, with_metadata: bool) -> None:
        place = f"{DEPLOYMENTS}/{name}"
        if self.api.find(place):
            self.api.call("PATCH", place, {"spec": {"replicas": 0}}, MERGE)
            wait(lambda: not Cluster(self.site, name).pods("jobmanager"), f"the JobManager of {name} to stop")
            self.api.call("DELETE", f"{place}?propagationPolicy=Foreground")
            wait(lambda: not self.api.find(place), f"the Deployment {name} to be deleted")
        if with_metadata and self._on_zookeeper(spec):
            self._call("delete all", self._options(name, spec))
        elif with_metadata:
            self.api.call("DELETE", self._config_maps(name))

    # FlinkDeployment

    def _cluster_options(self, name: str, spec: Json) -> Json:
        owner = {"apiVersion": "flink.apache.org/v1beta1", "kind": APPLICATION, "name": name, "blockOwnerDeletion": "true", "controller": "false",
                 "uid": self.api.call("GET", resource_path(APPLICATION, name))["metadata"]["uid"]}
        options = {**self._options(name, spec), "kubernetes.container.image.ref": spec["image"], "kubernetes.service-account": spec["serviceAccount"],
                   "kubernetes.rest-service.exposed.type": "ClusterIP", "web.cancel.enable": "false", "kubernetes.jobmanager.owner.reference": json.dumps([owner])}
        for component, key in (("jobmanager", "jobManager"), ("taskmanager", "taskManager")):
            template: Json = {"apiVersion": "v1", "kind": "Pod", **copy.deepcopy(spec["podTemplate"])}
            if component == "jobmanager":
                template["spec"]["containers"][0]["startupProbe"] = {"httpGet": {"path": "/config", "port": "rest"}}
            path = self.site.work / f"{name}-{component}.yaml"
            path.write_text(json.dumps(template), "utf-8")
            options.update({f"kubernetes.pod-template-file.{component}": path, f"{component}.memory.process.size": spec[key]["resource"]["memory"]})
        return options

    def _deploy_application(self, name: str, deployed: Deployed) -> None:
        spec, job, is_last_state = deployed.spec, deployed.spec["job"], deployed.restore == "last-state"
        deployed.job = deployed.job if is_last_state else uuid.uuid4().hex
        options = self._cluster_options(name, spec)
        options.update({
            "execution.target": "kubernetes-application", "pipeline.jars": job["jarURI"], "pipeline.name": name, "parallelism.default": job["parallelism"],
            "$internal.application.main": job["entryClass"], "$internal.application.program-args": json.dumps(job["args"]), "$internal.pipeline.job-id": deployed.job,
            "execution.shutdown-on-application-finish": "false", "execution.submit-failed-job-on-application-error": "true",
            "execution.checkpointing.externalized-checkpoint-retention": "RETAIN_ON_CANCELLATION", "job-result-store.delete-on-commit": "false",
            "job-result-store.storage-path": f"{options['high-availability.storageDir']}/job-result-store/{name}/{uuid.uuid4()}"})
        if is_last_state and self._has_metadata(name, spec, with_checkpoint=True):
            options["execution.savepoint.path"] = LAST_STATE
        elif deployed.restore not in ("stateless", "last-state"):
            options["execution.savepoint.path"] = deployed.restore
            self._delete_cluster(name, spec, with_metadata=True)  # with the new options, so the old HA service keeps its metadata
        self._delete_graphs(name, spec)
        require(not is_last_state or self._has_metadata(name, spec), f"{name}: HA metadata is not available to restore from last state")
        self._call("deploy application", options)

    def _stop_application(self, name: str, deployed: Deployed, mode: str) -> None:
        cluster, deployed.restore = Cluster(self.site, name), mode
        if mode == "savepoint":
            body = {"targetDirectory": deployed.spec["flinkConfiguration"]["state.savepoints.dir"], "drain": False}
            request = cluster.rest("POST", f"/jobs/{deployed.job}/stop", body)["request-id"]
            result = wait(lambda: (cluster.rest("GET", f"/jobs/{deployed.job}/savepoints/{request}") or {}).get("operation"), "the savepoint")
            require("location" in result, f"the savepoint failed: {result}")
            deployed.restore = result["location"]
            return
        if mode == "stateless":
            cluster.rest("PATCH", f"/jobs/{deployed.job}")  # the operator does not wait for the cancellation
        else:
            require(self._has_metadata(name, deployed.spec), f"{name} has no HA metadata, so the operator would cancel the job")
        self._delete_cluster(name, deployed.spec, with_metadata=mode == "stateless")

    def _effective(self, name: str, spec: Json) -> Json:
        """Without the fields whose change causes no upgrade."""
        return {**spec, "flinkConfiguration": self._options(name, spec), "job": {**spec["job"], "upgradeMode": None}}

    def _reconcile_application(self, name: str, spec: Json) -> None:
        deployed = self.deployed.get(name)
        if not deployed:
            deployed = self.deployed[name] = Deployed(spec)
        elif spec["flinkConfiguration"].get(ROLLBACK) == "true":  # the scenario enables it only after an upgrade has failed
            assert deployed.previous
            self._stop_application(name, deployed, "last-state")
            deployed.spec, deployed.state = deployed.previous, "ROLLED_BACK"
        elif deployed.state == "STABLE" and self._effective(name, spec) == self._effective(name, deployed.spec):
            deployed.spec = spec
            return
        else:
            if deployed.state != "SUSPENDED":
                self._stop_application(name, deployed, spec["job"]["upgradeMode"])
            deployed.previous, deployed.spec, deployed.state = deployed.spec, spec, "SUSPENDED" if spec["job"]["state"] == "suspended" else "STABLE"
        if deployed.state != "SUSPENDED":
            self._deploy_application(name, deployed)

    def _reconcile_session(self, name: str, spec: Json) -> None:
        if name in self.deployed:
            self._delete_cluster(name, spec, with_metadata=False)
        self.deployed[name] = Deployed(spec)
        self._call("deploy session", {**self._cluster_options(name, spec), "execution.target": "kubernetes-session"})

    # FlinkSessionJob

    def _submit(self, name: str, spec: Json) -> None:
        cluster, job = Cluster(self.site, spec["deploymentName"]), spec["job"]
        wait(lambda: cluster.jobs() is not None, f"the session cluster {cluster.name}")
        uploaded = http.upload(f"{cluster.url()}/jars/upload", "jarfile", "job.jar", maven.job_jar().read_bytes())[1]
        deployed = self.session_jobs[name] = Deployed(spec, uuid.uuid4().hex)
        body = {"entryClass": job["entryClass"], "programArgsList": job["args"], "parallelism": job["parallelism"], "jobId": deployed.job}
        require(cluster.rest("POST", f"/jars/{uploaded['filename'].rpartition('/')[2]}/run", body), f"cannot submit {name}")

    def _finish_deletion(self, name: str) -> None:
        """With Kubernetes HA or ZooKeeper HA, the operator keeps the resource until it has cancelled the job."""
        deployed = self.session_jobs[name]
        cluster = Cluster(self.site, deployed.spec["deploymentName"])
        jobs = cluster.jobs()
        if jobs is not None and deployed.job not in (job["jid"] for job in jobs):
            del self.session_jobs[name]
            super().delete(SESSION_JOB, name)
        elif jobs:
            cluster.rest("PATCH", f"/jobs/{deployed.job}")

    # What the scenario calls

    def apply(self, kind: str, name: str, spec: Json) -> None:
        spec = copy.deepcopy(spec)
        super().apply(kind, name, spec)
        (self._submit if kind == SESSION_JOB else self._reconcile_application if "job" in spec else self._reconcile_session)(name, spec)
        self.api.call("PATCH", resource_path(kind, name), {"status": self.status(kind, name)}, MERGE)

    def delete(self, kind: str, name: str) -> None:
        if kind == SESSION_JOB:
            self.session_jobs[name].state = "DELETING"
            return
        deployed = self.deployed.pop(name)
        if deployed.job and deployed.state != "SUSPENDED":
            self._stop_application(name, deployed, "stateless")
        else:
            self._delete_cluster(name, deployed.spec, with_metadata=True)
        super().delete(kind, name)

    def status(self, kind: str, name: str) -> Json | None:
        known = self.session_jobs if kind == SESSION_JOB else self.deployed
        with contextlib.suppress(KeyError):
            if known[name].state == "DELETING":
                self._finish_deletion(name)
            deployed = known[name]
            status: dict[str, Any] = {"lifecycleState": deployed.state, "jobStatus": {"jobId": deployed.job, "state": "FINISHED" if deployed.state == "SUSPENDED" else "RUNNING"}}
            if kind == APPLICATION:
                status["jobManagerDeploymentStatus"] = "READY" if Cluster(self.site, name).url() else "MISSING"
            return status
        return super().status(kind, name)
