# The first page.
title = Tidegate
lead = Tidegate is running. Choose a page.
chat = Customer chat
chat-lead = What your customers see: queue position, estimated wait and the chat.
desk = Agent desk
desk-lead = Accept contacts, reply, transfer and wrap up. Sign in with a link printed at start-up.
wall = Wallboard
wall-lead = Live queues, service level and agent states. Needs a viewer token.
api = API reference
api-lead = The HTTP API for integrations and administration.
language = 中文
