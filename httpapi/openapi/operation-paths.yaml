  /v1/members:
    get:
      operationId: listMembers
      tags: [operation]
      summary: List the members
      parameters:
        - $ref: "#/components/parameters/Consistency"
        - $ref: "#/components/parameters/MinRevision"
      responses:
        "200": {$ref: "#/components/responses/Members"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NoMember"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: addMember
      tags: [operation]
      summary: Add a member
      description: |
        Adds the member as a learner, which has no vote. Then start it with --join. It catches up
        and becomes a voter automatically. This request is optional: --join also adds the member.
      parameters:
        - {name: peer, in: query, description: "Peer address of the new member.", schema: {type: string, maxLength: 1024}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                peer: {type: string, maxLength: 1024, description: Peer address of the new member.}
      responses:
        "200": {$ref: "#/components/responses/Members"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoMember"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/MemberConflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/members/{id}:
    parameters:
      - {name: id, in: path, required: true, description: "The member's id or name.", schema: {type: string, minLength: 1}}
    delete:
      operationId: removeMember
      tags: [operation]
      summary: Remove a member
      description: |
        The removal is permanent, and the member's data directory is no longer usable. If the member is the leader,
        leadership moves first. The request is rejected if too few of the other voters respond to form a quorum. `force`
        skips the [quorum check](../cluster/members.md#the-quorum-check).
      parameters:
        - {name: force, in: query, description: "Continue even if the quorum would be lost.", schema: {type: boolean}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                force: {type: boolean, description: Continue even if the quorum would be lost.}
      responses:
        "200": {$ref: "#/components/responses/Members"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoMember"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/MemberConflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/members/{id}/promote:
    parameters:
      - {name: id, in: path, required: true, description: "The member's id or name.", schema: {type: string, minLength: 1}}
    post:
      operationId: promoteMember
      tags: [operation]
      summary: Make a learner a voter
      description: |
        A member that was started with --join becomes a voter automatically. `force` skips the
        [quorum check](../cluster/members.md#the-quorum-check).
      parameters:
        - {name: force, in: query, description: "Continue even if the quorum would be lost.", schema: {type: boolean}}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                force: {type: boolean, description: Continue even if the quorum would be lost.}
      responses:
        "200": {$ref: "#/components/responses/Members"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoMember"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/MemberConflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/members/{id}/lead:
    parameters:
      - {name: id, in: path, required: true, description: "The member's id or name.", schema: {type: string, minLength: 1}}
    post:
      operationId: moveLeader
      tags: [operation]
      summary: Make a member the leader
      responses:
        "200": {$ref: "#/components/responses/Members"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoMember"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/MemberConflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/snapshot:
    get:
      operationId: snapshot
      tags: [operation]
      summary: Get a snapshot
      description: |
        Returns the current database of this member, followed by its SHA-256. It contains all data of the cluster,
        including data protected by ACLs and the secret for the sessions' passwords. Restore it only with
        `lockkeeper snapshot restore`. After a restore with etcd's own tools, the cluster would issue the same tokens
        again.

        The member first catches up, and [compares its data with the other members'](../cluster/backup.md#save-a-snapshot), which
        takes longer for a larger database. With `consistency=local`, the request is like `snapshot save --local`: it needs no
        quorum, but the data may be stale or corrupt.
      parameters:
        - $ref: "#/components/parameters/Consistency"
        - $ref: "#/components/parameters/MinRevision"
      responses:
        "200": {$ref: "#/components/responses/Snapshot"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NoMember"}
        "409": {$ref: "#/components/responses/DefragRuns"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/defrag:
    post:
      operationId: defrag
      tags: [operation]
      summary: Defragment this member's database
      description: |
        Rewrites the database without its unused space. This member applies no changes during the rewrite. A leader
        first transfers leadership to another voter. If there is no other voter, the whole cluster is blocked. Run it on
        one member at a time, and wait until the previous member's `/readyz` returns 200. See
        [Defragmenting](../cluster/stored-data.md#defragmenting).
      responses:
        "200": {$ref: "#/components/responses/Defragmented"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoMember"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/DefragRefused"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/diagnosis:
    get:
      operationId: diagnose
      tags: [operation]
      summary: Measure this member
      description: |
        Measures this member's clock, its disk latency, its round-trip times to the other members, and how close it is
        to its limits. That takes a second or two. Only one measurement can run at a time.
      responses:
        "200": {$ref: "#/components/responses/Diagnosis"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NoMember"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
