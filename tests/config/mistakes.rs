//! Fifty wrong files: each has one mistake that people make, and each is answered with its line, its field and a remedy.

use super::example;
use crate::support::run::tidegate;
use std::fs;

const NODE: &str = "tidegate.toml";
const POLICY: &str = "policy.toml";

/// A wrong file: which, what is replaced by what, on which line the fault is (the first that holds this), and the words of
/// the diagnosis.
struct Mistake(&'static str, &'static str, &'static str, &'static str, &'static [&'static str]);

/// An account in WeChat with a fault in each line.
const WECHAT: &str = "  [[tenant.wechat]]\n  name = \"a b\"\n  account = 1\n  app_id = \"wx1\"\n  app_secret_file = \"no.secret\"\n  \
                      callback_keys_file = \"no.keys\"\n  api = \"weixin\"\n  queue = \"sels\"\n\n  [[tenant.agent]]\n  seat = 1\n";
/// An account under a profile that lacks what the profile asks for.
const CHANNEL: &str = "  [[tenant.channel]]\n  name = \"sms\"\n  account = 5\n  profile = \"twilio\"\n  settings = { nummer = \"1\" }\n  \
                       secret_files = { auth_token = \"no.token\" }\n\n  [[tenant.agent]]\n  seat = 1\n";
const UNKNOWN_PROFILE: &str =
    "  [[tenant.channel]]\n  name = \"sms\"\n  account = 5\n  profile = \"twilo\"\n\n  [[tenant.agent]]\n  seat = 1\n";
const NO_PROFILE: &str =
    "  [[tenant.channel]]\n  name = \"sms\"\n  account = 5\n  profile = \"sms.toml\"\n\n  [[tenant.agent]]\n  seat = 1\n";
const FIRST_AGENT: &str = "  [[tenant.agent]]\n  seat = 1\n";

/// A place among others with a fault in each line.
const CLUSTER: &str = "[cluster]\nname = \"\"\ncertificate = \"no.crt\"\nprivate_key = \"no.key\"\nsecret_file = \"no.secret\"\n\n\
                       [[cluster.node]]\nname = \"a\"\naddress = \"here\"\nkeys = [\"12\"]\n\n[[tenant]]";

/// An AI agent with a fault in each line.
const AI: &str = "  [[tenant.ai]]\n  seat = 1\n  name = \"bot\"\n  faq = [\"no.toml\"]\n  people = \"sels\"\n  slots = 65\n\n  [[tenant.agent]]\n  seat = 1\n";
/// One whose customers would never reach a person.
const AI_CIRCLE: &str =
    "  [[tenant.ai]]\n  seat = 9\n  name = \"bot\"\n  faq = []\n  people = \"support\"\n\n  [[tenant.agent]]\n  seat = 1\n";

/// One whose models may not be asked anything.
const AI_MODELS: &str = "  [[tenant.ai]]\n  seat = 9\n  name = \"bot\"\n  faq = []\n  people = \"support\"\n    [tenant.ai.model]\n    address = \"http://a/v1\"\n    \
    model = \"m\"\n    requests_per_minute = 0\n    [tenant.ai.model.second]\n    address = \"b\"\n    model = \"m\"\n    tokens_per_minute = 999\n\n  [[tenant.agent]]\n  seat = 1\n";

/// Too many cells, and a tenant in one that is not among them.
const CELLS: &str = "[cluster]\nname = \"a\"\ncertificate = \"a\"\nprivate_key = \"a\"\nsecret_file = \"a\"\ncells = 65\nbatch_ms = 21\ndecide_by = 10\n\n[[tenant]]\ncell = 640";

