"""The planning guides and the scenario reference. Rust tests compare their `console` transcripts with the real output."""

import csv
import functools
import json
import os
import re
import shlex
import time
import tomllib
import zipfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

import manual
import pytest
from reader import Reader
from shell import Shell, isolate_network

ROOT = shlex.quote(str(manual.ROOT))
MONDAY = datetime(2026, 3, 2, 8, tzinfo=UTC)
TRANSCRIPTS_ONLY = {
    "guides/planning/capacity": "tests/forecast.rs",
    "guides/planning/erlang": "tests/erlang.rs",
    "guides/planning/what-if": "tests/whatif.rs",
    "guides/planning/why": "tests/why.rs",
    "reference/scenarios/steady": "tests/simulate.rs",
}


def typed(block):
    text = "\n".join(re.findall(r"^\$ (.*)", block.text, re.MULTILINE)) if block.kind == "console" else block.text
    return re.sub(r"\s# .*", "", text).split()


def follows(*pages):
    """Like the `page` mark. The Chinese pages only leave out output, so their input is compared instead of simulated again."""

    def decorate(test):
        @functools.wraps(test)
        def follow(reader):
            if reader.page.endswith(".zh"):
                english = [typed(block) for block in manual.inputs(reader.page.removesuffix(".zh"))]
                reader.unused = [block for block in reader.unused if typed(block) not in english]
            else:
                test(reader)

        return pytest.mark.page(*pages)(follow)

    return decorate


def json_of(reader, command):
    reader.sh(f"tidegate {command} --json >printed.json")
    return json.loads((reader.home / "printed.json").read_text())


def rows(path):
    return list(csv.DictReader(path.read_text("utf-8-sig").splitlines()))


def check_cargo_test(reader):
    """A mock of cargo. The Rust suite runs these tests, so this checks only that the command selects them."""
    reader.sh('cargo() { echo "$@"; }')
    package, target, rest = re.fullmatch(r"test (?:--release )?-p (\S+) --test (\S+) (.+)\n", reader.run("cargo test")).groups()
    manifest = tomllib.loads((manual.ROOT / "sim/Cargo.toml").read_text())
    assert package == manifest["package"]["name"]
    main = manual.ROOT / "sim" / {test["name"]: test["path"] for test in manifest["test"]}[target]
    for selected in set(rest.split()) - {"--", "--nocapture"}:
        *parents, module = selected.split("::")
        assert f"mod {module};" in (main.parent.joinpath(*parents, "mod.rs") if parents else main).read_text()


def start_node_with_history(reader):
    """A new installation whose clock passes through 1 to 10 September 2026, with three abandoned contacts a day."""
    shift_s = int(datetime(2026, 9, 1, 8, 10, tzinfo=UTC).timestamp() - time.time())
    reader.sh(f"""
        cc -shared -fPIC {ROOT}/tests/serve/golden/clock.c -o clock.so
        day() {{ echo $(({shift_s} + ($1 - 1) * 86400)) >shift.new; mv shift.new shift; }}
        export LD_PRELOAD=$PWD/clock.so CLOCK_SHIFT_FILE=$PWD/shift
        api() {{
          curl "127.0.0.1:8080/v1/$1" -H "authorization: Bearer $(<admin.token)" -H "idempotency-key: $SRANDOM" "${{@:2}}"
        }}
        day 1
        tidegate init .
        tidegate serve --config tidegate.toml >node.log 2>&1 &
    """)
    reader.until("api tenants/1/queues")
    reader.sh("""api tenants/1/accounts/1 -X PUT --json '{"name": "shop", "delivery": "view"}'""")
    for day in range(1, 11):
        for customer in range(3):
            body = json.dumps({"account": 1, "customer": f"user-{day}-{customer}", "queue": "support"})
            opened = json.loads(reader.sh(f"api tenants/1/conversations --json '{body}'"))
            reader.sh(f"api tenants/1/conversations/{opened['conversation']}/leave --json '{{}}'")
        reader.sh(f"day {day + 1}")
        # The offset also varies by milliseconds, so a change alone does not show the new day.
        offset = """api status | grep -oP 'clock_offset_ms":\\K[0-9]+'"""
        reader.until(f'[ "$({offset})" -gt {day * 86_400_000 - 60_000} ]')


