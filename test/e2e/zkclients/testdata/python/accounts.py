"""Uses accounts over TLS.

One client has a certificate, and the other one the login of an account. Both take a lock within the account, and are
refused another name. An ACL with the certificate's name excludes the other client.
"""
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import ACL, Id, Permissions

server, login, subject, ca, cert, key = sys.argv[1:]


def expect_refused(call, *args):
    try:
        call(*args)
    except NoAuthError:
        return
    raise AssertionError("not refused")


def use(client):
    client.start(60)
    with client.Lock("/billing/python"):
        pass
    expect_refused(client.Lock("/other/python").acquire)


a = KazooClient(server, use_ssl=True, ca=ca, certfile=cert, keyfile=key)
b = KazooClient(server, use_ssl=True, ca=ca, auth_data=[("digest", login)])
use(a)
use(b)
a.create("/billing/python-own", b"x", acl=[ACL(Permissions.ALL, Id("x509", subject))])
a.get("/billing/python-own")
expect_refused(b.get, "/billing/python-own")
a.stop()
b.stop()
print("done")
