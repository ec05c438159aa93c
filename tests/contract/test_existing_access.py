"""The CLI reaches storage and Kubernetes with the configuration that users already have.

One server on loopback is S3, STS, the SSO portal, WebHDFS and a proxy. It records the requests, and every directory on it is empty.
"""
import hashlib
import hmac
import json
import re
import select
import socket
import ssl
import subprocess
import threading
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple

import pytest

from tests.lib.fake_s3 import listing
from tests.lib.paths import BUILD

CLI = BUILD / "cli" / "holdfast"
LATER, EARLIER = "2099-01-01T00:00:00Z", "2020-01-01T00:00:00Z"
SECRET = "hunter2-secret"


class Seen(NamedTuple):
    method: str
    target: str
    headers: dict
    body: str

    @property
    def signer(self):
        """The access key and the region."""
        return re.search(r"Credential=([^/]+)/\d+/([^/]+)/", self.headers["authorization"]).groups()


def has_valid_signature(seen):
    scope, names, signature = re.search(r"Credential=[^/]+/(\S+),\s*SignedHeaders=(\S+),\s*Signature=(\w+)", seen.headers["authorization"]).groups()
    request = "\n".join([seen.method, seen.target, "", *(f"{name}:{seen.headers[name]}" for name in names.split(";")), "", names,
                         hashlib.sha256(seen.body.encode()).hexdigest()])
    key = b"AWS4" + SECRET.encode()
    for part in [*scope.split("/"), "\n".join(["AWS4-HMAC-SHA256", seen.headers["x-amz-date"], scope, hashlib.sha256(request.encode()).hexdigest()])]:
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex() == signature


def sts(seen):
    """The new access key records how it was obtained."""
    form = dict(urllib.parse.parse_qsl(seen.body))
    action = form["Action"]
    if form["RoleArn"].endswith("denied") or (action == "AssumeRole" and not has_valid_signature(seen)):
        return 403, "<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>"
    parts = [form.get("WebIdentityToken") or seen.signer[0], form["RoleArn"].rpartition("/")[2], *filter(None, [form.get("ExternalId")])]
    return 200, (f"<{action}Response><{action}Result><Credentials><AccessKeyId>{'-'.join(parts)}</AccessKeyId><SecretAccessKey>{SECRET}</SecretAccessKey>"
                 f"<SessionToken>t</SessionToken><Expiration>{LATER}</Expiration></Credentials></{action}Result></{action}Response>")


def respond(seen):
    url = urllib.parse.urlsplit(seen.target)
    if url.path == "/token":
        return 200, json.dumps({"accessToken": "from-" + json.loads(seen.body)["refreshToken"], "expiresIn": 3600, "refreshToken": "second"})
    if seen.method == "POST":
        return sts(seen)
    if url.path == "/federation/credentials":
        query, token = dict(urllib.parse.parse_qsl(url.query)), seen.headers["x-amz-sso_bearer_token"]
        keys = {"accessKeyId": f"{token}-{query['account_id']}-{query['role_name']}", "secretAccessKey": SECRET, "sessionToken": "t", "expiration": 4070908800000}
        return (401, '{"message": "Session token not found or invalid"}') if token == "revoked" else (200, json.dumps({"roleCredentials": keys}))
    if url.path == "/agent":
        return 200, json.dumps({"AccessKeyId": "AGENT", "SecretAccessKey": SECRET, "Token": "t", "Expiration": LATER})
    if url.path.startswith("/webhdfs"):
        return 404, '{"RemoteException": {"exception": "FileNotFoundException"}}'
    if url.path.startswith("/api"):
        return 200, '{"items": [], "metadata": {}}'
    return 200, listing().body.decode()


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def record(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        self.server.seen.append(Seen(self.command, self.path, {name.lower(): value for name, value in self.headers.items()}, body))
        return self.server.seen[-1]

    def do_GET(self):
        code, text = respond(self.record())
        self.send_response(code)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())
    do_POST = do_GET

    def do_CONNECT(self):
        """Tunnels only to the port in `tunnel`."""
        if self.record().target != f"127.0.0.1:{self.server.tunnel}":
            self.send_error(403)
            return
        with socket.create_connection(("127.0.0.1", self.server.tunnel)) as other:
            self.send_response(200)
            self.end_headers()
            while (ready := select.select([self.connection, other], [], [], 30)[0]) and (data := ready[0].recv(65536)):
                (other if ready[0] is self.connection else self.connection).sendall(data)


