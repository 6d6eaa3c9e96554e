"""Contact-centre staffing, forecasting and simulation on pandas and Polars frames.

Durations are in seconds, and shares run from 0 to 1. A function returns the kind of frame that it was given. Otherwise
``frames="pandas"`` or ``"polars"`` chooses, and the default is pandas if it is installed.
"""

from ._frames import InputWarning
from ._logs import Backtest, Calibration, backtest, calibrate
from ._native import InputError, __version__
from ._scenarios import Plan, RosterCheck, Simulation, check_roster, load_scenario, plan, simulate, sweep
from ._tables import capacity, erlang, forecast, staff

__all__ = [
    "Backtest",
    "Calibration",
    "InputError",
    "InputWarning",
    "Plan",
    "RosterCheck",
    "Simulation",
    "__version__",
    "backtest",
    "calibrate",
    "capacity",
    "check_roster",
    "erlang",
    "forecast",
    "load_scenario",
    "plan",
    "simulate",
    "staff",
    "sweep",
]
