//! Workforce management: forecasts, schedules, requests, adherence and the day's plan.
#![forbid(unsafe_code)]
