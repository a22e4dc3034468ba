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

      With `lock_delay`, nobody gets the lock for that time after the holder's session expires; a reader's delay blocks
      only writers. The lock's `state` is `resting` until the time `holder.rests_until` or a forced release. Only expiry
      starts the delay.
  - name: semaphores
    description: |
      A semaphore has `limit` permits. The first acquire with a `limit` sets it; later acquires with another one fail.

      **A waiter gets a new `token` when its permits are granted.** So release with the ticket or the `request_id`,
      which always work. `release` and `keepalive` usually still accept the waiter's old token. In two cases they answer
      `not_held` instead, and **the permits stay held:**

      - The member has restarted or reloaded its data since the grant.
      - The release has `force`. Read the semaphore again, and send the new token.

      If a ZooKeeper client deletes one permit's znode, the whole hold ends.
  - name: elections
    description: |
      An [election](elections.md) is a lock whose candidates have a `value` (up to 8 KiB) and a `priority`. It has no
      `mode` or `reentrant`. `compat` can also be `"latch"`, which excludes a [`lock_delay`](elections.md#time-to-stop).
  - name: barriers
    description: |
      Clients wait at a closed barrier until any client opens it. It stays closed even if the client that closed it is
      gone.

      ### Double barriers

      Participants continue when enough have entered, and again when all have left. Late participants pass an open
      barrier at once, until all have left.

      **For several rounds,** give each enter a new `request_id`, number its attempts, and leave with the `token`.
      Otherwise a late enter or leave can count for the next round.

      A participant is removed when its session expires. If all sessions expire, the next enter closes the barrier
      again; until then, it stays open for ZooKeeper clients. Members cannot check a ZooKeeper client's count, and
      Curator's participants stay after their wait times out.
  - name: data
    description: |
      A name can store a value: the bytes of its znode.

      - **Conditions.** With `lock` and `if_token`, a [write is guarded](fencing.md#guarded-writes). With `version`, the data
        must have that version. With `version=none`, `PUT` only creates the value. A held lock does not stop other
        clients from overwriting data of the same name.
      - **Conditions belong in the query.** In the body of a `DELETE`, or in `If-Match` or `If-None-Match`, they get
        400. The body of a `PUT` is only data.
      - **New znodes** are persistent, and their ACL lets every client do everything. Missing parents become containers,
        which disappear when empty. An empty container counts as missing (404).
      - **Access** needs an ACL entry for `world:anyone` or your account. Admins pass every ACL.

      A write fails with 409 `not_a_value` if the znode has another use:

      - a place in a queue, or [a new name that looks like kazoo's](http-api.md#one-name-for-several-things);
      - an ephemeral znode;
      - a part of a semaphore or double barrier in use;
      - a container with a ZooKeeper client's data, which can only be deleted;
      - the name of a held lock that has no data yet.

      ### Stored names

      In the lists `/v1/stored` and `/v1/prune`, each name comes before the names below it. Siblings are sorted by name,
      except that those ending in ten or more digits come first, by that number. A page ends after about 20,000 znodes,
      so it can be short or empty: continue while it has `next`.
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
      A [protected](security.md) member requires an account, except at `/healthz`, `/readyz`, `/openapi.yaml` and
      `/v1/login`. Authenticate with a certificate, or send a secret or JWT as `Authorization: Bearer …`.

      The routes of `/v1/accounts` need the [role](security-reference.md#roles) `admin`. Members that require no account
      serve them only on `admin.sock`.

      Each account has a `version`, also in the header `ETag`. Send it as `If-Match: "4294967301"`, so that your change
      cannot undo another one. With `If-None-Match: *`, `PUT` only creates. Otherwise the response is 412 `bad_version`.
      `lockkeeper account` and the console use both.

      **A member that is cut off or behind** can still accept a replaced secret, because it checks credentials against
      its own data. Before it rejects credentials, it asks the quorum for newer accounts. Without an answer in a second,
      the response is `unavailable` instead of `unauthenticated`, except for a login cookie.
