    Problem:
      type: object
      required: [type, title, status, code, detail]
      properties:
        type: {type: string, pattern: "^urn:lockkeeper:problem:[a-z_]+$"}
        title: {type: string}
        status: {type: integer, minimum: 400, maximum: 599}
        code:
          type: string
          description: One of the [members' errors](#errors), or of [the sidecar's](sidecar-reference.md#errors).
          enum: [bad_request, lock_held, in_use, no_permits, no_limit, limit_differs, too_many_permits, hold_lost, session_lost, not_held, stale_token, no_ticket, too_many_entries, request_ended, too_many_waiters, too_many_sessions, too_many_requests, too_many_waits, too_many_streams, too_many_connections, uncertain, unavailable, shutting_down, storage_full, quota_exceeded, session_moved, not_permitted, unauthenticated, no_account, not_a_lock, body_too_large, body_timeout, unsupported_media_type, cross_origin, upgrade_required, unknown_route, method_not_allowed, deadlock, internal, barrier_closed, barrier_count, not_a_barrier, too_many_participants, not_holder, bad_version, no_value, not_a_value, no_candidate, no_member, loses_quorum, member_exists, learner_exists, learner_behind, not_a_learner, cannot_lead, defrag_running, snapshot_running, app_absent, claimed, no_claim, not_here, too_many_listeners]
        detail: {type: string}
        field: {type: string, description: The invalid field or parameter.}
        fix: {type: string, description: How to correct the request.}
        name: {type: string, description: "Name of the lock, semaphore, fence or other object."}
        account: {type: string, description: The client's account.}
        needs: {$ref: "#/components/schemas/Role", description: The lowest role that may do this.}
        holder: {$ref: "#/components/schemas/Contender"}
        position: {type: integer, format: int64, minimum: 0, description: Number of holders and waiters ahead.}
        ahead: {type: integer, format: int64, minimum: 0, description: Number of holders and waiters ahead.}
        expected_wait: {$ref: "#/components/schemas/Expected"}
        cycle: {$ref: "#/components/schemas/Links"}
        token: {$ref: "#/components/schemas/Token"}
        highest: {$ref: "#/components/schemas/Token", description: The highest token that the fence has seen.}
        permits: {type: integer, format: int64, minimum: 1, description: Number of requested permits.}
        limit: {type: integer, format: int64, minimum: 0, description: Number of permits of the semaphore.}
        in_use: {type: integer, format: int64, minimum: 0, description: Number of permits in use.}
        waiting: {type: integer, format: int64, minimum: 0, description: Number of waiters.}
        session: {$ref: "#/components/schemas/SessionID"}
        cause: {type: string, enum: [expired, closed, unknown, forced, deleted], description: Why the hold or the session ended.}
        reason: {type: string, description: Reason of a forced release.}
        routes: {type: array, items: {type: string}}
        allow: {type: string}
        owner: {type: string, description: The owner given when the barrier was closed.}
        since: {$ref: "#/components/schemas/Time"}
        count: {type: integer, format: int64, minimum: 1, description: "Number of participants that open the double barrier. For barrier_count, the number that the other participants sent."}
        participants: {type: integer, format: int64, minimum: 0, description: Number of participants at the double barrier.}
        version: {type: integer, format: int64, minimum: 0, description: The current version of the data.}
        voters: {type: integer, format: int64, minimum: 0, description: Number of voters after the change.}
        need: {type: integer, format: int64, minimum: 0, description: Number of voters that must respond.}
        answering: {type: array, items: {type: string}, description: Voters that respond.}
        silent: {type: array, items: {type: string}, description: Voters that do not respond.}
        revision: {$ref: "#/components/schemas/Revision"}