class World:
    """In files, variables and arguments, URL, PORT and HOME stand for the server and the home directory."""

    def __init__(self, home):
        self.home, self.servers = home, []
        self.server = self.serve()
        self.seen = self.server.seen
        self.write({"short.yaml": "".join(f"{name}.retry-time: 100ms\n" for name in ("s3", "hdfs", "oss", "gcs", "azure")) +
                    "azure.endpoint: http://azure.example/acct\ngcs.metadata-endpoint: URL\nazure.metadata-endpoint: URL\n"})

    def serve(self, tls=None):
        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.seen, server.tunnel = [], 0
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.servers.append(server)
        return server

    def serve_tls(self, name):
        """A server with a self-signed certificate for `name`, which is in HOME/ca.pem."""
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=test", "-addext",
                        f"subjectAltName={name}", "-keyout", "key.pem", "-out", "ca.pem"], cwd=self.home, check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.home / "ca.pem", self.home / "key.pem")
        server = self.serve(context)
        context.sni_callback = lambda _, sent, __: setattr(server, "sni", sent)
        return server

    def fill(self, text):
        port = self.server.server_port
        return re.sub(r"\b(URL|PORT|HOME)\b", lambda m: {"URL": f"http://127.0.0.1:{port}", "PORT": str(port), "HOME": str(self.home)}[m[1]], text)

    def write(self, files):
        for name, text in files.items():
            (self.home / name).parent.mkdir(parents=True, exist_ok=True)
            (self.home / name).write_text(self.fill(text), "utf-8")
            (self.home / name).chmod(0o700)

    def environment(self, variables):
        """A request for any other host ends at the proxy."""
        return {name: self.fill(value) for name, value in {
            "PATH": "/usr/bin:/bin", "HOME": "HOME", "http_proxy": "URL", "https_proxy": "URL", "no_proxy": "127.0.0.1", "HADOOP_CONF_DIR": "HOME/hadoop",
            "AWS_EC2_METADATA_DISABLED": "true", "ALIBABA_CLOUD_ECS_METADATA_DISABLED": "true", **variables}.items()}

    def run(self, *arguments, stdin="", **variables):
        done = subprocess.run([CLI, *map(self.fill, arguments)], cwd=self.home, env=self.environment(variables), input=self.fill(stdin),
                              capture_output=True, text=True, timeout=60)
        assert SECRET not in done.stdout + done.stderr
        return done

    def list(self, folder, *options, **variables):
        return self.run("checkpoints", "list", "--folder", folder, "--config", "short.yaml", *options, **variables)

    def close(self):
        for server in self.servers:
            server.shutdown()
            server.server_close()


@pytest.fixture
def world(tmp_path):
    made = World(tmp_path)
    yield made
    made.close()


# ---------------------------------------------------------------------------------------------------------------------- AWS profiles

def keys(name):
    return f"aws_access_key_id = {name}\naws_secret_access_key = {SECRET}\n"


def login(name, token, expires, **more):
    return {f".aws/sso/cache/{hashlib.sha1(name.encode()).hexdigest()}.json": json.dumps({"accessToken": token, "expiresAt": expires, **more})}


ROLE = "role_arn = arn:aws:iam::111122223333:role/"
SSO = "sso_account_id = 1111\nsso_role_name = Admin\n"
SESSION = "[sso-session corp]\nsso_region = eu-west-1\nsso_start_url = https://corp.example/start\n"
RENEWABLE = {"refreshToken": "first", "clientId": "id", "clientSecret": SECRET, "registrationExpiresAt": LATER}
AWS_FILES = {
    ".aws/credentials": f"[base]\n{keys('BASE')}[own]\n{keys('OWN')}", "token": "PODS",
    "my keys": f'#!/bin/sh\necho \'{{"Version": 1, "AccessKeyId": "\'"$1"\'", "SecretAccessKey": "{SECRET}"}}\'\n',
    **login("corp", "SESSION", LATER), **login("https://old.example/start", "LEGACY", "2099-01-01T00:00:00UTC"), **login("idle", "stale", EARLIER, **RENEWABLE),
    **login("gone", "stale", EARLIER), **login("revoked", "revoked", LATER)}
