"""The files with which the client and the members identify each other."""

import codecs
import os
import re
import ssl
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NoReturn, Self

from ._endpoints import Endpoint

Path = str | os.PathLike[str]

MAX_FILE_BYTES = 16 << 20


class File:
    """A file that an argument or its variable names. It is false if neither does."""

    def __init__(self, argument: str, path: Path | None) -> None:
        self.setting = argument
        if path is None:
            self.setting = f"LOCKKEEPER_{argument.upper()}"
            path = os.environ.get(self.setting, "")
        elif not isinstance(path, str | os.PathLike):
            raise TypeError(f"{argument} is a {type(path).__name__}; pass the path of a file")
        self.path = os.path.abspath(path) if path else ""  # the program may change its directory

    def __bool__(self) -> bool:
        return bool(self.path)

    def invalid(self, problem: str) -> ValueError:
        if re.search(r"[/\\](lk_\S+_\S{20}|eyJ\S{20}|-----BEGIN)", self.path):  # keep it out of logs
            return ValueError(f"{self.setting} looks like a secret or a key; name the file that has it")
        return ValueError(f"{self.setting} {self.path} {problem}")

    def read(self) -> str:
        """Return the text, which may have been saved with a byte-order mark, or as UTF-16."""
        if not self:
            return ""
        try:
            with open(self.path, "rb") as file:
                data = file.read(MAX_FILE_BYTES)
        except OSError as error:
            raise self.invalid(f"cannot be read: {error.strerror}") from None
        utf16 = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
        return data.decode("utf-16" if utf16 else "utf-8-sig", errors="replace")


@dataclass(frozen=True)
class Identity:
    """The result of reading the files once."""

    secret: str = field(repr=False)
    tls: ssl.SSLContext | None  # None if no endpoint uses TLS, and no file for it is named


class Credentials:
    """Reads the files for each new connection. The constructor raises ValueError if one is unusable."""

    def __init__(self, endpoints: Sequence[Endpoint], ca: File, cert: File, key: File, secret: File) -> None:
        if bool(cert) != bool(key):
            raise ValueError(f"{cert.setting} and {key.setting} belong together; name both files or none")
        encrypted = {endpoint.address for endpoint in endpoints if endpoint.scheme == "https"}
        for endpoint in endpoints:
            if secret and not endpoint.may_get_secret and endpoint.address not in encrypted:
                raise ValueError(
                    f"{endpoint} would get the secret unencrypted over the network; write "
                    f"https://{endpoint.address}, or leave out {secret.setting} if no account is required"
                )
        self._ca, self._cert, self._key, self._secret = ca, cert, key, secret
        self._needs_tls = bool(encrypted or ca or cert)
        texts = self._read()
        self._last = (texts, self._parse(*texts))

    def __reduce__(self) -> NoReturn:
        raise TypeError(
            "a Lockkeeper client cannot be pickled, because that would store its secret; "
            "pass a module-level function that uses the client"
        )

    def __deepcopy__(self, memo: object) -> Self:
        return self

    def current(self) -> Identity:
        """Return the identity in the files, or the previous one while a file is missing or damaged."""
        try:
            if (texts := self._read()) != self._last[0]:
                self._last = (texts, self._parse(*texts))
        except ValueError:
            pass
        return self._last[1]

    def _read(self) -> tuple[str, str, str, str]:
        return self._ca.read(), self._cert.read(), self._key.read(), self._secret.read()

    def _parse(self, ca: str, _cert: str, _key: str, secret: str) -> Identity:
        secret = secret.strip()
        if self._secret and not secret:
            raise self._secret.invalid("is empty; write the secret of an account to it")
        if re.search(r"[^!-~]|[\"']", secret):
            raise self._secret.invalid("has more than a secret; remove other lines, spaces and quotes")
        return Identity(secret, self._context(ca) if self._needs_tls else None)

    def _context(self, ca: str) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # as in Go, a trusted CA need not be a root
        if self._ca:
            blocks = re.findall(r"-----BEGIN CERTIFICATE-----[\sA-Za-z0-9+/=]+-----END CERTIFICATE-----", ca)
            try:
                context.load_verify_locations(cadata="\n".join(blocks))
            except (ssl.SSLError, ValueError):
                raise self._ca.invalid("has no valid certificate; name a PEM file") from None
        else:
            context.load_default_certs()
        if self._cert:
            try:  # without a password, OpenSSL would ask the terminal for that of an encrypted key
                context.load_cert_chain(self._cert.path, self._key.path, password="")
            except OSError:
                raise self._cert.invalid(
                    f"and {self._key.setting} are not a certificate and its unencrypted key; name PEM files"
                ) from None
        return context
