"""A real Kubernetes cluster for tests: kubelet, containerd, runc, CNI, kube-proxy and CoreDNS. See tests/pods/README.md."""
