# The scalar fields of every request that joins a queue: acquire and enqueue of locks and permits, acquire of several
# locks, and campaigns. Write each field on one line, as "name: {schema}". The function joinOpenAPI copies the fields to
# the lines "# include queue-fields" of the other files, as properties of a body or as query parameters.
session: {$ref: "#/components/schemas/SessionID", description: "By default, the member opens a one-shot session."}
generation: {$ref: "#/components/schemas/Generation"}
ttl: {$ref: "#/components/schemas/Duration", description: "The TTL of a new session, by default 15 s. Not with `session`."}
owner: {$ref: "#/components/schemas/Text", description: "Who makes the request. It also matters for `reentrant` and for deadlocks."}
reason: {$ref: "#/components/schemas/Text", description: "A text for people."}
request_id: {$ref: "#/components/schemas/RequestID"}
attempt: {$ref: "#/components/schemas/Attempt"}
max_queue: {type: integer, minimum: 1, maximum: 2147483647, description: "The request fails with too_many_waiters instead of joining a queue that has so many holders and waiters. A semaphore counts only its waiters."}
last_token: {$ref: "#/components/schemas/Token", description: "The highest token that the protected resource has seen. The request fails with bad_request unless the cluster's new tokens are higher."}
