"""The targets of links in documents exist, including their headings."""

import re
from pathlib import Path

from .check import Check
from .tree import ROOT, files

LINK = re.compile(r"\[[^\]]*\]\(([^)\s]+)\)")
CODE = re.compile(r"```.*?```|`[^`\n]*`", re.DOTALL)


def anchors(page: Path) -> set[str]:
    """The anchors of the headings of a Markdown file or a manual page."""
    text = re.sub(r"(?s)```.*?```", "", page.read_text(encoding="utf-8"))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
            for heading in re.findall(r"(?m)^(?:#+|\.S[HS]) (.+)", text)}


def broken(document: Path, text: str, root: Path) -> list[str]:
    """The relative links of `text` whose file or heading does not exist."""
    found = []
    for target in LINK.findall(CODE.sub("", text)):
        path, _, anchor = target.partition("#")
        if re.match(r"[a-z]+:", target):
            continue
        page = root / (document.parent / path if path else document)
        if not page.exists() or (anchor and anchor not in anchors(page)):
            found.append(f"{document}: {target}")
    return found


class Links(Check):
    def test_relative_links_resolve(self) -> None:
        documents = [file for file in files() if file.suffix == ".md"]
        self.assertTrue(documents)
        wrong = [line for document in documents
                 for line in broken(document, (ROOT / document).read_text(encoding="utf-8"), ROOT)]
        self.assert_none(wrong)

    def test_a_broken_link_is_found(self) -> None:
        text = "[a](missing.md#x) [b](https://example.com) `[c](not/a/link)` [d](#here) [e](#guides)"
        self.assertEqual(broken(Path("docs/index.md"), text, ROOT),
                         ["docs/index.md: missing.md#x", "docs/index.md: #here"])
