"""Reads the pages for probes and metrics."""

import urllib.error
import urllib.request


def page(url: str) -> str:
    """The content of a page. If the response is an error, or there is none: its description."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(url, timeout=5) as answer:
            return str(answer.read().decode())
    except (urllib.error.URLError, ConnectionError, TimeoutError) as error:
        return str(error)
