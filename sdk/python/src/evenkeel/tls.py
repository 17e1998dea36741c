"""TLS settings, and the SSL context that is made from them."""

import os
import re
import ssl
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import KW_ONLY, dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from .errors import EvenkeelError, invalid

if TYPE_CHECKING:
    import grpc


class _Pem(NamedTuple):
    """A file's or an option's PEM text, with the name for error messages."""

    name: str
    text: bytes


_Pems = tuple[_Pem | None, _Pem | None, _Pem | None]


@dataclass(frozen=True)
class Tls:
    """TLS settings. The PEM files are reread for each new connection. Default CAs are the system's.

    `ca_pem`, `cert_pem` and `key_pem` give the contents in place of the files.
    """

    ca_file: str | Path | None = None
    cert_file: str | Path | None = None
    key_file: str | Path | None = None
    server_name: str | None = None
    """The name that each server's certificate must bear. The default is its address's host."""
    _: KW_ONLY
    ca_pem: bytes | None = field(default=None, repr=False)
    cert_pem: bytes | None = field(default=None, repr=False)
    key_pem: bytes | None = field(default=None, repr=False)

    def credentials(self) -> "grpc.ChannelCredentials":
        """Returns the same settings for a plain grpcio channel of your own."""
        import grpc

        ca, cert, key = (one and one.text for one in _read(self))
        return grpc.ssl_channel_credentials(ca or None, key or None, cert or None)


class Credentials:
    """The SSL context of a client's TLS settings. Raises `invalid_argument` for unusable ones."""

    def __init__(self, tls: Tls) -> None:
        self.server_name = tls.server_name
        self._tls = tls
        self._pems = _read(tls)
        self._context = _context_of(*self._pems)

    def context(self) -> ssl.SSLContext:
        """Rereads the files. While they are unusable, as during a renewal, it keeps the last."""
        with suppress(EvenkeelError):
            if (pems := _read(self._tls)) != self._pems:
                self._context, self._pems = _context_of(*pems), pems
        return self._context


def _read(tls: Tls) -> _Pems:
    cert, key = _pem("cert", tls.cert_file, tls.cert_pem), _pem("key", tls.key_file, tls.key_pem)
    if (cert is None) != (key is None):
        raise invalid("tls: give both a certificate and a key, or neither")
    return _pem("ca", tls.ca_file, tls.ca_pem), cert, key


def _pem(option: str, path: str | Path | None, text: bytes | None) -> _Pem | None:
    name = f"{option}_pem" if path is None else str(path)
    if path is not None and text is not None:
        raise invalid(f"tls: give either {option}_file or {option}_pem")
    try:
        text = text if path is None else Path(path).read_bytes()
    except OSError as error:
        raise invalid(f"tls: can't read {name}: {error.strerror}") from error
    if text is None:
        return None
    kind = "PRIVATE KEY" if option == "key" else "CERTIFICATE"
    if not isinstance(text, bytes):
        raise invalid(f"tls: {name} must be bytes")
    if not text.strip():
        raise invalid(f"tls: {name} is empty")
    if f"{kind}-----".encode() not in text:
        raise invalid(f"tls: {name} is no PEM file with a {kind.lower()}")
    if option == "key" and (b"ENCRYPTED PRIVATE" in text or b"4,ENCRYPTED" in text):
        raise invalid(f"tls: {name} is encrypted; give the key without a passphrase")
    # OpenSSL refuses indented lines, and blocks that were concatenated without a line break.
    text = re.sub(rb"(?m)^(?:[ \t]|\xef\xbb\xbf)+", b"", text)
    return _Pem(name, text.replace(b"----------", b"-----\n-----"))


def _context_of(ca: _Pem | None, cert: _Pem | None, key: _Pem | None) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.set_alpn_protocols(["h2"])
    if ca is None:
        context.load_default_certs()
    else:
        try:
            context.load_verify_locations(cadata=ca.text.decode("ascii", "ignore"))
        except ssl.SSLError as error:
            raise invalid(f"tls: {ca.name} has a damaged PEM certificate: {error}") from error
    if cert is not None and key is not None:
        try:
            with _as_file(cert.text) as cert_path, _as_file(key.text) as key_path:
                context.load_cert_chain(cert_path, key_path, password="")
        except ssl.SSLError as error:
            is_foreign = "MISMATCH" in str(error) or "NO_CERTIFICATE_ASSIGNED" in str(error)
            cause = "does not belong to" if is_foreign else f"is unusable ({error}) with"
            raise invalid(f"tls: the key {key.name} {cause} the certificate {cert.name}") from error
    return context


@contextmanager
def _as_file(text: bytes) -> Iterator[str]:
    """Gives a path to the text, since `ssl` loads keys only from files. On Linux it is in RAM."""
    if hasattr(os, "memfd_create") and os.path.isdir("/proc/self/fd"):
        with open(os.memfd_create("evenkeel-key"), "wb", buffering=0) as file:
            file.write(text)
            yield f"/proc/self/fd/{file.fileno()}"
    else:
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "key.pem").write_bytes(text)
            yield str(Path(folder, "key.pem"))
