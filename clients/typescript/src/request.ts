import type { Session } from "./session.js";
import { type Frame, Kind, type Request } from "./wire.js";

// A message lists at most this many names.
const MAX_LISTED_NAMES = 10;

/** Returns a request's name for messages. */
export function nameOf({ name, names }: Request): string {
  if (!names) return name;
  const more = names.length - MAX_LISTED_NAMES;
  return names.slice(0, MAX_LISTED_NAMES).join(", ") + (more > 0 ? ` and ${more} more` : "");
}

/** Reports whether the answer to a release says that the hold had ended before. */
export function isNotHeld({ code }: Frame): boolean {
  return code === "not_held" || code === "hold_lost";
}

/** Undoes a request, whether it holds or waits. token may be 0. For the listener, repeated means that the release was sent several times. */
export function sendRelease(
  session: Session,
  { name, names, requestId, permits }: Request,
  token: number,
  listener: (answer: Frame, repeated: boolean) => void,
): void {
  const kind = names ? Kind.RELEASE_ALL : permits ? Kind.RELEASE_PERMITS : Kind.RELEASE;
  const call = session.call({ kind, name, names, requestId, token }, (answer) => {
    session.overflows.released({ name, permits });
    const finish = () => listener(answer, call.attempts > 1);
    if (!names || !isNotHeld(answer)) return finish();
    // The member reports only the first error. Another lock may have had one, too, and would then stay held.
    const unanswered = new Set(names);
    for (const name of names) {
      sendRelease(session, { name, requestId }, token, () => {
        const isFirstAnswer = unanswered.delete(name);
        if (isFirstAnswer && unanswered.size === 0) finish();
      });
    }
  });
}
