//! The system calls of a refusal, of which Linux needs fewer than the standard library makes.

use std::io;
use std::net::{SocketAddr, TcpListener, TcpStream};

/// Accepts a connection that does not block.
#[cfg(target_os = "linux")]
pub(super) fn accept(listener: &TcpListener) -> io::Result<(TcpStream, SocketAddr)> {
    let (socket, address) = socket2::SockRef::from(listener).accept4(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC)?;
    Ok((socket.into(), address.as_socket().ok_or(io::ErrorKind::ConnectionAborted)?))
}

#[cfg(not(target_os = "linux"))]
pub(super) fn accept(listener: &TcpListener) -> io::Result<(TcpStream, SocketAddr)> {
    let (stream, address) = listener.accept()?;
    stream.set_nonblocking(true)?;
    Ok((stream, address))
}

/// Sends a new connection's only answer, which fits its empty buffer. It leaves in one segment with the close.
#[cfg(target_os = "linux")]
pub(super) fn send_last(stream: &TcpStream, bytes: &[u8]) -> io::Result<()> {
    socket2::SockRef::from(stream).send_with_flags(bytes, libc::MSG_MORE | libc::MSG_NOSIGNAL)?;
    // A close would discard the answer if more had arrived meanwhile.
    stream.shutdown(std::net::Shutdown::Write)
}

#[cfg(not(target_os = "linux"))]
pub(super) fn send_last(mut stream: &TcpStream, bytes: &[u8]) -> io::Result<()> {
    io::Write::write_all(&mut stream, bytes)
}
