"""An in-process Kubernetes API server with the namespaces `default` and `empty`, and Flink's Kubernetes HA on it."""
from __future__ import annotations

import base64
import datetime
import json
import re
from typing import Any

from tests.deletion.ha_store import COUNTER, GRAPH, Entries, FlinkHaStore
from tests.lib.loopback_http import Request, Response, Server
from tests.deletion.storage import Storage

Resource = dict[str, Any]
_PATH = re.compile(r"/(?:api/v1|apis/(?:apps|batch|coordination\.k8s\.io)/v1|apis/flink\.apache\.org/v1beta1)(?:/namespaces/([^/]+))?/([a-z]+)(?:/(.+))?$")


def _json(status: int, body: Resource) -> Response:
    return Response(status, json.dumps(body).encode(), {"Content-Type": "application/json"})


def _status(code: int, reason: str) -> Response:
    return _json(code, {"kind": "Status", "status": "Failure" if code >= 400 else "Success", "reason": reason, "message": reason, "code": code})


def _matches(labels: dict[str, str], selector: str) -> bool:
    for key, operator, values in re.findall(r"([\w./-]+)\s*(==|!=|=|notin\b|in\b)\s*(\([^)]*\)|[^,]*)", selector):
        if (labels.get(key) in re.split(r"\s*,\s*", values.strip("()"))) == (operator in ("!=", "notin")):
            return False
    return True


