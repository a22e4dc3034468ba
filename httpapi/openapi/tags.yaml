tags:
  - name: sessions
    description: |
      A [session](http-api-details.md#sessions) holds locks until it is closed or expires.

      ### Is the client alive?

      `GET /v1/sessions/{id}` and `GET /v1/sessions` [describe each session's client](#session-object). With accounts, a
      `user` reads only its account's sessions, and an `operator` reads all. A field is absent if it is not known.

      ### One-shot sessions

      An acquire without `session` opens a [one-shot session](http-api-details.md#one-shot-sessions), and its response has the
      field `one_shot`. You can acquire more locks in that session, and release them in any order. A release ends only
      the hold that it names, also if one request has [acquired several locks](#acquire-several-locks).

      The session closes when you release or hand over its last hold, or remove its last waiter or participant. A later
      acquire in that session gets `session_lost`. If the last one ends otherwise, for example by a forced release, the
      session can stay open until it expires.

      ### Reservations

      A *reservation* is a hold for which no process sends keepalives, so it simply lasts until it is released or its TTL
      has passed. [`lockkeeper acquire`](cli-reference.md#acquire) creates reservations. To create one over REST, open the
      session with `"labels": {"lifetime": "reservation"}`.

      A reservation expires like any other hold. The label changes only how the hold is reported:

      - Members do not raise the [notices](../cluster/monitoring.md#notices) (warnings for operators) `keepalive_late`, `hold_long`
        and `wait_long` because of this hold.
      - `GET /v1/locks/{name}` shows when the TTL ends, in `holder.reserved_until`.

      Release a reservation when the work is done, or [force its release](#forced-release), instead of waiting for it to
      expire. A forgotten reservation can expire much later than its TTL suggests, because
      [a failover of the cluster extends all sessions](../concepts/ttl.md). Your work must still finish within the
      TTL.
  - name: locks
    description: |
      Follow [the recipe](../programs/http-api.md#recipe-work-under-a-lock).

      ### Read and write

      Readers share the lock, and wait in [one queue](../concepts/guarantees.md#locks-and-semaphores) with writers.

      ### Lock-delay

      If a holder has set `lock_delay` and its session expires, the lock is not granted for that long. This gives a holder
      that is cut off from the cluster more time to stop its work. By default there is no delay. The maximum is the
      members' `--max-lock-delay`, one minute by default.

      All waiters wait, whatever their protocol, but a reader's lock-delay blocks only writers. During the delay, the
      lock's `state` is `resting`. The delay ends at `holder.rests_until`, or with a forced release.
      Other readers may still hold the lock, and `readers` counts them. Lists then show the lock as `held`, with the first
      of them as `holder`. In the response for one lock, `state` and `holder` describe the first in the queue, which a forced
      release without a token removes, and `holders` has all readers.

      Only expiry starts the delay, so the failover after a crash takes that much longer. There is no delay after a
      release, or when the session is closed.

      ### Forced release

      A *forced release* takes a lock away from its holder. It has the field `force`, and needs no `session`:
      `{"force": true, "reason": "host a1 is gone"}`.

      With `token` or `request_id`, a forced release ends exactly that hold, or removes that waiter from the queue
      (waiters have tokens too). Without these fields, it ends the current hold, so a retry can take the lock from the
      next holder, too. If several readers share the lock, it ends the hold of the first reader.

      A release without `force` also counts as forced if the hold
      [belongs to a client library, a sidecar or another account](security-reference.md#other-clients-holds). It
      succeeds, but for another account's hold only if you have the role `operator`.

      The former holder [may still be working](../concepts/guarantees.md#what-is-not-promised) after a forced release. A REST client
      learns of the loss, and your `reason`, from its next `keepalive` of the lock. The clients for Go, Python and
      TypeScript are notified immediately, over their [stream](stream.md). The member records the release in its
      [audit log](../cluster/audit-log.md).

      ### Lists and search

      `GET /v1/names?owner=worker-7` returns everything that the host `worker-7` holds or waits for. Each kind of name
      also has its own list, such as `/v1/locks`. A list contains only the names that your account may read.

      The parameter `owner` searches for a substring and ignores case, so `owner=worker-7` also finds `worker-70`. The
      search covers three texts of each holder and waiter: the `owner` from its acquire, its session's label `host`, and
      its session's network address.

      - Lockkeeper's clients and the CLI set the label `host` to their host name, unless you pass your own labels.
      - `owner=192.0.2.7:` finds the clients at that IP address, including ZooKeeper clients.
      - The label and the address are searched only in the sessions that you may read: those of your own account, or all
        sessions if your account has the role `operator`.

      In the result, each lock, election or semaphore has the field `match`, which shows its first matching holder or
      waiter.

      A list is not an atomic snapshot, because the member reads it in short steps to avoid delaying acquires. A name that
      matches from the start of the request to its end is always listed. A name that appears or disappears meanwhile may
      be missing.

      ### One name for several things

      Locks, elections, semaphores, barriers and data are all [stored in one tree](../concepts/concepts.md#how-a-lock-is-stored). As in
      ZooKeeper, the tree's nodes are called *znodes*. The name `deploy` is the znode `/deploy`, which
      [ZooKeeper clients](../programs/zookeeper-compatibility.md) can lock, too. So two things with the same name can affect each
      other:

      - The locks `deploy` and `deploy/eu` are independent.
      - The lock and the election `deploy` share one queue.
      - The lock and the semaphore `deploy` do not exclude each other.
      - The lock and the barrier `deploy` are independent, with one exception: while the lock is held, members refuse to
        [close the barrier](#barriers). A closed barrier blocks its waiters.
      - The barrier and the [data](#data) `deploy` are one znode: writing the data closes the barrier, and opening the
        barrier deletes the data.

      Semaphores and [double barriers](#double-barriers) keep their state in znodes below their own name. Members reject
      requests that would use those znodes for something else:

      - If `S` is a semaphore, you cannot use `S/locks` as a lock, `S/leases` as a double barrier, or `S/limit` as a
        barrier or for data.
      - If `D` is a double barrier, you cannot use `D/ready` as a barrier or for data.

      A lock's waiters are also znodes below its name. The Python ZooKeeper client kazoo names its waiters with 32
      hexadecimal digits, then `__lock__` or `__rlock__`, then ten or more digits. Members refuse to create a barrier or
      data whose last segment has that form, because the new znode would count as a waiter for the parent lock. Other
      nested names are allowed: `chain/block-0000123456` does not affect the lock `chain`,
      [except with some ZooKeeper client libraries](zookeeper-znodes.md#nested-names).
  - name: semaphores
    description: |
      A semaphore has `limit` permits. The first acquire with a `limit` sets that number. Later acquires must have the
      same limit or none, until you [change it](clients-reference.md#change-a-semaphores-limit).

      **A waiter gets a new `token` when its permits are granted.** So release with the ticket or the `request_id`,
      which always work. `release` and `keepalive` usually still accept the waiter's old token. In two cases they return
      `not_held` instead, and **the permits stay held:**

      - The member has restarted or reloaded its data since the grant. The error then says that the session holds
        permits with another token.
      - The release has `force`. Read the semaphore again, and send the new token.

      If a ZooKeeper client deletes one permit's znode, the whole hold ends.
  - name: elections
    description: |
      An [election](../programs/elections.md) is a lock whose candidates have a `value` (up to 8 KiB) and a `priority`. It has no
      `mode` or `reentrant`. `compat` can also be `"latch"`, which cannot be combined with a
      [`lock_delay`](../programs/elections.md#time-to-stop).
  - name: barriers
    description: |
      Clients wait at a closed barrier until any client opens it. It stays closed even if the client that closed it is
      gone.

      ### Double barriers

      Participants wait twice: on entering, until enough of them have entered, and on leaving, until all have left. The
      barrier stays open until all have left, so a late participant passes it immediately.

      **For several rounds,** give each enter a new `request_id`, number its attempts, and leave with the `token`.
      Otherwise a late enter or leave can count for the next round.

      A participant is removed when its session expires. If all sessions expire, the next enter closes the barrier
      again. Until then, the barrier stays open for ZooKeeper clients. Members cannot check the count that a ZooKeeper
      client uses. A Curator participant stays in the barrier after its wait times out.
  - name: data
    description: |
      A name can store a value: the bytes of its znode.

      - **Conditions.** With `lock` and `if_token`, a [write is guarded](../programs/guarded-writes.md). With `version`, the data
        must have that version. With `version=none`, `PUT` only creates the value. A held lock does not stop other
        clients from overwriting data of the same name.
      - **A version has 32 bits,** as in ZooKeeper. It counts the writes since the value was created, and ends at
        2,147,483,647 (2³¹ − 1). The next write makes it negative, and the parameter `version` rejects negative numbers.
        Delete the value and create it again to restart at 0.
      - **Conditions belong in the query.** A request gets 400 if it has conditions in the body of a `DELETE`, or in
        `If-Match` or `If-None-Match`. The body of a `PUT` is only data.
      - **New znodes** are persistent, and their ACL lets every client do everything. Missing parents become containers,
        which disappear when empty. An empty container counts as missing (404).
      - **Access** needs an ACL entry for `world:anyone` or your account. Admins bypass all ACLs.

      A write fails with 409 `not_a_value` if the znode has another use:

      - a place in a queue, or [a new name that looks like kazoo's](#one-name-for-several-things);
      - an ephemeral znode;
      - a part of a semaphore or double barrier in use;
      - a container with a ZooKeeper client's data, which can only be deleted;
      - the name of a held lock that has no data yet.

      ### Stored names

      In the lists `/v1/stored` and `/v1/prune`, each name comes before the names below it. Siblings are sorted by name,
      except that names ending in ten or more digits come first, sorted by that number. The member scans about 20,000
      znodes at most for one page, so a page can be short or empty. Continue as long as the response has `next`.
  - name: fences
    description: |
      A [fence](../programs/fencing.md) can have any name.

      A fence takes [storage](../cluster/capacity.md#storage-limits) until it is deleted. **A deleted fence accepts any token
      again,** so delete it only if no program still writes to its resource.
  - name: events
    description: |
      Locks, elections and semaphores have these events:

      - `acquired`: the lock has a new holder.
      - `released`: the holder released it, or closed its session.
      - `lost`: `cause` is `expired`, `deleted` or `forced` (with its `reason`).
      - `waiting`: a client joined the queue behind others.
      - `left`: a client left the queue without the lock.
      - `deadlock`: the [cycle](../programs/deadlocks.md) in `reason` was `refused` or `reported` (`cause`). Only the member that
        found it sends this event.
      - `gap`: the member no longer has the events you missed: read the locks again.
      - `position`: nothing has changed. This event has no data, and only gives you an id with which to resume.
  - name: stream
    description: |
      Lockkeeper's clients use the stream instead of the other routes.
  - name: operation
    description: |
      These routes check and change the members. [Operations](../cluster/operations.md) describes the tasks.
  - name: accounts
    description: |
      A member with [authentication](../cluster/security.md) requires an account, except at `/healthz`, `/readyz`, `/openapi.yaml`
      and `/v1/login`. Authenticate with a certificate, or send a secret or JWT as `Authorization: Bearer …`.

      The routes of `/v1/accounts` need the [role](security-reference.md#roles) `admin`. Members that require no account
      serve them only on `admin.sock`.

      Each account has a `version`, which is also in the `ETag` header. Send it as `If-Match: "4294967301"`, so that
      your change cannot overwrite a concurrent one. With `If-None-Match: *`, `PUT` only creates an account. If either
      precondition fails, the response is 412 `bad_version`. `lockkeeper account` and the console use both headers.

      **A member that is partitioned or lagging** can still accept a replaced secret or an ended login, because it
      checks credentials against its own data. Before it rejects credentials, it asks the quorum for newer accounts. If the quorum does not
      respond within a second, the client gets `unavailable` instead of `unauthenticated`, unless it sent a login
      cookie.
