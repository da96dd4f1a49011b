/**
 * Replays `testdata/`, whose replies are those of Redis 7.2, or of the version that a file's name begins with.
 * To record a file, set `GROUNDWORK_INCUMBENT` to the path of that version's `redis-server`.
 */
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { recordedCases } from "../../_internal/testing/recorded_cases.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { RedisSession, type Start } from "./_test_cases.ts";
import { Wire } from "./_test_wire.ts";
import { RedisServer } from "./mod.ts";

/** The Redis that is recorded has no modules. */
function starterOf(version: string | undefined): Start {
  const options = version === undefined ? {} : { version, json: false };
  return (parameters) => RedisServer.start({ ...options, port: 0, parameters, log: () => {} });
}

async function startRedis(program: string, parameters: Parameters<Start>[0]): ReturnType<Start> {
  const listeners = [0, 0].map((port) => Deno.listen({ hostname: "127.0.0.1", port }));
  const [port, busPort] = listeners.map(({ addr }) => addr.port) as [number, number];
  for (const listener of listeners) listener.close();
  const folder = temporaryFolder();
  const all = {
    port,
    "cluster-port": busPort,
    bind: "127.0.0.1",
    dir: folder.path,
    save: "",
    "repl-diskless-sync-delay": 0,
    ...parameters,
  };
  const args = Object.entries(all).flatMap(([name, value]) => [`--${name}`, String(value)]);
  const child = new Deno.Command(program, { args, stdout: "null" }).spawn();
  await eventually(async () => {
    using wire = await Wire.to({ port });
    return !/LOADING/.test(String(await wire.call("ping")));
  });
  return {
    port,
    async [Symbol.asyncDispose](): Promise<void> {
      child.kill("SIGKILL");
      await child.status;
      folder[Symbol.dispose]();
    },
  };
}

recordedCases("replies are those of Redis", {
  folder: new URL("./testdata/", import.meta.url),
  startOurs(place) {
    const version = /^\d\.\d/.exec(place.file)?.[0];
    return Promise.resolve(new RedisSession(starterOf(version), place));
  },
  startIncumbent(place, program) {
    if (program === undefined) throw new Error("Set GROUNDWORK_INCUMBENT to a redis-server");
    const start: Start = (parameters) => startRedis(program, parameters);
    return Promise.resolve(new RedisSession(start, place));
  },
});
