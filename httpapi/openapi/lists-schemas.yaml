    Match: {$ref: "#/components/schemas/Contender", description: "With the parameter `owner`, the first holder or waiter that matches."}
    ElectionRow:
      type: object
      required: [name, state, total]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        state: {type: string, enum: [leader, none]}
        leader: {$ref: "#/components/schemas/Candidate"}
        total: {type: integer, format: int64, minimum: 1, description: "Number of all candidates, including the leader."}
        candidates: {type: array, maxItems: 1, items: {$ref: "#/components/schemas/Candidate"}, description: "The former leader during a lock-delay, and otherwise empty."}
        match: {$ref: "#/components/schemas/Match"}
    SemaphoreRow:
      type: object
      required: [name, limit, in_use, holding, waiting]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        limit: {type: integer, format: int64, minimum: 0, description: "Number of permits. 0 if it is not set."}
        in_use: {type: integer, format: int64, minimum: 0}
        holding: {type: integer, format: int64, minimum: 0}
        waiting: {type: integer, format: int64, minimum: 0}
        match: {$ref: "#/components/schemas/Match"}
        first_waiter: {$ref: "#/components/schemas/Contender", description: "The next holder. Only in lists with `order`."}
    BarrierRow:
      type: object
      required: [name, state, since]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        state: {type: string, enum: [closed]}
        owner: {type: string}
        since: {$ref: "#/components/schemas/Time"}
    DoubleBarrierRow:
      type: object
      required: [name, state, total]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        state: {type: string, enum: [open, closed]}
        count: {$ref: "#/components/schemas/ParticipantCount"}
        total: {type: integer, format: int64, minimum: 1, description: Number of participants.}
    NameRow:
      type: object
      required: [name, kind]
      description: One use of a name. It also has the fields of an entry in the list of its kind.
      additionalProperties: true
      properties:
        name: {$ref: "#/components/schemas/Name"}
        kind: {type: string, enum: [lock, election, semaphore, barrier, double_barrier, fence, job]}
    NamePage:
      type: object
      required: [names, revision]
      properties:
        names: {type: array, items: {$ref: "#/components/schemas/NameRow"}}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    JobRow:
      type: object
      required: [name, summary, result, overdue, troubled, forget]
      properties:
        name: {$ref: "#/components/schemas/Name"}
        summary: {type: string, description: "A human-readable line about the last run."}
        result: {type: string, enum: [succeeded, failed, hung, lost, not_started, running, died, unknown]}
        host: {type: string}
        started: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        exit_code: {type: integer, format: int64, description: "Exit code of the last run. Absent if it is 0, or if the job is not a command."}
        last_success: {$ref: "#/components/schemas/Time"}
        not_before: {$ref: "#/components/schemas/Time", description: The end of the gap.}
        expect_ms: {type: integer, format: int64, minimum: 1, description: The longest expected time from one success to the next.}
        failure: {type: string, enum: [failed, hung, died, lost], description: "The result of the failed run that makes the job troubled. That is not always the last run."}
        overdue: {type: boolean, description: The job has recorded no success within expect_ms.}
        troubled: {type: boolean, description: The job has a failure or is overdue.}
        forget: {type: boolean, description: The leader deletes the job ten minutes after its gap.}
    JobPage:
      type: object
      required: [jobs, revision]
      properties:
        jobs: {type: array, items: {$ref: "#/components/schemas/JobRow"}}
        total: {type: integer, format: int64, minimum: 0, description: Number of jobs on all pages. Only on the first page.}
        troubled: {type: integer, format: int64, minimum: 0, description: Number of troubled jobs on all pages. Only on the first page.}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    ElectionPage:
      type: object
      required: [elections, revision]
      properties:
        elections: {type: array, items: {$ref: "#/components/schemas/ElectionRow"}}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    SemaphorePage:
      type: object
      required: [semaphores, revision]
      properties:
        semaphores: {type: array, items: {$ref: "#/components/schemas/SemaphoreRow"}}
        more: {type: boolean, description: "The list was truncated at `limit`. Only in lists with `order`, which have no next page."}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    BarrierPage:
      type: object
      required: [barriers, revision]
      properties:
        barriers: {type: array, items: {$ref: "#/components/schemas/BarrierRow"}}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    DoubleBarrierPage:
      type: object
      required: [double_barriers, revision]
      properties:
        double_barriers: {type: array, items: {$ref: "#/components/schemas/DoubleBarrierRow"}}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    StoredPage:
      type: object
      required: [stored, revision]
      properties:
        stored: {type: array, items: {$ref: "#/components/schemas/StoredRow"}}
        next: {type: string, description: The parameter `after` of the next page. Absent on the last page.}
        revision: {type: integer, format: int64}
    PrunePage:
      type: object
      required: [prune, revision]
      properties:
        prune: {type: array, items: {$ref: "#/components/schemas/StoredRow"}}
        next: {type: string, description: The parameter `after` of the next page. Absent on the last page.}
        revision: {type: integer, format: int64}
    StoredRow:
      type: object
      required: [name, kind]
      properties:
        name: {type: string}
        kind: {type: string, enum: [value, job, semaphore, barrier, double_barrier, contender, empty, protected]}
        bytes: {type: integer, format: int64, description: Length of the data. Absent if it is 0.}
        children: {type: integer, format: int64, description: Number of znodes directly below it. Absent if it is 0.}
        modified: {$ref: "#/components/schemas/Time"}
        in_use: {type: boolean, description: Absent if it is false.}
