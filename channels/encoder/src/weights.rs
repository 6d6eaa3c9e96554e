//! [`Weights`]: the tensors of a safetensors file, read on demand.
//!
//! The file begins with the length of a JSON header, which gives each tensor's shape and place. Nothing is mapped or read whole, because
//! four fifths of a multilingual model are word vectors, of which a text needs a few.

use ndarray::{Array1, Array2};
use serde::Deserialize;
use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

const HEADER_BYTES_MAX: u64 = 1 << 20;
const NUMBER_BYTES: usize = size_of::<f32>();

pub(crate) struct Weights {
    file: File,
    tensors: HashMap<String, Tensor>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Tensor {
    dtype: String,
    shape: Vec<usize>,
    /// From the header's end in the file, and from the file's start once it is open.
    data_offsets: [u64; 2],
}

fn invalid(problem: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, problem.into())
}

impl Weights {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        let file = File::open(path)?;
        let mut length = [0; size_of::<u64>()];
        file.read_exact_at(&mut length, 0)?;
        let header_bytes = u64::from_le_bytes(length);
        if header_bytes > HEADER_BYTES_MAX {
            return Err(invalid("it is not a safetensors file; a clone without Git LFS has only a pointer"));
        }
        let mut header = vec![0; header_bytes as usize];
        file.read_exact_at(&mut header, length.len() as u64)?;
        let mut tensors: HashMap<String, Tensor> = serde_json::from_slice(&header)?;
        let file_bytes = file.metadata()?.len();
        for offset in tensors.values_mut().flat_map(|tensor| &mut tensor.data_offsets) {
            *offset = offset.saturating_add(length.len() as u64 + header_bytes);
            if *offset > file_bytes {
                return Err(invalid("the file is cut short"));
            }
        }
        Ok(Self { file, tensors })
    }

    pub(crate) fn vector(&self, name: &str, width: usize) -> io::Result<Array1<f32>> {
        self.row(name, 0, width)
    }

    pub(crate) fn row(&self, name: &str, row: usize, width: usize) -> io::Result<Array1<f32>> {
        self.numbers(self.tensor(name, width)?, row * width, width).map(Array1::from)
    }

    pub(crate) fn matrix(&self, name: &str, rows: usize, width: usize) -> io::Result<Array2<f32>> {
        let numbers = self.numbers(self.tensor(name, width)?, 0, rows.saturating_mul(width))?;
        Array2::from_shape_vec((rows, width), numbers).map_err(|error| invalid(error.to_string()))
    }

    fn tensor(&self, name: &str, width: usize) -> io::Result<&Tensor> {
        let tensor = self.tensors.get(name).ok_or_else(|| invalid(format!("it has no tensor {name}")))?;
        if tensor.dtype != "F32" {
            return Err(invalid(format!("{name} has the type {}, and only F32 is supported", tensor.dtype)));
        }
        if tensor.shape.last() != Some(&width) {
            return Err(invalid(format!("the shape of {name} does not fit the model's configuration")));
        }
        Ok(tensor)
    }

    fn numbers(&self, tensor: &Tensor, first: usize, count: usize) -> io::Result<Vec<f32>> {
        let [start, end] = tensor.data_offsets;
        if first.saturating_add(count) as u64 > end.saturating_sub(start) / NUMBER_BYTES as u64 {
            return Err(invalid("a tensor is smaller than the model's configuration or tokenizer says"));
        }
        let mut bytes = vec![0; count * NUMBER_BYTES];
        self.file.read_exact_at(&mut bytes, start + (first * NUMBER_BYTES) as u64)?;
        Ok(bytes.as_chunks().0.iter().map(|number| f32::from_le_bytes(*number)).collect())
    }
}
