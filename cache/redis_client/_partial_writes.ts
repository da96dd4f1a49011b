/** Errors of requests that fail as a whole although some of their writes may have been applied. */
import { RedisConnectionError, RedisError, RedisTimeoutError } from "./errors.ts";

/** Returns an error of the same class and code that says that other parts may have run. */
export function asPartial(error: unknown, explanation: string): unknown {
  if (!(error instanceof RedisError)) return error;

  const message = `${error.message} (${explanation})`;
  if (error instanceof RedisConnectionError) {
    return new RedisConnectionError(error.code, message, { cause: error, sent: true });
  }
  if (error instanceof RedisTimeoutError) {
    return new RedisTimeoutError(message, error.timeoutMs, true);
  }
  // Unlike the errors of a connection, the others belong to one command.
  return Object.assign(error, { message });
}

/** Waits for the parts of a command that runs on several nodes, or in several slots. */
export async function allParts<T>(parts: readonly Promise<T>[], isWrite: boolean): Promise<T[]> {
  try {
    return await Promise.all(parts);
  } catch (error) {
    if (!isWrite || parts.length === 1) throw error;
    throw asPartial(error, "other parts of the command may have run");
  }
}
