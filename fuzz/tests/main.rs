//! Integration tests of the fuzz targets, built as one binary.

mod campaign;
mod millions;
