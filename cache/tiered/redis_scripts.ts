/** Runs the Lua scripts of `redisStore()`, by their hashes once the server has them. */
import { messageOf } from "../../_internal/message_of.ts";
import type { SendCommand } from "../redis_slots/moving_slots.ts";

/** The replies of a server, proxy or mock that lacks scripts or a hash, or whose ACL forbids them or the lease's key. Clients share no error class. */
const REFUSAL =
  /\b(ERR|NOPERM|NOSCRIPT|CROSSSLOT)\b|unknown command|unsupported|not (supported|implemented)/i;

/** Temporary failures, which Redis 6 reports as `ERR` if they occur in a script. */
const OUTAGE = /\b(OOM|READONLY|MISCONF|NOREPLICAS)\b|max number of clients/;

/** Whether the server will never run a command, as opposed to failing for now. */
export function isRefusal(error: unknown): boolean {
  const message = messageOf(error);
  return REFUSAL.test(message) && !OUTAGE.test(message);
}

/** A script with its hash, which is written out since Web Crypto computes it only asynchronously. */
export interface Script {
  readonly source: string;
  readonly sha1: string;
}

/** Takes the arguments of `EVAL`. */
export type RunScript = (script: Script, ...args: (string | number)[]) => Promise<unknown>;

/** Returns a function that sends a script's text only at first, and when the server has lost it. */
export function createScriptRunner(send: SendCommand): RunScript {
  const loaded = new Set<Script>();
  let takesHashes = true;

  return async (script, ...args) => {
    if (takesHashes && loaded.has(script)) {
      try {
        return await send("EVALSHA", script.sha1, ...args);
      } catch (error) {
        if (!isRefusal(error)) throw error;
        // A lost script is loaded again. With a client whose errors lack codes, texts are sent from now on.
        if ((error as { code?: unknown }).code !== "NOSCRIPT") takesHashes = false;
      }
    }

    const reply = await send("EVAL", script.source, ...args);
    loaded.add(script);
    return reply;
  };
}
