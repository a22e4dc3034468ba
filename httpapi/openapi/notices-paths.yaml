  /v1/notices:
    get:
      operationId: listNotices
      tags: [operation]
      summary: List the notices of all members
      description: |
        A notice reports trouble before it becomes a failure: for example, a client that has stopped sending keepalives.
        Notices that have ended stay in the list for ten minutes. An account sees a notice about locks only if it may
        read every lock that the notice names. It sees a notice about another account only if it may read all names.
        The texts include a client's host or address only for the role `operator`.
        [Monitoring](../cluster/monitoring.md#notices) explains each kind.
      responses:
        "200": {$ref: "#/components/responses/Notices"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoMember"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
