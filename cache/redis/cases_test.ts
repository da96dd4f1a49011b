/**
 * Replays the scripts of `testdata/`, whose replies are those of Redis 7.2, or of the version that a file's name
 * begins with; `_test_cases.ts` has the format. To record a file again, set GROUNDWORK_RECORD_REDIS to the path
 * of that version's `redis-server`, and choose the file with `--filter`.
 */
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { replay, type Start } from "./_test_cases.ts";
import { Wire } from "./_test_wire.ts";
import { RedisServer } from "./mod.ts";

const FOLDER = new URL("./testdata/", import.meta.url);
const REDIS = setting("GROUNDWORK_RECORD_REDIS");

/** The Redis that is recorded has no modules. */
function starterOf(version: string | undefined): Start {
  const options = version === undefined ? {} : { version, json: false };
  return (parameters) => RedisServer.start({ ...options, port: 0, parameters, log: () => {} });
}

const startRedis: Start = async (parameters) => {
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
  const child = new Deno.Command(REDIS!, { args, stdout: "null" }).spawn();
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
};

for (const name of [...Deno.readDirSync(FOLDER)].map(({ name }) => name).sort()) {
  if (!name.endsWith(".txt")) continue;
  const file = new URL(name, FOLDER);
  const sections = Deno.readTextFileSync(file).trimEnd().split("\n\n");
  if (REDIS !== undefined) {
    Deno.test(`record ${name}`, async () => {
      const recorded: string[] = [];
      for (const section of sections) {
        recorded.push((await replay(section, startRedis, true)).join("\n"));
      }
      Deno.writeTextFileSync(file, `${recorded.join("\n\n")}\n`);
    });
    continue;
  }
  for (const section of sections) {
    const lines = section.split("\n");
    Deno.test(`replies are those of Redis: ${name}, ${lines[0]!.slice(2)}`, async () => {
      const replayed = await replay(section, starterOf(/^\d\.\d/.exec(name)?.[0]), false);
      assertEquals(
        replayed.filter((line, at) => line !== lines[at]),
        lines.filter((line, at) => line !== replayed[at]),
      );
    });
  }
}
