/** The first-start scripts of the Redis service: one command on each line, as typed into redis-cli. */
import { type RedisServer, RespErrorReply, type RespValue } from "../../../servers/redis/mod.ts";
import { splitArguments, utf8ByteString } from "../../../servers/redis/internal.ts";
import type { Script } from "../../stack/first_start.ts";
import { addressOf, type RedisAddress, RedisSession } from "./_session.ts";

/** A script that blocks, as by BLPOP, fails after this time. */
const SCRIPT_MS = 600_000;

/** Makes the error for a file and line. */
type ErrorAt = (place: string, cause: unknown) => Error;

/** Runs scripts on a server of this thread. */
export function runScripts(
  server: RedisServer,
  password: string | undefined,
  scripts: readonly Script[],
  scriptError: ErrorAt,
): Promise<void> {
  return runScriptsAt(addressOf(server, password), scripts, scriptError);
}

/** Runs each script in a session of its own. `onCommand` runs before each command is sent. */
export async function runScriptsAt(
  address: RedisAddress,
  scripts: readonly Script[],
  scriptError: ErrorAt,
  onCommand?: (command: readonly string[]) => Promise<void> | void,
): Promise<void> {
  for (const { path, text } of scripts) {
    using session = await RedisSession.forUser(address, SCRIPT_MS);
    for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
      if (/^\s*(?:#|$)/.test(line)) continue;
      try {
        const command = splitArguments(utf8ByteString(line));
        if (command === null) throw new Error("the quotes do not balance");
        await onCommand?.(command);
        throwErrors(await session.run(command));
      } catch (error) {
        throw scriptError(`${path}:${index + 1}`, error);
      }
    }
    if (!(await session.run(["DISCARD"]) instanceof RespErrorReply)) {
      throw scriptError(path, "it has a MULTI without an EXEC");
    }
  }
}

/** EXEC reports the failures of its commands inside its reply. */
function throwErrors(reply: RespValue): void {
  const failure = [reply].flat().find((part) => part instanceof RespErrorReply);
  if (failure !== undefined) throw new Error(failure.message);
}
