"""What the benchmarks' nodes have in common: an administrator's token, and a configuration that ends in its one tenant's table."""

import uuid

TOKEN = uuid.uuid4().hex
ONE_TENANT = """listen = "127.0.0.1:0"
data_dir = "node"
admin = [{ name = "bench", scope = "admin", token_file = "token" }]
[[tenant]]
id = 1
policy = "policy.toml"
"""
