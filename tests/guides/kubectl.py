"""Runs kubectl, but implements port-forward as a relay to the pod's address, because kubelet.py does not serve it.

    python3 -m tests.guides.kubectl KUBECTL [ARGUMENT ...]
"""
import os
import subprocess
import sys
import time

from tests.guides import kubelet


def main(kubectl, *words):
    if "port-forward" not in words:
        os.execv(kubectl, [kubectl, *words])
    at = words.index("port-forward")
    pod = subprocess.run([kubectl, *words[:at], "get", words[at + 1], "-o", "jsonpath={.status.podIP}"], check=True, capture_output=True, text=True)
    kubelet.relay("127.0.0.1", int(words[at + 2]), int(words[at + 2]), pod.stdout)
    print("Forwarding", flush=True)
    time.sleep(3600)


if __name__ == "__main__":
    main(*sys.argv[1:])