AWS_VARIABLES = {"AWS_PROFILE": "p", "AWS_ENDPOINT_URL_SSO": "URL", "AWS_ENDPOINT_URL_SSO_OIDC": "URL"}
P = "[profile p]\nendpoint_url = URL\n"
R = "region = eu-north-1\n"
# ~/.aws/config, variables, and the access key and region that sign the request. botocore 1.43 has the same results.
PROFILES = {
    "region": (P + keys("P") + "region = eu-central-1\n", {}, "P", "eu-central-1"),
    "the variable overrides the region": (P + keys("P") + "region = eu-central-1\n", {"AWS_DEFAULT_REGION": "eu-west-1"}, "P", "eu-west-1"),
    "keys of the environment": (P + keys("P") + "region = eu-west-3\n", {"AWS_ACCESS_KEY_ID": "ENV", "AWS_SECRET_ACCESS_KEY": SECRET}, "ENV", "eu-west-3"),
    "syntax": ('[profile "p q"] ; note\r\n  Endpoint_URL: URL\r\n  s3 =\r\n    region = nested\r\n  # region = no\r\n  ' + keys("P").replace("\na", "\n  a"),
               {"AWS_PROFILE": "p q"}, "P", "us-east-1"),
    "pasted, with CR": ((P + keys("P")).replace(" = ", "\u00a0=\u00a0").replace("\n", "\r"), {}, "P", "us-east-1"),
    "services": ("[profile p]\nendpoint_url = http://other.example\nservices = s\n" + keys("P") + "[services s]\nsts =\n  endpoint_url = http://sts.example\n"
                 "s3 =\n  endpoint_url = URL\n", {}, "P", "us-east-1"),
    "the variable overrides the endpoint": ("[profile p]\nendpoint_url = http://other.example\n" + keys("P"), {"AWS_ENDPOINT_URL_S3": "URL"}, "P", "us-east-1"),
    "role": (P + R + ROLE + "a\nsource_profile = base\nexternal_id = ext\n", {}, "BASE-a-ext", "eu-north-1"),
    "chain of roles": (P + R + ROLE + "b\nsource_profile = q\n[profile q]\n" + ROLE + "a\nsource_profile = base\n", {}, "BASE-a-b", "eu-north-1"),
    "role of a container": (P + R + ROLE + "a\ncredential_source = EcsContainer\n", {"AWS_CONTAINER_CREDENTIALS_FULL_URI": "URL/agent"}, "AGENT-a", "eu-north-1"),
    "role of a login": (P + R + ROLE + "a\nsource_profile = q\n[profile q]\nsso_session = corp\n" + SSO + SESSION, {}, "SESSION-1111-Admin-a", "eu-north-1"),
    "role of a process": (P + R + ROLE + "a\nsource_profile = q\n[profile q]\ncredential_process = HOME/my\\ keys Q\n", {}, "Q-a", "eu-north-1"),
    "web identity": (P + R + ROLE + "a\nweb_identity_token_file = HOME/token\n", {}, "PODS-a", "eu-north-1"),
    "process": (P + "credential_process = \"HOME/my keys\"  'PRO'CESS\n", {}, "PROCESS", "us-east-1"),
    "sso session": (P + "sso_session = corp\n" + SSO + SESSION, {}, "SESSION-1111-Admin", "us-east-1"),
    "legacy sso": (P + "sso_start_url = https://old.example/start\nsso_region = eu-west-1\n" + SSO, {}, "LEGACY-1111-Admin", "us-east-1"),
    "renewed sso": (P + "sso_session = idle\n" + SSO + SESSION.replace("corp", "idle"), {}, "from-first-1111-Admin", "us-east-1"),
}


@pytest.mark.parametrize("name", PROFILES)
def test_a_profile_signs_as_in_the_aws_cli(world, name):
    config, variables, *signer = PROFILES[name]
    world.write({**AWS_FILES, ".aws/config": config})
    done = world.list("s3://state/cp", **{**AWS_VARIABLES, **variables})
    assert world.seen and world.seen[-1].target.startswith("/state"), done.stderr
    assert list(world.seen[-1].signer) == signer


