"""A customer's mail client: `send JSON PORT` writes or answers a message, `read FILE PORT` describes one as JSON."""

import email
import email.policy
import email.utils
import json
import smtplib
import subprocess
import sys
from email.message import EmailMessage
from pathlib import Path


def parse(file):
    return email.message_from_bytes(Path(file).read_bytes(), policy=email.policy.default)


def send(wanted, port):
    message, text = EmailMessage(), wanted["text"]
    headers = {"From": "王伟 <wei@customer.example>", "To": "support@shop.example", "Date": email.utils.formatdate()}
    headers["Message-ID"] = email.utils.make_msgid(domain="customer.example")
    if "answers" in wanted:
        earlier = parse(wanted["answers"])
        headers["To"] = earlier["Reply-To"] or earlier["From"]
        headers["Subject"] = "回复：" + earlier["Subject"]
        headers["In-Reply-To"] = earlier["Message-ID"]
        headers["References"] = f"{earlier['References'] or ''} {earlier['Message-ID']}".strip()
        quoted = "".join(f"> {line}\n" for line in earlier.get_body(["plain"]).get_content().splitlines())
        text += f"\n\n在 2026年11月11日 10:00，{earlier['From']} 写道：\n{quoted}"
    for name, value in (headers | wanted.get("headers", {})).items():
        if value is not None:
            message[name] = value
    message.set_content(text, charset=wanted.get("charset", "utf-8"), cte="base64")
    for name, content in wanted.get("attachments", {}).items():
        message.add_attachment(bytes.fromhex(content), maintype="application", subtype="octet-stream", filename=name)
    with smtplib.SMTP("127.0.0.1", port, local_hostname="customer.example") as server:
        server.send_message(message)


def read(file):
    import dkim

    key = subprocess.check_output(["openssl", "pkey", "-in", "key.pem", "-pubout"]).splitlines()[1:-1]
    records = {b"tide._domainkey.shop.example.": b"v=DKIM1; k=rsa; p=" + b"".join(key)}
    message = parse(file)
    return {
        "file": file,
        "headers": {name.lower(): str(value) for name, value in message.items()},
        "text": message.get_body(["plain"]).get_content(),
        "html": message.get_body(["html"]).get_content(),
        "attachments": {part.get_filename(): part.get_payload(decode=True).hex() for part in message.iter_attachments()},
        "dkim": dkim.verify(Path(file).read_bytes(), dnsfunc=lambda name, timeout: records.get(name)),
    }


command, argument, port = sys.argv[1:]
print(json.dumps(send(json.loads(argument), int(port)) if command == "send" else read(argument)))
