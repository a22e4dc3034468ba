# The values of a Problem's code. exit is the exit code of commands that run no program.
x-errors:
  bad_request:
    status: 400
    exit: 2
    meaning: "`field` names the invalid input, and `fix` says how to correct it"
    remedy: "Fix the client"
  cross_origin:
    status: 403
    exit: 1
    meaning: >-
      a page of another site sent the request, or a browser used a DNS name that `--browser-hosts` does not allow.
      Deno's `fetch` and native macOS and iOS apps count as browsers
    remedy: >-
      A [proxy](../cluster/proxy.md) must keep the header `Host` with its port. Use an IP address or TLS, or add the member's DNS
      name to `--browser-hosts`
  unauthenticated:
    status: 401
    exit: 1
    meaning: "the listener requires an [account](#accounts); see `fix`"
    remedy: >-
      Give the client a valid secret. `lockkeeper account rotate NAME` creates one, but the account's other secrets then
      expire after 24 hours
  not_permitted:
    status: 403
    exit: 1
    meaning: "the `account` lacks the role in `needs`, or a ZooKeeper ACL forbids it"
    remedy: "With `needs`, follow the `fix`. Otherwise run `zkCli.sh getAcl /path`, and ask the ACL's owner"
  unknown_route:
    status: 404
    exit: 3
    meaning: "no such path; `routes` lists all"
    remedy: "Compare versions with `lockkeeper doctor`"
  no_ticket:
    status: 404
    exit: 3
    meaning: "the place in the queue is gone"
    remedy: "Join the queue again"
  no_value:
    status: 404
    exit: 3
    meaning: "no such znode"
    remedy: "Check the name"
  no_candidate:
    status: 404
    exit: 3
    meaning: "the candidate no longer waits"
    remedy: "Choose a candidate from `lockkeeper leader NAME`"
  no_member:
    status: 404
    exit: 3
    meaning: "no such member"
    remedy: "Use a name or id from the list. If you retried `member remove`, the first attempt succeeded"
  no_account:
    status: 404
    exit: 3
    meaning: "no such account"
    remedy: "See `lockkeeper account list`"
  method_not_allowed:
    status: 405
    exit: 1
    meaning: "see `allow` and `fix`"
    remedy: "Fix the client"
  body_timeout:
    status: 408
    exit: 1
    meaning: "the body arrived too slowly"
    remedy: "Check the client's network, or raise `--read-timeout`"
  not_held:
    status: 409
    exit: 3
    meaning: "the session neither holds nor waits for the lock; with `force`: no session does"
    remedy: "If the request was a release, do nothing, unless it sent [the token of a waiter for permits](#semaphores). Otherwise stop working"
  deadlock:
    status: 409
    exit: 7
    meaning: "the wait would close the [`cycle`](../programs/deadlocks.md#detection)"
    remedy: "[Take locks in one order](../runbook.md#programs-wait-for-each-other)"
  session_moved:
    status: 409
    exit: 1
    meaning: "the session has a different `generation`"
    remedy: "Give each process its own session"
  not_a_lock:
    status: 409
    exit: 1
    meaning: "an ephemeral znode is in the lock's path"
    remedy: "Use another name"
  not_holder:
    status: 409
    exit: 1
    meaning: "`token` does not hold the lock; `holder` is the current holder, if there is one"
    remedy: "Stop working. Do not retry the [guarded write](../programs/guarded-writes.md) without its token"
  not_a_value:
    status: 409
    exit: 1
    meaning: "the path cannot store [data](#data)"
    remedy: "Use another name"
  not_a_barrier:
    status: 409
    exit: 1
    meaning: "the znode has another use"
    remedy: "Use another name"
  barrier_count:
    status: 409
    exit: 1
    meaning: "the others wait for `count` participants"
    remedy: "Use one `--count` for all participants"
  loses_quorum:
    status: 409
    exit: 8
    meaning: "too few of the remaining `voters` respond; see `need`, `answering`, `silent`"
    remedy: "Start the unreachable voters, or add a member. [Avoid `--force`](../runbook.md#first)"
  member_exists:
    status: 409
    exit: 1
    meaning: "a member has this address"
    remedy: "First remove the old member at that address with `lockkeeper member remove`"
  learner_exists:
    status: 409
    exit: 1
    meaning: "another learner is catching up"
    remedy: "Wait until it becomes a voter. If it never will, remove it with `lockkeeper member remove`"
  learner_behind:
    status: 409
    exit: 1
    meaning: "the learner is behind, or not running"
    remedy: "Start the learner, and wait. `--force` does not help"
  not_a_learner:
    status: 409
    exit: 1
    meaning: "the member is already a voter"
    remedy: "Nothing"
  cannot_lead:
    status: 409
    exit: 1
    meaning: "the member is a learner, or does not respond"
    remedy: >-
      Choose a voter that responds. From `defrag`,
      this code means that no other voter took over from the cluster's leader: wait until the voters have caught up, and
      retry
  defrag_running:
    status: 409
    exit: 1
    meaning: "the database is being rewritten"
    remedy: "Wait. Do not restart the member"
  snapshot_running:
    status: 409
    exit: 1
    meaning: "a snapshot is being read"
    remedy: "Wait until `lockkeeper snapshot save` or the transfer to a lagging member ends"
  no_limit:
    status: 409
    exit: 1
    meaning: "the semaphore needs a `limit` first"
    remedy: "Set it: `lockkeeper set-limit NAME 4`"
  limit_differs:
    status: 409
    exit: 1
    meaning: "the semaphore has a different `limit`"
    remedy: "Omit `limit`, or [change it](clients-reference.md#change-a-semaphores-limit)"
  too_many_permits:
    status: 409
    exit: 1
    meaning: "more permits than the `limit`"
    remedy: "Ask for fewer, or raise the semaphore's limit"
  request_ended:
    status: 409
    exit: 1
    meaning: >-
      the request with this `request_id` [is over](../programs/retries.md#why-attempts-have-numbers), or has lost one of several
      locks
    remedy: "Release by that id, and acquire with a new one"
  too_many_entries:
    status: 409
    exit: 1
    meaning: "a reentrant lock would exceed `--max-reentrant`"
    remedy: "Fix the client that never releases it, or raise the limit"
  session_lost:
    status: 410
    exit: 3
    meaning: "the session and its locks are gone; `cause`: `expired`, `closed` or `unknown`"
    remedy: "Open a new session. [Was the client paused?](../runbook.md#a-holder-is-paused-past-its-ttl)"
  hold_lost:
    status: 410
    exit: 3
    meaning: "the hold was taken away; `cause` and `reason` as in [events](#events)"
    remedy: "Stop working, and acquire again"
  stale_token:
    status: 412
    exit: 1
    meaning: "the fence has seen a higher token, `highest`"
    remedy: "Stop working. Do not reset the fence"
  bad_version:
    status: 412
    exit: 1
    meaning: "the value or account has a different `version`, does not exist, or already exists"
    remedy: "Read it again, and then retry"
  body_too_large:
    status: 413
    exit: 2
    meaning: "the body exceeds its limit (the connection then closes), or the change is too large for the replicated log"
    remedy: "Send less, or raise `--max-body-bytes` or `--max-value-bytes`"
  unsupported_media_type:
    status: 415
    exit: 1
    meaning: "the content type is not JSON"
    remedy: "Send `Content-Type: application/json`"
  no_permits:
    status: 423
    exit: 4
    meaning: "too few permits are free: `in_use`, `limit`, `waiting`"
    remedy: "Wait, unless [a holder is dead](../runbook.md#a-holder-dies)"
  lock_held:
    status: 423
    exit: 4
    meaning: "others have the lock: `holder`, `position`, `ahead`, `expected_wait`"
    remedy: "Wait, unless [the holder is dead](../runbook.md#a-holder-dies)"
  barrier_closed:
    status: 423
    exit: 4
    meaning: "the barrier is still closed: `owner`, `since`; a double barrier: `count`, `participants`"
    remedy: "Ask the `owner`, or run `lockkeeper barrier remove NAME`. For a double barrier, start the missing participants"
  in_use:
    status: 423
    exit: 4
    meaning: "the [stored name](#stored-names) is in use, has just changed, or stores the end of a job's gap that is not over"
    remedy: "Leave the name, or delete it when its clients are done"
  upgrade_required:
    status: 426
    exit: 1
    meaning: "the path needs a [WebSocket](stream.md)"
    remedy: "A [proxy](../cluster/proxy.md) drops the `Upgrade` header: configure it to allow WebSockets"
  too_many_waiters:
    status: 429
    exit: 1
    meaning: "the queue has reached `--max-waiters` or `max_queue`"
    remedy: "[Is the holder dead?](../runbook.md#a-holder-dies) Otherwise raise the limit"
  too_many_sessions:
    status: 429
    exit: 1
    meaning: "above `--max-sessions`, or the [account's share](security-reference.md#sharing-limits-between-accounts) of it"
    remedy: "Close sessions, shorten TTLs, or raise the limit"
  too_many_participants:
    status: 429
    exit: 1
    meaning: "above `--max-participants`"
    remedy: "Check who enters the barrier, or raise the limit"
  too_many_requests:
    status: 429
    exit: 1
    meaning: "[too many requests were in progress](../cluster/capacity.md#overload) for a whole second; the request had no effect. Keepalives never get this error"
    remedy: "[Is the disk slow?](../runbook.md#the-disk-is-slow)"
  too_many_waits:
    status: 429
    exit: 1
    meaning: "the request would have to wait, but this member's `--max-waiting`, or the account's share of it, is reached"
    remedy: "Try another member, or raise the limit"
  too_many_streams:
    status: 429
    exit: 1
    meaning: "this member has too many streams"
    remedy: "Try another member. Use one stream per process, or raise `--max-streams` or `--max-event-streams`"
  internal:
    status: 500
    exit: 1
    meaning: "an internal error in the member"
    remedy: "Report it, with the member's ERROR log lines"
  uncertain:
    status: 503
    exit: 6
    meaning: "the outcome is unknown"
    remedy: "With the CLI, check the result before you run the command again. Over HTTP, retry with the same `request_id`"
  unavailable:
    status: 503
    exit: 5
    meaning: >-
      no quorum or leader in time, the member has not reached `min_revision`, or a JWT needs a key that its
      [issuer](../cluster/jwt.md#jwts-and-kubernetes-service-accounts) does not provide; the request had no effect
    remedy: >-
      If the error persists, check [the quorum](../runbook.md#the-quorum-is-lost) and
      [the member](../runbook.md#lockkeepermemberstalled). Meanwhile, a read with `consistency=local` shows the last known
      state. Check that `min_revision` is from this cluster. For a JWT, run `lockkeeper doctor`
  shutting_down:
    status: 503
    exit: 5
    meaning: "the member is stopping; the request had no effect"
    remedy: "List every member in `--endpoints`, or use a DNS name that resolves to all of them"
  too_many_connections:
    status: 503
    exit: 5
    meaning: "above `--max-conns` or the limit of open files"
    remedy: "[Reuse connections](../runbook.md#lockkeeperconnectionsrefused), or raise the limit"
  storage_full:
    status: 507
    exit: 1
    meaning: >-
      the [storage](../cluster/capacity.md#storage-limits) is full, and `detail` names the limit; deletes, releases, closes and
      keepalives still work
    remedy: "[Free up space](../runbook.md#the-disk-runs-full)"
  quota_exceeded:
    status: 507
    exit: 1
    meaning: "a ZooKeeper quota forbids it"
    remedy: "`zkCli.sh listquota /path`. Remove znodes, or raise the quota"