def test_a_renewed_login_is_saved(world):
    world.write({**AWS_FILES, ".aws/config": PROFILES["renewed sso"][0]})
    for _ in range(2):
        world.list("s3://state/cp", **AWS_VARIABLES)
    assert [seen.target for seen in world.seen].count("/token") == 1
    assert json.loads((world.home / next(iter(login("idle", "", "")))).read_text())["refreshToken"] == "second"


@pytest.mark.parametrize(("config", "expected"), [
    ("", "in s3.access-key, AWS_ACCESS_KEY_ID, AWS_WEB_IDENTITY_TOKEN_FILE, profile 'p' or AWS_CONTAINER_CREDENTIALS_FULL_URI, and AWS_EC2"),
    ("sso_session = gone\n" + SSO + SESSION.replace("corp", "gone"), "has expired; run `aws sso login --profile p`"),
    ("sso_session = never\n" + SSO + SESSION.replace("corp", "never"), "sso of profile 'p': no cached SSO login"),
    ("sso_session = revoked\n" + SSO + SESSION.replace("corp", "revoked"), "not found or invalid; run `aws sso login"),
    ("sso_session = undefined\n" + SSO, "an sso_session with sso_region"),
    (ROLE + "denied\nsource_profile = base\n", "assume-role of profile 'p': URL returned HTTP 403 AccessDenied"),
    (ROLE + "a\nsource_profile = missing\n", "in profile 'missing'"),
    (ROLE + "a\nsource_profile = p\n", "forms a loop"),
    (ROLE + "a\nsource_profile = base\nmfa_serial = m\n", "uses mfa_serial"),
    (ROLE + "a\ncredential_source = Ec2InstanceMetadata\n", "AWS_EC2_METADATA_DISABLED disables"),
    (f"credential_process = false {SECRET}\n", "credential-process of profile 'p': false failed with exit code 1"),
    (f"credential_process = echo {SECRET}\n", "the output is not a JSON object"),
    ("credential_process = echo 'a\n", "unclosed quote"),
])
def test_missing_credentials_name_their_source(world, config, expected):
    world.write({**AWS_FILES, ".aws/config": P + config})
    done = world.list("s3://state/cp", **AWS_VARIABLES)
    assert done.returncode != 0 and world.fill(expected) in done.stderr
    assert not any(seen.target.startswith("/state") for seen in world.seen)


@pytest.mark.parametrize(("config", "target"), [
    ("endpoint_url = http://minio.example:9000\n", "http://minio.example:9000/state"),
    ("endpoint_url = http://minio.example:9000\ns3 =\n  addressing_style = virtual\n", "http://state.minio.example:9000/"),
    ("region = eu-west-1\n", "state.s3.eu-west-1.amazonaws.com:443"),
    ("region = eu-west-1\ns3 =\n  addressing_style = path\n", "s3.eu-west-1.amazonaws.com:443"),
    ("region = us-east-2\nuse_fips_endpoint = true\n", "state.s3-fips.us-east-2.amazonaws.com:443"),
    ("region = eu-west-1\nendpoint_url = http://minio.example\nignore_configured_endpoint_urls = true\n", "state.s3.eu-west-1.amazonaws.com:443"),
])
def test_the_address_of_a_profile(world, config, target):
    world.write({".aws/config": "[default]\n" + keys("P") + config})
    world.list("s3://state/cp")
    assert world.seen[0].target.startswith(target)


def test_the_ca_bundle_of_a_profile(world):
    server = world.serve_tls("IP:127.0.0.1")
    for bundle in ("", "ca_bundle = HOME/ca.pem\n"):
        world.write({".aws/config": f"[default]\nendpoint_url = https://127.0.0.1:{server.server_port}\n" + keys("P") + bundle})
        world.list("s3://state/cp")
        assert bool(server.seen) == bool(bundle)


@pytest.mark.parametrize("config", ["region = eu-west-1\n", "ca_bundle = /absent.pem\n", "endpoint_url = http://other.example\n", "use_fips_endpoint = true\n",
                                    "credential_process = false\nregion = eu-west-1\n"])
@pytest.mark.parametrize("variables", [{"AWS_ACCESS_KEY_ID": "ENV", "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_CA_BUNDLE": "/absent.pem"},
                                       {"AWS_CONTAINER_CREDENTIALS_FULL_URI": "URL/agent"}])