class ApiServer:
    def __init__(self) -> None:
        self.resources: dict[tuple[str, str], Resource] = {}  # by (plural, name)
        self.namespaced_only: set[str] = set()  # the plurals that may not be listed in all namespaces
        self.forbidden_plurals: set[str] = set()  # in every namespace
        self.forbidden_names: set[str] = set()
        self.forbidden_methods: set[str] = set()
        self.lease_candidate = ""  # the address of the only replica whose claims of a Lease arrive
        self._version = 0
        self.server = Server(self._handle)

    def kubeconfig(self) -> str:
        return json.dumps({"current-context": "test", "clusters": [{"name": "test", "cluster": {"server": self.server.url}}],
                           "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}], "users": [{"name": "test", "user": {}}]})

    def store(self, plural: str, resource: Resource) -> None:
        self._version += 1
        resource["metadata"] = {"uid": f"00000000-0000-4000-8000-{self._version:012}", "creationTimestamp": "2024-03-01T08:00:00Z",
                                "namespace": "default", **resource["metadata"], "resourceVersion": str(self._version)}
        self.resources[plural, resource["metadata"]["name"]] = resource

    def _handle(self, request: Request) -> Response:
        if request.path in ("/api", "/apis/apps", "/apis/batch", "/apis/flink.apache.org"):
            return _json(200, {"kind": "APIGroup"})
        match = _PATH.match(request.path)
        if not match or match[1] not in (None, "default", "empty", "kube-system"):
            return _status(404, "NotFound")
        plural, name = match[2], match[3]
        body = json.loads(request.body) if request.body else {}
        dry_run = "dryRun" in request.query or "dryRun" in body
        if request.method in self.forbidden_methods or plural == "leases" and "watch" in request.query:
            return _status(403, "Forbidden")
        if plural in self.forbidden_plurals or name in self.forbidden_names:
            return _status(403, "Forbidden")
        if plural == "leases" and (holder := body.get("spec", {}).get("holderIdentity")) and f"/{self.lease_candidate}/" not in holder:
            return _status(503, "ServiceUnavailable")
        if request.method == "POST":
            if (plural, body["metadata"]["name"]) in self.resources:
                return _status(409, "AlreadyExists")
            if not dry_run:
                self.store(plural, body)
            return _json(201, body)
        if not name:
            if match[1] is None and plural in self.namespaced_only:
                return _status(403, "Forbidden")
            return self._list(plural, request.query, match[1])
        current = self.resources.get((plural, name))
        if current is None:
            return _status(404, "NotFound")
        if request.method == "GET":
            return _json(200, current)
        preconditions = body.get("preconditions" if request.method == "DELETE" else "metadata", {})
        if any(preconditions[key] != current["metadata"][key] for key in ("uid", "resourceVersion") if key in preconditions):
            return _status(409, "Conflict")
        if request.method == "DELETE":
            if not dry_run:
                del self.resources[plural, name]
            return _status(200, "deleted")
        if not dry_run:
            self.store(plural, body)
        return _json(200, body)

    def _list(self, plural: str, query: dict[str, str], namespace: str | None) -> Response:
        only = query.get("fieldSelector", "").partition("metadata.name=")[2]
        keys = self.resources.keys() & {(plural, only)} if only else [key for key in list(self.resources) if key[0] == plural]
        items = [resource for key in sorted(keys) if (resource := self.resources.get(key))
                 and namespace in (None, resource["metadata"]["namespace"])
                 and _matches(resource["metadata"].get("labels", {}), query.get("labelSelector", ""))]
        return _json(200, {"kind": "List", "metadata": {"resourceVersion": str(self._version)}, "items": items})


class KubernetesHa(FlinkHaStore):
    """The layout of Flink 1.20."""

    name = location = "kubernetes"
    options = ["--kubernetes", "-A"]
    has_delete_marker = True

    def __init__(self, storage: Storage) -> None:
        super().__init__(storage)
        self.api = ApiServer()

    def config_maps(self, cluster: str) -> dict[str, Resource]:
        return {name: resource for (kind, name), resource in list(self.api.resources.items()) if kind == "configmaps" and name.startswith(cluster + "-")}

    def _edit(self, cluster: str, part: str, changes: dict[str, str | None]) -> None:
        name = f"{cluster}-{part}-config-map"
        labels = {"app": cluster, "type": "flink-native-kubernetes", "configmap-type": "high-availability"}
        current = self.api.resources.get(("configmaps", name)) or {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "labels": labels}}
        data = {key: value for key, value in {**(current.get("data") or {}), **changes}.items() if value is not None}
        self.api.store("configmaps", {**current, "data": data})

    def entries(self, cluster: str) -> Entries:
        found = {}
        for name, config_map in self.config_maps(cluster).items():
            job = name.removeprefix(cluster + "-").partition("-")[0]
            for key, value in (config_map.get("data") or {}).items():
                kind, _, rest = key.partition("-")
                if kind == "jobGraph":
                    found[rest, GRAPH] = base64.b64decode(value)
                elif kind == "checkpointID":
                    found[job, int(rest)] = base64.b64decode(value)
                elif kind == "counter":
                    found[job, COUNTER] = value.encode()
        return found

    def put(self, cluster: str, job: str, number: int, value: bytes | None) -> None:
        text = None if value is None else base64.b64encode(value).decode()
        if number == GRAPH:
            self._edit(cluster, "cluster", {f"jobGraph-{job}": text})
        else:
            self._edit(cluster, job, {f"checkpointID-{number:019}": text})

    def set_counter(self, cluster: str, job: str, value: int) -> None:
        self._edit(cluster, job, {"counter": str(value)})

    def drop(self, cluster: str, job: str = "") -> None:
        for name in self.config_maps(cluster):
            if job in name:
                del self.api.resources["configmaps", name]

    def scale(self, cluster: str, replicas: int | None) -> None:
        self.api.resources.pop(("deployments", cluster), None)
        if replicas is not None:
            labels = {"app": cluster, "type": "flink-native-kubernetes", "component": "jobmanager"}
            template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "flink-main-container", "image": "flink"}]}}
            self.api.store("deployments", {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": cluster, "labels": labels},
                                           "spec": {"replicas": replicas, "template": template}, "status": {"replicas": replicas, "readyReplicas": replicas}})
        if replicas:
            self._edit(cluster, "cluster", {})  # the leader renews its lease

    def renew_lease(self, cluster: str, now_ms: int) -> None:
        time = datetime.datetime.fromtimestamp(now_ms / 1000, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        lease = {"holderIdentity": "1b4e28ba-2fa1-41d2-883f-0016d3cca427", "leaseDuration": "PT15S", "acquireTime": time, "renewTime": time, "leaderTransitions": 0}
        self._edit(cluster, "cluster", {})
        self.config_maps(cluster)[f"{cluster}-cluster-config-map"]["metadata"]["annotations"] = {"control-plane.alpha.kubernetes.io/leader": json.dumps(lease)}

    def add_workload(self, plural: str, name: str, container: Resource, volumes: tuple[Resource, ...] = ()) -> None:
        """Written by hand, and scaled to zero."""
        pod = {"containers": [{"name": "main", "image": "flink", **container}], "volumes": volumes}
        spec = {"replicas": 0, "template": {"spec": pod}}
        self.api.store(plural, {"metadata": {"name": name}, "spec": {"jobTemplate": {"spec": spec}} if plural == "cronjobs" else spec})

    def has_deployment(self, cluster: str) -> bool:
        return ("deployments", cluster) in self.api.resources

    def add_flink_deployment(self, name: str, suspended: bool, configuration: dict[str, str] | None = None) -> None:
        """A resource of the Flink Kubernetes Operator."""
        self.api.store("flinkdeployments", {
            "apiVersion": "flink.apache.org/v1beta1", "kind": "FlinkDeployment", "metadata": {"name": name},
            "spec": {"flinkVersion": "v1_20", "flinkConfiguration": configuration or {},
                     "job": {"upgradeMode": "last-state", "state": "suspended" if suspended else "running"}},
            "status": {"lifecycleState": "SUSPENDED" if suspended else "STABLE"}})
