# The workforce pages' frame and shared parts.
workforce = Workforce
planner = Planner
group-plan = Plan
group-follow = Follow
group-setup = Set up
group-mine = For you
theme-light = Use the light theme
theme-dark = Use the dark theme
in-hours = { $n } h
more-below = { $count } more
job-queued = Waiting for other work to finish…
job-lost = The server restarted before this work finished. Start it again.
job-cancelled = This work was cancelled.
command = The same on the command line
command-alone = This command gives the same figures:
command-with-files = Download the files below, then run this in their folder to get the same figures:
