reopen = Reopen
reopen-title = Reopen rows: { $result }
reopen-text = Rows that become pending again: { $rows }. Their refused attempts no longer count towards any limit, so do this only after a fault of the line, the account or the settings. The do-not-call list still applies.
