  /v1/names:
    get:
      operationId: listNames
      tags: [locks]
      summary: List the names of all kinds
      description: |
        Lists every use of a name, with its kind. One name can have several entries, such as a lock and its fence. The
        parameter `limit` counts names rather than entries. The list is sorted by name, and contains only names that the
        client may read.
      parameters:
        - {name: name, in: query, description: "List only this name. Cannot be combined with `prefix`.", schema: {$ref: "#/components/schemas/Name"}}
        - {name: include, in: query, description: "Also list scheduled jobs, with the kind `job`.", schema: {type: string, enum: [jobs]}}
        - $ref: "#/components/parameters/Prefix"
        - $ref: "#/components/parameters/Contains"
        - $ref: "#/components/parameters/OwnerPart"
        - $ref: "#/components/parameters/AfterName"
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/Consistency"
        - $ref: "#/components/parameters/MinRevision"
      responses:
        "200": {$ref: "#/components/responses/NamePage"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/jobs:
    get:
      operationId: listJobs
      tags: [locks]
      summary: List the scheduled jobs
      description: |
        Lists the jobs that the client may read: first the troubled ones, then the others, each sorted by name. The
        parameter `owner` filters by the host of the last run. [Jobs](jobs-reference.md#the-last-run) explains the results.
      parameters:
        - {name: name, in: query, description: "List only this name. Cannot be combined with `prefix`.", schema: {$ref: "#/components/schemas/Name"}}
        - $ref: "#/components/parameters/Prefix"
        - $ref: "#/components/parameters/Contains"
        - $ref: "#/components/parameters/OwnerPart"
        - {name: after, in: query, description: The value of `next` in the previous page., schema: {type: string}}
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/Consistency"
        - $ref: "#/components/parameters/MinRevision"
      responses:
        "200": {$ref: "#/components/responses/JobPage"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/elections:
    get:
      operationId: listElections
      tags: [elections]
      summary: List the elections
      description: |
        Lists the elections whose leader is a Lockkeeper client or Curator's LeaderLatch. Other elections of ZooKeeper
        clients appear as locks. The list is sorted by name, and contains only names that the client may read.
      parameters:
        - $ref: "#/components/parameters/Prefix"
        - $ref: "#/components/parameters/Contains"
        - $ref: "#/components/parameters/OwnerPart"
        - $ref: "#/components/parameters/AfterName"
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/Consistency"
        - $ref: "#/components/parameters/MinRevision"
      responses:
        "200": {$ref: "#/components/responses/ElectionPage"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/semaphores:
    get:
      operationId: listSemaphores
      tags: [semaphores]
      summary: List the semaphores
      description: |
        Lists the semaphores that have a limit or permits in use. The list is sorted by name, and contains only names
        that the client may read.
      parameters:
        - name: order
          in: query
          description: "`waiting`: only semaphores with waiters, the longest wait first. Omits semaphores whose holders all have the metadata `lifetime=application`. Cannot be combined with `after`."
          schema: {type: string, enum: [waiting]}
        - $ref: "#/components/parameters/Prefix"
        - $ref: "#/components/parameters/Contains"
        - $ref: "#/components/parameters/OwnerPart"
        - $ref: "#/components/parameters/AfterName"
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/Consistency"
        - $ref: "#/components/parameters/MinRevision"
      responses:
        "200": {$ref: "#/components/responses/SemaphorePage"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/barriers:
    get:
      operationId: listBarriers
      tags: [barriers]
      summary: List the closed barriers
      description: |
        Lists the barriers that Lockkeeper clients have closed. The list is sorted by name, and contains only names that
        the client may read. A barrier that a ZooKeeper client has closed is not listed, because ZooKeeper's recipes do
        not mark their znodes as barriers. `GET /v1/barriers/{name}` still shows it.
      parameters:
        - $ref: "#/components/parameters/Prefix"
        - $ref: "#/components/parameters/Contains"
        - $ref: "#/components/parameters/OwnerPart"
        - $ref: "#/components/parameters/AfterName"
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/Consistency"
        - $ref: "#/components/parameters/MinRevision"
      responses:
        "200": {$ref: "#/components/responses/BarrierPage"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/double-barriers:
    get:
      operationId: listDoubleBarriers
      tags: [barriers]
      summary: List the double barriers
      description: |
        Lists the double barriers that have participants. The list is sorted by name, and contains only names that the
        client may read.
      parameters:
        - $ref: "#/components/parameters/Prefix"
        - $ref: "#/components/parameters/Contains"
        - $ref: "#/components/parameters/OwnerPart"
        - $ref: "#/components/parameters/AfterName"
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/Consistency"
        - $ref: "#/components/parameters/MinRevision"
      responses:
        "200": {$ref: "#/components/responses/DoubleBarrierPage"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/stored:
    parameters:
      - {name: prefix, in: query, description: Only names that begin with this text., schema: {type: string}}
      - {name: after, in: query, description: The field `next` of the previous page., schema: {type: string}}
      - $ref: "#/components/parameters/Limit"
      - $ref: "#/components/parameters/Consistency"
      - $ref: "#/components/parameters/MinRevision"
    get:
      operationId: listStored
      tags: [data]
      summary: List the stored names
      description: |
        Lists the [stored names](../cluster/stored-data.md#stored-names): the znodes that no session owns. A name appears only if your
        account may read it, and the ACLs of the znodes above it allow you to list their children.
      responses:
        "200": {$ref: "#/components/responses/StoredPage"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/stored/{name}:
    parameters:
      - {name: name, in: path, required: true, description: A stored name or the name of a job or semaphore., schema: {type: string}}
    delete:
      operationId: deleteStored
      tags: [data]
      summary: Delete a stored name that is not in use
      description: |
        The names below the deleted name stay. If the name is not stored itself, but is only a directory, the request
        deletes the job and the idle semaphore of that name. If the name is in use, the response is 423 `in_use`. Needs
        the role `operator`.
      responses:
        "200": {$ref: "#/components/responses/Deleted"}
        "404": {$ref: "#/components/responses/NoValue"}
        "423": {$ref: "#/components/responses/Problem"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/prune:
    parameters:
      - {name: unchanged_for, in: query, required: true, description: "Minimum time since the last change, by the leader's clock, such as 720h.", schema: {type: string}}
      - {name: prefix, in: query, description: Only names that begin with this text., schema: {type: string}}
      - {name: after, in: query, description: The field `next` of the previous page., schema: {type: string}}
      - $ref: "#/components/parameters/Limit"
    get:
      operationId: listPrunable
      tags: [data]
      summary: List the old jobs and idle semaphores
      description: |
        Lists one page of the [jobs and idle semaphores](../cluster/stored-data.md#pruning-jobs-and-semaphores) that `POST` would
        delete. Needs the role `operator`.
      responses:
        "200": {$ref: "#/components/responses/PrunePage"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
    post:
      operationId: prune
      tags: [data]
      summary: Delete old jobs and idle semaphores
      description: |
        Deletes one page of old jobs and idle semaphores, and returns the deleted ones. It skips names that are in use
        or that change during the request, and jobs whose gap is not over. A job with an expectation stays until it has
        been overdue for unchanged_for. Needs the role `operator`.
      responses:
        "200": {$ref: "#/components/responses/PrunePage"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/TooMany"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        default: {$ref: "#/components/responses/Problem"}
