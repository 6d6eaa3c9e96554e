# The first page.
lead = Tidegate is running. Choose a page.
chat = Customer chat
chat-lead = What your customers see: queue position, estimated wait and the chat.
sign-in = Sign in
sign-in-lead = For agents, supervisors and administrators.
desk = Inbox
desk-lead = Accept contacts, reply, transfer and wrap up.
console = Console
console-lead = Live supervision, reports, conversations and settings.
wall = Wallboard
wall-lead = Live queues, service level and agent states.
api = API reference
api-lead = The HTTP API for integrations and administration.
