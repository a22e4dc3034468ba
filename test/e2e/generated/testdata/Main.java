import java.io.IOException;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.LocksApi;
import org.openapitools.client.api.SessionsApi;
import org.openapitools.client.model.AcquireRequest;
import org.openapitools.client.model.Hold;
import org.openapitools.client.model.KeepLockRequest;
import org.openapitools.client.model.Problem;
import org.openapitools.client.model.ReleaseRequest;
import org.openapitools.client.model.Released;

/** Uses the generated Java client. The arguments are a URL, a secret and a lock's name. */
public final class Main {
    public static void main(String[] args) throws IOException {
        ApiClient client = new ApiClient().setBasePath(args[0]);
        if (!args[1].isEmpty()) {
            client.setBearerToken(args[1]);
        }
        try {
            withBodies(new LocksApi(client), args[2]);
            String session = new SessionsApi(client).openSession().ttl("1m").execute().getSession();
            withQueries(new LocksApi(client), args[2], session);
        } catch (ApiException e) {
            Problem problem = Problem.fromJson(e.getResponseBody());
            System.out.println(problem.getStatus() + " " + problem.getCode());
        }
    }

    private static void withBodies(LocksApi locks, String name) throws ApiException, IOException {
        Hold hold = locks.acquire(name).acquireRequest(new AcquireRequest().owner("ann")).execute();
        KeepLockRequest keep = new KeepLockRequest().session(hold.getSession()).token(hold.getToken());
        ReleaseRequest release = new ReleaseRequest().session(hold.getSession()).token(hold.getToken());
        report(hold, refusal(locks.acquire(name).acquireRequest(new AcquireRequest().owner("bob"))),
                locks.keepLock(name).keepLockRequest(keep).execute(),
                locks.release(name).releaseRequest(release).execute());
    }

    private static void withQueries(LocksApi locks, String name, String session) throws ApiException, IOException {
        Hold hold = locks.acquire(name).session(session).owner("ann").execute();
        report(hold, refusal(locks.acquire(name).owner("bob")),
                locks.keepLock(name).session(session).token(hold.getToken()).execute(),
                locks.release(name).session(session).token(hold.getToken()).execute());
    }

    private static void report(Hold hold, Problem problem, Hold renewed, Released released) {
        System.out.printf("%s, %d bits, %d %s by %s, %s, %s%n", hold.getState(), hold.getToken() >= 1L << 32 ? 64 : 32,
                problem.getStatus(), problem.getCode(), problem.getHolder().getOwner(),
                renewed.getState(), released.getState());
    }

    private static Problem refusal(LocksApi.APIacquireRequest request) throws IOException {
        try {
            throw new AssertionError("acquire returned " + request.execute() + "; want a problem");
        } catch (ApiException e) {
            return Problem.fromJson(e.getResponseBody());
        }
    }
}