def test_an_unnamed_profile_does_not_affect_the_variables(world, config, variables):
    world.write({".aws/config": "[default]\n" + config})
    done = world.list("s3://state/cp", **variables)
    assert world.seen and world.seen[-1].target == "state.s3.us-east-1.amazonaws.com:443", done.stderr


@pytest.mark.parametrize("source", ["own", "base"])
def test_the_keys_of_a_profile_precede_its_role(world, source):
    world.write({**AWS_FILES, ".aws/config": f"[profile own]\nendpoint_url = URL\n{ROLE}a\nsource_profile = {source}\n"})
    world.list("s3://state/cp", AWS_PROFILE="own")
    assert world.seen[-1].signer[0] == "OWN"


@pytest.mark.parametrize("line", ["ca_bundle = /absent.pem", "endpoint_url = ftp://other.example", "endpoint_url = http://127.0.0.1:1", "region = a b"])
def test_errors_name_the_file_of_a_profile(world, line):
    world.write({".aws/config": f"[default]\n{keys('P')}{line}\n"})
    assert world.fill(f"{line.split()[0]} from profile 'default' in HOME/.aws/config") in world.list("s3://state/cp").stderr


def test_a_refused_role_is_not_retried(world):
    world.write({**AWS_FILES, ".aws/config": P + ROLE + "denied\nsource_profile = base\n", "short.yaml": "s3.retry-time: 15s\n"})
    assert "AccessDenied" in world.list("s3://state/cp", **AWS_VARIABLES).stderr
    assert len(world.seen) == 1


@pytest.mark.parametrize("url", [f"ftp://u:{SECRET}@127.0.0.1:1", f"u:{SECRET}@127.0.0.1:port", f"http://u:a/{SECRET}@b@127.0.0.1:1"])
def test_no_message_has_the_password_of_a_url(world, url):
    """World.run checks the output."""
    world.write({"kubeconfig": json.dumps({"current-context": "t", "contexts": [{"name": "t", "context": {"cluster": "t"}}],
                                           "clusters": [{"name": "t", "cluster": {"server": "URL", "proxy-url": url}}]})})
    assert "proxy URL" in world.run("orphans", "list", "-A", "--no-rest", "--kubeconfig", "HOME/kubeconfig").stderr
    for variable in ("https_proxy", "AWS_ENDPOINT_URL"):
        assert world.list("s3://state/cp", AWS_ACCESS_KEY_ID="ENV", AWS_SECRET_ACCESS_KEY=SECRET, **{variable: url}).returncode != 0


def test_printed_settings_have_no_password_of_a_proxy(world):
    world.write({"d.yaml": f"store: 'memory:'\ns3.proxy: http://u:{SECRET}@one:1\noss.proxy: u:{SECRET}@two:1\n"})
    done = subprocess.run([BUILD / "daemon" / "holdfastd", "--config", world.home / "d.yaml", "--print-config"], capture_output=True, text=True, timeout=60)
    assert '"http://u:***@one:1"' in done.stdout and '"u:***@two:1"' in done.stdout, done.stderr


def test_a_profile_does_not_redirect_settings(world):
    world.write({".aws/config": "[default]\nendpoint_url = http://other.example\nregion = eu-west-1\n" + keys("P"), "endpoint.yaml": "s3.endpoint: URL\n",
                 "keys.yaml": f"s3.access-key: K\ns3.secret-key: {SECRET}\ns3.retry-time: 100ms\n"})
    world.list("s3://state/cp", "--config", "keys.yaml")
    assert world.seen[0].target == "state.s3.us-east-1.amazonaws.com:443"
    world.list("s3://state/cp", "--config", "endpoint.yaml")
    assert world.seen[-1].signer == ("P", "us-east-1")


# ---------------------------------------------------------------------------------------------------------------------- Hadoop

def site(properties, more=""):
    return "<configuration>" + "".join(f"<property><name>{k}</name><value>\n {v}\n</value></property>" for k, v in properties.items()) + more + "</configuration>"


PAIR = {"dfs.nameservices": "other, Prod", "dfs.ha.namenodes.Prod": "a,b", "dfs.namenode.rpc-address.Prod.a": "nn1:8020", "dfs.namenode.rpc-address.Prod.b": "nn2:8020",
        "dfs.namenode.http-address.Prod.a": "nn1:50070", "dfs.namenode.rpc-address.other": "far:9000"}


