"""An impatient operator for the scenarios of once.py, who pastes whatever ql3 prints as soon as the provider shows nothing."""

import json
import re
import shlex
from pathlib import Path


class Operator:
    def __init__(self, stage):
        self.stage = stage

    def effect(self, request):
        """The shell command with which the provider acts."""
        return f"echo done >>{self.stage.file(request + '.effects')}"

    def effects(self, request):
        records = Path(self.stage.file(request + ".effects"))
        return len(records.read_text().splitlines()) if records.exists() else 0

    def wait(self, seconds, *requests):
        self.stage.ask("UPDATE ql3.dispatches SET observe_at = observe_at - %s * interval '1 s' WHERE request_uid = ANY (%s)", seconds, list(requests))

    def output(self, *words):
        return self.stage.run(*words, "--dsn", self.stage.dsn("postgres")).out

    def paste(self, pattern, text):
        for command in re.findall(f"ql3 ({pattern}.*)", text):
            self.stage.run(*shlex.split(command), "--yes")

    def follow_advice(self, *requests):
        for request in filter(self.effects, requests):
            self.paste("override .* succeeded ", self.output("explain", "dispatch", request))
        for finding in json.loads(self.output("doctor", "--json"))["findings"]:
            self.paste("release-dispatch ", finding.get("fix") or "")
