  /v1/barriers/{name}:
    parameters:
      - $ref: "#/components/parameters/Name"
    get:
      operationId: getBarrier
      tags: [barriers]
      summary: Get a barrier
      parameters:
        - $ref: "#/components/parameters/Consistency"
        - $ref: "#/components/parameters/MinRevision"
      responses:
        "200": {$ref: "#/components/responses/Barrier"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "405": {$ref: "#/components/responses/WrongMethod"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: setBarrier
      tags: [barriers]
      summary: Close a barrier
      description: |
        Clients that wait at the barrier block until it is opened. Closing a closed barrier has no
        effect.
      parameters:
        - $ref: "#/components/parameters/QueryOwner"
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                owner: {$ref: "#/components/schemas/Text"}
      responses:
        "200": {$ref: "#/components/responses/Barrier"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "405": {$ref: "#/components/responses/WrongMethod"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/BarrierConflict"}
        "410": {$ref: "#/components/responses/Gone"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/Full"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: removeBarrier
      tags: [barriers]
      summary: Open a barrier
      description: |
        All waiting clients continue. Opening an open barrier has no effect.
      responses:
        "200": {$ref: "#/components/responses/Barrier"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "405": {$ref: "#/components/responses/WrongMethod"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/BarrierConflict"}
        "410": {$ref: "#/components/responses/Gone"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/Full"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/barriers/{name}/wait:
    parameters:
      - $ref: "#/components/parameters/Name"
    post:
      operationId: waitBarrier
      tags: [barriers]
      summary: Wait at a barrier
      description: |
        The request blocks until the barrier is open. If the wait times out first, the response is 423 `barrier_closed`.
      parameters:
        - $ref: "#/components/parameters/QueryWait"
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                wait: {$ref: "#/components/schemas/Wait"}
      responses:
        "200": {$ref: "#/components/responses/Barrier"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "410": {$ref: "#/components/responses/Gone"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "423": {$ref: "#/components/responses/BarrierClosed"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/Full"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/double-barriers/{name}:
    parameters:
      - $ref: "#/components/parameters/Name"
    get:
      operationId: getDoubleBarrier
      tags: [barriers]
      summary: Get a double barrier
      parameters:
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/Consistency"
        - $ref: "#/components/parameters/MinRevision"
      responses:
        "200": {$ref: "#/components/responses/DoubleBarrier"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "405": {$ref: "#/components/responses/WrongMethod"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/double-barriers/{name}/enter:
    parameters:
      - $ref: "#/components/parameters/Name"
    post:
      operationId: enterBarrier
      tags: [barriers]
      summary: Enter a double barrier
      description: |
        Waits for `count` participants; all of them must send the same `count`. If the `wait` times out first (423
        `barrier_closed`) or the connection closes, the participant is removed. With a `request_id` or the participant's
        `id`, the request is idempotent, and you can retry it at any member.

        Without `session`, the member opens a session, and keeps it alive while the request waits. After the response,
        send keepalives yourself. The leave request closes the session, unless you have acquired something else in it.
      parameters:
        - $ref: "#/components/parameters/QuerySession"
        - $ref: "#/components/parameters/QueryGeneration"
        - $ref: "#/components/parameters/QueryTTL"
        - $ref: "#/components/parameters/QueryWait"
        - $ref: "#/components/parameters/QueryOwner"
        - $ref: "#/components/parameters/QueryRequestID"
        - $ref: "#/components/parameters/QueryAttempt"
        - $ref: "#/components/parameters/QueryParticipantCount"
        - $ref: "#/components/parameters/QueryParticipantID"
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                session: {$ref: "#/components/schemas/SessionID"}
                generation: {$ref: "#/components/schemas/Generation"}
                ttl: {$ref: "#/components/schemas/Duration"}
                labels: {$ref: "#/components/schemas/Strings"}
                wait: {$ref: "#/components/schemas/Wait"}
                owner: {$ref: "#/components/schemas/Text"}
                request_id: {$ref: "#/components/schemas/RequestID"}
                attempt: {$ref: "#/components/schemas/Attempt"}
                count: {$ref: "#/components/schemas/ParticipantCount"}
                id: {$ref: "#/components/schemas/ParticipantID"}
      responses:
        "200": {$ref: "#/components/responses/Entered"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/BarrierConflict"}
        "410": {$ref: "#/components/responses/Gone"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "423": {$ref: "#/components/responses/BarrierClosed"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/Full"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/double-barriers/{name}/leave:
    parameters:
      - $ref: "#/components/parameters/Name"
    post:
      operationId: leaveBarrier
      tags: [barriers]
      summary: Leave a double barrier
      description: |
        Send the `session` and `id` that enter returned, and optionally its `token`. The response is 200 when all
        participants have left, or 202 if the `wait` times out first. The participant with the lowest id stays in the
        barrier until its wait is over, as in Curator. Any other participant is removed immediately.
      parameters:
        - $ref: "#/components/parameters/QuerySession"
        - $ref: "#/components/parameters/QueryGeneration"
        - $ref: "#/components/parameters/QueryWait"
        - $ref: "#/components/parameters/QueryToken"
        - $ref: "#/components/parameters/QueryParticipantID"
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                session: {$ref: "#/components/schemas/SessionID"}
                generation: {$ref: "#/components/schemas/Generation"}
                wait: {$ref: "#/components/schemas/Wait"}
                token: {$ref: "#/components/schemas/Token"}
                id: {$ref: "#/components/schemas/ParticipantID"}
      responses:
        "200": {$ref: "#/components/responses/Left"}
        "202": {$ref: "#/components/responses/OthersThere"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/BarrierConflict"}
        "410": {$ref: "#/components/responses/Gone"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/Full"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/data/{name}:
    parameters:
      - $ref: "#/components/parameters/Name"
    get:
      operationId: getValue
      tags: [data]
      summary: Read a znode
      description: |
        The body is the raw data of the znode `/{name}`. The response headers contain its metadata.
      parameters:
        - $ref: "#/components/parameters/Consistency"
        - $ref: "#/components/parameters/MinRevision"
      responses:
        "200": {$ref: "#/components/responses/Value"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoValue"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: putValue
      tags: [data]
      summary: Write a znode
      description: |
        The body can have any content type, and is stored unchanged.
      parameters:
        - $ref: "#/components/parameters/QueryIfToken"
        - $ref: "#/components/parameters/QueryGuardLock"
        - $ref: "#/components/parameters/QueryVersion"
      requestBody:
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200": {$ref: "#/components/responses/Written"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/ValueConflict"}
        "410": {$ref: "#/components/responses/Gone"}
        "412": {$ref: "#/components/responses/BadVersion"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/Full"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteValue
      tags: [data]
      summary: Delete data
      description: |
        If there are names below the znode, only its data is deleted, and the znode stays. In that case, the znode's own
        ACL must allow you to write.
      parameters:
        - $ref: "#/components/parameters/QueryIfToken"
        - $ref: "#/components/parameters/QueryGuardLock"
        - $ref: "#/components/parameters/QueryVersion"
      responses:
        "200": {$ref: "#/components/responses/Deleted"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoValue"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/ValueConflict"}
        "410": {$ref: "#/components/responses/Gone"}
        "412": {$ref: "#/components/responses/BadVersion"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/Full"}
        default: {$ref: "#/components/responses/Problem"}
