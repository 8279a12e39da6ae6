"""PostgreSQL for the test VM."""

import re
import shutil
import subprocess
from pathlib import Path

from tools.testbed import packages

_PROGRAMS = ("initdb", "pg_amcheck", "pg_ctl", "pgbench", "postgres", "psql")


def copy_postgres(share: Path) -> str:
    """Copies Debian's PostgreSQL for the VM, and returns the directory of its programs there."""
    packages.ensure("postgres")
    version = max(Path("/usr/lib/postgresql").iterdir()).name
    for kind in ("lib", "share"):
        shutil.copytree(f"/usr/{kind}/postgresql/{version}", share / kind / "postgresql" / version,
                        ignore=shutil.ignore_patterns("bitcode", "man"), ignore_dangling_symlinks=True)
    listed = subprocess.run(["ldd", *(f"/usr/lib/postgresql/{version}/bin/{name}" for name in _PROGRAMS)],
                            check=True, capture_output=True, text=True).stdout
    for library in set(re.findall(r"=> (/\S+)", listed)):
        if not re.search(r"/lib(c|m|resolv)\.so", library):
            shutil.copy(library, share / "lib")
    share.chmod(0o755)
    return f"/mnt/lib/postgresql/{version}/bin"
