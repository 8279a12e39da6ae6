"""Hooks of MkDocs (mkdocs.yml). The documents are written to be read in the repository; these
hooks adapt manual pages, links and the list of ADRs for the web pages. If the variable LVMD_URL is
set, the pages have its value instead of its name."""

import html
import logging
import os
import re
import subprocess
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File, Files

_DOCS = Path(__file__).resolve().parents[2] / "docs"
_CHANGELOG = _DOCS.parent / "CHANGELOG.md"
_LINK_OR_CODE = re.compile(r"(?s)```.*?```|`[^`\n]*`|\[([^\]]*)\]\(([^)\s#:]+)(#[^)\s]*)?\)")
_HEADING = re.compile(r'(?s)<h([12]) class="S[hs]"[^>]*>(.*?)</h\1>')
_log = logging.getLogger("mkdocs.hooks")


def on_config(config: Any) -> None:
    config["nav"] = _with_directories_listed([*config["nav"], {"Changelog": _CHANGELOG.name}])
    if url := os.environ.get("LVMD_URL"):
        # The links of 404.html and of the sitemap cannot be relative.
        config["site_url"] = f"{url}/manual/"


def _with_directories_listed(entry: Any) -> Any:
    if isinstance(entry, list):
        return [_with_directories_listed(each) for each in entry]
    if isinstance(entry, dict):
        return {title: _with_directories_listed(each) for title, each in entry.items()}
    if entry.endswith("/"):
        pages = sorted((_DOCS / entry).glob("*.md"), key=lambda page: (page.stem != "README", page))
        return [entry + page.name for page in pages]
    return entry


def on_files(files: Files, config: Any) -> None:
    """Makes a page man/NAME.md of each manual page, and one of the changelog."""
    files.remove(files.get_file_from_path("meson.build"))
    files.append(File(_CHANGELOG.name, str(_CHANGELOG.parent), config["site_dir"],
                      config["use_directory_urls"]))
    for source in [file for file in files if file.src_uri.startswith("man/")]:
        files.remove(source)
        page = File(f"{source.src_uri}.md", str(_DOCS), config["site_dir"],
                    config["use_directory_urls"])
        page.abs_src_path = source.abs_src_path
        files.append(page)


def on_page_markdown(markdown: str, page: Any, **_: Any) -> str:
    source = Path(page.file.abs_src_path)
    if source.parent.name == "man":
        return _manual_page(source)
    if source == _CHANGELOG:
        source, markdown = _DOCS / source.name, markdown.replace("](docs/", "](")
    markdown = markdown.replace("$LVMD_URL", os.environ.get("LVMD_URL", "$LVMD_URL"))
    return _LINK_OR_CODE.sub(lambda match: _link(match, source), markdown)


def _manual_page(source: Path) -> str:
    """mandoc's HTML, with headings in Markdown so that they appear in the table of contents."""
    text = subprocess.run(["mandoc", "-T", "html", "-O", "fragment", source], check=True,
                          capture_output=True, text=True).stdout
    text = re.sub(r'(?s)<table class="(head|foot)">.*?</table>|</?section[^>]*>', "", text)
    text = text.strip().removeprefix('<div class="manual-text">').removesuffix("</div>")
    text = re.sub(r"(?s)<pre>\n?(.*?)</pre>", r"<pre><code>\1</code></pre>", text)
    parts = _HEADING.split(text)[1:]
    found = [f"# {source.stem}({source.suffix[1:]})"]
    for level, heading, body in zip(parts[::3], parts[1::3], parts[2::3]):
        title = " ".join(html.unescape(re.sub(r"<[^>]+>", "", heading)).split())
        found += [f"#{'#' * int(level)} {title}", f"<div>{body}</div>"]
    return "\n\n".join(found)


def _link(match: re.Match[str], source: Path) -> str:
    """The web pages do not contain the rest of the repository, so a link to it becomes a path."""
    text, target, anchor = match.groups("")
    if not target:
        return match[0]
    path = Path(os.path.normpath(source.parent / target))
    if not path.exists():
        _log.warning("%s links to %s, which does not exist", source, target)
    elif path == _CHANGELOG:
        return f"[{text}]({target.removeprefix('../')}{anchor})"
    elif not path.is_relative_to(_DOCS):
        name = path.relative_to(_DOCS.parent).as_posix()
        return f"`{name}`" if name.endswith(text.strip("`")) else f"{text} (`{name}`)"
    elif path.is_dir():
        first = min(path.glob("*.md"), default=None)
        return f"[{text}]({target.rstrip('/')}/{first.name})" if first else text
    elif path.parent.name == "man":
        return f"[{text}]({target}.md{anchor})"
    return match[0]
