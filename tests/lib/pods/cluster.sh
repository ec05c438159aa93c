#!/usr/bin/env bash
# The control plane and the nodes of cluster.py, each in its own mount, PID and cgroup namespaces. Started by cluster.py only.
#
# STATE: an empty directory. NODES: their number. CGROUP: the name of the cgroup to create below the caller's. CNI: the plugins' directory.
# The control plane is 10.200.0.1 in the caller's network namespace. Node N is 10.200.0.1N, and its pods are in 10.244.N.0/24.
set -euo pipefail
self=$(readlink -f "$0")
export KUBECONFIG=$STATE/kubeconfig
isolated=(unshare --mount --pid --uts --ipc --fork --kill-child --mount-proc)

await() {
    for _ in $(seq 1200); do
        "$@" >/dev/null 2>&1 && return
        sleep 0.25
    done
    echo "timed out: $*" >&2
    exit 1
}

is_v2() { [ -f /sys/fs/cgroup/cgroup.controllers ]; }

# Prints "MOUNT_POINT DIRECTORY" for each cgroup of this process. MOUNT_POINT is relative to /sys/fs/cgroup.
own_cgroups() {
    local name path
    while IFS=: read -r _ name path; do
        name=${name#name=}
        if is_v2; then
            [ -n "$name" ] || echo ". /sys/fs/cgroup${path%/}"
        elif [ -d "/sys/fs/cgroup/${name:=unified}" ]; then
            echo "$name /sys/fs/cgroup/$name${path%/}"
        fi
    done </proc/self/cgroup
}

# Moves this process into the new cgroup $1, and runs the remaining arguments in a cgroup namespace with that root.
descend() {
    local name at file
    OWN_CGROUPS=
    while read -r name at; do
        at=${at%/init}/$1 # on cgroup v2, processes live in leaves only
        mkdir "$at"
        if [ "$name" = cpuset ]; then
            for file in cpus mems; do cat "$at/../cpuset.$file" >"$at/cpuset.$file"; done
        fi
        # Otherwise the whole cluster gets the CPU share of one process.
        [ ! -f "$at/cpu.shares" ] || echo 4096 >"$at/cpu.shares"
        [ ! -f "$at/cpu.weight" ] || echo 400 >"$at/cpu.weight"
        echo 0 >"$at/cgroup.procs"
        OWN_CGROUPS+="$name $at"$'\n'
    done <<<"$(own_cgroups)"
    export OWN_CGROUPS
    exec unshare --cgroup "$self" "${@:2}"
}

# Leaves only the own cgroups visible, and makes the host's kernel settings read-only.
confine() {
    local name at
    mount -t tmpfs run /run
    mkdir /run/sys
    mount -t sysfs sysfs /run/sys
    mount -o remount,bind,ro /run/sys
    is_v2 || mount -t tmpfs cgroups /run/sys/fs/cgroup
    while read -r name at; do
        mkdir -p "/run/sys/fs/cgroup/$name"
        mount --bind "$at" "/run/sys/fs/cgroup/$name"
    done <<<"${OWN_CGROUPS%$'\n'}"
    umount --lazy /sys
    mount --move /run/sys /sys
    if is_v2; then
        mkdir /sys/fs/cgroup/init
        echo 0 >/sys/fs/cgroup/init/cgroup.procs
        for name in $(</sys/fs/cgroup/cgroup.controllers); do echo "+$name" >/sys/fs/cgroup/cgroup.subtree_control; done
    fi
    mount --bind /proc/sys /proc/sys
    mount --bind /proc/sys/net /proc/sys/net
    mount -o remount,bind,ro /proc/sys
    if [ -w /proc/sys/kernel/panic ] || [ -w /proc/sys/vm/overcommit_memory ]; then
        echo "the host's kernel settings are writable" >&2
        exit 1
    fi
    mount --bind /dev/null /dev/kmsg
    ip link set lo up
    echo 1 >/proc/sys/net/ipv4/ip_forward
}

control_plane() {
    local n token
    confine
    cd "$STATE"
    ip link add name lan type bridge
    ip link set dev lan address 02:00:00:00:00:01 up
    ip addr add 10.200.0.1/24 dev lan
    openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=kubernetes -keyout key.pem -out ca.pem \
        -addext subjectAltName=IP:10.200.0.1,IP:10.96.0.1,DNS:kubernetes.default.svc 2>/dev/null
    token=$(openssl rand -hex 16)
    echo "$token" >token
    echo "$token,admin,admin,system:masters" >tokens
    (umask 077 && cat >kubeconfig) <<END
apiVersion: v1
kind: Config
current-context: test
clusters: [{name: test, cluster: {server: "https://10.200.0.1:6443", certificate-authority: $STATE/ca.pem}}]
users: [{name: admin, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
END
    etcd --data-dir /run/etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 >etcd.log 2>&1 &
    # Debian's etcd is too old for WatchList.
    kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address 10.200.0.1 --service-cluster-ip-range 10.96.0.0/16 \
        --tls-cert-file ca.pem --tls-private-key-file key.pem --token-auth-file tokens --authorization-mode RBAC \
        --service-account-key-file key.pem --service-account-signing-key-file key.pem --service-account-issuer https://kubernetes.default.svc \
        --kubelet-preferred-address-types InternalIP --feature-gates WatchList=false >apiserver.log 2>&1 &
    for n in $(seq "$NODES"); do
        "${isolated[@]}" --net "$self" descend "node$n" node "$n" >"node$n.log" 2>&1 &
        await test -d "node$n"
        ip link add name "node$n" type veth peer name eth0 netns $!
        ip link set "node$n" master lan up
        ip route add "10.244.$n.0/24" via "10.200.0.1$n"
    done
    await kubectl get --raw /readyz
    touch api-ready
    kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --root-ca-file ca.pem \
        --service-account-private-key-file key.pem --flex-volume-plugin-dir /run/flex >controller-manager.log 2>&1 &
    kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0 >scheduler.log 2>&1 &
    for n in $(seq "$NODES"); do await kubectl wait --for=condition=Ready "node/node$n"; done
    await kubectl get serviceaccount default
    touch ready
    wait
}

node() {
    local n=$1 other each
    confine
    hostname "node$n"
    mkdir -p "$STATE/node$n"/{lib,log,cni}
    cd "$STATE/node$n"
    # The kubelet uses paths there that no option moves.
    mount --bind lib /var/lib
    mount --bind log /var/log
    # The kubelet exits unless it can set these values or finds them set. It reads files in their place.
    for each in kernel/panic=10 kernel/panic_on_oops=1 vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/keys/root_max{keys=1000000,bytes=25000000}; do
        echo "${each#*=}" >"/run/${each##*/}"
        mount --bind -o ro "/run/${each##*/}" "/proc/sys/${each%=*}"
    done
    mount --make-rshared /
    await ip link set eth0 up
    ip addr add "10.200.0.1$n/24" dev eth0
    ip route add default via 10.200.0.1
    for other in $(seq "$NODES"); do [ "$other" = "$n" ] || ip route add "10.244.$other.0/24" via "10.200.0.1$other"; done
    ip route add blackhole "10.244.$n.0/24" # as with Calico, the address of a deleted pod drops packets silently
    cat >cni/pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [
 {"type": "ptp", "ipam": {"type": "host-local", "subnet": "10.244.$n.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}
END
    cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:1"
restrict_oom_score_adj = true # a lower score requires CAP_SYS_RESOURCE
disable_apparmor = true
cni = {bin_dir = "$CNI", conf_dir = "$PWD/cni"}
END
    : >resolv.conf
    cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: {KubeletInUserNamespace: true}
oomScoreAdj: 0
failSwapOn: false
cgroupDriver: cgroupfs
makeIPTablesUtilChains: false
volumePluginDir: /run/flex
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [10.200.0.1]
clusterDomain: cluster.local
resolvConf: $PWD/resolv.conf
imageGCHighThresholdPercent: 100 # no image can be pulled again
evictionHard: {memory.available: 1Mi}
END
    containerd --config containerd.toml >containerd.log 2>&1 &
    await ctr version
    for each in "$STATE"/images/*.tar; do ctr -n k8s.io images import "$each"; done
    await test -e "$STATE/api-ready"
    kubelet --config kubelet.yaml --kubeconfig "$KUBECONFIG" --node-ip "10.200.0.1$n" >kubelet.log 2>&1 &
    kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode nftables --cluster-cidr 10.244.0.0/16 --oom-score-adj 0 --conntrack-max-per-core 0 \
        --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0 >kube-proxy.log 2>&1 &
    wait
}

case $1 in
start)
    if ip -o link show up | grep -qv " lo:"; then
        echo "run this in a network namespace that has only loopback" >&2
        exit 1
    fi
    exec "${isolated[@]}" "$self" descend "$CGROUP" control-plane
    ;;
descend) descend "${@:2}" ;;
control-plane) control_plane ;;
node) node "$2" ;;
esac
