"""The command line is the reference. `./verify python` names its binary and the checkout."""

import importlib
import json
import os
import subprocess
from pathlib import Path

import pytest


@pytest.fixture
def root():
    return Path(os.environ["TIDEGATE_ROOT"])


@pytest.fixture
def cli():
    def run(*arguments):
        command = [os.environ["TIDEGATE_BINARY"], *map(str, arguments), "--json"]
        return json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)

    return run


@pytest.fixture(params=["pandas", "polars"])
def library(request):
    return importlib.import_module(request.param)


@pytest.fixture
def one_queue():
    return {
        "name": "one queue",
        "length": "2h",
        "start": "09:00",
        "grid": "1h",
        "replications": 12,
        "policy_text": 'name = "one"\ndefault_queue = "sales"\ndefault_class = "c"\n'
        '[[class]]\nname = "c"\n[[queue]]\nname = "sales"\n',
        "demand": [
            {
                "name": "sales",
                "arrivals": {"rate": "60/h"},
                "handle": {"kind": "exponential", "mean": "3min"},
                "patience": {"kind": "exponential", "mean": "2min"},
            }
        ],
        "group": [{"name": "day", "skills": {}, "staffing": {"agents": 4}}],
    }