def write_workbook(path, table):
    schemas = "http://schemas.openxmlformats.org"
    main, relations = f'xmlns="{schemas}/spreadsheetml/2006/main"', f"{schemas}/officeDocument/2006/relationships"
    cells = "".join("<row>" + "".join(f'<c t="inlineStr"><is><t>{cell}</t></is></c>' for cell in row) + "</row>" for row in table)
    sheets = '<sheets><sheet name="Calls" sheetId="1" r:id="r1"/></sheets>'
    link = f'<Relationships><Relationship Id="r1" Type="{relations}/{{}}" Target="{{}}"/></Relationships>'
    with zipfile.ZipFile(path, "w") as book:
        book.writestr("_rels/.rels", link.format("officeDocument", "xl/workbook.xml"))
        book.writestr("xl/_rels/workbook.xml.rels", link.format("worksheet", "worksheets/sheet1.xml"))
        book.writestr("xl/workbook.xml", f'<workbook {main} xmlns:r="{relations}">{sheets}</workbook>')
        book.writestr("xl/worksheets/sheet1.xml", f"<worksheet {main}><sheetData>{cells}</sheetData></worksheet>")


@follows(*TRANSCRIPTS_ONLY)
def test_pages_of_transcripts(reader):
    reader.checked_by(TRANSCRIPTS_ONLY[reader.page], "console")


@follows("reference/scenarios/published")
def test_pages_that_name_rust_tests(reader):
    check_cargo_test(reader)


@follows("guides/planning/files")
def test_files(reader):
    reader.run("workbook new")
    assert "20 replications" in reader.run("tidegate simulate")
    with zipfile.ZipFile(reader.home / "plan.xlsx") as book:
        assert book.read("xl/workbook.xml").count(b'name="Result') == 3
    reader.checked_by("tests/exchange.rs", "console")


@follows("guides/planning/calibrate")
def test_calibrate(reader):
    reader.copy_examples()
    assert "9862 of 9968 rows used" in reader.run("generated-week")
    calls = [(MONDAY + timedelta(minutes=6 * n), 100 + n) for n in range(80) if not 40 <= n < 45]
    reader.append("contacts.csv", "Start,Wait,Handle Time,Agent\n" + "".join(f"{at:%F %T},5,{s},agent-1\n" for at, s in calls))
    coded = [[f"{at:%F %T}", ["OK", "XFER", "ABN"][n % 3], 5, s] for n, (at, s) in enumerate(calls[:60])]
    write_workbook(reader.home / "contacts.xlsx", [["Arrived", "Code", "Wait", "Handle Time"], *coded])
    events = [(0, "NONE|ENTERQUEUE||5550100|1"), (5, "PJSIP/7|CONNECT|5|1.1|2"), (95, "PJSIP/7|COMPLETECALLER|5|90|1")]
    log = [f"{at.timestamp() + after:.0f}|{call}.1|sales|{event}\n" for at, call in calls[:50] for after, event in events]
    reader.sh(f"mkdir -p /var/log/asterisk; cp -rT {ROOT}/tests/golden/v1/node /var/lib/tidegate; gunzip /var/lib/tidegate/*.gz")
    reader.append("/var/log/asterisk/queue_log", "".join(log))
    start_node_with_history(reader)
    printed = reader.run("contacts.csv")
    assert re.findall(r"(\d+) contacts offered", printed) == ["75", "60", "50", "158", "30"] and "; 20 abandoned" in printed
    assert json_of(reader, "simulate monday.toml")["report"]["all"]["offered"]["mean"] == pytest.approx(75, rel=0.1)
    reader.append("states.csv", reader.take("Agent,State"))
    assert "8.00 [8.00, 8.00] h per day" in reader.sh("tidegate calibrate contacts.csv --agent-states states.csv")
    check_cargo_test(reader)


@pytest.fixture
def user(tmp_path, tmp_path_factory):
    """A reader of the calibration guide who tries cases that it does not show."""
    isolate_network()
    shell = Shell(tmp_path, tmp_path_factory.mktemp("shell"))
    yield Reader("guides/planning/calibrate", tmp_path, shell)
    shell.close()


@pytest.mark.parametrize("agents, every_min", [(1, 6), (2, 20)])
def test_a_lightly_loaded_team_is_staffed(user, agents, every_min):
    calls = [f"{MONDAY + timedelta(minutes=every_min * n):%F %T},5,{100 + n},agent-{n % agents}\n" for n in range(36)]
    user.append("calls.csv", "Start,Wait,Handle Time,Agent\n" + "".join(calls))
    user.sh("tidegate calibrate calls.csv -o day.toml")
    assert json_of(user, "simulate day.toml")["report"]["all"]["served"]["mean"] == pytest.approx(36, rel=0.15)


def test_simulate_shows_contacts_that_nobody_took(user):
    calls = "".join(f"{MONDAY + timedelta(minutes=n):%F %T},5,{100 + n}\n" for n in range(36))
    user.append("calls.csv", "Start,Wait,Handle Time\n" + calls)
    user.sh("tidegate calibrate calls.csv -o day.toml")
    day = user.home / "day.toml"
    day.write_text(re.sub(r"by_interval = \[[^]]*]", lambda staffing: re.sub(r"\d+", "0", staffing[0]), day.read_text()))
    assert re.search(r"still open at the end +3\d\.", user.sh("tidegate simulate day.toml"))


