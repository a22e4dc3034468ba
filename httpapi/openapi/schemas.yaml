security: [{}, {account: []}]
components:
  securitySchemes:
    account: {type: http, scheme: bearer, description: "An account's secret, or a JWT. A member without accounts needs neither."}
  schemas:
    Revision: {type: integer, format: int64, minimum: 0, maximum: 9007199254740991, description: Revision of the quorum's log.}
    Token: {type: integer, format: int64, minimum: 1, maximum: 9007199254740991, description: A fencing token. It increases with every grant.}
    SessionID: {type: string, pattern: "^[0-9a-f]{16}$"}
    Generation:
      type: integer
      format: int64
      minimum: 1
      maximum: 9007199254740991
      description: >-
        Grows whenever a connection, such as a stream, attaches the session. A request with another `generation` fails
        with `session_moved`.
    Duration: {type: string, pattern: "^(([0-9]+|[0-9]*[.][0-9]+)(ns|us|µs|ms|s|m|h))+$|^0$", examples: ["30s", "1m30s"]}
    Wait:
      type: string
      pattern: "^(([0-9]+|[0-9]*[.][0-9]+)(ns|us|µs|ms|s|m|h))+$|^0$|^forever$"
      description: >-
        How long the request waits. The default `"0"` tries once, and `"forever"` waits for the member's `--max-wait`.
    Name: {type: string, minLength: 1, maxLength: 1024, description: "A znode path without the leading slash."}
    RequestID:
      type: string
      maxLength: 128
      description: >-
        [Makes the request repeatable](retries.md): while its hold, place in the queue or session exists, the same id
        returns it. Use a random one. Without `session`, clients of one account share these ids, as do all clients
        without accounts. If two requests with one id give different `owner`s, the second gets `bad_request`. In a
        release, it is the `request_id` of the acquire.
    Attempt: {type: integer, minimum: 1, maximum: 2147483647, description: "1 when a request_id is sent for the first time, then 2, 3 and so on. An attempt that arrives after its request has ended fails with request_ended."}
    Text: {type: string, maxLength: 1024}
    Permits: {type: integer, minimum: 1, maximum: 2147483647, description: "Permits held or requested. Absent for a lock."}
    PermitLimit: {type: integer, minimum: 1, maximum: 2147483647, description: Number of permits of the semaphore.}
    Compat:
      type: string
      enum: ["", all]
      description: >-
        `"all"` [creates the aliases for kazoo at once](zookeeper-compatibility.md#kazoo-and-compatall). It is seldom
        needed.
    Mode: {type: string, enum: ["", read, write], description: "`read` shares the lock with other readers. `write` is exclusive, and can be downgraded to read. The default is exclusive, too."}
    LockDelay: {type: string, pattern: "^(([0-9]+|[0-9]*[.][0-9]+)(ns|us|µs|ms|s|m|h))+$|^0$", description: "Lock-delay: how long nobody can get the lock after its holder's session has expired. After a reader, other readers still can. The default is none."}
    Names: {type: array, items: {$ref: "#/components/schemas/Name"}, minItems: 1, maxItems: 100, uniqueItems: true}
    Count: {type: integer, format: int64, minimum: 1, description: Number of releases that a reentrant hold needs.}
    DeadlockMode:
      type: string
      enum: ["", refuse, report]
      description: >-
        Whether the member [refuses or reports](deadlocks.md#refuse-or-report) a wait that would close a cycle. The
        default is a setting of the member.
    Expected: {type: string, pattern: "^(([0-9]+|[0-9]*[.][0-9]+)(ns|us|µs|ms|s|m|h))+$|^0$", description: "Expected wait, estimated from the lock's recent holds. Absent if there are none, during a lock-delay, and once the holder has exceeded the usual time."}
    ElectionCompat: {type: string, enum: ["", all, latch], description: "With `all`, the request creates the aliases for kazoo clients at once. `latch` is compatible with Curator's LeaderLatch instead of its LeaderSelector."}
    Value: {type: string, description: Value that the leader publishes.}
    Priority: {type: integer, minimum: 0, maximum: 1000000, description: A leader with a lower priority is asked to hand over. The default is 0.}
    Warning: {type: string, description: "The requested ttl is outside the limits. A new session gets the nearest allowed one."}
    Strings: {type: object, additionalProperties: {type: string}}
    Time: {type: string, format: date-time}
    Deadline: {type: string, format: date-time, description: "The session cannot expire before this time, by the clock of the responding member."}
    DeadlineAfter:
      type: integer
      format: int64
      minimum: 1
      description: |
        The milliseconds from the arrival of this request to `deadline`, rounded down. They include the wait. The
        client may rely on the session until it sent this attempt, plus 0.999 times this value. If the field is
        missing, or less than a third of the TTL remains, send a keepalive before you start to work.

    Session:
      type: object
      required: [session, ttl]
      properties:
        session: {$ref: "#/components/schemas/SessionID"}
        ttl: {$ref: "#/components/schemas/Duration"}
        ttl_ms: {type: integer, format: int64, description: The ttl in milliseconds.}
        warning: {$ref: "#/components/schemas/Warning"}
        labels: {$ref: "#/components/schemas/Strings"}
        one_shot: {type: boolean, description: "The session was opened for one hold, or one place in a double barrier, and is closed with it."}
        account: {type: string, description: Account of the client that opened the session.}
        protocol:
          type: string
          enum: [rest, stream, zookeeper]
          description: >-
            Protocol of the client that opened the session. Only `GET` returns it, like `address`, `client` and the
            fields about keepalives.
        address:
          type: string
          description: >-
            The address of the client's connection, such as `"192.0.2.7:51234"`; behind a proxy, the proxy's. It follows
            a stream or ZooKeeper client that reconnects. For REST, it is that of the request that opened the session.
        client:
          type: string
          description: >-
            The first 200 bytes of the `User-Agent`, or of a stream's `client`. ZooKeeper clients send none.
        keepalive_age_ms:
          type: integer
          format: int64
          minimum: 0
          description: >-
            Time since the leader received the last keepalive. Opening the session, and each change in it, count as one.
        keepalive_unknown:
          type: string
          description: >-
            Why `keepalive_age_ms` is absent, for people: there is no leader, it does not answer within a second, or it
            has received none since it took over.
        silent_ms:
          type: integer
          format: int64
          minimum: 0
          description: >-
            Time since the leader took over, if it has received no keepalive since. The last keepalive is older than
            that.
        expires_in_ms: {type: integer, format: int64, minimum: 0, description: "The rest of the TTL. Without a keepalive, the session expires up to 1.5 s later."}
        opened: {$ref: "#/components/schemas/Time"}
        generation: {$ref: "#/components/schemas/Generation"}
        member: {type: string, pattern: "^[0-9a-f]{16}$", description: Id of the member to which the session is attached.}
        deadline: {$ref: "#/components/schemas/Deadline"}
        deadline_after_ms: {$ref: "#/components/schemas/DeadlineAfter"}
        revision: {$ref: "#/components/schemas/Revision"}
    SessionClosed:
      type: object
      required: [session, state, revision]
      properties:
        session: {$ref: "#/components/schemas/SessionID"}
        state: {type: string, enum: [closed]}
        revision: {$ref: "#/components/schemas/Revision"}
    Sessions:
      type: object
      required: [sessions, revision]
      properties:
        sessions: {type: array, items: {$ref: "#/components/schemas/Session"}}
        next: {$ref: "#/components/schemas/SessionID", description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}

    Hold:
      type: object
      required: [name, session, token, state, ttl, position, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        session: {$ref: "#/components/schemas/SessionID"}
        token: {$ref: "#/components/schemas/Token"}
        state: {type: string, enum: [held, waiting]}
        permits: {$ref: "#/components/schemas/Permits"}
        ttl: {$ref: "#/components/schemas/Duration"}
        ttl_ms: {type: integer, format: int64, description: The ttl in milliseconds.}
        warning: {$ref: "#/components/schemas/Warning"}
        deadline: {$ref: "#/components/schemas/Deadline"}
        deadline_after_ms: {$ref: "#/components/schemas/DeadlineAfter"}
        position: {type: integer, format: int64, minimum: 0, description: "0 for a holder. n for a waiter behind n others, or for the n-th waiter for permits."}
        ahead: {type: integer, format: int64, minimum: 1, description: "The same as `position`. Only for waiters."}
        expected_wait: {$ref: "#/components/schemas/Expected"}
        ticket: {type: string, description: Identifies this place in the queue.}
        owner: {$ref: "#/components/schemas/Text"}
        reason: {$ref: "#/components/schemas/Text"}
        metadata: {$ref: "#/components/schemas/Strings"}
        since: {type: string, format: date-time, description: Time of the grant.}
        mode: {type: string, enum: [read, write]}
        count: {$ref: "#/components/schemas/Count"}
        one_shot: {type: boolean, description: "An acquire has opened the session. The release of this hold closes it, and ends all its holds."}
        repeated: {type: boolean, description: The request had already been done. This is its result.}
        revision: {$ref: "#/components/schemas/Revision"}
    Released:
      type: object
      required: [name, state, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        token: {$ref: "#/components/schemas/Token", description: "Token of the released hold or waiter. For a handover, that of the new term."}
        state: {type: string, enum: [released, held], description: "`held` if a reentrant hold needs more releases."}
        count: {$ref: "#/components/schemas/Count"}
        repeated: {type: boolean, description: The lock had already been released.}
        revision: {$ref: "#/components/schemas/Revision"}
    HeldAll:
      type: object
      required: [holds, revision]
      properties:
        holds: {type: array, items: {$ref: "#/components/schemas/Hold"}, description: "Sorted by name. Fence each resource with its own lock's token: after a repeated request, the tokens can differ."}
        revision: {$ref: "#/components/schemas/Revision"}
    ReleasedAll:
      type: object
      required: [released, revision]
      properties:
        released: {type: array, items: {$ref: "#/components/schemas/Released"}, description: Sorted by name.}
        revision: {$ref: "#/components/schemas/Revision"}
    Contender:
      description: "A holder or waiter in a lock's queue, of any protocol."
      type: object
      required: [token, position]
      properties:
        token: {$ref: "#/components/schemas/Token"}
        session: {$ref: "#/components/schemas/SessionID"}
        state: {type: string, enum: [held, waiting, resting]}
        permits: {$ref: "#/components/schemas/Permits"}
        position: {type: integer, format: int64, minimum: 0}
        mode: {type: string, enum: [read, write]}
        rests_until: {type: string, format: date-time, description: "End of the lock-delay after the session of the holder has expired."}
        ahead: {type: integer, format: int64, minimum: 1, description: "The same as `position`. Only for waiters."}
        expected_wait: {$ref: "#/components/schemas/Expected"}
        owner: {type: string}
        value: {$ref: "#/components/schemas/Value", description: "Value of an election's candidate. Absent for ZooKeeper clients."}
        reason: {type: string}
        metadata: {$ref: "#/components/schemas/Strings"}
        protocol:
          type: string
          enum: [rest, stream, zookeeper]
          description: >-
            Protocol that the client uses. A candidate with [only a value](zookeeper-compatibility.md#elections) has
            none: read its session.
        door: {type: string, enum: [rest, stream, zookeeper], description: The same as `protocol`.}
        enqueued: {$ref: "#/components/schemas/Time"}
        since: {type: string, format: date-time, description: Time of the grant.}
        znode: {type: string, description: Path of the znode.}
        reservation: {type: boolean, description: "The holder sends no keepalives: its session has the label `lifetime=reservation`."}
        reserved_until:
          type: string
          format: date-time
          description: >-
            The end of the reservation's TTL, in `GET /v1/locks/{name}` and in the lists of locks and names. A renewal
            or a change of leader moves it. Absent if the leader does not answer within a second.
    SessionHold:
      description: "A lock, an election or permits that a session holds or waits for."
      type: object
      required: [name, kind, token, state, position]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        kind: {type: string, enum: [lock, semaphore], description: "An election is a lock, too."}
        token: {$ref: "#/components/schemas/Token"}
        session: {$ref: "#/components/schemas/SessionID"}
        state: {type: string, enum: [held, waiting]}
        permits: {$ref: "#/components/schemas/Permits"}
        position: {type: integer, format: int64, minimum: 0, description: "0 for a holder. n for a waiter behind n others, or for the n-th waiter for permits."}
        mode: {type: string, enum: [read, write]}
        ahead: {type: integer, format: int64, minimum: 1, description: "The same as `position`. Only for waiters."}
        owner: {type: string}
        reason: {type: string}
        metadata: {$ref: "#/components/schemas/Strings"}
        protocol: {type: string, enum: [rest, stream, zookeeper], description: Protocol that the client uses.}
        door: {type: string, enum: [rest, stream, zookeeper], description: The same as `protocol`.}
        enqueued: {$ref: "#/components/schemas/Time"}
        since: {type: string, format: date-time, description: Time of the grant.}
        znode: {type: string, description: Path of the znode.}
        reservation: {type: boolean, description: "The holder sends no keepalives: its session has the label `lifetime=reservation`."}
    SessionHolds:
      type: object
      required: [session, holds, total, revision]
      properties:
        session: {$ref: "#/components/schemas/SessionID"}
        holds: {type: array, items: {$ref: "#/components/schemas/SessionHold"}, description: "At most `limit` entries."}
        total: {type: integer, format: int64, minimum: 0, description: "Number of all holds and waits."}
        revision: {$ref: "#/components/schemas/Revision"}
    LockRow:
      type: object
      required: [name, state, contenders]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        state: {type: string, enum: [held, free, resting]}
        holder: {$ref: "#/components/schemas/Contender", description: "The holder, or the first of several readers."}
        holders: {type: array, items: {$ref: "#/components/schemas/Contender"}, description: "Not used in lists."}
        contenders: {type: integer, format: int64, minimum: 0, description: "Number of holders and waiters."}
        waiting: {type: integer, format: int64, minimum: 0, description: "Number of waiters."}
        match: {$ref: "#/components/schemas/Match"}
        first_waiter: {$ref: "#/components/schemas/Contender", description: "The next holder. Only in lists with `order`."}
    Lock:
      type: object
      required: [name, state, contenders, waiters, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        state: {type: string, enum: [held, free, resting]}
        holder: {$ref: "#/components/schemas/Contender"}
        holders: {type: array, items: {$ref: "#/components/schemas/Contender"}, description: "All readers, if there are several. At most `limit` entries."}
        contenders: {type: integer, format: int64, minimum: 0}
        waiting: {type: integer, format: int64, minimum: 0}
        waiters: {type: array, items: {$ref: "#/components/schemas/Contender"}, description: "In order. With the holders, at most `limit` entries."}
        job: {$ref: "#/components/schemas/Job"}
        revision: {$ref: "#/components/schemas/Revision"}
    Job:
      description: The last run of the scheduled job that has the lock's name.
      type: object
      required: [summary, result]
      properties:
        summary: {type: string, description: "All other fields as one line of text. For people."}
        result: {type: string, enum: [succeeded, failed, hung, lost, not_started, running, died, unknown]}
        host: {type: string}
        started: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        exit_code: {type: integer, format: int64, description: Absent if it is 0 or the job is no command.}
        last_success: {$ref: "#/components/schemas/Time"}
        not_before: {$ref: "#/components/schemas/Time", description: The end of the gap.}
    Locks:
      type: object
      required: [locks, revision]
      properties:
        locks: {type: array, items: {$ref: "#/components/schemas/LockRow"}}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        more: {type: boolean, description: "Only in lists with `order`, which have no next page: the limit has cut the list."}
        revision: {$ref: "#/components/schemas/Revision"}
    Semaphore:
      type: object
      required: [name, limit, in_use, holding, waiting, holders, waiters, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        limit: {type: integer, minimum: 0, maximum: 2147483647, description: "Number of permits of the semaphore. 0 if it is not set."}
        in_use: {type: integer, format: int64, minimum: 0, description: "Permits in use. Permits for which Curator clients still wait are included, so the number can exceed the limit."}
        holding: {type: integer, format: int64, minimum: 0, description: Total number of holders.}
        waiting: {type: integer, format: int64, minimum: 0, description: Total number of waiters.}
        holders: {type: array, items: {$ref: "#/components/schemas/Contender"}, description: "In the order of their grants. At most `limit` entries."}
        waiters: {type: array, items: {$ref: "#/components/schemas/Contender"}, description: "In order. At most `limit` entries."}
        revision: {$ref: "#/components/schemas/Revision"}
    LimitSet:
      type: object
      required: [name, limit, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        limit: {$ref: "#/components/schemas/PermitLimit"}
        revision: {$ref: "#/components/schemas/Revision"}
    Stand:
      description: A lock that a session holds or waits for.
      type: object
      required: [name, token, state]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        token: {$ref: "#/components/schemas/Token"}
        state: {type: string, enum: [held, waiting, resting]}
        since: {$ref: "#/components/schemas/Time"}
    Link:
      description: A session or owner in a chain of waits. The previous one in the chain waits for it.
      type: object
      properties:
        session: {$ref: "#/components/schemas/SessionID"}
        owner: {type: string}
        protocol: {type: string, enum: [rest, stream, zookeeper], description: Protocol that the client uses.}
        door: {type: string, enum: [rest, stream, zookeeper], description: The same as `protocol`.}
        holds: {$ref: "#/components/schemas/Stand", description: "The lock for which the previous one in the chain waits. If the state is waiting, this one does not hold the lock, but is ahead in its queue."}
        waits: {$ref: "#/components/schemas/Stand", description: The lock for which this one waits.}
    Links: {type: array, items: {$ref: "#/components/schemas/Link"}}
    SearchLimit: {type: integer, format: int64, minimum: 1, description: "Present if the search stopped after this number of holders and waiters. There may be more results."}
    Blockers:
      type: object
      required: [name, chain, cycle, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        chain: {$ref: "#/components/schemas/Links"}
        cycle: {type: boolean, description: The last one in the chain is also an earlier one.}
        search_limit: {$ref: "#/components/schemas/SearchLimit"}
        revision: {$ref: "#/components/schemas/Revision"}
    Deadlocks:
      type: object
      required: [deadlocks, total, revision]
      properties:
        deadlocks:
          type: array
          items:
            type: object
            required: [cycle, actors]
            properties:
              cycle: {$ref: "#/components/schemas/Links"}
              actors: {type: integer, format: int64, minimum: 2, description: Number of sessions and owners that wait for each other. The cycle contains some of them.}
              since: {type: string, format: date-time, description: Start of the latest wait in the cycle.}
        total: {type: integer, format: int64, minimum: 0, description: Total number of deadlocks. At most `limit` are listed.}
        search_limit: {$ref: "#/components/schemas/SearchLimit"}
        revision: {$ref: "#/components/schemas/Revision"}
    Term:
      type: object
      required: [name, session, token, state, ttl, position, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        session: {$ref: "#/components/schemas/SessionID"}
        token: {$ref: "#/components/schemas/Token"}
        state: {type: string, enum: [held, waiting]}
        ttl: {$ref: "#/components/schemas/Duration"}
        ttl_ms: {type: integer, format: int64, description: The ttl in milliseconds.}
        warning: {$ref: "#/components/schemas/Warning"}
        deadline: {$ref: "#/components/schemas/Deadline"}
        deadline_after_ms: {$ref: "#/components/schemas/DeadlineAfter"}
        position: {type: integer, format: int64, minimum: 0, description: "0 for a holder. n for a waiter behind n others."}
        ahead: {type: integer, format: int64, minimum: 1, description: "Number of holders and waiters ahead. Only for waiters."}
        expected_wait: {$ref: "#/components/schemas/Expected"}
        ticket: {type: string, description: Identifies this place in the queue.}
        owner: {$ref: "#/components/schemas/Text"}
        reason: {$ref: "#/components/schemas/Text"}
        metadata: {$ref: "#/components/schemas/Strings"}
        since: {type: string, format: date-time, description: Time of the grant.}
        one_shot: {type: boolean, description: "An acquire has opened the session. The release of this hold closes it, and ends all its holds."}
        repeated: {type: boolean, description: The request had already been done. This is its result.}
        value: {$ref: "#/components/schemas/Value"}
        priority: {$ref: "#/components/schemas/Priority"}
        revision: {$ref: "#/components/schemas/Revision"}
    Candidate:
      description: "The leader or a candidate of an election, of any protocol."
      type: object
      required: [token, position]
      properties:
        token: {$ref: "#/components/schemas/Token"}
        session: {$ref: "#/components/schemas/SessionID"}
        state: {type: string, enum: [held, waiting, resting]}
        position: {type: integer, format: int64, minimum: 0}
        mode: {type: string, enum: [read, write]}
        reservation: {type: boolean, description: "The holder sends no keepalives: its session has the label `lifetime=reservation`."}
        reserved_until:
          type: string
          format: date-time
          description: >-
            The end of the reservation's TTL, in `GET /v1/locks/{name}` and in the lists of locks and names. A renewal
            or a change of leader moves it. Absent if the leader does not answer within a second.
        rests_until: {$ref: "#/components/schemas/Time"}
        ahead: {type: integer, format: int64, minimum: 1, description: "Number of holders and waiters ahead. Only for waiters."}
        expected_wait: {$ref: "#/components/schemas/Expected"}
        owner: {type: string}
        reason: {type: string}
        metadata: {$ref: "#/components/schemas/Strings"}
        protocol:
          type: string
          enum: [rest, stream, zookeeper]
          description: >-
            Protocol that the client uses. A candidate with [only a value](zookeeper-compatibility.md#elections) has
            none: read its session.
        door: {type: string, enum: [rest, stream, zookeeper], description: The same as `protocol`.}
        enqueued: {$ref: "#/components/schemas/Time"}
        since: {type: string, format: date-time, description: Time of the grant.}
        znode: {type: string, description: Path of the znode.}
        value: {$ref: "#/components/schemas/Value"}
        priority: {$ref: "#/components/schemas/Priority"}
    Proclaimed:
      type: object
      required: [name, token, state, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        token: {$ref: "#/components/schemas/Token"}
        state: {type: string, enum: [held]}
        revision: {$ref: "#/components/schemas/Revision"}
    Election:
      type: object
      required: [name, state, total, candidates, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        state: {type: string, enum: [leader, none]}
        leader: {$ref: "#/components/schemas/Candidate"}
        total: {type: integer, format: int64, minimum: 0, description: Number of the leader and the candidates.}
        candidates: {type: array, items: {$ref: "#/components/schemas/Candidate"}, description: "In order. With the leader, at most `limit` entries. During a lock-delay, the former leader is first."}
        revision: {$ref: "#/components/schemas/Revision"}
    Observation:
      type: object
      required: [name, state, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        state: {type: string, enum: [leader, none, unknown], description: "`unknown` means that this member does not know the leader."}
        leader: {$ref: "#/components/schemas/Candidate"}
        asked: {$ref: "#/components/schemas/Candidate", description: A candidate with a higher priority that asks for leadership.}
        revision: {$ref: "#/components/schemas/Revision"}
    Fences:
      type: object
      required: [fences, revision]
      properties:
        fences:
          type: array
          items:
            type: object
            required: [name, highest]
            properties:
              name: {$ref: "#/components/schemas/Name"}
              highest: {$ref: "#/components/schemas/Token"}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    Fence:
      type: object
      required: [name, highest, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        highest: {type: integer, format: int64, minimum: 0, maximum: 9007199254740991, description: "The highest token that the fence has seen. 0 if there was none."}
        revision: {$ref: "#/components/schemas/Revision"}
    Event:
      type: object
      required: [kind, name, token, revision]
      properties:
        id: {type: string, pattern: "^[0-9]+-[0-9]+$", description: "Only in a history. In a stream, it is the id of the server-sent event."}
        kind: {type: string, enum: [acquired, released, lost, waiting, left, deadlock]}
        name: {$ref: "#/components/schemas/Name"}
        token: {$ref: "#/components/schemas/Token"}
        session: {$ref: "#/components/schemas/SessionID"}
        permits: {$ref: "#/components/schemas/Permits"}
        owner: {type: string}
        account: {type: string, description: "Account of the client that opened the session."}
        cause: {type: string, enum: [expired, forced, deleted, refused, reported], description: "Cause of a loss. For a deadlock, whether the request was refused or only reported."}
        reason: {type: string, description: "Reason of a forced release. For a deadlock, the cycle."}
        time: {$ref: "#/components/schemas/Time"}
        revision: {$ref: "#/components/schemas/Revision"}
    History:
      type: object
      required: [name, events, complete, revision]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        events: {type: array, items: {$ref: "#/components/schemas/Event"}, description: "The newest first. At most `limit` entries."}
        complete: {type: boolean, description: "`false` if there are fewer events than `limit`, and the member may have forgotten older ones."}
        revision: {$ref: "#/components/schemas/Revision"}
    Gap:
      type: object
      required: [kind, after, fix]
      properties:
        kind: {type: string, enum: [gap]}
        after: {type: string, pattern: "^[0-9]+-[0-9]+$"}
        fix: {type: string}
    Health:
      type: object
      required: [status, quorum, caught_up, storage_full, lag, revision]
      properties:
        status: {type: string, enum: [ready, degraded, unavailable]}
        reason: {type: string, enum: [stalled, no_quorum, leader_unreachable, not_caught_up, storage_full, slow_disk, shutting_down]}
        quorum: {type: boolean}
        caught_up: {type: boolean}
        storage_full: {type: boolean}
        member: {type: string}
        leader: {type: string}
        cluster: {type: string, description: "Id of the cluster, the same at all members."}
        lag: {type: integer, format: int64, minimum: 0, description: Number of known revisions that are not applied yet.}
        waiting_for: {type: array, items: {$ref: "#/components/schemas/Awaited"}}
        fix: {type: string, description: Advice if the member waits for others.}
        revision: {$ref: "#/components/schemas/Revision"}
    Awaited:
      type: object
      description: A member for which a member without data waits before it founds or joins a cluster.
      required: [address, problem]
      properties:
        name: {type: string, description: Absent for a member of the cluster to join.}
        address: {type: string, description: Address at which the member is contacted.}
        problem: {type: string, description: "Response of the member, or the reason why there is none."}
    Status:
      type: object
      required: [member, member_id, epoch, revision, sessions, locks, members]
      properties:
        member: {type: string}
        member_id: {type: string}
        version: {type: string}
        leader: {type: string}
        epoch: {type: integer, format: int64, minimum: 0}
        revision: {$ref: "#/components/schemas/Revision"}
        sessions: {type: integer, format: int64, minimum: 0}
        locks: {type: integer, format: int64, minimum: 0}
        members:
          type: array
          items: {$ref: "#/components/schemas/Member"}
        cluster: {type: string, description: "Id of the cluster, the same at all members."}
        waiting_for: {type: array, items: {$ref: "#/components/schemas/Awaited"}}
        fix: {type: string, description: Advice if the member waits for others.}
