    Members:
      description: "The members, as this member knows them."
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Membership"}}}
    NoMember:
      description: "The member does not exist, or the route is not available."
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [no_member, unknown_route, not_here]}}}}}
    MemberConflict:
      description: The change is not possible with the current members.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [loses_quorum, member_exists, learner_exists, learner_behind, not_a_learner, cannot_lead]}}}}}
    Snapshot:
      description: The snapshot. Discard it if the connection breaks before the download is complete.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/octet-stream: {schema: {type: string, format: binary}}}
    Defragmented:
      description: The database has been rewritten.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Defragmented"}}}
    DefragRefused:
      description: The database is being rewritten, a snapshot of it is being read, or no other member has taken over from this leader.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [defrag_running, snapshot_running, cannot_lead]}}}}}
    DefragRuns:
      description: The database is being rewritten, or a snapshot of it is being read.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}, x-constraints: {properties: {code: {enum: [defrag_running, snapshot_running]}}}}}
    Diagnosis:
      description: The measurements of this member.
      headers:
        Lockkeeper-Revision: {$ref: "#/components/headers/Revision"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Diagnosis"}}}
