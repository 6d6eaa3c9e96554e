"""TLS in front of a SIPp that has none. It closes the connection after the first ACK, and takes new ones.

Arguments: its own port, SIPp's UDP port, and the node's TLS port. The certificate and its key are in the working directory.
"""

import asyncio
import re
import ssl
import sys

HOST = "127.0.0.1"
OWN, SIPP, NODE = map(int, sys.argv[1:])


class Relay(asyncio.DatagramProtocol):
    def __init__(self):
        self.from_sipp = asyncio.Queue()
        self.node = None
        self.has_closed = False

    def datagram_received(self, message, _):
        self.from_sipp.put_nowait(message)

    async def close_after_ack(self, message):
        if message.startswith(b"ACK") and not self.has_closed:
            self.has_closed = True
            self.node.close()
            await self.node.wait_closed()
            print("closed", flush=True)

    async def read_node(self, reader, writer):
        self.node = writer
        while True:
            try:
                message = await reader.readuntil(b"\r\n\r\n")
            except asyncio.IncompleteReadError:
                return
            if length := re.search(rb"Content-Length: (\d+)", message):
                self.udp.sendto(message + await reader.readexactly(int(length[1])), (HOST, SIPP))
                await self.close_after_ack(message)

    async def run(self):
        server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        server.load_cert_chain("certificate.pem", "key.pem")
        self.udp, _ = await asyncio.get_running_loop().create_datagram_endpoint(lambda: self, (HOST, OWN))
        self.listener = await asyncio.start_server(self.read_node, HOST, OWN, ssl=server)
        print("listening", flush=True)
        while True:
            message = await self.from_sipp.get()
            if self.node is None:
                trust = ssl.create_default_context(cafile="certificate.pem")
                reader, self.node = await asyncio.open_connection(HOST, NODE, ssl=trust)
                self.reading = asyncio.create_task(self.read_node(reader, self.node))
            self.node.write(message.replace(b"/UDP", b"/TLS"))
            await self.close_after_ack(message)


asyncio.run(Relay().run())
