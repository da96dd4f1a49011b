// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { Buffer } from "node:buffer";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { encodeRequest } from "./resp.ts";
import { RedisServer, RedisServerError } from "./server.ts";
import { Wire } from "./_test_wire.ts";

async function call(server, ...lines: string[]) {
  using wire = await Wire.to(server);
  const replies = [];
  for (const line of lines) replies.push(await wire.call(...line.split(" ")));
  return replies;
}

/** Returns the files of a folder that hold data. */
function contentsOf(folder: string) {
  const names = readdirSync(folder, { recursive: true }).sort()
    .filter((name) => !name.endsWith("INVENTORY") && statSync(`${folder}/${name}`).isFile());
  return names.map((name) => [name, readFileSync(`${folder}/${name}`, "latin1")]);
}

function optionsFor(dir: string, parameters = {}) {
  return { port: 0, dir, parameters: { appendonly: "yes", ...parameters }, log() {} };
}

function writeLog(dir: string, ...lines: string[]): void {
  const requests = lines.map((line) => encodeRequest(line.split(" ")));
  writeFileSync(`${dir}/appendonly.aof`, Buffer.concat(requests));
}

/** Returns the message with which a server refuses a folder, which it must leave as it is. */
async function refusalOf(options): Promise<string> {
  const before = contentsOf(options.dir);
  const start = async () => await (await RedisServer.start(options)).close();
  const { code, message } = await assertRejects(start, RedisServerError);
  assertEquals(code, "ERR_LOAD");
  assertEquals(contentsOf(options.dir), before);
  return message;
}

ifAllowed.test("a server refuses files that use a database which it lacks, and keeps them whole", async () => {
  const uses = [
    [["SELECT 20", "SET t 1", "FLUSHDB"], "--databases 21"],
    [["SELECT 20", "SET work 2"], "--databases 21"],
    [["MULTI", "SET a 1", "SELECT 20", "SET work 2", "EXEC"], "--databases 21"],
    [["SET t 1", "MOVE t 20"], "DB index is out of range"],
    [["COPY work work DB 20"], "DB index is out of range"],
    [["SELECT 1", "SET t 1", "SWAPDB 1 20"], "DB index is out of range"],
  ];
  for (const [lines, cause] of uses) {
    using folder = temporaryFolder();
    const wide = optionsFor(folder.path, { databases: "32" });
    {
      await using server = await RedisServer.start(wide);
      await call(server, "SET work 1", ...lines);
    }
    assertStringIncludes(await refusalOf(optionsFor(folder.path)), cause);
    await using server = await RedisServer.start(wide);
    assertEquals(await call(server, "GET work"), ["1"], lines.join());
  }
});

ifAllowed.test("a server names the setting that a snapshot's database needs", async () => {
  using folder = temporaryFolder();
  const options = optionsFor(folder.path, { appendonly: "no" });
  {
    const parameters = { ...options.parameters, databases: "32" };
    await using server = await RedisServer.start({ ...options, parameters });
    await call(server, "SELECT 20", "SET t 1", "SAVE");
  }
  assertStringIncludes(await refusalOf(options), "--databases 21");
});

ifAllowed.test("a command that fails stops the start unless it is to be skipped, which a SELECT never is", async () => {
  using folder = temporaryFolder();
  const skipping = optionsFor(folder.path, { "propagation-error-behavior": "ignore" });
  writeLog(folder.path, "SET a 1", "SELECT 20", "FLUSHDB");
  assertStringIncludes(await refusalOf(skipping), "database 20");

  writeLog(folder.path, "SET a x", "INCR a", "SET b 1");
  const message = await refusalOf(optionsFor(folder.path));
  assertStringIncludes(message, `'incr' after byte 27 fails with "ERR value is not an integer`);
  assertStringIncludes(message, "--propagation-error-behavior ignore");
  await using server = await RedisServer.start(skipping);
  assertEquals(await call(server, "MGET a b"), [["x", "1"]]);
});

ifAllowed.test("a refusal names the writes that are never logged, and its advice is needed only once", async () => {
  const script = "redis.set_repl(redis.REPL_NONE);redis.call('del','l')";
  const uses = [["DEBUG POPULATE 3", "RENAME key:1 b"], [
    "RPUSH l 1",
    `EVAL ${script} 0`,
    "INCR l",
  ]];
  for (const lines of uses) {
    using folder = temporaryFolder();
    const options = optionsFor(folder.path, { "enable-debug-command": "yes" });
    {
      await using server = await RedisServer.start(options);
      await call(server, ...lines, "SET z 1");
    }
    assertMatch(await refusalOf(options), /DEBUG POPULATE .* REPL_NONE.* ignore.* BGREWRITEAOF/);
    {
      const skipping = optionsFor(folder.path, { "propagation-error-behavior": "ignore" });
      await using server = await RedisServer.start(skipping);
      await call(server, "BGREWRITEAOF");
      await until(
        "the rewrite",
        async () =>
          (await call(server, "INFO persistence"))[0].includes("aof_rewrite_in_progress:0"),
      );
    }
    await using server = await RedisServer.start(options);
    assertEquals(await call(server, "GET z"), ["1"]);
  }
});

ifAllowed.test("a request that no server can have written is damage, which a repair cuts off", async () => {
  for (const line of ["SELECT p", "SET a"]) {
    using folder = temporaryFolder();
    const options = optionsFor(folder.path);
    {
      await using server = await RedisServer.start(options);
      await call(server, "SET a 1");
    }
    const path = `${folder.path}/appendonlydir/appendonly.aof.1.incr.aof`;
    writeFileSync(path, encodeRequest(line.split(" ")), { flag: "a" });

    assertStringIncludes(await refusalOf(options), "redis repair");
    RedisServer.repair(options);
    await using server = await RedisServer.start(options);
    assertEquals(await call(server, "GET a"), ["1"]);
  }
});

ifAllowed.test("a replica does not apply the commands of a database that it lacks to another", async () => {
  for (
    const lines of [["SELECT 20", "SET work 2"], [
      "MULTI",
      "SET a 1",
      "SELECT 20",
      "SET work 2",
      "EXEC",
    ]]
  ) {
    const logged = [];
    await using primary = await RedisServer.start({ port: 0, parameters: { databases: "32" } });
    await using replica = await RedisServer.start({
      port: 0,
      log: ({ level, message }) => level === "warning" && logged.push(message),
    });
    await call(replica, `REPLICAOF 127.0.0.1 ${primary.port}`);
    await call(primary, "SET work 1");
    await until("the first write", async () => (await call(replica, "GET work"))[0] === "1");

    await call(primary, ...lines);
    await until("a warning", () => logged.length > 0);
    assertEquals(await call(replica, "GET work"), ["1"]);
    assertStringIncludes(logged[0], "the primary uses database 20");
  }
});
