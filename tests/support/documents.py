"""The blocks of the documents that tests run. A line `<!-- test: NAME -->` before a fenced block
names it, so the block can move to another place or page without a change of its case."""

import re
import textwrap
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

_NAMED = re.compile(r"(?ms)^ *<!-- test: (\S+) -->\n(?:\n?( *)```\w*\n(.*?)^\2```$)?")


def parse(text: str) -> list[tuple[str, str]]:
    """The names and the blocks of a document, in its order. Raises ValueError if no block follows
    a name."""
    found = [(name, textwrap.dedent(body)) for name, _, body in _NAMED.findall(text)]
    for name, body in found:
        if not body:
            raise ValueError(f"put a fenced block directly after <!-- test: {name} -->")
    return found


def named() -> list[tuple[str, str]]:
    """The names and the blocks of README.md and of the manual."""
    return [each for page in (ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md")))
            for each in parse(page.read_text(encoding="utf-8"))]


def block(name: str) -> str:
    """The block of this name, with its last newline. Raises LookupError if there is none, or if
    different blocks have the name."""
    found = {body for each, body in named() if each == name}
    if len(found) != 1:
        raise LookupError(f"README.md and docs/ have {len(found)} different blocks after "
                          f"<!-- test: {name} -->; there must be one")
    return found.pop()
