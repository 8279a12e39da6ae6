"""No decision of the product depends on the wording of a message, and one file decodes lv_attr."""

import re

from .check import Check
from .tree import CPP, ROOT, files

_PRODUCT = ("lib", "lvmd", "lvmctl", "reconciler", "csi_controller")
# The only files that may look into the text of other programs, and of an earlier version.
_CLASSIFIERS = ("lvmd/model/lvm_messages.cpp", "lvmd/transfers/mover/restic_errors.cpp",
                "reconciler/volumes/old_status.hpp")
# There, `message` is a uevent or a JSON object.
_NOT_PROSE = ("lvmd/lvm/devmapper/uevent_listener.cpp", "lvmd/transfers/mover/restic_output.cpp")

_SEARCH = r"(?:\.|->)(?:contains|starts_with|ends_with|r?find|compare)\("
_MESSAGE = r"(?:\b\w*message(?:\(\))?|\bwhat\(\)|\bexplanation\(\)|\bdescribe\([^;()]*(?:\(\))?\))"
_IN_A_MESSAGE = re.compile(rf'{_MESSAGE}[\s}})]*(?:{_SEARCH}|[!=]=\s*"[^"])|regex_\w+\([^,;]*{_MESSAGE}')
_FOR_WORDS = re.compile(rf'(?:{_SEARCH}|[!=]=)\s*"[^"\n]*[A-Za-z] [a-z]')
# The label of a field in a report, such as "LVM version:", is not prose.
_CONSTANT_WITH_WORDS = re.compile(r'\b(k[A-Z]\w*) =\s*"[^"\n]*[A-Za-z] [a-z][^"\n]*(?<!:)"')
_LETTER_OF_LV_ATTR = re.compile(r"(?:\.|->)attr(?:\(\))?\s*(?:\[|\.|[!=]=)")


def findings(file: str, text: str, headers: str = "") -> list[str]:
    """`headers`: the text of the headers, whose constants the file may use."""
    patterns = [_LETTER_OF_LV_ATTR]
    if file not in _CLASSIFIERS:
        patterns += [_FOR_WORDS] if file in _NOT_PROSE else [_FOR_WORDS, _IN_A_MESSAGE]
        patterns += [re.compile(rf"{_SEARCH}\s*(?:\w+::)*{name}\b")
                     for name in set(_CONSTANT_WITH_WORDS.findall(text + headers))]
    code = re.sub(r"(?m)^ *//.*", "", text)
    lines = {code.count("\n", 0, found.start()) + 1
             for pattern in patterns for found in pattern.finditer(code)}
    return [f"{file}:{line}" for line in sorted(lines)]


class Prose(Check):
    def test_no_code_branches_on_prose(self) -> None:
        sources = [file for file in files() if file.parts[0] in _PRODUCT and file.suffix in CPP]
        self.assertTrue(sources)
        texts = {str(file): (ROOT / file).read_text(encoding="utf-8") for file in sources}
        headers = "".join(found[0] + ";" for file, text in texts.items() if file.endswith(".hpp")
                          for found in _CONSTANT_WITH_WORDS.finditer(text))
        self.assert_none(
            [line for file, text in texts.items() for line in findings(file, text, headers)],
            "use Error::reason, LogicalVolume::flags(), or a function in " + " or ".join(_CLASSIFIERS))

    def test_each_kind_is_found(self) -> None:
        for code in ('ended.error().message().ends_with(kText)', "last->message.starts_with(request)",
                     'error.message\n    .contains("x")', 'error.message == "locked"',
                     'describe(done.error()).contains("x")', 'line.contains("unable to remove")',
                     'text == "not found"', "std::regex_search(error.message, pattern)",
                     "std::string_view{error.message()}.contains(id)",
                     'constexpr auto kOld = "is outdated"; copy.ends_with(metadata::kOld);',
                     "lv.attr[8] == 'r'", "volume.attr().at(1)", "pool->attr.ends_with('k')"):
            self.assertEqual(findings("a.cpp", code), ["a.cpp:1"], code)

    def test_other_code_is_let_through(self) -> None:
        for code in ("error.reason == reason::kVolumeInUse", "now.message == then.message",
                     'name.starts_with("raid")', "lv.attr = text;", "message.empty()"):
            self.assertEqual(findings("a.cpp", code), [], code)
        self.assertEqual(findings(_CLASSIFIERS[0], 'errors.contains("not found")'), [])
