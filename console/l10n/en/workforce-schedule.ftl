# The schedule, shift types and people's terms.

## Pages
schedule = Schedule
shift-types = Shift types
shift-types-lead = The shifts that a schedule may use, and the rules that hold for everybody.
people = People
people-lead = Each person's hours, availability, leave and preferences.
settings-stale = Somebody else changed these settings first. Reload the page and make your change again.

## Fields
name = Name
remove = Remove
duplicate = Duplicate
no-limit = No limit
minutes = Minutes
paid = Paid
from = From
until = Until
days = Days
day = Day
week = Week
whole-week = Week
person-name = Name
expected-time = Write a time such as 09:30.
expected-length = Write hours from { $min } to { $max }, in steps of 5 minutes.
no-room = The shift has no room for this break. Move it, shorten it or remove it.
activity-break = Break
activity-meal = Meal
activity-training = Training
activity-meeting = Meeting
activity-leave = Leave
activity-other = Other

## Shift types and rules
shift = Shift
add-type = Add a shift type
length = Length (hours)
length-hint = Breaks included
earliest = Earliest start
latest = Latest start
every = Starts every (min)
agents-max = Most people a day
breaks = Breaks
breaks-hint = Each is placed within its window, where the queues can best spare the person.
add-break = Add a break
break-earliest = Earliest (hours in)
break-latest = Latest (hours in)
rules = Rules
rules-lead = A built schedule keeps these. An edit that breaks one is allowed, and marked.
rest = Rest between shifts (hours)
shifts-a-week = Most shifts a week
absence = Unplanned absence (%)
absence-hint = If empty, the shrinkage from Staffing is used.
absence-measured = If empty, the measured { $share } is used.
same-start = The same start time through the week
days-off-together = Days off together

## People
skills = Skills
find-person = Find a person or skill
pick = Select { $name }
pick-all = Select all
pick-none = Clear the selection
edit-people = Edit { $count ->
    [one] one person
   *[other] { $count } people
  }
remove-people = Remove { $count ->
    [one] one person
   *[other] { $count } people
  }?
add-people = Add people
names = Names
names-hint = One on each line. You can paste a column from a spreadsheet.
no-people = Nobody is listed yet
no-people-local = Without a list of people, the schedule uses as many as it needs.
no-people-node = An administrator adds agents in Settings, under People.
not-scheduled = Not scheduled
hours-a-week = Hours a week
hours-from = At least { $min }
hours-to = Up to { $max }
hours-between = { $min } to { $max }
day-off = { $day } off
terms = Terms
terms-several = This shows the first person's terms. The fields that you change are set for all { $count }.
min-hours = Least paid hours a week
max-hours = Most paid hours a week
queues-hint = One on each line. If empty, the person serves all queues.
is-scheduled = Include in schedules
availability = Availability
availability-hint = Shifts must lie within these times. Without any, the person can work at any time.
add-availability = Add times
any-time = Any time
leave = Leave
add-leave = Add leave
first-day = First day
last-day = Last day
preferences = Preferences
preferences-hint = These are met where coverage allows.
preferred-types = Preferred shift types
preferred-days-off = Preferred days off
rotation = Rotation
rotation-hint = One shift type for each week, in turn.
add-turn = Add a week
turn = Week { $n }
rotation-from = A day in week 1

## Building a week
new-title = Build a schedule
new-lead = Finds shifts that meet your targets with the fewest paid hours. You can edit the result.
forecast = Forecast
forecast-made = { $name }, made { $time }
forecasting = Making the forecast
no-forecast = There is no forecast yet
no-forecast-lead = A schedule is built from a forecast of at least seven days.
to-data = Start with your data
forecast-short = This forecast is shorter than a week. Make one of at least seven days.
forecast-overlaps = Every week in this forecast overlaps an existing schedule. Make a longer forecast, or delete that schedule.
replaces = This week has a schedule. Building it again replaces its draft, except for locked shifts and published days up to today.
open-week = Open it
type-summary = { $name }: { $length } h, starts { $starts }
rule-rest = At least { $hours } hours between shifts
rule-shifts = At most { $count ->
    [one] one shift
   *[other] { $count } shifts
  } a week
people-count = { $count ->
    [one] One person
   *[other] { $count } people
  } can be scheduled.
keep-shifts = Keep the existing shifts, and only add to them
build = Build the schedule
building = Building the schedule

## A week
none-published = No schedule is published
none-published-lead = A week appears here when a planner publishes it.
draft = Draft
draft-changes = Draft, { $count ->
    [one] one change
   *[other] { $count } changes
  } not published
published = Published
published-at = Last published { $time }
new-week = New week
workbook = Download workbook
span = Week or day
undo = Undo
redo = Redo
grid = Shifts by person and day
grid-hint = Click a day to edit it. Drag a shift to move or swap it. Keys: arrows, Enter, Delete, L to lock, and Ctrl+C, X, V and Z.
open-day = Show this day by the hour
people-count-short = { $count } working
short = { $hours } h short
off = day off
on-leave = On leave
gone = Removed
locked = Locked
changed = Changed since publishing
tally = Night shifts: { $nights }. Weekend shifts: { $weekends }.
cut = Choose a day, and press Ctrl+V to move the shift there.
copied-shift = Choose a day, and press Ctrl+V to copy the shift there. Esc ends copying.
from-day-before = from the day before until { $end }
nobody-works = There are no shifts on this day.
on-queues = On the queues
other-activities = Training, meetings and other
command-build = Building this week on the command line
command-build-lead = Download the files below, then run this in their folder to build the week as it was before any edits. It runs its own simulation, so its figures can differ.
command-simulate = Simulating this schedule on the command line

## A shift
shift-type = Shift type
start = Start
end = End
automatic = Automatic
activities = Breaks and activities
activities-hint = Time off the queues. If you leave them as they are, they move with the shift.
add-activity = Add an activity
lock = Lock this shift
lock-hint = It stays when the week is built again.
add-shift = Add the shift
remove-shift = Remove the shift

## Results
simulated-level = Simulated service level
target = Target { $share } in { $within }
queue-target = Target
share-within = { $share } in { $within }
level-interval = 90% interval: { $low } – { $high }
simulated = Simulated
was = Was { $value }
paid-hours = Paid hours
with-absence = Allows for { $share } absence
breaches = Broken rules
coverage = Coverage
coverage-lead = Agents on the queues in each interval.
required = Required
scheduled = Scheduled
expected = Expected after absence
simulating = Simulating…
levels-lead = { $count ->
    [one] One run
   *[other] The mean of { $count } runs
  } of the routing code, with the same customers after each edit.

## Publishing
publish = Publish
publish-title = Publish { $week }?
publish-first = Agents will see their shifts at the desk and in their calendars.
publish-again = { $count ->
    [one] One working day changes
   *[other] { $count } working days change
  }. Agents see the changes at the desk and in their calendars.
publish-below = The simulated service level is { $level }, below the target of { $target }.
accept-breaches = Publish with { $count ->
    [one] this broken rule
   *[other] these { $count } broken rules
  }
published-now = The schedule is published.
build-again = Build this week again
see-published = See the published version
discard = Discard the draft
discard-title = Discard the draft?
discard-lead = The changes since the last publishing are lost. The published schedule stays.
withdraw = Withdraw and delete
withdraw-title = Withdraw this week?
withdraw-lead = Agents no longer see these shifts, and adherence has nothing to compare this week with. This cannot be undone.
delete-title = Delete this week?
delete-lead = Its shifts and your edits are lost. This cannot be undone.
