    Notice:
      type: object
      required: [kind, member, since, text, fix]
      properties:
        kind:
          type: string
          description: "Newer members may add kinds."
          examples: [keepalive_late, hold_long, wait_long, leader_changes, leader_stalled, disk_slow, member_paused, clock_jump, election_timeout, certificate, issuer_failed, account_share, recipe_mismatch, old_member, job_failed, job_overdue]
        member: {type: string, description: "Name of the member that the notice is about. For a notice about a session, this is the member that serves the session, or the leader if that member is unknown."}
        since: {$ref: "#/components/schemas/Time", description: When the member noticed the problem.}
        ended: {$ref: "#/components/schemas/Time", description: When the notice ended. Absent while it is active.}
        session: {$ref: "#/components/schemas/SessionID", description: "If the notice is about several sessions, one of them."}
        owner: {type: string}
        account: {type: string, description: The account that the notice is about.}
        names: {type: array, items: {type: string}, description: Locks that the text mentions.}
        cause: {type: string, description: "Why keepalives were late, if that is known: `paused` if the client's process was not running, `ran` if it was.", examples: [paused, ran]}
        text: {type: string}
        fix: {type: string, description: The recommended action.}
    Notices:
      type: object
      required: [notices, revision]
      properties:
        notices: {type: array, items: {$ref: "#/components/schemas/Notice"}, description: "Active notices come first, the most serious at the top."}
        omitted: {type: integer, format: int64, minimum: 1, description: Number of notices that are not listed. Each member reports at most 32.}
        revision: {$ref: "#/components/schemas/Revision"}
