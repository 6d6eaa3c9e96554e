//! Opens and closes a tenant's sockets, and compares what is pushed to them with the ledger.

use super::failure::{Check, Checked};
use super::ledger::{Channel, HORIZON_MS, Text, name_of};
use super::secrets;
use super::sockets::{Owner, Socket};
use super::tenant::Tenant;
use super::wait::wait_for;
use serde_json::{Value, json};

pub(crate) fn inbox(tenant: &Tenant, who: u32) -> String {
    format!("{}{}", Channel::of(who).queue(), tenant.setup.label)
}

/// Whether a visitor's page opens its sessions in the socket's `hello`. Every inbox has visitors of both sorts.
pub(crate) fn uses_hello(who: u32) -> bool {
    who % 2 == 1
}

impl Tenant {
    /// Opens a socket, which signs an agent in. The owner's earlier one is closed after that, so that the seat's link never drops.
    pub(crate) fn connect(&mut self, owner: Owner) -> Checked {
        let socket = match owner {
            Owner::Desk(seat) => Socket::open(&self.site, "/v1/desk/ws", &json!({ "type": "sign_in", "token": self.token(seat) })),
            Owner::Visitor(who) => self.reopen_page(who),
        }?;
        self.adopt(owner, socket)
    }

    /// An anonymous visitor whose page opens sessions in its `hello` gets a new one, in the same conversation.
    fn reopen_page(&self, who: u32) -> Checked<Socket> {
        let customer = &self.ledger.customers[&who];
        let with_token = json!({ "type": "hello", "token": customer.key });
        if !uses_hello(who) {
            return Socket::open(&self.site, "/v1/web/ws", &with_token);
        }
        let Some(visitor) = customer.visitor.as_ref().filter(|_| !self.ledger.is_blocked(who)) else {
            return self.greet(who, &with_token);
        };
        let socket = self.greet(who, &json!({ "type": "hello", "session": { "visitor": visitor } }))?;
        let session = socket.received().session.clone();
        let is_kept = session["conversation"].as_str() == customer.conversation.as_deref();
        Check::Visibility.require(is_kept, || format!("customer {who} came back and lost the chat: {session}")).map(|()| socket)
    }

    /// Opens a socket whose URL names the customer's inbox.
    pub(crate) fn greet(&self, who: u32, hello: &Value) -> Checked<Socket> {
        Socket::open(&self.site, &format!("/v1/web/ws?inbox={}", inbox(self, who)), hello)
    }

    /// Gives an owner an open socket, and closes their earlier one.
    pub(crate) fn adopt(&mut self, owner: Owner, socket: Socket) -> Checked {
        self.disconnect(owner)?;
        self.sockets.insert(owner, socket);
        Ok(())
    }

    pub(crate) fn disconnect(&mut self, owner: Owner) -> Checked {
        self.sockets.remove(&owner).map_or(Ok(()), |socket| self.holds_only_its_own(owner, &socket))
    }

    /// Its token is no longer valid, so the server must close the socket.
    pub(crate) fn await_dismissal(&mut self, owner: Owner) -> Checked {
        let Some(socket) = self.sockets.get(&owner) else { return Ok(()) };
        let is_closed = wait_for("a close", || Ok(socket.is_closed().then_some(()))).is_ok();
        Check::Removal.require(is_closed, || format!("{owner:?} stays connected"))?;
        self.disconnect(owner)
    }

    /// Everybody closes their page. The server has noticed when this returns.
    pub(crate) fn disconnect_all(&mut self) -> Checked {
        while let Some(&owner) = self.sockets.keys().next() {
            self.disconnect(owner)?;
            self.await_unlinked(owner)?;
        }
        self.observe(false)
    }

    pub(crate) fn await_unlinked(&self, owner: Owner) -> Checked {
        let Owner::Desk(seat) = owner else { return Ok(()) };
        let is_gone = |desk: Value| (desk["linked"] == false || desk["presence"] == "signed_out").then_some(());
        wait_for("a desk's link to drop", || self.admin("GET", &format!("seats/{seat}"), Value::Null).map(is_gone))
    }

    /// Each socket gets all that is meant for it, and nothing else. Visitors without an open contact then close their pages.
    pub(crate) fn audit_sockets(&mut self) -> Checked {
        for (&owner, socket) in &self.sockets {
            let kept = self.ledger.texts.iter().rev().take_while(|text| self.now_ms() < text.at_ms + HORIZON_MS);
            for text in kept.filter(|text| text.is_kept(self.now_ms()) && self.must_show(owner, text)) {
                let has_it = || socket.received().words.iter().any(|(word, _)| *word == text.word);
                wait_for("a frame", || Ok((socket.is_closed() || has_it()).then_some(()))).unwrap_or(());
                Check::Delivery.require(has_it(), || format!("{} was not pushed to {owner:?}", text.word))?;
            }
            self.holds_only_its_own(owner, socket)?;
        }
        let ledger = &self.ledger;
        self.sockets.retain(|owner, _| !matches!(owner, Owner::Visitor(who) if ledger.open().all(|one| one.customer != *who)));
        Ok(())
    }

    fn must_show(&self, owner: Owner, text: &Text) -> bool {
        match owner {
            Owner::Visitor(who) => text.customer == who && text.must_reach.contains(&name_of(who)),
            Owner::Desk(seat) => {
                let mut served = self.ledger.open().filter(|contact| contact.seat == seat && contact.status == "active");
                text.must_reach.contains(&text.conversation) && served.any(|contact| contact.conversation == text.conversation)
            }
        }
    }

    fn holds_only_its_own(&self, owner: Owner, socket: &Socket) -> Checked {
        secrets::are_not_in("a frame", &socket.received().with_secret)?;
        socket.received().words.iter().try_for_each(|(word, conversation)| {
            let is_meant = |text: &&Text| match owner {
                Owner::Visitor(_) => self.must_show(owner, text),
                Owner::Desk(seat) => text.conversation == *conversation && self.agents[&seat].conversations.contains(conversation),
            };
            let text = self.ledger.text(word).filter(is_meant);
            let text = text.ok_or_else(|| Check::Delivery.failed(format!("{word} was pushed to {owner:?} in {conversation:?}")))?;
            let was_erased = text.erased_ms.is_some_and(|at| at <= socket.opened_ms);
            Check::Removal.require(!was_erased, || format!("the erased {word} was pushed to {owner:?}"))
        })
    }
}
