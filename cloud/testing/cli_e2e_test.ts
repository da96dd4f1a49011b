import { assertEquals, assertStringIncludes } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { runProgram } from "./cli.ts";
import { folderWith } from "./_test_folder.ts";
import { startRedis } from "./start.ts";

const ENTRY = fromFileUrl(new URL("../groundwork.ts", import.meta.url));
const IMPORT_MAP = fromFileUrl(new URL("../../import_map.json", import.meta.url));
const DENO = ["run", "-A", "--no-check", `--import-map=${IMPORT_MAP}`];

/** Our clients' source names these defaults, which other programs may have. No test dials them. */
const UNUSED_PORTS = ["--allow-port", "6379", "--allow-port", "5432"];

function spawnDeno(...args: string[]): Deno.ChildProcess {
  return new Deno.Command(Deno.execPath(), { args: [...DENO, ...args], stdout: "piped" }).spawn();
}

ifAllowed.test("groundwork run gives the command its services, and returns its exit code", async () => {
  using folder = folderWith({
    "1_users.sql": "CREATE TABLE users AS SELECT 'Ada' AS name",
    "app.mjs": `
      import { PostgresConnection } from "@groundwork/std/orm/postgres";
      import { sharedService } from "@groundwork/std/testing";
      const fork = await sharedService("postgres").fork();
      const client = await PostgresConnection.connect(fork.url);
      console.log((await client.query("TABLE users")).rows[0].name, Deno.env.get("REDIS_URL"));
      Deno.exit(7);`,
  });
  const command = [Deno.execPath(), ...DENO, `${folder.path}/app.mjs`];
  const services = ["postgres", "redis", "--migrations", folder.path, ...UNUSED_PORTS];
  const { code, stdout } = await spawnDeno(ENTRY, "run", ...services, "--", ...command).output();
  assertEquals(code, 7);
  assertStringIncludes(new TextDecoder().decode(stdout), "Ada redis://127.0.0.1:");
});

ifAllowed.test({
  name: "groundwork run passes a signal on",
  ignore: Deno.build.os === "windows",
  async fn() {
    const script = "trap 'exit 9' TERM; echo ready; while sleep 0.1; do :; done";
    const child = spawnDeno(ENTRY, "run", "redis", "--", "sh", "-c", script);
    for await (const _ready of child.stdout) child.kill("SIGTERM");
    assertEquals((await child.status).code, 9);
  },
});

ifAllowed.test("groundwork run listens on the port that is asked for, if it is free", async () => {
  await using holder = await startRedis();
  const port = String(holder.port);
  const command = [Deno.execPath(), "eval", 'console.log(Deno.env.get("REDIS_URL"))'];
  assertEquals(await runProgram(["redis", "--redis-port", port, "--", ...command]), 1);
  assertEquals(await runProgram(["redis", "--port", "65536", "--", ...command]), 2);

  await holder.stop();
  const child = spawnDeno(ENTRY, "run", "redis", "--port", port, "--", ...command);
  assertStringIncludes(new TextDecoder().decode((await child.output()).stdout), `:${port}`);
});

ifAllowed.test("groundwork run refuses wrong arguments", async () => {
  const cases = ["redis", "mysql -- true", "redis --migrations x -- true", "-x -- true"];
  for (const options of ["--parallel=0", "--parallel=", "--parallel 2", "--isolate file"]) {
    cases.push(`redis ${options} -- true`);
  }
  for (const args of cases) assertEquals(await runProgram(args.split(" ")), 2, args);
  assertEquals(await runProgram(["redis", "--", "groundwork-missing-command"]), 127);
});

ifAllowed.test("a service that is not stopped lets the process exit", async () => {
  using folder = folderWith({
    "app.mjs": `import { startRedis } from "@groundwork/std/testing";
      await (await startRedis()).fork();`,
  });
  assertEquals((await spawnDeno(`${folder.path}/app.mjs`).output()).code, 0);
});

ifAllowed.test("groundwork run starts its servers at a time, to which a reset returns", async () => {
  using folder = folderWith({
    "app.mjs": `
      import { RedisClient } from "@groundwork/std/cache/redis_client";
      import { sharedService } from "@groundwork/std/testing";
      await using redis = await RedisClient.connect(Deno.env.get("REDIS_URL"));
      await fetch(Deno.env.get("GROUNDWORK_CLOCK_URL") + "/advance", { method: "POST", body: "5000" });
      console.log(...await redis.command("TIME"));
      await sharedService("redis").reset();
      console.log(...await redis.command("TIME"));`,
  });
  const command = [Deno.execPath(), ...DENO, `${folder.path}/app.mjs`];
  const flags = ["--time", "2020-01-01", "--freeze-time", ...UNUSED_PORTS];
  const { stdout } = await spawnDeno(ENTRY, "run", "redis", ...flags, "--", ...command).output();
  assertEquals(new TextDecoder().decode(stdout), "1577836805 0\n1577836800 0\n");
});