@pytest.mark.parametrize(("uri", "default", "properties", "target"), [
    *[(uri, "hdfs://Prod", PAIR, "http://nn1:50070/webhdfs/v1/cp") for uri in ("hdfs:///cp", "hdfs:/cp", "hdfs://prod/cp", "hdfs://Prod:8020/cp", "hdfs://nn2/cp")],
    ("hdfs://other/cp", "hdfs://Prod", PAIR, "http://far:9870/"),
    ("hdfs://far:9000/cp", "viewfs://all", PAIR, "http://far:9870/"),
    ("hdfs:///cp", "hdfs://one:9000/", {}, "http://one:9870/"),
    ("hdfs://one:9000/cp", "hdfs://${host}:9000", {"host": "${env.NO_SUCH:-one}", "dfs.namenode.http-address": "0.0.0.0:1234"}, "http://one:1234/"),
    ("hdfs:///cp", "hdfs://Prod", {**PAIR, "dfs.http.policy": "HTTPS_ONLY"}, "nn1:9871"),
    ("hdfs://unknown/cp", "hdfs://Prod", PAIR, "no address for this name service"),
    ("hdfs://one:9001/cp", "hdfs://one:9000", {}, "no address for this name service"),
    ("hdfs:///cp", "hdfs://empty", {"dfs.nameservices": "empty"}, "no address for this name service"),
    ("hdfs:///cp", "file:///", PAIR, "is not an hdfs:// URI"),
])
def test_the_namenodes_of_a_uri(world, uri, default, properties, target):
    world.write({"hadoop/core-site.xml": site({"fs.defaultFS": default}), "hadoop/hdfs-site.xml": site(properties)})
    done = world.list(uri, HADOOP_USER_NAME="flink")
    if " " in target:
        assert not world.seen and target in done.stderr
    else:
        assert world.seen[0].target.startswith(target)
        assert world.seen[0].method == "CONNECT" or "user.name=flink" in world.seen[0].target


def test_included_and_final_properties(world):
    include = '<xi:include xmlns:xi="http://www.w3.org/2001/XInclude" href="{}">{}</xi:include>'
    world.write({"hadoop/core-site.xml": site({}, include.format("absent.xml", "<xi:fallback/>") + include.format("more.xml", "")),
                 "hadoop/more.xml": site({}, '<property name="fs.defaultFS" value="hdfs://first" final="true"/>'),
                 "hadoop/hdfs-site.xml": site({"fs.defaultFS": "hdfs://second"})})
    world.list("hdfs:///cp")
    assert world.seen[0].target.startswith("http://first:9870/")
    for text, expected in ((include.format("absent.xml", ""), "absent.xml: No such file"), (include.format("more.xml", ""), "more.xml: line 1"), ("<a>", "mismatched tag")):
        world.write({"hadoop/more.xml": site({}, text)})
        assert expected in world.list("hdfs:///cp").stderr


# ---------------------------------------------------------------------------------------------------------------------- Flink

FLAT = f"jobmanager.rpc.address: flink\ns3.endpoint: URL\ns3.path.style.access: true\ns3.access-key: FLINK\ns3.secret-key: {SECRET}\n"
DEPLOYMENT = "apiVersion: flink.apache.org/v1beta1\nkind: FlinkDeployment\nmetadata: {name: a}\nspec:\n  flinkVersion: v1_20\n  flinkConfiguration:\n" + \
             "".join(f"    {line}\n" for line in FLAT.splitlines())


