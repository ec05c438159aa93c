"""The packaged units under a systemd that has booted: on top of this machine's Debian, in namespaces of its own, with changes in
memory. Started by the installation, killed, reloaded, backed up by the timer's service; removed, nothing of it runs any more."""
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from tests.deploy import packages
from tests.lib.failure import require, wait_until
from tests.lib.rig import main_guard

BOUND_S = 120


class Booted(packages.Overlay):
    """A machine whose first process is systemd. It may not change the kernel's settings, which are this machine's as well."""

    SCRIPT = """set -e
mount -t tmpfs holdfast-test "$1"
root=$1/all
mkdir "$1/upper" "$1/work" "$root"
mount -t overlay holdfast-test -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" "$root"
rm -rf "$root/var/lib/holdfast" "$root/etc/holdfast" "$root/usr/sbin/policy-rc.d"
mount -t proc proc "$root/proc"
mount --bind "$root/proc/sys" "$root/proc/sys"
mount -o remount,bind,ro "$root/proc/sys"
mount -t sysfs -o ro sysfs "$root/sys"
mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
for folder in run tmp dev; do mount -t tmpfs tmpfs "$root/$folder"; done
for device in null zero full random urandom tty; do
    touch "$root/dev/$device"
    mount --bind "/dev/$device" "$root/dev/$device"
done
mkdir "$root/dev/shm" "$root/dev/pts"
mount -t devpts -o newinstance,ptmxmode=0666 devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev/ptmx"
touch "$root/dev/console"
: >"$root/etc/fstab"
for unit in systemd-modules-load.service systemd-sysctl.service sys-kernel-debug.mount sys-kernel-tracing.mount; do
    ln -sf /dev/null "$root/etc/systemd/system/$unit"
done
ip link set lo up
cd "$root"
mkdir run/old
pivot_root . run/old
umount -l /run/old
echo ready
exec env -i container=lxc PATH=/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --system --unit=basic.target --show-status=false
"""

    def __init__(self):
        super().__init__()
        self.spaces = ["--mount", "--pid", "--net", "--uts", "--ipc", "--cgroup"]

    def __enter__(self):
        self.folder = tempfile.mkdtemp(prefix="holdfast-booted-")
        self.unshare = subprocess.Popen(["unshare", *self.spaces, "--fork", "--kill-child", "sh", "-c", self.SCRIPT, "sh", self.folder],
                                        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        try:
            require(self.unshare.stdout.readline() == "ready\n", "the system cannot be put together")
            self.first = int(Path(f"/proc/{self.unshare.pid}/task/{self.unshare.pid}/children").read_text("ascii"))
            wait_until(lambda: self.state("basic.target") == "active", BOUND_S, "systemd to have booted")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.unshare.kill()
        self.unshare.wait()
        self.unshare.stdout.close()
        os.rmdir(self.folder)

    def inside(self, *command):
        return ["nsenter", "-t", str(self.first), *self.spaces, "--root", "--wd", *command]

    def show(self, unit, what):
        return self.run("systemctl", "show", "--value", "-p", what, unit).strip()

    def state(self, unit):
        done = subprocess.run(self.inside("systemctl", "is-active", unit), stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        return done.stdout.strip()

    def told(self, unit):
        return self.run("journalctl", "-u", unit, "--no-pager", "-n", "20")


def serves(machine):
    text = machine.run("holdfast", "status")
    require("leading" in text, f"the daemon does not lead: {text}")


def life(machine, debs):
    """From the installation to the last trace."""
    for path in debs:
        machine.copy_in(path, Path("/run/debs") / path.name)
    machine.dpkg("-i", *[f"/run/debs/{path.name}" for path in debs])
    require(machine.state("holdfastd") == "active", f"the installation has not started it: {machine.told('holdfastd')}")
    serves(machine)  # Type=notify: what is started serves

    first = machine.show("holdfastd", "MainPID")
    machine.run("systemctl", "reload", "holdfastd")
    require(machine.show("holdfastd", "MainPID") == first, "a reload started another process")
    for _ in range(7):  # by default systemd gives up at the sixth start within 10 s
        before = machine.show("holdfastd", "MainPID")
        machine.run("systemctl", "kill", "-s", "KILL", "--kill-who=main", "holdfastd")
        wait_until(lambda before=before: machine.state("holdfastd") == "active" and machine.show("holdfastd", "MainPID") not in ("0", before),
                   BOUND_S, "systemd to start it again")
    serves(machine)

    machine.run("systemctl", "enable", "--now", "holdfast-backup.timer")
    require(machine.state("holdfast-backup.timer") == "active", "the timer does not run")
    machine.run("systemctl", "start", "holdfast-backup.service")
    made = machine.run("ls", "/var/lib/holdfast-backup").split()
    require(len(made) == 1, f"a backup is {made}: {machine.told('holdfast-backup')}")
    machine.run("holdfast", "backup", "show", f"/var/lib/holdfast-backup/{made[0]}")

    machine.run("systemctl", "stop", "holdfastd")
    require(machine.show("holdfastd", "Result") == "success", f"it does not end in order: {machine.told('holdfastd')}")
    machine.run("systemctl", "start", "holdfastd")
    machine.dpkg("-r", "holdfastd")
    for unit in ("holdfastd.service", "holdfast-backup.timer"):
        require(machine.state(unit) == "inactive", f"{unit} is {machine.state(unit)} after its package was removed")
    machine.dpkg("-P", "holdfastd")
    left = machine.run("find", "/etc/systemd/system", "-name", "holdfast*").split()
    require(not left, f"the purge leaves {left}")


def main():
    require(os.geteuid() == 0 and Path("/lib/systemd/systemd").exists() and shutil.which("dpkg"), "this test requires root and a Debian with systemd")
    with tempfile.TemporaryDirectory(prefix="holdfast-booted-") as work:
        made = packages.make(work)
        debs = [made["holdfastd"], made["holdfast"]]
        with Booted() as machine:
            life(machine, debs)
    print("the units do what they should, under a systemd that has booted")


if __name__ == "__main__":
    main_guard("booted", main)
