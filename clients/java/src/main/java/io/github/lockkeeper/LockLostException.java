package io.github.lockkeeper;

/** A hold has ended, so another client may have the lock. Stop the work that the lock protects. */
public final class LockLostException extends LockkeeperException {
    private static final long serialVersionUID = 1L;

    /** Why a hold has ended. */
    public enum Reason {
        /** A forced release, or another client, has deleted the hold's znode. */
        DELETED("was released by force, or its znode was deleted"),
        /** The cluster has not confirmed the hold in time: the connection was cut, or this process was paused. */
        UNCONFIRMED("was not confirmed in time, so its session may expire"),
        /** The session has expired or was closed, or the Curator client or the ShedLock provider was closed. */
        SESSION_ENDED("has ended with its session"),
        /** The program has closed the hold. Only {@link Hold#check} and {@link Hold#confirm} report this. */
        RELEASED("is already released");

        final String text;

        Reason(String text) {
            this.text = text;
        }
    }

    private final Reason reason;

    LockLostException(Hold hold, Reason reason) {
        super(hold + " " + reason.text, null);
        this.reason = reason;
    }

    /** Returns why the hold has ended. */
    public Reason reason() {
        return reason;
    }
}