const MISTAKES: [Mistake; 91] = [
    Mistake(NODE, "[[tenant]]", CELLS, "cells = ", &["cluster.cells: must be 1 to 64, found 65"]),
    Mistake(NODE, "[[tenant]]", CELLS, "batch_ms = ", &["cluster.batch_ms: must be 0 to 20, found 21"]),
    Mistake(NODE, "[[tenant]]", CELLS, "decide_by = ", &["cluster.decide_by: must be 11 to", "found 10; remove this key"]),
    Mistake(NODE, "[[tenant]]", CELLS, "cell = ", &["tenant.cell: must be 1 to 65, found 640"]),
    Mistake(NODE, "[[tenant]]", "[[tenant]]\ncell = 2", "cell = ", &["tenant.cell: a standalone node has one cell", "[cluster]"]),
    // AI agents.
    Mistake(NODE, FIRST_AGENT, AI, "seat = 1", &["ai \"bot\".seat: must be 1 or more and differ"]),
    Mistake(NODE, FIRST_AGENT, AI, "faq = ", &["ai \"bot\".faq: ", "no.toml cannot be read: No such file"]),
    Mistake(NODE, FIRST_AGENT, AI, "people = ", &["ai \"bot\".people: ", "did you mean \"sales\"?"]),
    Mistake(NODE, FIRST_AGENT, AI, "slots = ", &["ai \"bot\".slots: must be 1 to 64, found 65", "another [[tenant.ai]]"]),
    Mistake(
        NODE,
        FIRST_AGENT,
        AI_CIRCLE,
        "people = ",
        &["step \"anyone\" of queue \"support\" would offer its contacts to the AI agent again", "write who = \"not ai\""],
    ),
    Mistake(
        NODE,
        FIRST_AGENT,
        AI_MODELS,
        "requests_per_minute",
        &["ai \"bot\".model.requests_per_minute: must be at least 1, found 0"],
    ),
    Mistake(
        NODE,
        FIRST_AGENT,
        AI_MODELS,
        "tokens_per_minute",
        &["ai \"bot\".model.second.tokens_per_minute: must be at least 1000, found 999"],
    ),
    Mistake(NODE, FIRST_AGENT, AI_MODELS, "[tenant.ai.model.second]", &["\"b\" is not a URL; write it like http://HOST:PORT/v1"]),
    // A place among other nodes.
    Mistake(NODE, "[[tenant]]", CLUSTER, "name = \"\"", &["cluster.name: a cluster name is required"]),
    Mistake(
        NODE,
        "[[tenant]]",
        CLUSTER,
        "certificate = ",
        &["cluster.certificate: ", "no.crt", "generate a key pair with `tidegate cluster keys`"],
    ),
    Mistake(NODE, "[[tenant]]", CLUSTER, "secret_file = ", &["no.secret: No such file", "openssl rand -hex 32"]),
    Mistake(NODE, "[[tenant]]", CLUSTER, "address = ", &["cluster.node.address: ", "write HOST:PORT"]),
    Mistake(NODE, "[[tenant]]", CLUSTER, "keys = ", &["cluster.node.keys: ", "64 hexadecimal digits"]),
    // Accounts at providers.
    Mistake(NODE, FIRST_AGENT, WECHAT, "name = \"a b\"", &["wechat \"a b\".name: 1 to", "part of an address"]),
    Mistake(NODE, FIRST_AGENT, WECHAT, "app_secret_file", &["no.secret: No such file", "the AppSecret as its first line"]),
    Mistake(NODE, FIRST_AGENT, WECHAT, "callback_keys_file", &["no.keys: No such file", "token and EncodingAESKey in one line"]),
    Mistake(NODE, FIRST_AGENT, WECHAT, "api = ", &["wechat \"a b\".api: write https://HOST"]),
    Mistake(NODE, FIRST_AGENT, WECHAT, "queue = ", &["wechat \"a b\".queue:", "did you mean \"sales\"?"]),
    Mistake(NODE, FIRST_AGENT, CHANNEL, "profile = ", &["channel \"sms\".profile: Twilio SMS signs the address", "add url"]),
    Mistake(NODE, FIRST_AGENT, CHANNEL, "settings = ", &["settings: the profile has no setting `nummer`; it has", "number"]),
    Mistake(NODE, FIRST_AGENT, CHANNEL, "secret_files = ", &["no.token: No such file", "the secret as its first line"]),
    Mistake(NODE, FIRST_AGENT, UNKNOWN_PROFILE, "profile = ", &["did you mean \"twilio\"?", "or name a file that ends in .toml"]),
    Mistake(NODE, FIRST_AGENT, NO_PROFILE, "profile = ", &["sms.toml: No such file", "name an existing profile"]),
    // The form of TOML.
    Mistake(
        NODE,
        "\"127.0.0.1:8080\"",
        "127.0.0.1:8080",
        "listen = 127",
        &["in `listen = 127.0.0.1:8080`", "put strings in double quotes"],
    ),
    Mistake(NODE, "listen = ", "listen ", "listen \"", &["`=`"]),
    Mistake(NODE, "[[tenant]]", "[[tenant]", "[[tenant]", &["unclosed"]),
    Mistake(NODE, "data_dir = \"data\"", "data_dir = \"data", "data_dir", &["string"]),
    Mistake(NODE, "data_dir = \"data\"", "data_dir = \"a\"\ndata_dir = \"b\"", "data_dir = \"b\"", &["duplicate"]),
    Mistake(NODE, "[[tenant]]", "[tenant]", "[tenant]", &["expected a sequence"]),
    // Keys.
    Mistake(NODE, "listen =", "lisen =", "lisen", &["unknown field `lisen`", "did you mean \"listen\"?"]),
    Mistake(NODE, "data_dir =", "datadir =", "datadir", &["unknown field `datadir`", "did you mean \"data_dir\"?"]),
    Mistake(NODE, "data_dir = \"data\"\n", "", "# A node", &["missing field `data_dir`"]),
    Mistake(NODE, "policy = \"policy.toml\"\n", "", "[[tenant]]", &["missing field `policy`"]),
    Mistake(NODE, "origins =", "origin =", "origin =", &["unknown field `origin`", "did you mean \"origins\"?"]),
    Mistake(NODE, "  units = 3\n", "  unit = 3\n", "unit = 3", &["unknown field `unit`", "did you mean \"units\"?"]),
    Mistake(NODE, "[[tenant.agent]]", "[[tenant.agents]]", "agents]]", &["unknown field `agents`", "did you mean \"agent\"?"]),
    Mistake(NODE, "  seat = 1\n", "", "[[tenant.agent]]", &["missing field `seat`"]),
    // Types.
    Mistake(NODE, "  units = 3\n", "  units = \"3\"\n", "units = \"3\"", &["invalid type: string \"3\"", "u16"]),
    Mistake(NODE, "\"127.0.0.1:8080\"", "8080", "listen = 8080", &["invalid type: integer `8080`", "string"]),
    Mistake(NODE, "  seat = 1\n", "  seat = -1\n", "seat = -1", &["invalid value: integer `-1`", "u64"]),
    Mistake(NODE, "  units = 3\n", "  units = 70000\n", "units = 70000", &["70000", "u16"]),
    Mistake(NODE, "  units = 3\n", "  units = 2.5\n", "units = 2.5", &["2.5", "u16"]),
    Mistake(
        NODE,
        "origins = [\"https://shop.example\"]",
        "origins = \"https://shop.example\"",
        "origins",
        &["expected a sequence"],
    ),
    Mistake(NODE, "skills = { sales = 8", "skills = { sales = \"high\"", "\"high\"", &["\"high\"", "u8"]),
    // Values.
    Mistake(NODE, "127.0.0.1:8080", "127.0.0.1", "listen", &["listen:", "is not an address", "HOST:PORT"]),
    Mistake(NODE, "127.0.0.1:8080", "127.0.0.1:99999", "listen", &["listen:", "is not an address", "HOST:PORT"]),
    Mistake(NODE, "# segment_mib = 64 ", "segment_mib = 0 ", "segment_mib", &["segment_mib: must be 1 to 1024 (MiB), found 0"]),
    Mistake(
        NODE,
        "# segment_mib = 64 ",
        "segment_mib = 1025 ",
        "segment_mib",
        &["segment_mib: must be 1 to 1024 (MiB), found 1025"],
    ),
    Mistake(
        NODE,
        "# segment_mib = 64 ",
        "segment_mib = 10240 ",
        "segment_mib",
        &["segment_mib: must be 1 to 1024 (MiB), found 10240"],
    ),
    Mistake(
        NODE,
        "# segment_mib = 64 ",
        "retain_gib = 655360 ",
        "retain_gib",
        &["retain_gib: must be 0 (keep all) to 65536 (GiB)"],
    ),
    Mistake(NODE, "# segment_mib = 64 ", "log.level = \"tidegate=loud\" ", "loud", &["log.level:", "write a level such as warn"]),
    Mistake(NODE, "# segment_mib = 64 ", "log.format = \"xml\" ", "xml", &["unknown variant `xml`", "`text`", "`json`"]),
    Mistake(
        NODE,
        "# segment_mib = 64 ",
        "files.largest_mib = 1025 ",
        "largest_mib",
        &["files.largest_mib: must be 1 to 1024 (MiB), found 1025"],
    ),
    Mistake(
        NODE,
        "# segment_mib = 64 ",
        "files.largest_mib = 10240 ",
        "largest_mib",
        &["files.largest_mib: must be 1 to 1024 (MiB), found 10240"],
    ),
    Mistake(
        NODE,
        "# segment_mib = 64 ",
        "files.tenant_mib = 10 ",
        "tenant_mib",
        &["files.tenant_mib: must be 11 to 1073741824 (MiB), found 10"],
    ),
    Mistake(
        NODE,
        "origins = [\"https://shop.example\"]",
        "media_types = [\"image/pgn\"]",
        "media_types",
        &["media_types:", "did you mean \"image/png\"?"],
    ),
    Mistake(NODE, "id = 1", "id = 0", "id = 0", &["tenant.id: must be at least 1"]),
    Mistake(NODE, "account = 1", "account = 0", "account = 0", &["inbox \"shop\".account: must be at least 1"]),
    Mistake(NODE, "name = \"shop\"", "name = \"\"", "name = \"\"", &["inbox \"\".name: must have 1 to"]),
    Mistake(NODE, "https://shop.example", "shop.example", "origins", &["inbox \"shop\".origins:", "shop.example"]),
    Mistake(
        NODE,
        "  account = 1\n",
        "  account = 1\n  weight = 65\n",
        "weight",
        &["inbox \"shop\".weight: must be 1 to 64, found 65"],
    ),
    Mistake(NODE, "  account = 1\n", "  account = 1\n  verified_only = true\n", "verified_only", &["needs identity_key_files"]),
    Mistake(NODE, "  seat = 1\n", "  seat = 1\n  cost_ms = 999999999999\n", "cost_ms", &["agent \"Lin\".cost_ms: must be -"]),
    Mistake(NODE, "  account = 1\n", "  account = 1\n  weight = 0\n", "weight", &["inbox \"shop\".weight: must be at least 1"]),
    Mistake(
        NODE,
        "  account = 1\n",
        "  account = 1\n  queue = \"sale\"\n",
        "queue =",
        &["inbox \"shop\".queue:", "did you mean \"sales\"?"],
    ),
    Mistake(
        NODE,
        "  seat = 2\n",
        "  seat = 1\n",
        "seat = 1\n  name = \"Chen\"",
        &["agent \"Chen\".seat: must be at least 1 and unique"],
    ),
    Mistake(NODE, "name = \"Lin\"", "name = \"\"", "name = \"\"", &["agent \"\".name: must have 1 to"]),
    Mistake(NODE, "  units = 3\n", "  units = 0\n", "units = 0", &["agent \"Lin\".units: must be 1 to 64, found 0"]),
    Mistake(NODE, "  units = 3\n", "  units = 65\n", "units = 65", &["agent \"Lin\".units: must be 1 to 64, found 65"]),
    Mistake(NODE, "sales = 8", "sales = 11", "sales = 11", &["agent \"Lin\".skills.sales: the level must be 1 to 10, found 11"]),
    Mistake(NODE, "sales = 8", "sails = 8", "sails", &["agent \"Lin\".skills.sails: unknown name", "did you mean \"sales\"?"]),
    // Other files.
    Mistake(
        NODE,
        "\"policy.toml\"",
        "\"polisy.toml\"",
        "polisy",
        &["tenant.policy:", "polisy.toml", "check the path of the policy file"],
    ),
    Mistake(
        NODE,
        "[[tenant]]",
        "[[admin]]\nname = \"ops\"\nscope = \"admin\"\ntoken_file = \"ops.token\"\n\n[[tenant]]",
        "token_file = \"ops",
        &["admin \"ops\".token_file:", "create the file with the token as its first line"],
    ),
    Mistake(
        NODE,
        "[[tenant]]",
        "[[admin]]\nname = \"ops\"\nscope = \"root\"\ntoken_file = \"ops.token\"\n\n[[tenant]]",
        "root",
        &["unknown variant `root`", "`viewer`, `agent`, `supervisor`, `operator`, `planner`, `admin`"],
    ),
    // Traces.
    Mistake(
        NODE,
        "[[tenant]]",
        "[traces]\nendpoint = \"collector:4318\"\n\n[[tenant]]",
        "\"collector",
        &["traces.endpoint: write the collector's base URL as http://HOST:4318"],
    ),
    Mistake(NODE, "[[tenant]]", "[traces]\nsample_ratio = 0.1\n\n[[tenant]]", "[traces]", &["missing field `endpoint`"]),
    Mistake(
        NODE,
        "[[tenant]]",
        "[traces]\nendpoint = \"http://c:4318\"\nsample_ratio = nan\n\n[[tenant]]",
        "= nan",
        &["traces.sample_ratio: must be 0 to 1, found NaN"],
    ),
    Mistake(
        NODE,
        "[[tenant]]",
        "[traces]\nendpoint = \"http://c:4318\"\nqueue_limit = 1048577\n\n[[tenant]]",
        "1048577",
        &["traces.queue_limit: must be 1 to 1048576 (spans), found 1048577"],
    ),
    Mistake(
        NODE,
        "[[tenant]]",
        "[traces]\nendpoint = \"http://c:4317\"\nprotocol = \"grpc\"\n\n[[tenant]]",
        "\"grpc\"",
        &["unknown variant `grpc`", "`http/protobuf`"],
    ),
    Mistake(
        NODE,
        "[[tenant]]",
        "[traces]\nendpoint = \"http://c:4318\"\nheaders_file = \"c.headers\"\n\n[[tenant]]",
        "headers_file",
        &["traces.headers_file:", "create the file with one NAME: VALUE line"],
    ),
    // Policies.
    Mistake(
        POLICY,
        "requires = { support = 1 }",
        "requires = { suport = 1 }",
        "suport",
        &["\"suport\"", "did you mean \"support\"?"],
    ),
    Mistake(
        POLICY,
        "offer_timeout = \"20s\"",
        "offer_timeout = \"20\"",
        "\"20\"",
        &["queue.offer_timeout:", "a whole number and a unit: 500ms, 30s"],
    ),
    Mistake(
        POLICY,
        "default_queue = \"sales\"",
        "default_queue = \"sale\"",
        "\"sale\"",
        &["default_queue", "did you mean \"sales\"?"],
    ),
    Mistake(POLICY, "selection = \"best-skilled\"", "selection = \"best\"", "\"best\"", &["selection", "best-skilled"]),
    Mistake(POLICY, "wrap_up = \"15s\"", "wrapup = \"15s\"", "wrapup", &["wrapup", "did you mean \"wrap_up\"?"]),
    Mistake(POLICY, "sales = 5", "sales = 50", "sales = 50", &["requires", "1 to 10"]),
];

#[test]
fn fifty_wrong_files_have_fifty_diagnoses() {
    let mut poor = Vec::new();
    for Mistake(file, from, to, at, words) in MISTAKES {
        let (dir, path) = example(file, from, to);
        let text = fs::read_to_string(dir.path().join(file)).expect("read");
        let offset = text.find(at).unwrap_or_else(|| panic!("{to:?} makes no {at:?}"));
        let line = text[..offset].matches('\n').count() + 1;
        let ran = tidegate(["config", "check", &path]);
        let place = format!("{file}:{line}:");
        let lacks: Vec<&str> = [place.as_str()].into_iter().chain(words.iter().copied()).filter(|w| !ran.err.contains(w)).collect();
        if !lacks.is_empty() || !ran.out.is_empty() || ran.code != Some(3) {
            poor.push(format!("{from:?} -> {to:?}: {:?} lacks {lacks:?}:\n{}{}", ran.code, ran.out, ran.err));
        }
    }
    assert!(poor.is_empty(), "{} of {}:\n{}", poor.len(), MISTAKES.len(), poor.join("\n"));
}
