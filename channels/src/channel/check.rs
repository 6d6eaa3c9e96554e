//! [`Check`]: what a channel may read, reach and claim while it checks the settings of one account.
//!
//! The same keys come from the configuration file and from the API. In the file a path is one of the node's. Over the API it is
//! the name of a secret or a file that was sent with the settings, and the check is *confined*.

use super::Egress;
use crate::provider::Account;
use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tidegate_model::policy::{AccountProfile, PolicyView};

/// The surroundings of one table while it is checked.
#[non_exhaustive]
pub struct Check<'a> {
    /// The account that the table describes.
    pub account: Account,
    /// What routing knows of it. A channel may set its reply window and allowance.
    pub profile: AccountProfile,
    /// The directory that relative paths start from.
    pub base: &'a Path,
    /// The tenant's policy, if it is valid. Settings that were stored over the API are loaded without it.
    pub policy: Option<PolicyView<'a>>,
    /// Faults, each with its key, such as `face.title` or `origins[2]`.
    pub errors: Vec<(String, String)>,
    /// The same for settings that are valid but probably not meant.
    pub warnings: Vec<(String, String)>,
    pub(crate) confinement: Option<&'a Confinement>,
    pub(crate) uses: Uses,
}

/// What settings from the API have in place of the node's files and network.
#[derive(Default)]
pub struct Confinement {
    /// By name.
    pub secrets: BTreeMap<String, Arc<[u8]>>,
    /// By name.
    pub files: BTreeMap<String, Arc<[u8]>>,
    /// Where they may connect.
    pub egress: Egress,
    /// The settings of the listeners that the operator shares with tenants, by protocol.
    pub listeners: BTreeMap<&'static str, serde_json::Value>,
}

/// What a checked table uses.
#[derive(Clone, Debug, Default)]
pub struct Uses {
    /// Each claim's key, its sort and its value.
    pub claims: Vec<(String, String, String)>,
    /// The hosts that it connects to.
    pub hosts: Vec<String>,
    /// Each key that names a secret, with its path.
    pub secrets: Vec<(String, PathBuf)>,
    /// Each key that names a file, with its path.
    pub files: Vec<(String, PathBuf)>,
}

/// A secret or a file that settings name. It is shown by its name, never by what it holds.
#[derive(Clone, PartialEq, Eq)]
pub struct Contents {
    path: PathBuf,
    stored: Option<Arc<[u8]>>,
}

impl Contents {
    /// A file of the node.
    pub fn on_disk(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into(), stored: None }
    }

    /// Its bytes. A file of the node is read again each time, which blocks.
    ///
    /// # Errors
    /// That of the disk.
    pub fn read(&self) -> io::Result<Arc<[u8]>> {
        self.stored.clone().map_or_else(|| std::fs::read(&self.path).map(Arc::from), Ok)
    }

    /// Its text, without a byte order mark.
    ///
    /// # Errors
    /// That of the disk, or it is not UTF-8.
    pub fn text(&self) -> io::Result<String> {
        let bytes = self.read()?;
        let text = std::str::from_utf8(&bytes).map_err(|_| io::Error::new(io::ErrorKind::InvalidData, "it is not UTF-8 text"))?;
        Ok(text.trim_start_matches('\u{feff}').to_owned())
    }
}

impl Display for Contents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.path.display().fmt(f)
    }
}

impl fmt::Debug for Contents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Contents").field(&self.path).finish()
    }
}

impl<'a> Check<'a> {
    /// A check that has found nothing yet.
    pub fn new(account: Account, profile: AccountProfile, base: &'a Path, policy: Option<PolicyView<'a>>) -> Self {
        Self { account, profile, base, policy, errors: Vec::new(), warnings: Vec::new(), confinement: None, uses: Uses::default() }
    }

    /// Reports a fault. Never quote a secret.
    pub fn error(&mut self, key: &str, problem: impl Display) {
        self.errors.push((key.to_owned(), problem.to_string()));
    }

    /// Whether the settings came over the API. They then must not open a listener, or touch the node's files or environment.
    pub fn is_confined(&self) -> bool {
        self.confinement.is_some()
    }

    /// Where the account may connect. Keep it, and make every connection through it.
    pub fn egress(&self) -> Egress {
        self.confinement.map(|confinement| confinement.egress.clone()).unwrap_or_default()
    }

