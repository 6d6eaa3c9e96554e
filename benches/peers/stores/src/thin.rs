//! A thin WebSocket server over Redis or PostgreSQL: what people build when they build it themselves.
//!
//! Customers say `begin`, agents `ready`, `accept` and `end`; the store decides in one script or function an act, and every answer
//! waits for it, so an answer is as durable as the store is set to be. State of its own: who is connected. Without a store
//! (`NO_STORE`) it is the limit: what the frames of this story cost by themselves.

use axum::Router;
use axum::extract::State;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::routing::get;
use axum::serve::ListenerExt as _;
use serde_json::{Value, json};
use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

/// As `redis_store`, with agents that come by themselves and one need.
const SCRIPTS: [&str; 3] = [
    r"local agent = redis.call('ZPOPMIN', 'idle')[1]
if agent then redis.call('HSET', 'offers', ARGV[1], agent) return tonumber(agent) end
redis.call('ZADD', 'waiting', redis.call('INCR', 'place'), ARGV[1]) return -1",
    r"redis.call('HDEL', 'busy', ARGV[1])
local contact = redis.call('ZPOPMIN', 'waiting')[1]
if contact then redis.call('HSET', 'offers', contact, ARGV[1]) return tonumber(contact) end
redis.call('ZADD', 'idle', redis.call('INCR', 'place'), ARGV[1]) return -1",
    r"redis.call('HDEL', 'offers', ARGV[1]) redis.call('HSET', 'busy', ARGV[2], ARGV[1]) return 0",
];

