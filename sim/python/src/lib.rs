//! The module `tidegate._native`. One function, [`call`], takes an operation with JSON arguments and returns JSON.
//!
//! The Python half turns frames into CSV for the table reader, and results into frames. The work runs on other threads without the
//! GIL, while the calling thread watches for Ctrl-C.
#![forbid(unsafe_code)]

mod capacity;
mod operations;
mod rosters;
mod tables;
mod workers;

use pyo3::create_exception;
use pyo3::exceptions::{PyRuntimeError, PyValueError};
use pyo3::prelude::*;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use workers::Workers;

create_exception!(tidegate, InputError, PyValueError, "The input is not valid. The message says what is wrong and where.");

/// How soon Ctrl-C is noticed.
const SIGNAL_POLL: Duration = Duration::from_millis(50);

/// Runs an operation. `table` holds the bytes of a file, for the operations that read one.
#[pyfunction]
fn call(py: Python<'_>, request: String, table: &[u8], threads: usize) -> PyResult<String> {
    let (workers, table) = (Arc::new(Workers::new(threads)), table.to_vec());
    let (send, receive) = mpsc::channel();
    let own = Arc::clone(&workers);
    std::thread::Builder::new().spawn(move || send.send(operations::run(&request, table, &*own)))?;
    let receive = Mutex::new(receive);
    loop {
        match py.detach(|| receive.lock().unwrap_or_else(PoisonError::into_inner).recv_timeout(SIGNAL_POLL)) {
            Ok(result) => return result.map_err(|error| InputError::new_err(format!("{error:#}"))),
            Err(RecvTimeoutError::Disconnected) => return Err(PyRuntimeError::new_err("internal error; see standard error")),
            // The workers end after their current replication; Python does not wait for that.
            Err(RecvTimeoutError::Timeout) => py.check_signals().inspect_err(|_| workers.stop())?,
        }
    }
}

#[pymodule]
fn _native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add("__version__", env!("CARGO_PKG_VERSION"))?;
    module.add("InputError", module.py().get_type::<InputError>())?;
    module.add_function(wrap_pyfunction!(call, module)?)
}
