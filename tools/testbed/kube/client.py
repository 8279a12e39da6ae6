"""A client of the API server for thousands of requests, which keeps its connections open."""

import http.client
import json
import ssl
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import quote, urlsplit

from .api_call import Answer
from .control_plane import ControlPlane
from .errors import KubeError

Object = dict[str, Any]
_SECONDS = 300.0
# After 90 s the API server closes an idle connection, possibly while a request is being sent.
_IDLE_SECONDS = 30.0
THREADS = 8


class Client:
    """Has all rights. Threads may share it; each has its own connection. Raises KubeError."""

    def __init__(self, plane: ControlPlane) -> None:
        self._address = urlsplit(plane.url)
        self._tls = ssl.create_default_context(cafile=str(plane.ca))
        self._token = plane.admin_token.read_text()
        self._local = threading.local()

    def call(self, method: str, path: str, body: Object | None = None) -> Answer:
        """Any response, including errors. A PATCH is a JSON merge patch."""
        if time.monotonic() - getattr(self._local, "used", -_IDLE_SECONDS) >= _IDLE_SECONDS:
            self._local.connection = self._connect()
        try:
            response = self._request(self._local.connection, method, path, body)
            answer = Answer(response.status, json.load(response))
        except (OSError, ValueError, http.client.HTTPException) as error:
            self._local.used = -_IDLE_SECONDS
            raise KubeError(f"{method} {path} got no response: {error!r}") from error
        self._local.used = time.monotonic()
        return answer

    def must(self, method: str, path: str, body: Object | None = None) -> Object:
        """The body of a successful response."""
        answer = self.call(method, path, body)
        if answer.status >= 300:
            raise KubeError(f"{method} {path} was answered with {answer.status}: {answer.message}")
        return answer.body

    def items(self, path: str) -> list[Object]:
        return list(self.must("GET", path)["items"])

    def count(self, path: str) -> int:
        """The length of a list, which is not transferred."""
        page = self.must("GET", f"{path}?limit=1")
        return len(page["items"]) + int(page["metadata"].get("remainingItemCount", 0))

    def watch(self, path: str, version: str, seconds: int) -> Iterator[Object]:
        """The events after the resourceVersion `version`, for `seconds`."""
        connection = self._connect()
        try:
            response = self._request(
                connection, "GET", f"{path}?watch=true&allowWatchBookmarks=true&"
                f"resourceVersion={quote(version)}&timeoutSeconds={seconds}", None)
            if response.status != 200:
                raise KubeError(f"the watch of {path} was answered with {response.status}")
            yield from map(json.loads, response)
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise KubeError(f"the watch of {path} failed: {error!r}") from error
        finally:
            connection.close()

    def _connect(self) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(self._address.hostname or "", self._address.port,
                                           timeout=_SECONDS, context=self._tls)

    def _request(self, connection: http.client.HTTPSConnection, method: str, path: str,
                 body: Object | None) -> http.client.HTTPResponse:
        kind = "merge-patch+json" if method == "PATCH" else "json"
        connection.request(method, path, None if body is None else json.dumps(body), {
            "Authorization": f"Bearer {self._token}", "Content-Type": f"application/{kind}"})
        return connection.getresponse()


def in_parallel[Item](function: Callable[[Item], object], items: Iterable[Item]) -> None:
    """Calls `function` for each item, THREADS at a time. Raises the first exception."""
    with ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(function, items))
