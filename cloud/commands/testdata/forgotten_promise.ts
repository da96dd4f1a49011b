/** A stack in which some code forgets a promise that fails; the folder for its data is the argument. */
import { existsSync } from "node:fs";
import { until } from "../../../_internal/testing/until.ts";
import { start } from "../start_command.ts";

const dataDir = Deno.args[0]!;
const starting = until("the start of Redis", () => existsSync(`${dataDir}/redis`));
void starting.then(() => Promise.reject(new Error("forgotten \x1b[2J")));

const code = await start({
  services: ["console", "files", "redis"],
  port: 0,
  filesPort: 0,
  redisPort: 0,
  hostname: "127.0.0.1",
  dataDir,
});
Deno.exit(code);
