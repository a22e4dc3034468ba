// The entry point for bundlers. The order of these statements matters: the first two prepare the loading of the client.
import { restoreEnvironment } from "./bufferutil.mjs";
import { removeRequire } from "./require.mjs";
export { HeldError, Lockkeeper, LockkeeperError, LostError, UnauthenticatedError, UnavailableError } from "./index.js";

removeRequire();
restoreEnvironment();
