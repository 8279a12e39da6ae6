"""The modules of the tree are those of docs/internals/modules.md, and each uses only what it
may."""

import tempfile
from pathlib import Path

from . import cycles, dependencies, includes, modules
from .check import Check
from .tree import CPP, ROOT, files

DOCUMENT = ROOT / "docs/internals/modules.md"
SOURCES = [file for file in files() if file.suffix in CPP]
MODULE_ROOTS = ("lib", "lvmd", "reconciler", "csi_controller", "lvmctl")

SMALL_TABLE = """
| module | may use | why |
|---|---|---|
| `lib/base` | fmt | |
| `lvmd/model` | `lib/base` | |
| `lvmd/server` | `lvmd/model`, gRPC | |
"""


class Modules(Check):
    def test_the_tree_has_the_modules_of_the_table_and_no_other(self) -> None:
        table = modules.read(DOCUMENT)
        sources = [file for file in SOURCES if file.parts[0] in MODULE_ROOTS]
        self.assert_none([str(file) for file in sources if table.module_of(file) is None],
                         "these files are in no module of the table")
        self.assert_none(sorted(set(table.modules) - {str(file.parent) for file in sources}),
                         "these modules have no source file")

    def test_no_module_includes_what_it_may_not(self) -> None:
        found = includes.violations(modules.read(DOCUMENT), ROOT, SOURCES)
        self.assert_none(found)

    def test_directories_form_no_cycle(self) -> None:
        self.assert_none(cycles.find(cycles.uses(ROOT, files())))

    def test_no_program_uses_another(self) -> None:
        self.assert_none([f"{module.directory} may use {used}"
                          for module in modules.read(DOCUMENT).modules.values()
                          for used in module.modules
                          if used.split("/")[0] not in ("lib", module.directory.split("/")[0])])

    def test_no_module_links_what_it_may_not(self) -> None:
        build = dependencies.read(dependencies.meson_files(ROOT, files()))
        self.assert_none(dependencies.findings(modules.read(DOCUMENT), build))


class Cycles(Check):
    """The check of cycles, on small trees."""

    def found(self, sources: dict[str, str]) -> list[str]:
        with tempfile.TemporaryDirectory() as directory:
            for name, text in sources.items():
                (Path(directory) / name).parent.mkdir(parents=True, exist_ok=True)
                (Path(directory) / name).write_text(text, encoding="utf-8")
            return sorted(cycles.find(cycles.uses(Path(directory), [Path(name) for name in sources])))

    def test_a_cycle_through_different_subdirectories_is_found(self) -> None:
        sources = {"a/x/1.hpp": '#include "b/2.hpp"', "b/2.hpp": "", "a/y/3.hpp": ""}
        self.assertEqual(self.found(sources), [])
        self.assertEqual(self.found(sources | {"b/4.cpp": '#include "a/y/3.hpp"'}),
                         ["a/x/1.hpp uses b/2.hpp", "b/4.cpp uses a/y/3.hpp"])

    def test_a_cycle_of_a_package_and_its_parent_is_found(self) -> None:
        self.assertEqual(self.found({"a/one.py": "import a.b.two", "a/b/two.py": "from .. import one"}),
                         ["a/b/two.py uses a/one.py", "a/one.py uses a/b/two.py"])


class ForbiddenDependencies(Check):
    """The check of meson.build, on a small tree."""

    BASE = "base_dep = declare_dependency(link_with: base, dependencies: fmt_dep)\n"

    def found(self, text: str) -> list[str]:
        build = dependencies.read({"lib/base": self.BASE, "lvmd/model": text})
        return dependencies.findings(modules.parse(SMALL_TABLE), build)

    def test_what_the_table_allows_is_let_through(self) -> None:
        self.assertEqual(self.found("x_deps = [base_dep]\nlib(\n  dependencies: x_deps,\n)\n"), [])

    def test_what_the_table_does_not_allow_is_found(self) -> None:
        for text in ("lib(dependencies: [base_dep, grpc_dep])\n",
                     "x_deps = [\n  base_dep,\n  grpc_dep,\n]\nlib(dependencies: x_deps)\n"):
            self.assertEqual(self.found(text), ["lvmd/model/meson.build links gRPC: "
                                                "the table does not let it use that"])


class ForbiddenIncludes(Check):
    """The check itself, on small trees: it must find forbidden includes."""

    def found(self, file: str, text: str) -> list[str]:
        with tempfile.TemporaryDirectory() as directory:
            path = Path(directory) / file
            path.parent.mkdir(parents=True)
            path.write_text(text, encoding="utf-8")
            return includes.violations(modules.parse(SMALL_TABLE), Path(directory), [Path(file)])

    def test_allowed_includes_are_let_through(self) -> None:
        text = '#include <vector>\n#include <sys/stat.h>\n#include <grpcpp/grpcpp.h>\n' \
               '#include "lvmd/model/names.hpp"\n#include "lvmd/server/own.hpp"\n'
        self.assertEqual(self.found("lvmd/server/a.cpp", text), [])

    def test_a_forbidden_library_is_found(self) -> None:
        found = self.found("lvmd/server/a.cpp", "#include <vector>\n#include <lvm2cmd.h>\n")
        self.assertEqual(found, ["lvmd/server/a.cpp:2: lvmd/server includes lvm2cmd.h: "
                                 "the table does not let it use liblvm2cmd"])

    def test_a_forbidden_module_is_found(self) -> None:
        found = self.found("lvmd/model/a.hpp", '#include "lvmd/server/own.hpp"\n')
        self.assertEqual(len(found), 1)
        self.assertIn("does not let it use lvmd/server", found[0])

    def test_a_generated_header_counts_as_its_library(self) -> None:
        text = '#include "lvmd/v1/x.grpc.pb.h"\n#include "lvmd/v1/x.pb.h"\n'
        found = self.found("lvmd/server/a.cpp", text)
        self.assertEqual(found, ["lvmd/server/a.cpp:2: lvmd/server includes lvmd/v1/x.pb.h: "
                                 "the table does not let it use protobuf"])

    def test_a_header_of_no_known_library_is_found(self) -> None:
        self.assertEqual(len(self.found("lib/base/a.cpp", "#  include <boost/asio.hpp>\n")), 1)
        self.assertEqual(len(self.found("lib/base/a.cpp", '#include "result.hpp"\n')), 1)


class Tables(Check):
    def test_what_may_be_linked_includes_what_used_modules_link(self) -> None:
        self.assertEqual(modules.parse(SMALL_TABLE).reached("lvmd/server"),
                         {"lib/base", "lvmd/model", "gRPC", "fmt"})

    def test_an_invalid_row_is_rejected(self) -> None:
        for row in ("| base | fmt |", "| `lvmd/x` | `lvmd/nowhere` |", "| `lvmd/x` | boost |"):
            with self.subTest(row), self.assertRaises(modules.TableError):
                modules.parse(SMALL_TABLE + row + "\n")
