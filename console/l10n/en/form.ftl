## The frame
settings = Settings
group-team = Team
group-channels = Channels
group-routing = Routing
group-automation = AI and automation
group-data = Data and quality
group-system = Advanced
nothing-allowed = Your role cannot read any settings.
read-only = Your role can read these settings but cannot change them.
kept = For whoever runs the server
demonstration = This is a demonstration
kept-demonstration = Its shop and agents are made up, and any site can embed its chat. To set up your own team, run “tidegate init” with a new directory.

## Forms
advanced = Advanced
unsaved = Unsaved changes
leave-title = Discard your changes?
leave-text = This page has changes that are not saved.
keep-editing = Keep editing
leave = Discard changes
not-accepted = These settings were not accepted, so nothing was changed:
line = Line { $line }
closed = Closed
too-long = Use at most { $bytes } bytes. A Chinese character takes three.
expected-duration = Write a number and a unit, such as 30s, 5 min, 2 hours or 7 days.
expected-hours = Write a range such as 9:00-17:00, or several with commas.
expected-number = Write a number.
expected-number-from = Write a number of at least { $min }.
expected-number-between = Write a number from { $min } to { $max }.
expected-whole = Write a whole number.
expected-whole-from = Write a whole number of at least { $min }.
expected-whole-between = Write a whole number from { $min } to { $max }.
copy-done = Copied.
copy-by-hand = The text is selected. Press Ctrl+C to copy it.
fault-private-address = This server may not connect to that address, usually because it is in a private network. Ask whoever runs the server to add it to “networks” under [resources] in its configuration.
fault-no-sip = This server does not take calls yet. Ask whoever runs it to add [resources.sip] to its configuration.
