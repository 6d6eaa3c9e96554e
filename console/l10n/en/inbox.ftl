# The inbox: presence, offers, the thread and its dialogs.

## Connection and presence

state-connecting = Connecting
state-replaced = Signed in elsewhere
state-refused = Sign-in failed
banner-reconnecting = Connection lost. Chat messages will be sent when it returns. E-mails stay as drafts.
banner-offline = This computer is offline. You keep your chats for a short time.
banner-stale = Still no connection. This page may be out of date, and your chats may have been reassigned.
replaced = You signed in from another tab or computer.
replaced-back = Continue here
presence-ready = Ready
presence-paused = Paused
presence-not_responding = Not responding
presence-signed_out = Signed out
go-ready = Go ready
audio-late = Your audio did not connect in time. Check your headset and network, then go ready.
not-responding = You missed an offer. Go ready to receive chats again.
pause = Pause
pause-break = Break
pause-lunch = Lunch
pause-meeting = Meeting
pause-training = Training
presence-busy = Busy
presence-offline = Offline
presence-away = Away
away = Set to away
away-lead = Gone for longer? While you are away, replies in your conversations go to your colleagues.

## Offers

decline-busy = Too busy
decline-not-mine = Wrong skill
decline-technical = Technical problem
offer = New contact
offer-waited = waiting { $time }
offer-returned = Reassigned
accept = Accept
decline = Decline
decline-why = Reason for declining
offer-expiring = Expired
offer-accepting = Connecting…
rescinded-customer_left = The customer left the queue.
rescinded-expired = The offer expired. The contact is back in the queue.
rescinded-timed_out = Another agent accepted first, or the contact was rerouted.
rescinded-seat_gone = The offer was withdrawn.
accept-failed-check = You did not get the new customer. Send again to write this to { $name }.
accepted-behind = Accepted. The new chat is in your list; you are still writing to { $name }.
offer-consult = { $name } asks for your advice
offer-conference = { $name } invites you to join a chat
offers-count = { $count } offers. Show the next one

## The thread

chats-none-lead = Go ready to receive conversations, or choose one from the list.
chats-none-ready = You are ready. New conversations are offered in the bar above.
customer = Customer
customer-n = Contact { $contact }
ai = AI assistant
agent-other = Colleague
parked-interrupted = On hold
parked-quiet = Inactive
end-new-message = Not ended: the customer has just written again.
end = End
choose-reader = A colleague is advising you. Choose whom to write to.
unsent = Not sent
discard = Discard text and close
customer-online = Online
customer-offline = Not connected
details = Details
agent-n = Agent { $seat }
welcome = No conversation is open
leave-chat = Leave
copy-link = Copy link
copy-failed = The browser did not allow copying.
window-closed = The reply window has closed. This channel delivers no replies until the customer writes again.
window-spent = No replies are left. This channel delivers no more until the customer writes again.
follow-up-no-reply = The customer has left and cannot see replies in this task. Call or e-mail them if you have their details.
no-mail = This inbox does not send replies by e-mail. The visitor sees them on returning to the chat.
window-last = This channel allows one more reply until the customer writes again.
inbox = Inbox

## Snoozing, reopening and closing

kept = This conversation is still yours. It comes back when the customer writes.
kept-resume = Resume now
take-over = Take over
snooze = Snooze
snooze-lead = It stays yours, and comes back at once if the customer writes.
snooze-reply = Until the customer replies
snooze-hour = For an hour
snooze-later = For three hours
snooze-tomorrow = Until tomorrow
snooze-week = Until next week
snooze-custom = Until another time
snooze-bad-time = Choose a time within the next year.
snooze-new-message = Not snoozed: the customer has just written again.
snoozed-until = Snoozed until { $time }.
snoozed-reply = Snoozed until the customer replies.
kept-snoozed = Snoozed until { $time }. It comes back earlier if the customer writes.
kept-reserved = This conversation needs attention again, and is waiting for you.
pick = Assign to me
reopen = Reopen
reopen-name = Reopen the conversation with { $name }
reopen-last = Reopen the last conversation
close-spam = Close as spam
close-no-reply = Close, no reply needed
status-waiting = Nobody has taken this conversation yet.
status-ended = This conversation has ended.
status-automated = A bot or a phone menu has this conversation.
status-scheduled = This conversation is scheduled to start later.
status-colleague = This conversation is assigned to { $name }. You cannot reply in it.
status-other = This conversation is not assigned to you.
preview-hidden = You cannot read this conversation
preview-hidden-lead = Its messages appear once it is assigned to you, or a colleague mentions you in it.
preview-file = Attachment: { $name } (only the assigned agent can open it)
preview-failed = The conversation did not load

## Transfers, consults and tickets

