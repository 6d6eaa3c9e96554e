#!/usr/bin/env python3
"""Visitors in real Chromium, behind nginx, while the inbox is offered ten times what its node can serve.

    visitors.py PATH_OF_TIDEGATE [--seconds 90] [--quota 0.2]

One new visitor after another opens the chat and writes at once. It fails unless one had to wait in line, and each was answered
and sees their own message exactly once. It also fails if an admitted customer is dropped, or the quiet tenant refuses anyone.
It needs what the surges of `contacts.py` need, and chromedriver with chromium-headless-shell.
"""

import argparse
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from contacts import PATIENCE_S, SERVER_CORE, WIDGET, Run, allow_open_files, build_programs, checked, measure_capacity, table
from workplace import WAIT, Browser, request, started

ENTER = "\ue007"
# Reports whether the page showed the waiting line before the answer, and the visitor's messages that the node has stored.
UNTIL_ANSWERED = """const done = arguments[0];
let waited = false;
const stored = (kind) => [...document.querySelectorAll(`ol [data-n][data-kind=${kind}] p`)].map((text) => text.textContent);
const look = () => {
  waited ||= document.querySelector('.link')?.textContent.includes('You are in line') ?? false;
  stored('agent').length ? done([waited, stored('customer')]) : setTimeout(look, 100);
};
look();"""


def visit(browser: Browser, proxy: str, text: str) -> tuple[bool, float]:
    """Returns whether the visitor waited in line, and the seconds from their message to the answer."""
    request(f"{browser.url}/url", {"url": f"http://{proxy}/widget.js"})
    browser.run("localStorage.clear(); sessionStorage.clear(); arguments[0]();")
    request(f"{browser.url}/url", {"url": f"http://{proxy}/chat/?inbox=shop&lang=en"})
    browser.run(WAIT % "document.querySelector('#field')")
    (field,) = request(f"{browser.url}/element", {"using": "css selector", "value": "#field"})["value"].values()
    request(f"{browser.url}/element/{field}/value", {"text": text + ENTER})
    start = time.monotonic()
    waited, stored = browser.run(UNTIL_ANSWERED)
    if stored != [text]:
        raise RuntimeError(f"the visitor wrote {text!r}, but the conversation has {stored}")
    return waited, time.monotonic() - start


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", help="a release build")
    parser.add_argument("--seconds", type=float, default=90, help="of the surge")
    parser.add_argument("--quota", type=float, default=0.2, help="the node's cores")
    options = parser.parse_args()
    build_programs()
    allow_open_files()
    fields = {"hello": True, **WIDGET}
    capacity = measure_capacity(options, 1, fields)
    rows: list[list[str]] = []
    with Run() as run, started("taskset", "-c", SERVER_CORE, "chromedriver", "--port=0", cwd=str(run.dir)) as driver:
        run.start_nodes(options.binary, 1)
        [proxy] = run.start_load(nginx=True)
        run.limit_nodes(options.quota)
        run.do("saturate", customers=96, seconds=2, **fields)
        browser = Browser(driver)
        request(f"{browser.url}/timeouts", {"script": round(options.seconds + 60) * 1000})
        load = {"rate": 10 * capacity, "quiet_rate": capacity / 20, "retry_s": PATIENCE_S, "seconds": options.seconds}
        with ThreadPoolExecutor() as pool:
            surge = pool.submit(run.do, "arrive", **load, **fields)
            start = time.monotonic()
            # The line forms within the first seconds.
            time.sleep(5)
            while (arrival_s := time.monotonic() - start) < options.seconds:
                waited, answer_s = visit(browser, proxy, f"Where is my order SF-{len(rows):04}?")
                rows.append([f"{arrival_s:.0f} s", "yes" if waited else "no", f"{answer_s:.1f} s"])
            report = checked(surge.result())
    table(["A visitor came after", "Waited in line", "Answered in"], rows)
    contacts = capacity * options.seconds
    offered = 10 - report["shop"]["not_offered"] / contacts
    goodput = report["served_in_time"] / contacts
    print(f"\nCapacity {capacity:.0f}/s, offered {offered:.1f}x, goodput {goodput:.0%}, generator's CPU {report['generator']:.0%}")
    if any(report["quiet"]["refusals"].values()):
        sys.exit(f"The quiet tenant refused customers: {report['quiet']['refusals']}")
    if all(row[1] == "no" for row in rows):
        sys.exit("No visitor had to wait.")


if __name__ == "__main__":
    main()
