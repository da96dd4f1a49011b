/**
 * V8 compiles the Lua compiler and its libraries when they are first used, which takes some 50 ms. A lock that the
 * first script sets would lose that much of its time, so a throwaway engine runs one before clients come.
 */
import { turn } from "../../../_internal/event_loop.ts";
import { Client } from "../_client.ts";
import { registerCommands } from "../commands/register.ts";
import { Config } from "../_config.ts";
import { Engine } from "../_engine.ts";

const SCRIPT = `
  local count = 0
  for _, key in ipairs(KEYS) do
    if redis.pcall("get", key) ~= ARGV[1] then count = count + 1 else return 0 end
    redis.call("set", key, "n:" .. count, "px", ARGV[1])
  end
  return { count, #KEYS }`;

let isWarm = false;

/** Runs a script, once in a process. */
export async function warmUpScripts(): Promise<void> {
  if (isWarm) return;
  isWarm = true;
  const engine = new Engine(new Config());
  registerCommands(engine);
  engine.dispatcher.execute(new Client(engine, null), ["eval", SCRIPT, "1", "key", "1000"]);
  // The first scripts are slow enough for their connection to give way, which loads parts of the runtime.
  await turn();
}