transfer = Transfer
transfer-to = Transfer to
invite-to = Invite a colleague
invite-consult = Consult
invite-conference = Add to conversation
order-urgent = { $kind } (urgent)
colleagues = Colleagues
queues = Queues
queue-load = { $ready } ready · { $waiting } waiting
transfer-search = Search queues and colleagues
invite-search = Search colleagues
transfer-note = Note for your colleague (optional)
directory-none = No colleagues found.
directory-more = Type a name to find more colleagues.
directory-failed = The list of colleagues did not load. Trying again…
note-from = Note from { $name }
role-advising = Consult
role-joined = Joined
guest-advising = You are advising { $name }. The customer does not see what you write.
guest-on-call = This conversation is assigned to { $name }. The customer can hear you during the call.
guest-joined = This conversation is assigned to { $name }. The customer also sees your replies.
order-create = Create a ticket
order-lead = The text in your reply field becomes the ticket's note.
invite-consult-lead = Your colleague reads the conversation and writes only to you.
invite-conference-lead = Your colleague can also write to the customer.
transfer-note-hint = Write it before you choose. The customer does not see it.

## Wrap-up

wrap-solved = Resolved
wrap-follow-up = Follow-up needed
wrap-no-answer = No response
wrap-spam = Spam
wrap-other = Other
in-wrap-up = Wrap-up
wrap-up = Choose a disposition
wrap-up-left = { $time } left
wrap-up-lead = Press a number key to choose. Your other chats stay open.
wrap-up-keys = Click a disposition, or press Alt W and then its number.
summed = AI summary. Check it before you use it.

## Commands and shortcuts

jump = Most overdue
key-internal = Switch between a reply and an internal note
palette = Commands
palette-hint = Type to search, ↑ ↓ to select, Enter to run
go-to = Go to { $name }
next-chat = Next chat
previous-chat = Previous chat
help = Keyboard shortcuts
help-lead = Shortcuts are off while you compose text with an input method.
key-accept = Accept the offer (add Alt while typing)
key-decline = Decline the offer
key-send = Send · new line
key-chats = Chat 1 to 9 · next · previous
key-overdue = Jump to the most overdue chat
key-canned = Quick replies
key-palette = All commands
key-ready = Go ready
key-pause = Pause
key-transfer = Transfer
key-end = End the conversation
key-wrap = Choose a disposition
key-help = Show shortcuts
key-close = Close the dialog
key-send-mail = Send an e-mail
tag-add = Add a tag
history = History
palette-none = No command matches.
key-search = Search the list
key-list = Go to the list; Space ticks a row
keys-offers = Offers and presence
keys-writing = Writing
keys-conversation = This conversation
keys-moving = Getting around

## Failures

failed = Action failed. { $why }
failure-unauthorised = This token is not valid. Ask your administrator for a new one.
failure-token-expired = This token has expired. Ask your administrator for a new one.
failure-foreign-token = This is not an agent token. Ask your administrator for one.
failure-not-signed-in = You or the other agent are not signed in.
failure-unknown-seat = This agent no longer exists.
failure-unknown-queue = This queue no longer exists.
failure-offer-gone = The offer is no longer available.
failure-claim-gone = This chat has ended or was reassigned.
failure-not-open = This chat has ended.
failure-refused-by-rule = The routing rules do not allow it. The queue may be closed or full.
failure-limit-reached = A limit was reached. Contact your administrator.
failure-bad-field = Check what you entered.
failure-contradictory = That is not possible in this chat.
failure-too-long = The text is too long.
failure-media-type = This file type is not supported.
failure-bad-file = The file is empty or incomplete.
failure-refused-file = The file did not pass the security check.
failure-no-room = File storage is full. Contact your administrator.
practice-desk = Practice desk
failure-not-in-practice = This is not available in practice.
failure-other = Please try again later.
failure-cannot-pick = You are in a call or at capacity, or the conversation is no longer open to you. Finish any call first; otherwise end or snooze a conversation.
failure-unfit = That is not possible for this agent or chat right now.
failure-too-large = The message or file is too large.
failure-already-open = A call is in progress already.
failure-answer-owed = The customer is waiting for a reply. Answer first, or snooze until a time.
failure-no-recipient = This customer cannot receive a written reply. Write an internal note, and call them.
failure-unknown = This conversation is no longer available.
failure-unknown-contact = This conversation is no longer available.
failure-unknown-conversation = This conversation is no longer available.
failure-forbidden = You may not do this in this conversation.
offer-asked = first asked { $time } ago
my-shifts = My shifts
upcoming-start = Next shift { $time }
upcoming-end = Shift ends { $time }
upcoming-activity = { $kind } at { $time }
upcoming-return = { $kind } until { $time }
scheduled-break = Break
scheduled-meal = Meal
scheduled-training = Training
scheduled-meeting = Meeting
scheduled-leave = Leave
scheduled-other = Other activity
schedule-notices = { $count } new
