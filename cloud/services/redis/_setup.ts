/** The first-start scripts of the Redis service: one command on each line, as typed into redis-cli. */
import {
  RedisServer,
  type RedisServerOptions,
  RespErrorReply,
  type RespValue,
  splitArguments,
  utf8ByteString,
} from "../../../cache/redis/mod.ts";
import { type Script, scriptError } from "../../stack/first_start.ts";
import { OwnUse, RedisSession } from "./_session.ts";

/** A script that blocks, as by BLPOP, fails after this time. */
const SCRIPT_MS = 600_000;

/** Runs each script in a session of its own, on a server that only this function can log in to. */
export async function fillRedis(
  files: Pick<RedisServerOptions, "dir" | "aof">,
  scripts: readonly Script[],
): Promise<void> {
  const password = crypto.randomUUID();
  await using server = await RedisServer.start({ ...files, port: 0, password });
  const address = { hostname: server.hostname, port: server.port, password, ownUse: new OwnUse() };
  for (const { path, text } of scripts) {
    using session = await RedisSession.forUser(address, SCRIPT_MS);
    for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
      if (/^\s*(?:#|$)/.test(line)) continue;
      try {
        const command = splitArguments(utf8ByteString(line));
        if (command === null) throw new Error("the quotes do not balance");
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