def test_no_duration_has_a_negative_bound(user):
    user.sh(f"cp -rT {ROOT}/tests/golden/v1/node node; gunzip node/*.gz")
    classes = json_of(user, "calibrate node")["classes"]
    assert min(one["handle"]["mean_s"]["ci95"][0] for one in classes if one["handle"]) == 0


def test_one_of_something_is_singular(user):
    user.append("calls.csv", f"Start,Wait,Handle Time\n{MONDAY:%F %T},5,100\n")
    assert "1 day, 1 contact offered" in user.sh("tidegate calibrate calls.csv")


def test_queues_of_a_node_have_their_names_and_still_answer_to_their_numbers(user):
    start_node_with_history(user)
    assert json_of(user, "calibrate --at http://127.0.0.1:8080")["classes"][0]["name"] == "support"
    number = "queue 624566a155b82570"
    calls = "".join(f"{MONDAY + timedelta(minutes=n):%F %T},5,{100 + n},{number}\n" for n in range(36))
    user.append("calls.csv", "Start,Wait,Handle Time,Queue\n" + calls)
    user.sh("tidegate calibrate calls.csv -o old.toml")
    starts = [datetime(2026, 9, 11) + timedelta(minutes=30 * n) for n in range(48)]
    user.append("answer.csv", "unique_id,ds,y\n" + "".join(f"{number},{start},2\n" for start in starts))
    options = f"--queue '{number}' --answer answer.csv --scenario old.toml -o new.toml --interval 30 --begin 2026-09-11"
    assert "support: " in user.sh(f"tidegate forecast --at http://127.0.0.1:8080 {options}")
    (demand,) = tomllib.loads((user.home / "new.toml").read_text())["demand"]
    assert sum(demand["arrivals"]["contacts"]) == pytest.approx(96, rel=0.1)
    user.sh("kill $!; wait $!")
    assert json_of(user, "calibrate data")["classes"][0]["name"] == "support"


@pytest.mark.nightly
def test_a_cancelled_task_is_not_offered(user):
    start_node_with_history(user)
    task = json.loads(user.sh("""api tenants/1/contacts --json '{"account": 1, "reference": "a", "queue": "support"}'"""))
    user.sh(f"api tenants/1/contacts/{task['contact']}/cancel --json '{json.dumps({'reason': 'paid'})}'")
    running = json_of(user, "calibrate --at http://127.0.0.1:8080")
    user.sh("kill $!; wait $!")
    for fitted in running, json_of(user, "calibrate data"):
        assert (fitted["asked"], fitted["read"]["ignored"]) == (30, 1)


@follows("guides/planning/forecast")
def test_forecast(reader):
    start_node_with_history(reader)
    created = reader.sh("""api tokens --json '{"name": "planning", "role": "planner", "tenant": 1}'""")
    reader.append("planner.token", json.loads(created)["token"])
    printed = reader.run("--at")
    assert "support: 2026-09-01 – 2026-09-10" in printed and "base daily volume 3.0" in printed, printed
    reader.checked_by("tests/forecast.rs", "console")


@pytest.mark.nightly
@follows("guides/planning/backtest")
def test_backtest(reader):
    reader.copy_examples()
    reader.run("generated-week")
    if "TIDEGATE_DATA" not in os.environ:
        pytest.skip("TIDEGATE_DATA names no directory with anonymous-bank/")
    for month in Path(os.environ["TIDEGATE_DATA"], "anonymous-bank").glob("*.txt.gz"):
        (reader.home / month.name).symlink_to(month.resolve())
    printed = reader.run("--fit-weeks")
    page = (manual.ROOT / f"docs/{reader.page}.md").read_text().replace("−", "-")
    rows = re.findall(r"^\| [\w.]+ \| (\S+) % \| (\S+) \| (\S+) \| (\S+) \|$", page, re.MULTILINE)
    assert len(rows) == 10 and "155 days, 176606 contacts" in printed, printed
    for row in rows:
        assert re.search(" +".join(map(re.escape, row)), printed), (row, printed)
    coverage, width = re.search(r"cover (\d+) % of the weeks, and are (\S+) points", printed).groups()
    assert f"cover {coverage} % of the 23 weeks, and are {width} points wide" in page


