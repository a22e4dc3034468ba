// Members that were started without their list are clusters of one, and each of them grants the same lock.
import { Addresses } from "./addresses.js";
import { Attempt } from "./attempt.js";
import { now, sleep } from "./clock.js";
import type { Connection } from "./connection.js";
import type { Identity } from "./credentials.js";
import { LockkeeperError } from "./errors.js";

// The other endpoints have this long to name their cluster.
const COMPARE_MS = 1000;

// The other addresses of a name have twice the time of the member's own address, and this margin.
const ADDRESS_MARGIN_MS = 100;

/**
 * Makes the attempts at the other endpoints, and asks the other addresses of the name that has led to first. Returns an
 * error if one of them reaches another cluster. An endpoint that does not answer is ignored, because its member may not
 * have been added yet.
 *
 * A name can keep a stale address for ever, which must not delay each start. So the client asks the member's own address
 * again, to learn how long an answer takes, and waits little longer for the others.
 */
export async function findOtherCluster(
  first: Connection,
  atEndpoints: readonly Attempt[],
  otherAddresses: readonly string[],
  identity: Identity,
): Promise<LockkeeperError | undefined> {
  let conflict: LockkeeperError | undefined;
  const attempts: Attempt[] = [];
  const compare = async (attempt: Attempt) => {
    attempts.push(attempt);
    const { endpoint, address, cluster } = await attempt.connect(identity, { timeoutMs: COMPARE_MS });
    if (!cluster || cluster === first.cluster) return;
    const place = endpoint === first.endpoint ? `${endpoint.name} at ${address}` : endpoint.name;
    conflict ??= new LockkeeperError(
      "other_cluster",
      `${place} belongs to cluster ${cluster}, but ${first.endpoint.name} to cluster ${first.cluster}; list the members of one cluster`,
    );
  };
  const compareAt = (host: string) => compare(new Attempt(first.endpoint, new Addresses({ ...first.endpoint, host })));
  const answers: Promise<unknown>[] = atEndpoints.map(compare);
  if (otherAddresses.length > 0) {
    const began = now();
    const patience = Promise.allSettled([compareAt(first.address)]).then(() =>
      sleep(now() - began + ADDRESS_MARGIN_MS),
    );
    answers.push(Promise.race([Promise.allSettled(otherAddresses.map(compareAt)), patience]));
  }
  await Promise.race([Promise.allSettled(answers), sleep(COMPARE_MS)]);
  for (const attempt of attempts) attempt.abandon();
  return conflict;
}
