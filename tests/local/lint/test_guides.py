"""The guides are short, the navigation is complete, and the named blocks can be found."""

import re

import pytest

from tests.support import documents

from .tree import ROOT, files

_MOST_WORDS = 1500
_PAGES = [file.relative_to("docs") for file in files()
          if file.parts[0] == "docs" and (file.suffix == ".md" or file.parent.name == "man")]


def test_a_guide_has_at_most_1500_words() -> None:
    words = {str(page): len((ROOT / "docs" / page).read_text(encoding="utf-8").split())
             for page in _PAGES if page.parts[0] in ("getting-started", "guides")}
    assert words
    assert {page: count for page, count in words.items() if count > _MOST_WORDS} == {}, (
        "shorten or split these pages")


def test_the_navigation_has_every_page() -> None:
    listed = set(re.findall(r"(?m) (\S+?)(?:\.md|/)$", (ROOT / "mkdocs.yml").read_text()))
    assert listed == {"internals/adr" if page.parent.name == "adr"
                      else str(page).removesuffix(".md") for page in _PAGES}, "edit nav in mkdocs.yml"


def test_the_index_has_every_adr() -> None:
    index = ROOT / "docs/internals/adr/README.md"
    assert [adr.name for adr in index.parent.glob("0*") if adr.name not in index.read_text()] == []


def test_each_name_has_one_block() -> None:
    names = {name for name, _ in documents.named()}
    assert names
    for name in names:
        documents.block(name)


def test_the_blocks_that_cases_name_exist() -> None:
    """Most of these cases are slow, so they would notice a renamed block late."""
    wanted = {name for file in files() if file.parts[0] == "tests" and file.suffix == ".py"
              for name in re.findall(r'(?:documents\.block|\.run_block|\.follow)\("([\w-]+)"\)',
                                     (ROOT / file).read_text(encoding="utf-8"))}
    assert wanted
    assert wanted - {name for name, _ in documents.named()} == set()


def test_a_name_belongs_to_the_block_that_follows_it() -> None:
    text = "```sh\nother\n```\n  <!-- test: a -->\n  ```sh\n  one\n    two\n  ```\n```\nlast\n```\n"
    assert documents.parse(text) == [("a", "one\n  two\n")]
    with pytest.raises(ValueError, match="test: b"):
        documents.parse("<!-- test: b -->\nText.\n```sh\none\n```\n")
