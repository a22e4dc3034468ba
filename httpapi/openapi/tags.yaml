tags:
  - name: sessions
    description: |
      A [session](http-api.md#sessions) holds locks until it is closed or expires.

      ### Is the client alive?

      `GET /v1/sessions/{id}` and `GET /v1/sessions` [describe each session's client](#session-object). With accounts, a
      `user` reads only its account's sessions, and an `operator` reads all. A field is absent if it is not known.
  - name: locks
    description: |
      Follow the rules for [holding a lock safely](http-api.md#holding-a-lock-safely).

      ### Read and write

      Readers share the lock, and wait in [one queue](guarantees.md#locks-and-semaphores) with writers. Curator's locks
      [ignore some holders](zookeeper-compatibility.md#read-write-locks).

      ### Lock-delay

      If a holder has set `lock_delay` and its session expires, the lock is not granted for that long. A reader's
      lock-delay blocks only writers. During the delay, the lock's `state` is `resting`. The delay ends at
      `holder.rests_until`, or with a forced release. Only expiry starts the delay: a release does not.
  - name: semaphores
    description: |
      A semaphore has `limit` permits. The first acquire with a `limit` sets that number. A later acquire with a
      different `limit` fails.

      **A waiter gets a new `token` when its permits are granted.** So release with the ticket or the `request_id`,
      which always work. `release` and `keepalive` usually still accept the waiter's old token. In two cases they return
      `not_held` instead, and **the permits stay held:**

      - The member has restarted or reloaded its data since the grant.
      - The release has `force`. Read the semaphore again, and send the new token.

      If a ZooKeeper client deletes one permit's znode, the whole hold ends.
  - name: elections
    description: |
      An [election](elections.md) is a lock whose candidates have a `value` (up to 8 KiB) and a `priority`. It has no
      `mode` or `reentrant`. `compat` can also be `"latch"`, which cannot be combined with a
      [`lock_delay`](elections.md#time-to-stop).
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

      - **Conditions.** With `lock` and `if_token`, a [write is guarded](fencing.md#guarded-writes). With `version`, the data
        must have that version. With `version=none`, `PUT` only creates the value. A held lock does not stop other
        clients from overwriting data of the same name.
      - **Conditions belong in the query.** A request gets 400 if it has conditions in the body of a `DELETE`, or in
        `If-Match` or `If-None-Match`. The body of a `PUT` is only data.
      - **New znodes** are persistent, and their ACL lets every client do everything. Missing parents become containers,
        which disappear when empty. An empty container counts as missing (404).
      - **Access** needs an ACL entry for `world:anyone` or your account. Admins bypass all ACLs.

      A write fails with 409 `not_a_value` if the znode has another use:

      - a place in a queue, or [a new name that looks like kazoo's](http-api.md#one-name-for-several-things);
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
      A [fence](fencing.md) can have any name.

      A fence takes [storage](capacity.md#storage-limits) until it is deleted. **A deleted fence accepts any token
      again,** so delete it only if no program still writes to its resource.
  - name: events
    description: |
      Locks, elections and semaphores have these events:

      - `acquired`: the lock has a new holder.
      - `released`: the holder released it, or closed its session.
      - `lost`: `cause` is `expired`, `deleted` or `forced` (with its `reason`).
      - `waiting`: a client joined the queue behind others.
      - `left`: a client left the queue without the lock.
      - `deadlock`: the [cycle](deadlocks.md) in `reason` was `refused` or `reported` (`cause`). Only the member that
        found it sends this event.
      - `gap`: the member no longer has the events you missed: read the locks again.
  - name: stream
    description: |
      Lockkeeper's clients use the stream instead of the other routes.
  - name: operation
    description: |
      These routes check and change the members. [Operations](operations.md) describes the tasks.
  - name: accounts
    description: |
      A member with [authentication](security.md) requires an account, except at `/healthz`, `/readyz`, `/openapi.yaml`
      and `/v1/login`. Authenticate with a certificate, or send a secret or JWT as `Authorization: Bearer …`.

      The routes of `/v1/accounts` need the [role](security-reference.md#roles) `admin`. Members that require no account
      serve them only on `admin.sock`.

      Each account has a `version`, which is also in the `ETag` header. Send it as `If-Match: "4294967301"`, so that
      your change cannot overwrite a concurrent one. With `If-None-Match: *`, `PUT` only creates an account. If either
      precondition fails, the response is 412 `bad_version`. `lockkeeper account` and the console use both headers.

      **A member that is partitioned or lagging** can still accept a replaced secret, because it checks credentials
      against its own data. Before it rejects credentials, it asks the quorum for newer accounts. If the quorum does not
      respond within a second, the client gets `unavailable` instead of `unauthenticated`, unless it sent a login
      cookie.
