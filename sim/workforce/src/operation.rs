//! How an operation is declared and called: its route, who may call it, its schemas and its handler.
//!
//! Both hosts call [`Operation::call`], so access, parameters and bodies are checked in the same way on each.

use crate::context::{Caller, Context};
use crate::error::{Error, ErrorKind, Result, text};
use std::str::FromStr;
pub(crate) use tidegate_handler::{Body, File, NoBody, NoContent, Reply, Response, Shape, Upload};

/// Who may call an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Planners and administrators.
    Plan,
    /// Those, and supervisors.
    Approve,
    /// Whoever has a seat.
    Own,
    /// Any of these.
    Staff,
    /// Anybody, without signing in.
    Public,
}

impl Access {
    /// Whether this caller may.
    pub fn allows(self, caller: &Caller) -> bool {
        match self {
            Self::Plan => caller.plans,
            Self::Approve => caller.plans || caller.approves,
            Self::Own => caller.person.is_some(),
            Self::Staff => Self::Approve.allows(caller) || Self::Own.allows(caller),
            Self::Public => true,
        }
    }
}

/// The parameters of a request, decoded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// Those of the path, by name.
    pub params: Vec<(String, String)>,
    /// Those of the query.
    pub query: Vec<(String, String)>,
}

impl Request {
    pub(crate) fn param(&self, name: &str) -> &str {
        value_of(&self.params, name).unwrap_or_default()
    }

    pub(crate) fn query(&self, name: &str) -> Option<&str> {
        value_of(&self.query, name)
    }

    pub(crate) fn optional<T: FromStr>(&self, name: &str) -> Result<Option<T>> {
        let wrong = |_| Error::parameter(name, text!("The parameter “{name}” has an invalid value.", "参数“{name}”的取值无效。"));
        value_of(&self.params, name).or_else(|| self.query(name)).map(|value| value.parse().map_err(wrong)).transpose()
    }

    pub(crate) fn required<T: FromStr>(&self, name: &str) -> Result<T> {
        self.optional(name)?
            .ok_or_else(|| Error::parameter(name, text!("The parameter “{name}” is missing.", "缺少参数“{name}”。")))
    }
}

fn value_of<'a>(pairs: &'a [(String, String)], name: &str) -> Option<&'a str> {
    pairs.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
}

type Handler = Box<dyn Fn(&Context, &Request, Vec<u8>) -> Result<Response> + Send + Sync>;

/// One row of the table.
pub struct Operation {
    /// `GET`, `POST`, `PUT` or `DELETE`.
    pub method: &'static str,
    /// Its path below `/v1/tenants/{tenant}/workforce/`, with parameters in braces.
    pub path: &'static str,
    /// Its id in the OpenAPI document.
    pub name: &'static str,
    /// What it does, in one line.
    pub summary: &'static str,
    /// What else a caller must know.
    pub description: &'static str,
    /// Who may call it.
    pub access: Access,
    /// Its name in the audit log.
    pub audit: Option<&'static str>,
    /// Why it is not audited, although it is no `GET`.
    pub exemption: Option<&'static str>,
    /// The parameters of its query, each with a description.
    pub queries: Vec<(&'static str, &'static str)>,
    /// Whether it computes for long enough to need a thread of low priority.
    pub is_heavy: bool,
    /// Whether only a node serves it.
    pub needs_centre: bool,
    /// The field with its rows, if it returns a complete list.
    pub rows: Option<&'static str>,
    /// Whether it is a list that takes `before` and `max`, and returns `next`.
    pub is_paged: bool,
    /// Whether it returns the `revision` of the record that writes to the same path change.
    pub has_revision: bool,
    /// Whether all fields of its body are optional.
    pub has_optional_body: bool,
    request: fn() -> Shape,
    response: fn() -> Shape,
    job_result: Option<fn() -> Shape>,
    body_bytes_max: usize,
    handler: Handler,
}

pub(crate) fn get<R: Reply>(path: &'static str, handler: fn(&Context, &Request) -> Result<R>) -> Operation {
    Operation::new("GET", path, move |cx, request, _: NoBody| handler(cx, request))
}

pub(crate) fn delete<R: Reply>(path: &'static str, handler: fn(&Context, &Request) -> Result<R>) -> Operation {
    Operation::new("DELETE", path, move |cx, request, _: NoBody| handler(cx, request))
}

pub(crate) fn post<B: Body, R: Reply>(path: &'static str, handler: fn(&Context, &Request, B) -> Result<R>) -> Operation {
    Operation::new("POST", path, handler)
}