@pytest.mark.nightly
@follows("guides/planning/staff")
def test_staff(reader):
    reader.copy_examples()
    reader.run("--hourly-cost")
    reader.append("mail.csv", reader.take("date,offered"))
    for option, answers in [("--backlog", 490 + 80), ("--turns", 490 * 2.5)]:
        printed = reader.run(option)
        hours = float(re.search(r"^agent hours.* (\S+)$", printed, re.MULTILINE)[1])
        assert 1 <= hours / (answers * 6 / 60) < 1.5, printed
    printed = reader.run("staffing.xlsx")
    result, _ = json.JSONDecoder().raw_decode(printed, printed.index("{"))
    agents = [int(row["agents"]) for row in rows(reader.home / "staffing.csv")]
    assert len(agents) == 7 * 24 and agents == [interval["agents"] for interval in result["intervals"]]
    assert zipfile.is_zipfile(reader.home / "staffing.xlsx") and "Erlang C" in (reader.home / "staffing.html").read_text()


@pytest.mark.nightly
@follows("guides/planning/plan")
def test_plan(reader):
    reader.copy_examples()
    scenario = reader.home / "examples/scenarios/two-desks.toml"
    scenario.write_text(scenario.read_text().split("[plan]")[0] + reader.take("[plan]"))
    printed = reader.sh("tidegate plan examples/scenarios/two-desks.toml")
    assert printed.count("), met\n") == 3 and "worst interval" in printed, printed
    reader.checked_by("tests/plan.rs", "console")


@pytest.mark.nightly
@follows("guides/planning/shifts")
def test_shifts(reader):
    reader.copy_examples()
    reader.append("week.toml", reader.take("[[plan.shift]]"))
    assert "desk: 21 shifts" in reader.sh("tidegate plan week.toml")
    reader.append("people.csv", reader.take("min_hours"))
    printed = reader.run("--same-start")
    assert "11-09 00:00-06:00" in printed and "11-16 00:00-06:00" not in printed, "the kept night shift covers Monday morning"
    starts = [row["start"] for row in rows(reader.home / "roster.csv") if row["agent"] == "agent-1"]
    assert starts == [f"2026-11-{day:02}T06:00+01:00" for day in range(9, 14)]
    for header, hours in [("activity", 3.5), ("Lunch", 7.3)]:
        reader.append(f"{header}.csv", reader.take(header))
        assert f", {hours} hours" in reader.sh(f"tidegate plan examples/scenarios/shifts.toml --roster {header}.csv --quick")
    assert "the shifts meet the targets" in reader.run("--calendar")
    agents = {row["agent"] for row in rows(reader.home / "roster.csv")}
    assert (reader.home / "team.ics").read_text().count("BEGIN:VEVENT") == len(agents) > 0
    reader.checked_by("tests/shifts.rs", "console")


@follows("guides/planning/report")
def test_report(reader):
    reader.run("tidegate example")
    for name in ["mmc.toml", "mmcab.toml", "three-tiers.toml"]:
        assert (reader.home / name).read_text() == (manual.ROOT / "examples/scenarios" / name).read_text()
    reader.checked_by("tests/report.rs", "console")


@follows("guides/planning/python")
def test_python(reader):
    """A mock of pip, which needs a registry. The long tier builds and installs the package."""
    reader.sh('pip() { echo "$@"; }')
    path, extras = re.fullmatch(r"install (\./.+)\[(.+)\]\n", reader.run("pip install")).groups()
    project = tomllib.loads((manual.ROOT / path / "pyproject.toml").read_text())["project"]
    assert project["name"] == "tidegate" and set(extras.split(",")) <= set(project["optional-dependencies"])
    reader.checked_by("sim/python/tests/test_scenarios.py", "python")


@follows("reference/scenarios/README")
def test_scenarios(reader):
    assert "verified: 50 replications" in reader.run("tidegate example")
    centre = reader.home / "centre.toml"
    fresh = centre.read_text()

    def simulate(excerpt, scenario=fresh):
        centre.write_text(scenario + reader.take(excerpt))
        return json_of(reader, "simulate centre.toml --reps 10")

    queue = '[[queue]]\nname = "service"\n'
    mail = simulate("turns", fresh.replace(queue, f"{queue}async = true\n"))["report"]["demands"][2]
    assert mail["wait_again_s"]["mean"] > 0
    assert simulate("trunks")["blocking"][0]["blocked"]["mean"] > 0
    sales = simulate("[[ai]]")["report"]["demands"][0]
    assert sales["contained"]["mean"] / sales["contacts"]["mean"] == pytest.approx(0.39, abs=0.03)
    (campaign,) = simulate("[[campaign]]")["campaigns"]
    assert campaign["answered"]["mean"] / campaign["attempts"]["mean"] == pytest.approx(0.3, abs=0.02)
