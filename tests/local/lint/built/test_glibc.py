"""The programs use nothing that the glibc of Ubuntu 22.04 and RHEL 9 lacks (ADR 46)."""

from tools.package import symbols

from .. import links
from ..check import Check
from ..tree import INSTALL_TREE


class Glibc(Check):
    def test_no_program_needs_a_newer_glibc(self) -> None:
        """Other libraries differ from those of the packages, which `./dev package` checks."""
        self.assert_none([line for program in links.programs(INSTALL_TREE)
                          for line in symbols.problems(program) if " GLIBC_2.3" in line
                          # Debian 13 redirects strtol() to it. Packages are not built there.
                          and not line.endswith(" GLIBC_2.38")])