@pytest.mark.parametrize(("files", "path", "signer"), [
    ({"conf/flink-conf.yaml": FLAT}, "conf", "FLINK"),
    ({"conf/flink-conf.yaml": "\ufeff" + FLAT.replace("\n", "\r")}, "conf", "FLINK"),
    ({"conf/config.yaml": f"s3:\n  endpoint: URL\n  access.key: NESTED\n  secret.key: '{SECRET}'\n  session.token: null\n"}, "conf", "NESTED"),
    ({"a.yaml": f"fs.s3a.endpoint: 127.0.0.1:PORT\nfs.s3a.connection.ssl.enabled: false\nfs.s3a.access.key: ${{env.KEY}}\nfs.s3a.secret.key: {SECRET}\n"}, "a.yaml", "KEY"),
    ({"a.yaml": FLAT.replace("s3.", "presto.s3.") + "presto.s3.iam-role: arn:aws:iam::1:role/a\n"}, "a.yaml", "FLINK-a"),
    ({"a.yaml": DEPLOYMENT + "---\n" + DEPLOYMENT.replace("name: a", "name: b")}, "a.yaml", "FLINK"),
    ({"a.yaml": "s3.endpoint: URL\n", "hadoop/core-site.xml": site({"fs.s3a.endpoint": "other.example", "fs.s3a.access.key": "SITE", "fs.s3a.secret.key": SECRET})},
     "a.yaml", "SITE"),
    ({"a.yaml": FLAT.replace(SECRET, "'******'")}, "a.yaml", "ENV"),
    ({"a.yaml": FLAT, "short.yaml": "s3.credentials: auto\n"}, "a.yaml", "ENV"),
    ({"a.yaml": FLAT.replace("URL", "http://in-cluster.example"), "short.yaml": "s3.endpoint: URL\n"}, "a.yaml", "FLINK"),
    ({}, "/dev/stdin", "FLINK"),
])
def test_the_s3_options_of_flink(world, files, path, signer):
    world.write(files)
    done = world.list("s3a://state/cp", "--flink-conf", path, stdin=FLAT, KEY="KEY", AWS_ACCESS_KEY_ID="ENV", AWS_SECRET_ACCESS_KEY=SECRET, AWS_ENDPOINT_URL_STS="URL")
    assert world.seen and world.seen[-1].target.startswith("/state"), done.stderr
    assert world.seen[-1].signer[0] == signer


@pytest.mark.parametrize(("uri", "text", "target", "header"), [
    ("s3://state/cp", FLAT.replace("URL", "http://s3.eu-west-1.amazonaws.com"), "http://s3.eu-west-1.amazonaws.com/state", "/eu-west-1/s3/"),
    ("s3://state/cp", FLAT + "s3.requester.pays.enabled: true\n", "/state", "x-amz-request-payer"),
    ("oss://state/cp", f"fs.oss.endpoint: http://oss-cn-beijing.aliyuncs.com\nfs.oss.accessKeyId: OSS\nfs.oss.accessKeySecret: {SECRET}\n",
     "http://state.oss-cn-beijing.aliyuncs.com/", "Credential=OSS/"),
    ("gs://state/cp", "gs.storage.root.url: http://gcs.example/\ngs.auth.type: UNAUTHENTICATED\n", "http://gcs.example/storage/v1/b/state", ""),
    ("abfs://state@acct.dfs.core.windows.net/cp", "state.checkpoints.dir: wasb://state@acct.blob.core.windows.net/cp\n"
     "fs.azure.account.key.other.blob.core.windows.net: YWJj\nfs.azure.account.key.acct.blob.core.windows.net: ZGVm\n", "http://azure.example/", "SharedKey acct:"),
    ("hdfs:///cp", "".join(f"flink.hadoop.{k}: {v}\n" for k, v in {**PAIR, "fs.defaultFS": "hdfs://Prod"}.items()), "http://nn1:50070/webhdfs/", ""),
])
def test_other_options_of_flink(world, uri, text, target, header):
    world.write({"config.yaml": text})
    done = world.list(uri, "--flink-conf", "config.yaml")
    assert world.seen and world.seen[0].target.startswith(target), done.stderr
    assert header in world.seen[0].headers.get("authorization", "")


@pytest.mark.parametrize(("text", "expected"), [
    (DEPLOYMENT + "---\n" + DEPLOYMENT.replace("FLINK", "OTHER").replace("name: a", "name: b"), "FlinkDeployment a and FlinkDeployment b access storage"),
    (FLAT + f"s3.secret-key: {SECRET}\n", "line 6: 's3.secret-key'"),
    (FLAT.replace(SECRET, SECRET * 50), "s3.secret-key: '***'"),
    (FLAT + f"s3.encryption.algorithm: SSE-C\ns3.encryption.key: {SECRET}\n", "SSE-C is not supported"),
    (FLAT + "s3.encryption.algorithm: CSE-KMS\n", "config.yaml: the S3 encryption CSE-KMS is not supported"),
    (FLAT + "presto.s3.kms-key-id: k\n", "client-side encryption is not supported"),
    (FLAT + "fs.s3a.bucket.state.endpoint: other.example\n", "options for one bucket"),
    (FLAT + "s3.bucket.state.encryption.algorithm: SSE-C\n", "options for one bucket"),
    (FLAT + "fs.s3a.endpoint: URL/\n", "spellings of s3.endpoint"),
    (FLAT + "fs.s3a.access.key: OTHER\n", "spellings of s3.access-key"),
    (FLAT.replace("URL", "http://127.0.0.1:1"), "(settings from config.yaml)"),
])
def test_what_cannot_be_used_is_reported(world, text, expected):
    world.write({"config.yaml": text})
    assert expected in world.list("s3://state/cp", "--flink-conf", "config.yaml").stderr
    assert not world.seen


