    NamePage:
      description: A page of names.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/NamePage"}}}
    JobPage:
      description: A page of jobs.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/JobPage"}}}
    ElectionPage:
      description: A page of elections.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/ElectionPage"}}}
    SemaphorePage:
      description: A page of semaphores.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/SemaphorePage"}}}
    BarrierPage:
      description: A page of barriers.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/BarrierPage"}}}
    DoubleBarrierPage:
      description: A page of double barriers.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/DoubleBarrierPage"}}}
    StoredPage:
      description: A page of stored names.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/StoredPage"}}}
    PrunePage:
      description: A page of jobs and semaphores.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/PrunePage"}}}
