// The entry point for bundlers. The order of these statements matters: the client loads while require is defined.
import { removeRequire } from "./require.mjs";
export { HeldError, Lockkeeper, LockkeeperError, LostError, UnauthenticatedError, UnavailableError } from "./index.js";

removeRequire();
