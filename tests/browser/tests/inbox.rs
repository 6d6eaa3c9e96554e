//! The inbox: its lists, the panel beside a conversation, and the customers.
