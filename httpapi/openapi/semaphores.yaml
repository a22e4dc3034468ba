  /v1/semaphores/{name}:
    parameters:
      - {$ref: "#/components/parameters/Name"}
    get:
      operationId: getSemaphore
      tags: [semaphores]
      summary: Get a semaphore
      description: |
        Returns the limit, the holders and the waiters, in order. An unused semaphore has no limit.
      parameters:
        - {$ref: "#/components/parameters/Limit"}
        - {$ref: "#/components/parameters/Consistency"}
        - {$ref: "#/components/parameters/MinRevision"}
      responses:
        "200": {$ref: "#/components/responses/Semaphore"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "405": {$ref: "#/components/responses/WrongMethod"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: setLimit
      tags: [semaphores]
      summary: Set the number of permits
      description: |
        See [how to change a limit](clients-reference.md#change-a-semaphores-limit) while programs run.
      parameters:
        - {$ref: "#/components/parameters/QueryPermitLimit"}
      requestBody: {$ref: "#/components/requestBodies/SetLimit"}
      responses:
        "200": {$ref: "#/components/responses/LimitSet"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "405": {$ref: "#/components/responses/WrongMethod"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/Conflict"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/Full"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/semaphores/{name}/acquire:
    parameters:
      - {$ref: "#/components/parameters/Name"}
    post:
      operationId: acquirePermits
      tags: [semaphores]
      summary: Acquire permits
      description: |
        Acquires all requested permits or none. Requests are served in FIFO order: a small one does not overtake a large
        one.
      parameters:
        # include queue-fields as parameters
        - {$ref: "#/components/parameters/QueryWait"}
        - {$ref: "#/components/parameters/QueryPermits"}
        - {$ref: "#/components/parameters/QueryPermitLimit"}
        - {$ref: "#/components/parameters/QueryMaxHold"}
      requestBody: {$ref: "#/components/requestBodies/AcquirePermits"}
      responses:
        "200": {$ref: "#/components/responses/Held200"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Gone"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "423": {$ref: "#/components/responses/Held"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/Full"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/semaphores/{name}/enqueue:
    parameters:
      - {$ref: "#/components/parameters/Name"}
    post:
      operationId: enqueuePermits
      tags: [semaphores]
      summary: Join a semaphore's queue
      description: |
        Joins the queue without waiting, and returns a ticket. Then wait with that ticket, and keep the session alive. A
        hold gets a new token when it is granted; a waiter's token only identifies its place in the queue.
      parameters:
        # include queue-fields as parameters
        - {$ref: "#/components/parameters/QueryPermits"}
        - {$ref: "#/components/parameters/QueryPermitLimit"}
      requestBody: {$ref: "#/components/requestBodies/EnqueuePermits"}
      responses:
        "200": {$ref: "#/components/responses/Held200"}
        "202": {$ref: "#/components/responses/Waiting202"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Gone"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "507": {$ref: "#/components/responses/Full"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/semaphores/{name}/release:
    parameters:
      - {$ref: "#/components/parameters/Name"}
    post:
      operationId: releasePermits
      tags: [semaphores]
      summary: Release permits
      description: |
        Releases all permits of one hold. The token or request_id selects the hold; the default is the session's oldest.
        A retried release also succeeds, unless it is forced. A forced release needs a token.
      parameters:
        - {$ref: "#/components/parameters/QuerySession"}
        - {$ref: "#/components/parameters/QueryGeneration"}
        - {$ref: "#/components/parameters/QueryToken"}
        - {$ref: "#/components/parameters/QueryRequestID"}
        - {$ref: "#/components/parameters/QueryForce"}
        - {$ref: "#/components/parameters/QueryReason"}
      requestBody: {$ref: "#/components/requestBodies/Release"}
      responses:
        "200": {$ref: "#/components/responses/Released"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Gone"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/semaphores/{name}/keepalive:
    parameters:
      - {$ref: "#/components/parameters/Name"}
    post:
      operationId: keepPermits
      tags: [semaphores]
      summary: Keep permits alive
      description: |
        Keeps the session alive and reports whether it still holds the permits or waits for them.
        The token selects the hold; the default is the session's oldest.
      parameters:
        - {$ref: "#/components/parameters/QuerySession"}
        - {$ref: "#/components/parameters/QueryGeneration"}
        - {$ref: "#/components/parameters/QueryToken"}
      requestBody: {$ref: "#/components/requestBodies/OneHold"}
      responses:
        "200": {$ref: "#/components/responses/Held200"}
        "202": {$ref: "#/components/responses/Waiting202"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "408": {$ref: "#/components/responses/BodyTimeout"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Gone"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "415": {$ref: "#/components/responses/UnsupportedMediaType"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