    /// Declares a host that the account connects to, and reports one that it may not reach. Stored secrets go to a new host only
    /// if they are sent again.
    pub fn host(&mut self, key: &str, host: &str) {
        self.uses.hosts.push(host.to_owned());
        self.egress().check_host(host).unwrap_or_else(|error| self.error(key, error));
    }

    /// Reserves a value of some sort, such as an `address`, for this account. Normalise it first. A final `*` matches any rest.
    pub fn claim(&mut self, key: &str, sort: &str, value: &str) {
        self.uses.claims.push((key.to_owned(), sort.to_owned(), value.to_owned()));
    }

    /// The secret that `key` names, if it exists.
    pub fn optional_secret(&mut self, key: &str, path: &Path) -> Option<Contents> {
        self.uses.secrets.push((key.to_owned(), path.to_owned()));
        self.find(path, |confinement| &confinement.secrets).ok()
    }

    /// The secret that `key` names, or a reported fault. `holds` says what it should contain.
    pub fn secret(&mut self, key: &str, path: &Path, holds: &str) -> Option<Contents> {
        self.uses.secrets.push((key.to_owned(), path.to_owned()));
        let problem = match self.find(path, |confinement| &confinement.secrets) {
            Ok(contents) => return Some(contents),
            // Not quoted: people paste the secret itself here.
            Err(_) if self.is_confined() => format!("must be the name of an entry of `secrets`, with {holds}"),
            Err(error) => format!("{}: {error}; create the file with {holds}", self.base.join(path).display()),
        };
        self.error(key, problem);
        None
    }

    /// The lines of a file of secrets, without empty ones. `holds` says what the file should contain.
    pub fn secret_lines(&mut self, key: &str, file: &Path, holds: &str) -> Vec<String> {
        let Some(secret) = self.secret(key, file, holds) else { return Vec::new() };
        let text = secret.text();
        let lines = text.iter().flat_map(|text| text.lines());
        let lines: Vec<_> = lines.map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned).collect();
        match text {
            Err(error) => self.error(key, format!("{secret}: {error}; create the file with {holds}")),
            Ok(_) if lines.is_empty() => self.error(key, format!("{secret}: is empty; write {holds} there")),
            Ok(_) => {}
        }
        lines
    }

    /// The file that `key` names or that lies in the directory that it names, if it exists.
    pub fn optional_file(&mut self, key: &str, path: &Path) -> Option<Contents> {
        let found = self.find(path, |confinement| &confinement.files).ok()?;
        self.uses.files.push((key.to_owned(), path.to_owned()));
        Some(found)
    }

    /// The file that `key` names, or a reported fault. Anyone who may read the settings may read it.
    pub fn file(&mut self, key: &str, path: &Path) -> Option<Contents> {
        self.uses.files.push((key.to_owned(), path.to_owned()));
        let problem = match self.find(path, |confinement| &confinement.files) {
            Ok(contents) => return Some(contents),
            Err(_) if self.is_confined() => "must be the name of an entry of `files`".to_owned(),
            Err(error) => format!("{}: {error}", self.base.join(path).display()),
        };
        self.error(key, problem);
        None
    }

    fn find(&self, path: &Path, among: fn(&Confinement) -> &BTreeMap<String, Arc<[u8]>>) -> io::Result<Contents> {
        let Some(confinement) = self.confinement else {
            let path = self.base.join(path);
            return std::fs::File::open(&path).map(|_| Contents::on_disk(path));
        };
        let stored = path.to_str().and_then(|name| among(confinement).get(name)).ok_or(io::ErrorKind::NotFound)?;
        Ok(Contents { path: path.to_owned(), stored: Some(Arc::clone(stored)) })
    }

    /// Makes `check` one of settings that came over the API.
    pub fn confine(&mut self, confinement: &'a Confinement) {
        self.confinement = Some(confinement);
    }

    /// What the checked table claims and reads.
    pub fn uses(&self) -> &Uses {
        &self.uses
    }

    /// The settings of the listener that confined accounts share, such as `sip`, if the operator has one.
    pub fn shared_listener<T: serde::de::DeserializeOwned>(&self, protocol: &str) -> Option<T> {
        T::deserialize(self.confinement?.listeners.get(protocol)?).ok()
    }
}