pub(crate) fn put<B: Body, R: Reply>(path: &'static str, handler: fn(&Context, &Request, B) -> Result<R>) -> Operation {
    Operation::new("PUT", path, handler)
}

impl Operation {
    fn new<B: Body, R: Reply>(
        method: &'static str,
        path: &'static str,
        handler: impl Fn(&Context, &Request, B) -> Result<R> + Send + Sync + 'static,
    ) -> Self {
        Self {
            method,
            path,
            name: "",
            summary: "",
            description: "",
            access: Access::Plan,
            audit: None,
            exemption: None,
            queries: Vec::new(),
            is_heavy: false,
            needs_centre: false,
            rows: None,
            is_paged: false,
            has_revision: false,
            has_optional_body: false,
            request: B::shape,
            response: R::shape,
            job_result: None,
            body_bytes_max: B::BYTES_MAX,
            handler: Box::new(move |cx, request, body| handler(cx, request, B::read(body)?)?.respond()),
        }
    }

    pub(crate) fn named(self, name: &'static str, summary: &'static str) -> Self {
        Self { name, summary, ..self }
    }

    pub(crate) fn says(self, description: &'static str) -> Self {
        Self { description, ..self }
    }

    pub(crate) fn access(self, access: Access) -> Self {
        Self { access, ..self }
    }

    pub(crate) fn audited(self, action: &'static str) -> Self {
        Self { audit: Some(action), ..self }
    }

    pub(crate) fn unaudited(self, reason: &'static str) -> Self {
        Self { exemption: Some(reason), ..self }
    }

    pub(crate) fn query(mut self, name: &'static str, description: &'static str) -> Self {
        self.queries.push((name, description));
        self
    }

    /// Describes the result of its job, which no other operation returns.
    pub(crate) fn job_returns<R: Reply>(self) -> Self {
        Self { job_result: Some(R::shape), ..self }
    }

    pub(crate) fn heavy(self) -> Self {
        Self { is_heavy: true, ..self }
    }

    pub(crate) fn on_node(self) -> Self {
        Self { needs_centre: true, ..self }
    }

    pub(crate) fn lists(self, field: &'static str) -> Self {
        Self { rows: Some(field), ..self }
    }

    pub(crate) fn paged(self) -> Self {
        Self { is_paged: true, ..self }
    }

    pub(crate) fn with_revision(self) -> Self {
        Self { has_revision: true, ..self }
    }

    pub(crate) fn optional_body(self) -> Self {
        Self { has_optional_body: true, ..self }
    }

    /// What it takes.
    pub fn request(&self) -> Shape {
        (self.request)()
    }

    /// What it returns, with the schemas of its job's result.
    pub fn response(&self) -> Shape {
        let mut shape = (self.response)();
        if let (Shape::Json { schemas, .. }, Some(Shape::Json { schemas: more, .. })) = (&mut shape, self.job_result.map(|of| of()))
        {
            schemas.extend(more);
        }
        shape
    }

    /// The largest body that it takes.
    pub fn body_bytes_max(&self) -> usize {
        self.body_bytes_max
    }

    /// The error for a larger body.
    pub fn too_large(&self) -> Error {
        let most = self.body_bytes_max;
        let size = if most < 1 << 20 { format!("{} KiB", most >> 10) } else { format!("{} MiB", most >> 20) };
        Error::new(ErrorKind::TooLarge, text!("At most {size} can be sent at once.", "一次最多可发送 {size}。"))
    }

    /// Checks the request and runs the handler. It blocks, so call it off the serving threads.
    pub fn call(&self, cx: &Context, request: &Request, body: Vec<u8>) -> Result<Response> {
        if self.needs_centre {
            cx.centre()?;
        }
        if !self.access.allows(&cx.caller) {
            return Err(Error::forbidden());
        }
        for (at, (name, _)) in request.query.iter().enumerate() {
            if !self.queries.iter().any(|(known, _)| known == name) {
                let name: String = name.chars().take(64).collect();
                let text = text!("There is no parameter “{name}”.", "没有名为“{name}”的参数。");
                return Err(Error::new(ErrorKind::UnknownParameter, text).at(name));
            }
            if value_of(&request.query[..at], name).is_some() {
                return Err(Error::parameter(name, text!("The parameter “{name}” is given twice.", "参数“{name}”重复。")));
            }
        }
        if body.len() > self.body_bytes_max {
            return Err(self.too_large());
        }
        let run = || (self.handler)(cx, request, body);
        if self.is_heavy { cx.jobs.run_now(cx.tenant, run) } else { run() }
    }
}
