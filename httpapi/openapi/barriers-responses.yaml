    Barrier:
      description: The barrier.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Barrier"}}}
    DoubleBarrier:
      description: The double barrier.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/DoubleBarrier"}}}
    Entered:
      description: Enough participants have entered.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Place"}}}
    Left:
      description: All participants have left.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Place"}}}
    OthersThere:
      description: "The participant has left, but others have not."
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Place"}}}
    Written:
      description: The data is written.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Written"}}}
    Deleted:
      description: The data is deleted.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Deleted"}}}
    Value:
      description: The raw data.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
        Lockkeeper-Version: {description: Number of changes since the znode was created., schema: {type: integer, format: int64, minimum: 0}}
        Lockkeeper-Czxid: {description: The zxid that created the znode., schema: {type: integer, format: int64, minimum: 0}}
        Lockkeeper-Mzxid: {description: The zxid of the last change., schema: {type: integer, format: int64, minimum: 0}}
        Lockkeeper-Created: {schema: {type: string, format: date-time}}
        Lockkeeper-Modified: {schema: {type: string, format: date-time}}
      content: {application/octet-stream: {schema: {type: string, format: binary}}}
    BarrierClosed:
      description: The wait timed out before the barrier opened.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [barrier_closed]}}}}}
    BarrierConflict:
      description: The request does not match the state of the barrier.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [not_a_barrier, barrier_count, session_moved, request_ended, app_absent]}}}}}
    NoValue:
      description: The znode does not exist.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [no_value]}}}}}
    ValueConflict:
      description: "The token does not hold the lock, or the path cannot store data."
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [not_holder, not_a_value]}}}}}
    BadVersion:
      description: The data has a different version.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [bad_version]}}}}}
