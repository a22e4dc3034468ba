export { HeldError, LockkeeperError, LostError, UnauthenticatedError, UnavailableError } from "./errors.js";
export { Lockkeeper } from "./lockkeeper.js";
export type {
  ClientOptions,
  Hold,
  HoldOptions,
  LeadOptions,
  LockOptions,
  OnceOptions,
  SemaphoreOptions,
  WaitOptions,
  Work,
} from "./types.js";
