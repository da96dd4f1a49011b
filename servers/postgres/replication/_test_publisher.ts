/** A server with `wal_level = logical` and a small cache, for tests that kill it. It takes a folder and a port. */
import { Engine, EngineServer } from "../mod.ts";

const [path, port] = Deno.args;
const settings = { wal_level: "logical", timezone: "UTC", deadlock_timeout: "20ms" };
const engine = await Engine.open(path, { settings, cacheBytes: 2 ** 20 });
await EngineServer.start({ engine, port: Number(port), hba: "host all all 127.0.0.1/32 trust" });
