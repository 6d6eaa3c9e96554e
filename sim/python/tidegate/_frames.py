"""Between pandas or Polars frames and the compiled module, which reads files and speaks JSON."""

from __future__ import annotations

import importlib
import importlib.util
import json
import os
import warnings
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Literal, TypeAlias

from . import _native

# A pandas or Polars DataFrame. Neither library is required, so neither type can be named.
Frame: TypeAlias = Any
Library: TypeAlias = Literal["pandas", "polars"]
Row: TypeAlias = dict[str, Any]


def _plain(value: Any) -> Any:
    """NumPy's numbers and arrays, for JSON."""
    if hasattr(value, "tolist"):
        return value.tolist()
    raise TypeError(f"expected a number, text, list or dict, not {type(value).__name__}")


def to_json(value: Any) -> str:
    try:
        return json.dumps(value, default=_plain, allow_nan=False, sort_keys=True)
    except ValueError:
        raise _native.InputError("a number is NaN or infinite") from None


def call(operation: str, data: bytes = b"", threads: int | None = None, **arguments: Any) -> str:
    return _native.call(to_json({"operation": operation, **arguments}), data, threads or 0)


class InputWarning(UserWarning):
    """Rows of a table were left out, or something was assumed that changes the result if it is wrong."""


def call_on_table(operation: str, data: bytes, threads: int | None = None, **arguments: Any) -> Any:
    """The result of an operation that reads a table. Its notes become one warning."""
    answer = json.loads(call(operation, data, threads, **arguments))
    if answer["notes"]:
        warnings.warn("; ".join(dict.fromkeys(answer["notes"])), InputWarning, stacklevel=3)
    return answer["result"]


def library_of(value: object) -> Library | None:
    packages = {kind.__module__.partition(".")[0] for kind in type(value).__mro__}
    return "pandas" if "pandas" in packages else "polars" if "polars" in packages else None


def choose(frames: Library | None, given: object = None) -> Library:
    if frames not in (None, "pandas", "polars"):
        raise _native.InputError(f"frames is {frames!r}; expected 'pandas' or 'polars'")
    library = frames or library_of(given) or ("pandas" if importlib.util.find_spec("pandas") else "polars")
    if not importlib.util.find_spec(library):
        raise ImportError("tidegate returns frames: install pandas or polars")
    return library


def to_frame(rows: Sequence[Mapping[str, Any]], names: Sequence[str], library: Library) -> Frame:
    columns = {name: [row.get(name) for row in rows] for name in names}
    options = {"strict": False} if library == "polars" else {}
    return importlib.import_module(library).DataFrame(columns, **options)


def to_rows(frame: Frame) -> list[Row]:
    rows: list[Row] = frame.to_dicts() if library_of(frame) == "polars" else frame.to_dict("records")
    return rows


def read_table(
    table: Frame | str | os.PathLike[str],
    interval: int | None,
    dates: str | None,
    columns: Mapping[str, str] | None,
    unit: str | None = None,
) -> tuple[bytes, Row]:
    """The bytes of a file or of a frame as CSV, and the hints for the reader."""
    hints = {"interval_s": interval, "dates": dates, "columns": list((columns or {}).items()), "unit": unit}
    if isinstance(table, str | os.PathLike):
        return Path(table).read_bytes(), {"name": os.fspath(table), "is_frame": False, **hints}
    library = library_of(table)
    if library is None:
        raise TypeError(f"expected a pandas or Polars DataFrame or a path, not {type(table).__name__}")
    module = importlib.import_module(library)
    if library == "polars":
        table = table.lazy().with_columns(module.col(module.Duration).dt.total_milliseconds() / 1000).collect()
        text = table.write_csv()
    else:
        if isinstance(table.index, module.DatetimeIndex):
            table = table.rename_axis(table.index.name or "start")
        table = table.reset_index(drop=not any(table.index.names))
        for name in table.select_dtypes("timedelta").columns:
            table[name] = table[name].dt.total_seconds()
        text = table.to_csv(index=False)
    return text.encode(), {"name": "frame", "is_frame": True, **hints}
