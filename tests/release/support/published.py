"""The directory of `./dev release`, with the previous version in it, on a web server."""

import functools
import http.server
import shutil
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tools.dev import fresh_command, package_command, record
from tools.image import compiler
from tools.package import contents, repositories
from tools.testbed import packages, process
from tools.testbed.errors import DevError
from tools.testbed.go.build import find_go
from tools.testbed.paths import CACHE
from tools.testbed.progress import Progress
from tools.testbed.vm import Machine
from tools.testbed.vm.entry import digest, entry

VERSION = package_command.version()
PREVIOUS, _PREVIOUS_COMMIT = "0.2.0", "74446e1f"
URL = "http://127.0.0.1/lvmd"
"""The address in a VM after `connect`. It has no port, so one directory serves all runs."""
TIMEOUT = pytest.mark.timeout(3 * 60 * 60)
"""The first case of a run builds three sets of packages."""
_CACHE = CACHE / "release"
_RELEASE_PREVIOUS = f"""
export PATH=/usr/local/go/bin:$PATH
./dev setup --group release
apt-get install --yes --quiet --no-install-recommends build-essential
gpg --batch --passphrase= --quick-generate-key test rsa3072 sign never
./dev release --url {URL} --key test --output /root/site --architecture=amd64
"""
_PROXY = r"""
set -e
mkdir -p /etc/apt/sources.list.d
cd /etc/systemd/system
printf '[Socket]\nListenStream=127.0.0.1:80\n[Install]\nWantedBy=sockets.target\n' >web.socket
printf '[Service]\nExecStart=/lib/systemd/systemd-socket-proxyd 10.0.2.2:{port}\n' >web.service
systemctl --quiet enable --now web.socket
echo 'APT::Get::Assume-Yes true;' >/etc/apt/apt.conf.d/yes
# Building an initramfs takes minutes. tests/release/packages/long_packages.py builds one.
echo update_initramfs=no >/etc/initramfs-tools/update-initramfs.conf
"""


@functools.cache
def directory() -> Path:
    """Builds it if the working tree has changed."""
    return entry(_CACHE, "site", digest(record.current_commit(), compiler.package().version), _release) / "lvmd"


@functools.cache
def port() -> int:
    """Starts the server, on the loopback of this host."""
    class Handler(http.server.SimpleHTTPRequestHandler):
        def log_message(self, *_: object) -> None:
            pass

    server = http.server.ThreadingHTTPServer(
        ("127.0.0.1", 0), functools.partial(Handler, directory=str(directory().parent)))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_port


def url_on_host() -> str:
    return f"http://127.0.0.1:{port()}/lvmd"


def connect(machine: Machine) -> None:
    """Makes URL work in the VM, also after a reboot."""
    machine.run(_PROXY.format(port=port()), timeout=600, check=True)


def shell(machine: Machine, script: str) -> str:
    """Runs commands of the manual, and returns their output. Raises CommandFailed."""
    return machine.run(f"set -eo pipefail; export LVMD_URL={URL} DISK=/dev/disk/by-id/virtio-data0\n{script}",
                       timeout=1800, check=True).output.strip()


@contextmanager
def keyring(*names: str) -> Iterator[None]:
    """Gives this process and its children a new GnuPG home with a secret key for each name."""
    packages.ensure("release")
    with tempfile.TemporaryDirectory() as home, pytest.MonkeyPatch.context() as patch:
        patch.setenv("GNUPGHOME", home)
        try:
            for name in names:
                subprocess.run(["gpg", "--batch", "--passphrase=", "--quick-generate-key", name, "rsa3072",
                                "sign", "never"], check=True)
            yield
        finally:
            subprocess.run(["gpgconf", "--kill", "gpg-agent"], check=False)


def _release(place: Path) -> None:
    site = place / "lvmd"
    shutil.copytree(entry(_CACHE, "previous", _PREVIOUS_COMMIT, _build_previous) / "lvmd", site)
    # The key that signed the previous version is gone.
    for signed in site.glob("SHA256SUMS*"):
        signed.unlink()
    with keyring("test"):
        repositories.checksums(site, "test")
        process.logged(f"making the release {VERSION}",
                       ["./dev", "release", "--url", URL, "--key", "test", "--output", site],
                       Progress(), log_name=f"release-{VERSION}")


def _build_previous(place: Path) -> None:
    """That version needs a Debian without a newer GCC, and a Go with its licence file."""
    go_root = subprocess.check_output([find_go(CACHE / "go"), "env", "GOROOT"], text=True).strip()
    with fresh_command.new_root(Progress(), "bookworm") as root:
        go = shutil.copytree(go_root, root / "usr/local/go")
        shutil.copy(go / contents.GO_LICENCE, go)
        if fresh_command.run_inside(root, _PREVIOUS_COMMIT, ["sh", "-ec", _RELEASE_PREVIOUS]) != 0:
            raise DevError(f"the release {PREVIOUS} could not be made")
        shutil.copytree(root / "root/site", place / "lvmd")
