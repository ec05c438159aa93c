"""What the tests of `holdfast orphans` on a real API server share: the server, and a namespace for each test."""
import atexit
import functools
import tempfile
import uuid

from tests.lib import kube
from tests.lib.leftovers import Leftovers
from tests.orphans.base import Base


class Hooked(list):
    """The proxy's list of requests, which lets something happen between two of them."""

    hook = None

    def append(self, request):
        super().append(request)
        if self.hook:
            self.hook(request[1], request[2])

    def at(self, method, part, number, action):
        """Once, before request `number` of those with that method and a path with that part. Returns their paths so far."""
        seen = []

        def hook(a_method, path):
            if a_method == method and part in path:
                seen.append(path)
                if len(seen) == number:
                    action()
        self.hook = hook
        return seen


@functools.cache
def server():
    """One for all tests of this process."""
    work = tempfile.TemporaryDirectory(prefix="holdfast-orphans-kube-")
    one = kube.Kube(work.name)
    atexit.register(work.cleanup)
    atexit.register(one.stop)  # runs first
    return one.start()


def rules_to(*verbs):
    """Of a Role: to do that with all that is looked at."""
    looked_at = [("", ["configmaps", "pods", "replicationcontrollers"]), ("apps", ["deployments", "statefulsets", "daemonsets", "replicasets"]), ("batch", ["jobs", "cronjobs"]),
                 ("apps.openshift.io", ["deploymentconfigs"]), ("flink.apache.org", ["flinkdeployments", "flinksessionjobs"])]
    return [{"apiGroups": [group], "resources": resources, "verbs": verbs} for group, resources in looked_at]


class OnKubernetes(Base):
    def setUp(self):
        super().setUp()
        self.server = server()
        self.api = self.server.api()
        self.namespace = self.space()
        self.user = "admin"

    def access(self):
        config = self.server.kubeconfig(f"config-{self.user}", {"token": self.server.tokens[self.user]})
        return ["--kubeconfig", config, "-n", self.namespace]

    def path(self, name=""):
        return f"/api/v1/namespaces/{self.namespace}/configmaps{'/' if name else ''}{name}"

    def maps(self):
        """name: (data, labels, annotations) of all ConfigMaps but Kubernetes' own."""
        items = self.api.call("GET", self.path())["items"]
        return {each["metadata"]["name"]: (each.get("data"), each["metadata"].get("labels"), each["metadata"].get("annotations"))
                for each in items if each["metadata"]["name"] != "kube-root-ca.crt"}

    def leftovers(self, cluster="my-app", **more):
        return Leftovers(self.storage, cluster, **more).put(self.api, self.namespace)

    def workload(self, kind, name, replicas=1, labels=None, arguments=(), group="apps"):
        labels = labels or {"app": name, "type": "flink-native-kubernetes", "component": "jobmanager"}
        pod = {"containers": [{"name": "flink-main-container", "image": "flink", "args": list(arguments)}], "restartPolicy": "Always"}
        body = {"apiVersion": f"{group}/v1", "kind": kind, "metadata": {"name": name, "labels": labels},
                "spec": {"replicas": replicas, "selector": {"matchLabels": labels},
                         "template": {"metadata": {"labels": labels}, "spec": pod}}}
        if kind == "StatefulSet":
            body["spec"]["serviceName"] = name
        return self.api.call("POST", f"/apis/{group}/v1/namespaces/{self.namespace}/{kind.lower()}s", body)

    def space(self):
        """A new namespace."""
        namespace = f"t-{uuid.uuid4().hex[:10]}"
        self.api.call("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})
        return namespace

    def allow(self, user, rules):
        """The user may do that in the namespace."""
        group = "rbac.authorization.k8s.io"
        for kind, more in (("Role", {"rules": rules}),
                           ("RoleBinding", {"roleRef": {"apiGroup": group, "kind": "Role", "name": user},
                                            "subjects": [{"kind": "User", "name": user, "apiGroup": group}]})):
            self.api.call("POST", f"/apis/{group}/v1/namespaces/{self.namespace}/{kind.lower()}s",
                          {"apiVersion": f"{group}/v1", "kind": kind, "metadata": {"name": user}, **more})