const SCHEMA: &str = r"
DROP TABLE IF EXISTS s_agent, s_waiting, s_offer;
CREATE TABLE s_agent (id int PRIMARY KEY, idle boolean NOT NULL, place bigserial) WITH (fillfactor = 50);
CREATE INDEX s_idle ON s_agent (place) WHERE idle;
CREATE TABLE s_waiting (contact int PRIMARY KEY, place bigserial);
CREATE INDEX s_first ON s_waiting (place);
CREATE TABLE s_offer (contact int PRIMARY KEY, agent int NOT NULL, accepted boolean NOT NULL) WITH (fillfactor = 50);
CREATE INDEX s_served ON s_offer (agent);
CREATE OR REPLACE FUNCTION s_arrive(c int, x int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE a int;
BEGIN
  SELECT id INTO a FROM s_agent WHERE idle ORDER BY place LIMIT 1 FOR UPDATE SKIP LOCKED;
  IF a IS NULL THEN INSERT INTO s_waiting VALUES (c); RETURN -1; END IF;
  UPDATE s_agent SET idle = false WHERE id = a;
  INSERT INTO s_offer VALUES (c, a, false);
  RETURN a;
END $$;
CREATE OR REPLACE FUNCTION s_free(a int, x int) RETURNS int LANGUAGE plpgsql AS $$
DECLARE c int;
BEGIN
  DELETE FROM s_offer WHERE agent = a;
  SELECT contact INTO c FROM s_waiting ORDER BY place LIMIT 1 FOR UPDATE SKIP LOCKED;
  IF c IS NULL THEN
    INSERT INTO s_agent VALUES (a, true) ON CONFLICT (id) DO UPDATE SET idle = true, place = nextval('s_agent_place_seq');
    RETURN -1;
  END IF;
  DELETE FROM s_waiting WHERE contact = c;
  INSERT INTO s_offer VALUES (c, a, false);
  RETURN c;
END $$;
CREATE OR REPLACE FUNCTION s_accept(c int, a int) RETURNS int LANGUAGE sql AS $$
  UPDATE s_offer SET accepted = true WHERE contact = c RETURNING 0
$$;";

#[derive(Clone)]
enum Behind {
    /// Who waits: contacts, agents.
    Nothing(Arc<Mutex<[VecDeque<i32>; 2]>>),
    Redis(redis::aio::MultiplexedConnection, Arc<[redis::Script; 3]>),
    Postgres(Arc<tokio_postgres::Client>, Arc<[tokio_postgres::Statement; 3]>),
}

impl Behind {
    async fn ask(&self, which: usize, a: i32, b: i32) -> Option<i32> {
        let answer = match self {
            Self::Nothing(_) if which == 2 => 0,
            Self::Nothing(lines) => {
                let mut lines = lines.lock().unwrap_or_else(PoisonError::into_inner);
                lines[1 - which].pop_front().unwrap_or_else(|| {
                    lines[which].push_back(a);
                    -1
                })
            }
            Self::Redis(connection, scripts) => {
                let mut connection = connection.clone();
                scripts[which].arg(a).arg(b).invoke_async::<i32>(&mut connection).await.expect("Redis answers")
            }
            Self::Postgres(client, statements) => {
                client.query_one(&statements[which], &[&a, &b]).await.expect("PostgreSQL answers").get::<_, i32>(0)
            }
        };
        (answer >= 0).then_some(answer)
    }
}

type Wires = Arc<Mutex<HashMap<i32, UnboundedSender<String>>>>;

#[derive(Clone)]
struct Server {
    behind: Behind,
    customers: Wires,
    agents: Wires,
}

fn tell(wires: &Wires, who: i32, what: Value) {
    if let Some(wire) = wires.lock().unwrap_or_else(PoisonError::into_inner).get(&who) {
        let _ = wire.send(what.to_string());
    }
}

impl Server {
    /// A match is an offer on the agent's wire.
    fn offer(&self, contact: i32, agent: i32) {
        tell(&self.agents, agent, json!({"type": "offered", "contact": contact}));
    }

    async fn act(&self, frame: &Value) -> Value {
        let number = |field: &str| frame[field].as_i64().unwrap_or(0) as i32;
        let (contact, agent) = (number("contact"), number("agent"));
        match frame["type"].as_str() {
            Some("begin") => {
                if let Some(agent) = self.behind.ask(0, contact, 0).await {
                    self.offer(contact, agent);
                }
            }
            Some("ready") => {
                if let Some(contact) = self.behind.ask(1, agent, 0).await {
                    self.offer(contact, agent);
                }
            }
            Some("accept") => {
                self.behind.ask(2, contact, agent).await;
                tell(&self.customers, contact, json!({"type": "assigned", "agent": agent}));
            }
            Some("end") => {
                let next = self.behind.ask(1, agent, 0).await;
                // Behind the store: the customer may come back at once.
                tell(&self.customers, contact, json!({"type": "ended"}));
                if let Some(next) = next {
                    self.offer(next, agent);
                }
            }
            _ => {}
        }
        json!({"type": "ack", "id": frame["id"]})
    }

    async fn serve(self, mut socket: WebSocket) {
        let (wire, mut told) = unbounded_channel::<String>();
        loop {
            tokio::select! {
                Some(text) = told.recv() => if socket.send(Message::Text(text.into())).await.is_err() { return },
                frame = socket.recv() => {
                    let Some(Ok(Message::Text(text))) = frame else { return };
                    let Ok(frame) = serde_json::from_str::<Value>(&text) else { return };
                    // Whoever speaks for the first time is known from then on.
                    let (wires, who) = if frame["agent"].is_null() { (&self.customers, &frame["contact"]) } else { (&self.agents, &frame["agent"]) };
                    wires.lock().unwrap_or_else(PoisonError::into_inner).entry(who.as_i64().unwrap_or(0) as i32).or_insert_with(|| wire.clone());
                    let answer = self.act(&frame).await.to_string();
                    if socket.send(Message::Text(answer.into())).await.is_err() { return }
                }
            }
        }
    }
}

async fn behind() -> Behind {
    if std::env::var_os("NO_STORE").is_some() {
        return Behind::Nothing(Arc::default());
    }
    if let Ok(socket) = std::env::var("REDIS_SOCKET") {
        let client = redis::Client::open(format!("unix://{socket}")).expect("an address");
        let mut connection = client.get_multiplexed_async_connection().await.expect("Redis is there");
        redis::cmd("FLUSHALL").exec_async(&mut connection).await.expect("Redis answers");
        return Behind::Redis(connection, Arc::new(SCRIPTS.map(redis::Script::new)));
    }
    let directory = std::env::var("PGHOST").expect("REDIS_SOCKET or PGHOST names the store");
    let address = format!("host={directory} user=postgres dbname=postgres");
    let (client, connection) = tokio_postgres::connect(&address, tokio_postgres::NoTls).await.expect("PostgreSQL is there");
    tokio::spawn(connection);
    client.batch_execute(SCHEMA).await.expect("PostgreSQL answers");
    let mut statements = Vec::new();
    for call in ["s_arrive", "s_free", "s_accept"] {
        statements.push(client.prepare(&format!("SELECT {call}($1, $2)")).await.expect("PostgreSQL answers"));
    }
    let Ok(statements) = <[_; 3]>::try_from(statements) else { unreachable!("three of them") };
    Behind::Postgres(Arc::new(client), Arc::new(statements))
}

#[tokio::main]
async fn main() {
    let server = Server { behind: behind().await, customers: Wires::default(), agents: Wires::default() };
    let upgrade =
        |State(server): State<Server>, upgrade: WebSocketUpgrade| async { upgrade.on_upgrade(|socket| server.serve(socket)) };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    println!("{}", listener.local_addr().expect("an address"));
    // Else an agent's second frame waits 40 ms for the acknowledgement of his first.
    let listener = listener.tap_io(|stream| stream.set_nodelay(true).expect("TCP"));
    axum::serve(listener, Router::new().route("/", get(upgrade)).with_state(server)).await.expect("it serves");
}
