//! The cell under shuttle. Its other tests need the stores too, and are in `router/tests`.

#[cfg(shuttle)]
mod shuttle;
