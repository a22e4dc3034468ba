    Match: {$ref: "#/components/schemas/Contender", description: "With the parameter `owner`, the first holder or waiter that matches."}
    ElectionRow:
      type: object
      required: [name, state, total]
      additionalProperties: false
      properties:
        name: {$ref: "#/components/schemas/Name"}
        state: {enum: [leader, none]}
        leader: {$ref: "#/components/schemas/Candidate"}
        total: {type: integer, minimum: 1, description: "Number of all candidates, including the leader."}
        candidates: {type: array, maxItems: 0, items: {$ref: "#/components/schemas/Candidate"}, description: Empty in a list.}
        match: {$ref: "#/components/schemas/Match"}
    SemaphoreRow:
      type: object
      required: [name, limit, in_use, holding, waiting]
      additionalProperties: false
      properties:
        name: {$ref: "#/components/schemas/Name"}
        limit: {type: integer, minimum: 0, description: "Number of permits. 0 if it is not set."}
        in_use: {type: integer, minimum: 0}
        holding: {type: integer, minimum: 0}
        waiting: {type: integer, minimum: 0}
        match: {$ref: "#/components/schemas/Match"}
        first_waiter: {$ref: "#/components/schemas/Contender", description: "The next holder. Only in lists with `order`."}
    BarrierRow:
      type: object
      required: [name, state, since]
      additionalProperties: false
      properties:
        name: {$ref: "#/components/schemas/Name"}
        state: {enum: [closed]}
        owner: {type: string}
        since: {$ref: "#/components/schemas/Time"}
    DoubleBarrierRow:
      type: object
      required: [name, state, total]
      additionalProperties: false
      properties:
        name: {$ref: "#/components/schemas/Name"}
        state: {enum: [open, closed]}
        count: {$ref: "#/components/schemas/ParticipantCount"}
        total: {type: integer, minimum: 1, description: Number of participants.}
    NameRow:
      type: object
      required: [name, kind]
      description: One use of a name. It also has the fields of an entry in the list of its kind.
      properties:
        name: {$ref: "#/components/schemas/Name"}
        kind: {enum: [lock, election, semaphore, barrier, double_barrier, fence, job]}
    NamePage:
      type: object
      required: [names, revision]
      additionalProperties: false
      properties:
        names: {type: array, items: {$ref: "#/components/schemas/NameRow"}}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    JobRow:
      type: object
      required: [name, summary, result, overdue, troubled, forget]
      additionalProperties: false
      properties:
        name: {$ref: "#/components/schemas/Name"}
        summary: {type: string, description: "The last run as one line of text. For people."}
        result: {enum: [succeeded, failed, hung, lost, not_started, running, died, unknown]}
        host: {type: string}
        started: {$ref: "#/components/schemas/Time"}
        ended: {$ref: "#/components/schemas/Time"}
        exit_code: {type: integer, description: Absent if it is 0 or the job is no command.}
        last_success: {$ref: "#/components/schemas/Time"}
        not_before: {$ref: "#/components/schemas/Time", description: The end of the gap.}
        expect_ms: {type: integer, minimum: 1, description: The longest expected time from one success to the next.}
        failure: {enum: [failed, hung, died, lost], description: "The result of the failed run that still counts. It need not be the last run."}
        overdue: {type: boolean, description: The job has recorded no success within expect_ms.}
        troubled: {type: boolean, description: The job has a failure or is overdue.}
        forget: {type: boolean, description: The leader deletes the job ten minutes after its gap.}
    JobPage:
      type: object
      required: [jobs, revision]
      additionalProperties: false
      properties:
        jobs: {type: array, items: {$ref: "#/components/schemas/JobRow"}}
        total: {type: integer, minimum: 0, description: Number of jobs on all pages. Only on the first page.}
        troubled: {type: integer, minimum: 0, description: Number of troubled jobs on all pages. Only on the first page.}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    ElectionPage:
      type: object
      required: [elections, revision]
      additionalProperties: false
      properties:
        elections: {type: array, items: {$ref: "#/components/schemas/ElectionRow"}}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    SemaphorePage:
      type: object
      required: [semaphores, revision]
      additionalProperties: false
      properties:
        semaphores: {type: array, items: {$ref: "#/components/schemas/SemaphoreRow"}}
        more: {type: boolean, description: "Only in lists with `order`, which have no next page: the limit has cut the list."}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    BarrierPage:
      type: object
      required: [barriers, revision]
      additionalProperties: false
      properties:
        barriers: {type: array, items: {$ref: "#/components/schemas/BarrierRow"}}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    DoubleBarrierPage:
      type: object
      required: [double_barriers, revision]
      additionalProperties: false
      properties:
        double_barriers: {type: array, items: {$ref: "#/components/schemas/DoubleBarrierRow"}}
        next: {type: string, description: Value of `after` for the next page. Absent on the last page.}
        revision: {$ref: "#/components/schemas/Revision"}
    StoredPage:
      type: object
      required: [stored, revision]
      additionalProperties: false
      properties:
        stored: {type: array, items: {$ref: "#/components/schemas/StoredRow"}}
        next: {type: string, description: The parameter `after` of the next page. Absent on the last page.}
        revision: {type: integer}
    PrunePage:
      type: object
      required: [prune, revision]
      additionalProperties: false
      properties:
        prune: {type: array, items: {$ref: "#/components/schemas/StoredRow"}}
        next: {type: string, description: The parameter `after` of the next page. Absent on the last page.}
        revision: {type: integer}
    StoredRow:
      type: object
      required: [name, kind]
      additionalProperties: false
      properties:
        name: {type: string}
        kind: {enum: [value, job, semaphore, barrier, double_barrier, contender, empty, protected]}
        bytes: {type: integer, description: Length of the data. Absent if it is 0.}
        children: {type: integer, description: Number of znodes directly below it. Absent if it is 0.}
        modified: {$ref: "#/components/schemas/Time"}
        in_use: {const: true}
