    Notice:
      type: object
      required: [kind, member, since, text, fix]
      properties:
        kind:
          type: string
          description: "Newer members may add kinds."
          examples: [keepalive_late, hold_long, wait_long, leader_changes, leader_stalled, disk_slow, member_paused, clock_jump, election_timeout, certificate, account_share, recipe_mismatch, job_failed, job_overdue]
        member: {type: string, description: "Name of the member that the notice is about. For a session, it is the member that serves it, if that is known, or else the leader."}
        since: {$ref: "#/components/schemas/Time", description: When the member noticed it.}
        ended: {$ref: "#/components/schemas/Time", description: Missing while the notice lasts.}
        session: {$ref: "#/components/schemas/SessionID", description: "If the notice is about several sessions, one of them."}
        owner: {type: string}
        account: {type: string, description: The account that the notice is about.}
        names: {type: array, items: {type: string}, description: Locks that the text mentions.}
        cause: {type: string, description: "Why keepalives were late, if that is known: paused if the client's process did not run, ran if it did.", examples: [paused, ran]}
        text: {type: string}
        fix: {type: string, description: What to do about it.}
    Notices:
      type: object
      required: [notices, revision]
      properties:
        notices: {type: array, items: {$ref: "#/components/schemas/Notice"}, description: "Active notices come first, the most serious at the top."}
        omitted: {type: integer, format: int64, minimum: 1, description: Number of further notices. Each member reports at most 32.}
        revision: {$ref: "#/components/schemas/Revision"}
