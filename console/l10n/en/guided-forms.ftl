## The page
needs-ai = An AI agent asks a form's questions, and this team has none yet.
template-triage = This example is not medical advice. Have your clinicians review its questions, thresholds and emergency numbers. Then choose a queue for danger and for each rule.
template-return = Adapt the questions to your return policy, and choose a queue for each rule.
adds-class = Saving adds the priority class “{ $name }” to your routing policy, with a head start of { $minutes } minutes in the queue.
as-file = As a file
as-file-hint = A form is a TOML file. An upload replaces everything above. Saving a change from this page drops the file's comments.
download-form = Download
upload-form = Upload
uploaded = You can try the uploaded form now, and edit it after saving.
text-in-en = { $label } (English)
text-in-zh = { $label } (Chinese)
row-up = Move up
row-down = Move down
one-a-line = One on each line.
phrases-hint = One on each line, in any language. * stands for a few words, and ~ for the rest of a word.

## The start
start = Start
start-hint = A form starts on one of its phrases, in a queue, or from a FAQ entry that names it. One language is enough for each text.
own-title = Title
opening-notice = Notice before the first question
triggers = Start when a customer says
start-in = Start for every contact that an AI agent takes in
time-zone = Time zone
time-zone-hint = Decides which day “yesterday” is.

## Questions
questions = Questions
questions-hint = They are asked in this order. A condition can use the answers above it.
add-question = Add question
question-ask = Question
question-type = Type of answer
question-label = Short name for agents
question-optional = The customer may skip it
question-unit = Unit
question-dates = Possible dates
own-id = ID
id-hint = Later texts can quote the answer as { $example }.
id-expected = Use up to 24 lower-case letters, digits, _ and -. Each ID can be used once.
answer-type-choice = One of several choices
answer-type-yes_no = Yes or no
answer-type-number = Number
answer-type-date = Date
answer-type-text = Free text
answer-type-reference = Order or reference number
answer-type-file = File or picture
measure-any = None
measure-count = Whole number
measure-celsius = Degrees Celsius
measure-days = Days
measure-years = Years
dates-any = Any
dates-past = Up to today
dates-future = From today on
add-choice = Add choice
choice-numbered = Choice { $number }
choice-label = Label
choice-phrases = Other ways to say it

## Conditions
add-condition = Add condition
only-if = Only if
and-if = And if
condition-subject = Answer
condition-test = Test
compare-is = Is one of
compare-is_not = Is none of
compare-range = Is in a range
compare-given = Was given
compare-missing = Was not given
bound-at_least = At least
bound-above = More than
bound-at_most = At most
bound-below = Less than
in-days-ago = { $label } (days ago)
answer-yes = Yes
answer-no = No
tool-result = The tool's result
result-field = Field of the result
result-is-date = It is a date

## The tool
tool-call = Tool
tool-call-hint = It is called after the last question. Rules can test its result, and quote it as in { $example }.
tool-to-call = Tool to call
no-tool = None
arguments = Arguments
arguments-hint = Write one on each line, such as { $example }.

## Outcomes
rules = Rules
rules-hint = The first rule whose conditions hold decides. Put urgent ones first, and end with one that has no condition.
some-answers = Certain answers
other-answers = All other answers
at-once = End the form as soon as these conditions hold
self-service = No person is needed: the AI agent replies and goes on
route-queue = Queue
route-class = Priority class
usual-queue = The AI agent's usual queue
same-class = Unchanged
as-unfinished = As for unfinished forms
for-agent = Summary for the agent
for-customer = Message to the customer
danger = Danger
danger-hint = These phrases hand over at once, as do built-in ones for violence, fire and self-harm. No list catches every wording, so also ask directly.
danger-phrases = Danger phrases
unfinished = Unfinished forms
unfinished-hint = For a customer who asks for a person, stops answering or is twice not understood, unless the answers so far meet a rule's conditions.

## The preview
try = Try it
try-restart = Start again
try-language = Customer's language
try-channel = Channel
try-en = English
try-zh = Chinese
try-chat = Chat
try-sms = SMS
try-voice = Call
try-answer = Answer as a customer
try-send = Send
try-tool-hint = The tool is not really called. Enter what it would return.
event-file = Send a sample file
event-silence = Stay silent
event-tool_result = The tool answers
event-tool_failed = The tool fails
findings = These need attention:
goes-to = Queue: { $queue }. Priority: { $priority }.
stays = The AI agent goes on.
by-rule = Decided by rule { $number }.
paths-all = Every path ends in a rule ({ $count } checked).
paths-some = The first { $count } paths were checked. The rule without conditions covers the rest.
