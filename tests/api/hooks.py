"""Hooks of `./verify contract`: what OpenAPI has no words for.

A key names one write: schemathesis sends the same one with many bodies, which a node rightly refuses (422). Each case gets a
fresh key instead, where it has a good one. A long poll waits for as long as it was asked to, so a good wait is cut to one
second. If-Match and If-None-Match exclude each other; where a good case has both, one goes. So do a snooze's `for_ms` and
`until`, which must be a time to come. A thread is merged into another, not into itself. A task has one start time, and none
if it begins with a bot; its attributes are replaced or merged. Some writes compare a condition with a read route before they read
their body, so a made-up one would hide the rest of the case: these get only malformed conditions, and `conventions.rs` sends the others.
A cursor is valid only if a node has issued it, and `max` is another name for `limit`.
"""

import datetime
import gc
import re
import uuid

import schemathesis

# The document and its strategies are millions of lasting objects, which the default threshold scans again and again.
gc.set_threshold(200_000)

schemathesis.serializer.alias("message/rfc822", "text/plain")


@schemathesis.hook
def before_call(context, case, kwargs):
    wait = str((case.query or {}).get("wait_s", ""))
    if wait.isdigit() and 1 < int(wait) <= 25:
        case.query["wait_s"] = 1
    if case.meta and case.meta.generation.mode.is_positive and case.query:
        case.query.pop("cursor", None)
    if case.meta and case.meta.generation.mode.is_positive and isinstance(case.body, dict):
        tomorrow = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days=1)
        times = [("start_at_ms", "start_in_ms")] + ([("until_ms", "for_ms")] if case.body.get("act") == "snooze" else [])
        for name, delay in times:
            if name in case.body:
                case.body.pop(delay, None)
                case.body[name] = int(tomorrow.timestamp() * 1000)
        if case.body.get("with") == "bot" and case.body.keys() & {"start_at_ms", "start_in_ms"}:
            del case.body["with"]
        if "merge_attributes" in case.body:
            case.body.pop("attributes", None)
        if case.path.endswith("/threads/{conversation}/merge") and case.body.get("into") == case.path_parameters["conversation"]:
            case.body["into"] = uuid.uuid4().hex
    headers = case.headers
    if not headers:
        return
    # The coverage phase ignores these headers' patterns and calls an empty value valid. A case meant to be valid gets a valid one.
    if case.meta and case.meta.generation.mode.is_positive:
        headers.update({name: "*" for name in ("If-Match", "If-None-Match") if headers.get(name) == ""})
    key = headers.get("Idempotency-Key")
    if isinstance(key, str) and re.fullmatch(r"[!-~]{1,128}", key):
        headers["Idempotency-Key"] = uuid.uuid4().hex
    if "If-Match" in headers and headers.get("If-None-Match") == "*":
        del headers["If-None-Match"]
    parameters = case.operation.definition.raw.get("parameters", [])
    if any(one.get("description", "").startswith("The `ETag` of `GET ") for one in parameters):
        for name, pattern in [("If-Match", r'\*|"[0-9a-f]{64}"'), ("If-None-Match", r"\*")]:
            if re.fullmatch(pattern, str(headers.get(name))):
                del headers[name]
