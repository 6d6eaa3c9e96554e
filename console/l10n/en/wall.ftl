# The wallboard.
title = Wallboard
token = Viewer token
open = Open
target = Target % / s
evenness = Workload balance { $jain }
findings = Quality alerts, count · latest
wrap-ups = Dispositions of every wrap-up
more-queues = Queues not shown: { $count }, with { $waiting } waiting.
counted = Totals since { $since }. Service level over the last { $minutes } minutes.
level = Service level ({ $seconds } s)
refused-closed = Refused while closed
refused-queue_full = Refused by a full queue
refused-rule = Refused by a rule
rates = Per minute: { $came } in · { $left } out
speed = × { $speed }
last-minutes = Waiting, last { $minutes ->
    [one] minute
   *[other] { $minutes } minutes
  }
link-signed-out = Enter a viewer token, or sign in.
link-connecting = Connecting…
link-live = Live
silent-shards = Figures are incomplete. Shards that do not answer: { $shards }
link-lost = No update for { $seconds } s
link-refused = Access denied. Enter a valid viewer token, or sign in.
sign-in = Sign in
theme = Light or dark
full-screen = Full screen
other = Other
status-normal = Normal
status-busy = Busy
status-below-target = Below target
status-far-below-target = Far below target
status-overloaded = Overloaded
status-unstaffed = No agents at work
status-loading = Loading…
status-unknown = Out of date
class-waits = Wait by customer class: median · slowest 5%
idle-gap = longest idle spell { $gap }
wrap-ups-since = Dispositions of every wrap-up since { $since }
counted-today = Service level over the last { $minutes } minutes.
by-ai = AI { $count }
