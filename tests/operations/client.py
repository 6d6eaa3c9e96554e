"""HTTP requests to a node on loopback."""

import http.client
import json
import secrets
from dataclasses import dataclass
from typing import Any

from waiting import PATIENCE_S, Stuck, poll

Json = dict[str, Any]
NO_ANSWER = 0


@dataclass(frozen=True)
class Answer:
    status: int
    body: Json

    @property
    def is_ok(self) -> bool:
        return 200 <= self.status < 300

    @property
    def says_retry(self) -> bool:
        return self.status in (NO_ANSWER, 429, 503)

    def __str__(self) -> str:
        return f"{self.status} {json.dumps(self.body)[:300]}"


class Refused(Stuck):
    def __init__(self, request: str, answer: Answer) -> None:
        super().__init__(f"{request} answered {answer}")
        self.answer = answer


@dataclass(frozen=True)
class Client:
    port: int
    token: str
    patience_s: float = PATIENCE_S

    def request(self, method: str, path: str, body: Json | None = None, key: str | None = None) -> Answer:
        headers = {"authorization": f"Bearer {self.token}", "content-type": "application/json"}
        if key:
            headers["idempotency-key"] = key
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        try:
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            content = response.read()
        except (OSError, http.client.HTTPException) as error:
            return Answer(NO_ANSWER, {"error": repr(error)})
        finally:
            connection.close()
        return Answer(response.status, json.loads(content) if content.startswith(b"{") else {})

    def get(self, path: str) -> Answer:
        return self.request("GET", path)

    def insist(self, method: str, path: str, body: Json | None = None) -> Json:
        """Repeats a request for as long as the node asks for that. It must then succeed."""
        key = secrets.token_hex(8)
        answer = poll(lambda: self.request(method, path, body, key), lambda answer: not answer.says_retry, self.patience_s)
        if not answer.is_ok:
            raise Refused(f"{method} {path}", answer)
        return answer.body
