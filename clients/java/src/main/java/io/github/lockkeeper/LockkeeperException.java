package io.github.lockkeeper;

/** The cluster has rejected a request, or has not answered in time. */
public class LockkeeperException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    LockkeeperException(String message, Throwable cause) {
        super(message, cause);
    }
}
