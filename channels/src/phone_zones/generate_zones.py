"""Writes generated.txt: libphonenumber's time zones (Apache-2.0) for each country code and North American area code.

usage: pip install phonenumbers && python3 generate_zones.py
"""

# The linters' environment does not have the package.
# mypy: disable-error-code="import-not-found"

from collections import defaultdict
from pathlib import Path

import phonenumbers
from phonenumbers.tzdata import TIMEZONE_DATA


def main() -> None:
    """Gives each code all the zones of the numbers that begin with it."""
    countries = {str(code) for code in phonenumbers.COUNTRY_CODE_TO_REGION_CODE}
    codes: defaultdict[str, set[str]] = defaultdict(set)
    for prefix, zones in TIMEZONE_DATA.items():
        code = prefix[:4] if prefix[0] == "1" else next(prefix[:end] for end in (1, 2, 3) if prefix[:end] in countries)
        for zone in zones:
            codes[zone].add(code)
    lines = [f"# Written by generate_zones.py from libphonenumber {phonenumbers.__version__} (Apache-2.0)."]
    lines += [" ".join([zone, *sorted(codes[zone])]) for zone in sorted(codes)]
    Path(__file__).with_name("generated.txt").write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
