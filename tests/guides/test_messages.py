"""Help, descriptions and errors that must say what the manual says."""

import json

import pytest
from reader import Reader
from shell import Shell, isolate_network


@pytest.fixture
def operator(tmp_path, tmp_path_factory):
    isolate_network()
    shell = Shell(tmp_path, tmp_path_factory.mktemp("shell"))
    yield Reader("operating/data", tmp_path, shell)
    shell.close()


def start_node(operator):
    operator.sh("""
        api() { curl "127.0.0.1:8080/v1/$1" -H "authorization: Bearer $(<admin.token)" "${@:2}"; }
        tidegate init .
        tidegate serve --config tidegate.toml >node.log 2>&1 &
    """)
    operator.until("api tenants/1/queues")


@pytest.mark.parametrize("language", ["en", "zh"])
def test_the_limit_on_failed_authentications_points_to_trusted_proxies(operator, language):
    assert "http.trusted_proxies" in operator.sh(f"tidegate --lang {language} serve --help")


def test_the_quota_of_resources_names_what_counts(operator):
    tables = json.loads(operator.sh("tidegate config schema"))["$defs"]
    assert "documents, tools, forms and cards" in tables["Quotas"]["properties"]["resources_max"]["description"]


def test_an_identity_can_be_an_email_address(operator):
    start_node(operator)
    operator.sh("api openapi.json >api.json")
    schemas = json.loads((operator.home / "api.json").read_text())["components"]["schemas"]
    assert "`email`" in schemas["Identity"]["properties"]["by"]["description"]


def test_a_lost_document_may_have_been_a_customer(operator):
    start_node(operator)
    operator.sh("""api tenants/1/customers --json '{"external_ids": ["wei"]}'; kill $!; wait $!; rm -r data/documents/*""")
    operator.sh("tidegate serve --config tidegate.toml >node.log 2>&1 &")
    operator.until("grep 'is missing' node.log")
    assert "a customer" in (operator.home / "node.log").read_text()