@pytest.mark.parametrize(("files", "warning"), [
    ({"config.yaml": FLAT + "fs.s3a.bucket.state.eu.endpoint: other.example\nfs.s3a.bucket.state.endpoint: URL\n"}, ""),
    ({"config.yaml": FLAT + "fs.s3a.endpoint: other.example\n", "short.yaml": "s3.endpoint: URL\n"}, ""),
    ({"hadoop/core-site.xml": site({"fs.s3a.session.token": "stale", "fs.s3a.access.key": "SITE"})}, ""),
    ({"hadoop/core-site.xml": site({"fs.s3a.aws.credentials.provider": "org.apache.hadoop.fs.s3a.AnonymousAWSCredentialsProvider"})}, ""),
    ({"hadoop/core-site.xml": "<configuration><property>"}, "core-site.xml: line 1"),
    ({"config.yaml": FLAT.replace("s3.endpoint", "other"), "hadoop/core-site.xml": site({"fs.s3a.endpoint": "URL"})}, "endpoint of HOME/hadoop/core-site.xml"),
])
def test_unrelated_options_do_not_disturb_flinks_access(world, files, warning):
    world.write({"config.yaml": FLAT, **files})
    done = world.list("s3://state/cp", "--flink-conf", "config.yaml")
    assert world.seen and world.seen[-1].signer[0] == "FLINK" and "x-amz-security-token" not in world.seen[-1].headers, done.stderr
    assert world.fill(warning) in done.stderr


def test_flinks_file_as_config_points_to_the_right_option(world):
    world.write({"flink-conf.yaml": FLAT})
    assert "use --flink-conf" in world.list("s3://state/cp", "--config", "flink-conf.yaml").stderr


def test_a_store_without_a_configuration_file_takes_flinks_access(world):
    world.write({"config.yaml": FLAT})
    world.run("store", "copy", "--from", "s3://state/store", "--to", "file://HOME/new", "--flink-conf", "config.yaml", "--dry-run")
    assert world.seen[0].signer[0] == "FLINK"


# ---------------------------------------------------------------------------------------------------------------------- Kubernetes

@pytest.mark.parametrize(("fields", "is_trusted"), [
    ({"certificate-authority": "ca.pem"}, False),
    ({"certificate-authority": "ca.pem", "tls-server-name": "other.example"}, False),
    ({"tls-server-name": "api.example"}, False),
    ({"insecure-skip-tls-verify": False}, False),
    ({"certificate-authority": "ca.pem", "tls-server-name": "api.example"}, True),
    ({"certificate-authority": "ca.pem", "tls-server-name": "api.example", "proxy-url": "URL"}, True),
    ({"insecure-skip-tls-verify": True}, True),
])
def test_the_tls_options_of_a_kubeconfig(world, fields, is_trusted):
    server = world.serve_tls("DNS:api.example")
    world.server.tunnel = server.server_port
    address = f"127.0.0.1:{server.server_port}"
    world.write({"kubeconfig": json.dumps({"current-context": "t", "contexts": [{"name": "t", "context": {"cluster": "t"}}],
                                           "clusters": [{"name": "t", "cluster": {"server": f"https://{address}", **fields}}]})})
    done = world.run("orphans", "list", "-A", "--no-rest", "--kubeconfig", "HOME/kubeconfig", https_proxy="")
    assert bool(server.seen) == is_trusted == (done.returncode == 0), done.stderr
    assert bool(world.seen) == ("proxy-url" in fields)
    assert not is_trusted or (server.seen[0].headers["host"], server.sni) == (address, fields.get("tls-server-name"))
