// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { until } from "../../_internal/testing/until.ts";
import { encodeRequest, ReplyParser, RequestParser, type RespValue } from "./resp.ts";
import { toBytes, toByteString } from "./data/values.ts";
import { RedisServer, RedisServerError } from "./server.ts";

async function call(server: { port: number }, ...requests: string[][]): Promise<RespValue[]> {
  using conn = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
  const parser = new ReplyParser();
  const buffer = new Uint8Array(65_536);
  const replies: RespValue[] = [];
  for (const request of requests) {
    await conn.write(encodeRequest(request));
    let reply = parser.next();
    while (reply === undefined) {
      const count = await conn.read(buffer);
      if (count === null) throw new Error("connection ended");
      parser.feed(buffer.subarray(0, count));
      reply = parser.next();
    }
    replies.push(reply);
  }
  return replies;
}

const EVERY_TYPE: string[][] = [
  ["SET", "s", "hello"],
  ["SET", "bin", "\x00\xff\r\n"],
  ["SET", "ttl", "x", "PXAT", "99999999999999"],
  ["RPUSH", "l", "a", "1", "-300", "x".repeat(100)],
  ["HSET", "h", "f", "v", "g", "9999999999999"],
  ["SADD", "set", "a", "b", "3"],
  ["ZADD", "z", "1.5", "a", "-inf", "b"],
  ["XADD", "x", "1-1", "f", "v"],
  ["XGROUP", "CREATE", "x", "g", "0"],
  ["XREADGROUP", "GROUP", "g", "c", "STREAMS", "x", ">"],
  ["PFADD", "hll", "a", "b"],
  ["SETBIT", "bits", "77", "1"],
];
const DEBUG = { "enable-debug-command": "yes", save: "" };

ifAllowed.test("a snapshot gives every type back", async () => {
  using folder = temporaryFolder();
  const dir = folder.path;
  let digest: RespValue;
  {
    await using server = await RedisServer.start({ port: 0, dir, parameters: DEBUG });
    await call(server, ...EVERY_TYPE);
    [digest] = await call(server, ["DEBUG", "DIGEST"]) as [RespValue];
    assertEquals(await call(server, ["SAVE"]), ["OK"]);
  }
  await using server = await RedisServer.start({ port: 0, dir, parameters: DEBUG });
  assertEquals(await call(server, ["DEBUG", "DIGEST"]), [digest]);
  const [pending] = await call(server, ["XPENDING", "x", "g"]) as RespValue[][];
  assertEquals(pending![0], 1);
});

ifAllowed.test("a background snapshot is the state at its start, whatever changes meanwhile", async () => {
  using folder = temporaryFolder();
  const dir = folder.path;
  let digest: RespValue;
  {
    await using server = await RedisServer.start({ port: 0, dir, parameters: DEBUG });
    await call(server, ["DEBUG", "POPULATE", IS_SOAK ? "1000000" : "1000", "key", "50"], [
      "RPUSH",
      "list",
      "a",
    ]);
    [digest] = await call(server, ["DEBUG", "DIGEST"]) as [RespValue];
    const changes: string[][] = [["BGSAVE"]];
    for (let i = 0; i < (IS_SOAK ? 300 : 10); i++) {
      changes.push(["SET", `key:${i * 90}`, "changed"], ["DEL", `key:${i * 91 + 1}`], [
        "SET",
        `new:${i}`,
        "1",
      ]);
      changes.push(["RPUSH", "list", "b"], ["RENAME", `key:${i * 93 + 2}`, `renamed:${i}`]);
    }
    await call(server, ...changes);
    for (;;) {
      const [info] = await call(server, ["INFO", "persistence"]);
      if (/rdb_bgsave_in_progress:0/.test(info as string)) break;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
  await using server = await RedisServer.start({ port: 0, dir, parameters: DEBUG });
  assertEquals(await call(server, ["DEBUG", "DIGEST"]), [digest]);
});

ifAllowed.test("`FLUSHALL` replaces the snapshot where snapshots are configured, also one that is being written", async () => {
  using folder = temporaryFolder();
  const dir = folder.path;
  const parameters = { ...DEBUG, save: "3600 1" };
  {
    await using server = await RedisServer.start({ port: 0, dir, parameters });
    const replies = await call(
      server,
      ["DEBUG", "POPULATE", "20000"],
      ["SAVE"],
      ["BGSAVE"],
      ["FLUSHALL"],
      ["INFO", "persistence"],
    );
    assertStringIncludes(replies[4] as string, "rdb_changes_since_last_save:0");
    for (;;) {
      const [info] = await call(server, ["INFO", "persistence"]);
      if (/rdb_bgsave_in_progress:0/.test(info as string)) break;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    // What the folder holds now is what a crash would leave.
    await Deno.copyFile(`${dir}/dump.rdb`, `${dir}/crash.rdb`);
  }
  assertEquals([...Deno.readDirSync(dir)].map(({ name }) => name).sort(), [
    "INVENTORY",
    "crash.rdb",
    "dump.rdb",
  ]);
  await using server = await RedisServer.start({
    port: 0,
    dir,
    parameters: { ...DEBUG, dbfilename: "crash.rdb" },
  });
  assertEquals(await call(server, ["DBSIZE"]), [0]);
});

ifAllowed.test("the append-only file gives every type back, before and after a rewrite", async () => {
  using folder = temporaryFolder();
  const dir = folder.path;
  const aof = `${dir}/test.aof`;
  let digest: RespValue;
  {
    await using server = await RedisServer.start({ port: 0, aof, parameters: DEBUG });
    await call(
      server,
      ...EVERY_TYPE,
      ["SPOP", "set"],
      ["INCRBYFLOAT", "n", "0.1"],
      ["MULTI"],
      ["SET", "m", "1"],
      ["SET", "m2", "1"],
      ["EXEC"],
    );
    [digest] = await call(server, ["DEBUG", "DIGEST"]) as [RespValue];
  }
  {
    let loaded = -1;
    await using server = await RedisServer.start({
      port: 0,
      aof,
      parameters: DEBUG,
      onLoading: (count) => loaded = count,
    });
    assertEquals(await call(server, ["DEBUG", "DIGEST"]), [digest]);
    assert(loaded >= 15, `${loaded} commands`);
    await call(server, ["BGREWRITEAOF"], ["SET", "during", "1"]);
    for (;;) {
      const [info] = await call(server, ["INFO", "persistence"]);
      if (/aof_rewrite_in_progress:0/.test(info as string)) break;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    [digest] = await call(server, ["DEBUG", "DIGEST"]) as [RespValue];
  }
  const names = [...Deno.readDirSync(`${dir}/appendonlydir`)].map((entry) => entry.name).sort();
  assertEquals(names, ["test.aof.2.base.rdb", "test.aof.2.incr.aof", "test.aof.manifest"]);
  await using server = await RedisServer.start({ port: 0, aof, parameters: DEBUG });
  assertEquals(await call(server, ["DEBUG", "DIGEST"]), [digest]);
});

ifAllowed.test("times to live reach the append-only file as absolute ones; absolute ones as they were sent", async () => {
  using folder = temporaryFolder();
  const dir = folder.path;
  await using server = await RedisServer.start({ port: 0, aof: `${dir}/t.aof` });
  const at = String(Date.now() + 777_000);
  const [, dump] = await call(server, ["SET", "p", "v"], ["DUMP", "p"]) as [string, string];
  await call(
    server,
    ["SET", "a", "1", "ex", "100"],
    ["set", "b", "1", "pxat", at],
    ["EXPIRE", "p", "100"],
    ["RESTORE", "r", "1000", dump],
    ["RESTORE", "q", at, dump, "absttl"],
  );
  const text = toByteString(await Deno.readFile(`${dir}/appendonlydir/t.aof.1.incr.aof`));
  const parser = new RequestParser();
  parser.feed(toBytes(text));
  const commands: string[] = [];
  for (let args = parser.next(); args !== null; args = parser.next()) {
    commands.push(args.filter((arg) => arg !== dump).join(" ").replaceAll(at, "T"));
  }
  const shown = commands.map((command) => command.replace(/[0-9]{13}/, "N"));
  assertEquals(shown, [
    "SELECT 0",
    "SET p v",
    "SET a 1 PXAT N",
    "set b 1 pxat T",
    "PEXPIREAT p N",
    "RESTORE r N ABSTTL",
    "RESTORE q T absttl",
  ]);
});

ifAllowed.test("`appendfsync everysec` syncs beside the server, and a rewrite meanwhile loses nothing", async () => {
  using folder = temporaryFolder();
  const dir = folder.path;
  const aof = `${dir}/e.aof`;
  const rounds = IS_SOAK ? 20 : 5;
  {
    await using server = await RedisServer.start({ port: 0, aof, appendfsync: "everysec" });
    for (let i = 0; i < rounds; i++) {
      await call(server, ["RPUSH", "l", String(i)], ["BGREWRITEAOF"]);
      await new Promise((resolve) => setTimeout(resolve, 15));
    }
    const [info] = await call(server, ["INFO", "persistence"]);
    assertStringIncludes(info as string, "aof_last_write_status:ok");
  }
  await using server = await RedisServer.start({ port: 0, aof });
  const [items] = await call(server, ["LRANGE", "l", "0", "-1"]);
  assertEquals(items, Array.from({ length: rounds }, (_, i) => String(i)));
});

ifAllowed.test("`CONFIG SET appendonly` off and on again starts from what is there then", async () => {
  using folder = temporaryFolder();
  const dir = folder.path;
  const aof = `${dir}/o.aof`;
  const appendonly = (value: string) => ["CONFIG", "SET", "appendonly", value];
  {
    await using server = await RedisServer.start({ port: 0, aof, parameters: DEBUG });
    await call(server, ["INCR", "n"], ["INCR", "n"], ["INCR", "n"]);
    await call(server, appendonly("no"), ["INCR", "n"], ["INCR", "n"]);
    await call(server, appendonly("yes"), ["INCR", "n"]);
  }
  {
    await using server = await RedisServer.start({ port: 0, aof, parameters: DEBUG });
    assertEquals(await call(server, ["GET", "n"]), ["6"]);
  }
  {
    // A server that starts without the file, and turns it on while a rewrite runs.
    await using server = await RedisServer.start({
      port: 0,
      dir,
      parameters: { ...DEBUG, appendfilename: "o.aof" },
    });
    assertEquals(await call(server, ["GET", "n"]), [null]);
    await call(
      server,
      ["DEBUG", "POPULATE", "2000"],
      ["BGREWRITEAOF"],
      appendonly("yes"),
      ["INCRBY", "n", "100"],
    );
    for (;;) {
      const [info] = await call(server, ["INFO", "persistence"]);
      if (/aof_rewrite_in_progress:0/.test(info as string)) break;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    await call(server, ["INCR", "n"]);
  }
  await using server = await RedisServer.start({ port: 0, aof });
  assertEquals(await call(server, ["GET", "n"], ["DBSIZE"]), ["101", 2_001]);
  const names = [...Deno.readDirSync(`${dir}/appendonlydir`)].map((entry) => entry.name)
    .filter((name) => !name.endsWith(".lock"));
  assertEquals(names.length, 3, names.join(" "));
});

ifAllowed.test("a torn tail of the append-only file is dropped, damage inside is refused", async () => {
  using folder = temporaryFolder();
  const dir = folder.path;
  const aof = `${dir}/t.aof`;
  {
    await using server = await RedisServer.start({ port: 0, aof });
    await call(server, ["SET", "a", "1"], ["SET", "b", "2"]);
  }
  const file = `${dir}/appendonlydir/t.aof.1.incr.aof`;
  const good = await Deno.readFile(file);
  await Deno.writeFile(file, good.subarray(0, good.length - 3));
  // The write was acknowledged. A folder without an inventory, as Redis leaves it, cannot tell.
  await assertRejects(() => RedisServer.start({ port: 0, aof }), RedisServerError, "has only");
  await Deno.remove(`${dir}/INVENTORY`);
  {
    await using server = await RedisServer.start({ port: 0, aof });
    assertEquals(await call(server, ["GET", "a"], ["GET", "b"], ["SET", "c", "3"]), [
      "1",
      null,
      "OK",
    ]);
  }
  {
    await using server = await RedisServer.start({ port: 0, aof });
    assertEquals(await call(server, ["GET", "a"], ["GET", "c"]), ["1", "3"]);
  }
  const bad = good.slice();
  bad[Math.floor(bad.length / 2)] = 0x21;
  bad.set(new TextEncoder().encode("!!!!"), 30);
  await Deno.writeFile(file, bad);
  const error = await assertRejects(() => RedisServer.start({ port: 0, aof }), RedisServerError);
  assertEquals(error.code, "ERR_LOAD");
  assertStringIncludes(error.message, "t.aof.1.incr.aof");
});

ifAllowed.test("a single append-only file is carried on as a multi-part set", async () => {
  using folder = temporaryFolder();
  const dir = folder.path;
  const aof = `${dir}/old.aof`;
  const parts = [["SELECT", "0"], ["SET", "a", "1"]].map((args) => encodeRequest(args));
  await Deno.writeFile(aof, new Uint8Array([...parts[0]!, ...parts[1]!]));
  {
    await using server = await RedisServer.start({ port: 0, aof });
    assertEquals(await call(server, ["GET", "a"], ["SET", "b", "2"]), ["1", "OK"]);
  }
  await using server = await RedisServer.start({ port: 0, aof });
  assertEquals(await call(server, ["GET", "a"], ["GET", "b"]), ["1", "2"]);
});

async function killWhileWriting(seed) {
  using folder = temporaryFolder();
  const dir = folder.path;
  const script = `${dir}/run.ts`;
  const mod = new URL("./server.ts", import.meta.url).href;
  await Deno.writeTextFile(
    script,
    `import { RedisServer } from ${JSON.stringify(mod)};\n` +
      `const server = await RedisServer.start({ port: 0, aof: ${
        JSON.stringify(dir + "/k.aof")
      }, appendfsync: "always" });\n` +
      `console.log(server.port);`,
  );
  const random = randomIntegers(seed);
  const writers = 4;
  const acknowledged = new Array<number>(writers).fill(0);
  for (let round = 0; round < (IS_SOAK ? 8 : 2); round++) {
    const child = new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", "--no-check", ...importMap(), script],
      stdout: "piped",
      stderr: "inherit",
    }).spawn();
    const reader = child.stdout.getReader();
    const port = Number(new TextDecoder().decode((await reader.read()).value));
    const found = await call(
      { port },
      ...acknowledged.flatMap((_, i) => [["GET", `n:${i}`], ["LLEN", `l:${i}`]]),
    );
    acknowledged.forEach((count, i) => {
      const label = `seed ${seed}, round ${round}, writer ${i}`;
      const counter = Number(found[i * 2] ?? 0);
      assert(counter >= count, `${label}: ${count} acknowledged, ${counter} found`);
      // A transaction is there as a whole or not at all.
      assertEquals(Number(found[i * 2 + 1]), counter, label);
      acknowledged[i] = counter;
    });
    const delayMs = 20 + random(80);
    let timer: ReturnType<typeof setTimeout> | undefined;
    const write = async (i: number): Promise<void> => {
      for (;;) {
        const replies = await call(
          { port },
          ["MULTI"],
          ["INCR", `n:${i}`],
          ["RPUSH", `l:${i}`, "x".repeat(random(2_000))],
          ["EXEC"],
          ...(i === 0 && random(4) === 0 ? [["BGREWRITEAOF"]] : []),
        );
        acknowledged[i] = Number((replies[3] as RespValue[])[0]);
        timer ??= setTimeout(() => child.kill("SIGKILL"), delayMs);
      }
    };
    // Each ends with an error when the process is killed.
    await Promise.allSettled(acknowledged.map((_, i) => write(i)));
    clearTimeout(timer);
    if (timer === undefined) child.kill("SIGKILL");
    await reader.cancel();
    await child.status;
    assert(timer !== undefined, "No write was acknowledged");
  }
}

ifAllowed.test("no acknowledged write is lost when the process is killed, with appendfsync always (e2e) (seeded)", async () => {
  for (const seed of drawSeeds(1)) await killWhileWriting(seed);
});

/** The import map of this run, where the registry of the real packages cannot be reached. */
function importMap(): string[] {
  const path = new URL("../../import_map.json", import.meta.url);
  return [`--import-map=${path.pathname}`];
}

ifAllowed.test("keys that came by `RESTORE` or `MIGRATE` are replayed from the append-only file at the start", async () => {
  using folder = temporaryFolder();
  const options = { port: 0, aof: `${folder.path}/t.aof` };
  {
    await using source = await RedisServer.start({ port: 0 });
    await using target = await RedisServer.start(options);
    const migrate = ["MIGRATE", "127.0.0.1", String(target.port), "a", "0", "30000"];
    const [, dump] = await call(source, ["SET", "a", "1"], ["DUMP", "a"], migrate) as string[];
    await call(target, ["RESTORE", "b", "900000", dump!], ["RESTORE-ASKING", "c", "0", dump!]);
  }
  await using server = await RedisServer.start(options);
  assertEquals(await call(server, ["MGET", "a", "b", "c"]), [["1", "1", "1"]]);
});

ifAllowed.test("commands of the append-only file that fail at the start are skipped and logged on request", async () => {
  using folder = temporaryFolder();
  const aof = `${folder.path}/t.aof`;
  const requests = [["SET", "a", "x"], ["INCR", "a"], ["SET", "b", "1"], ["INCR", "a"]];
  for (const request of requests) Deno.writeFileSync(aof, encodeRequest(request), { append: true });
  const logged: string[] = [];
  await using _ = await RedisServer.start({
    port: 0,
    aof,
    parameters: { "propagation-error-behavior": "ignore" },
    log: (entry) => logged.push(entry.message),
  });
  assertEquals(logged.filter((line) => line.includes("may be incomplete")), [
    "The data may be incomplete: 'incr' of the append-only file failed 2 time(s)",
  ]);
});

ifAllowed.test("a manifest that is lost or cut at a line is refused without an inventory, and repaired whole", async () => {
  for (const keptLines of [0, 1, undefined]) {
    using folder = temporaryFolder();
    const options = { port: 0, aof: `${folder.path}/t.aof` };
    const manifest = `${folder.path}/appendonlydir/t.aof.manifest`;
    {
      await using server = await RedisServer.start({
        port: 0,
        dir: folder.path,
        parameters: { appendfilename: "t.aof" },
      });
      await call(server, ["SET", "a", "1"], ["CONFIG", "SET", "appendonly", "yes"]);
    }
    {
      await using server = await RedisServer.start(options);
      await call(server, ["SET", "b", "2"]);
    }
    Deno.removeSync(`${folder.path}/INVENTORY`);
    const lines = Deno.readTextFileSync(manifest).split(/(?<=\n)/);
    if (keptLines === undefined) Deno.removeSync(manifest);
    else Deno.writeTextFileSync(manifest, lines.slice(0, keptLines).join(""));
    await assertRejects(() => RedisServer.start(options), RedisServerError, manifest);
    RedisServer.repair(options);
    await using server = await RedisServer.start(options);
    assertEquals(await call(server, ["MGET", "a", "b"]), [["1", "2"]]);
  }
});

ifAllowed.test("an incremental file that is deleted while in use is replaced by a rewrite", async () => {
  using folder = temporaryFolder();
  const options = { port: 0, aof: `${folder.path}/t.aof`, log: () => {} };
  {
    await using server = await RedisServer.start(options);
    await call(server, ["SET", "a", "1"]);
    Deno.removeSync(`${folder.path}/appendonlydir/t.aof.1.incr.aof`);
    await until("a rewrite", async () => {
      const [info] = await call(server, ["INFO", "persistence"]);
      return (info as string).includes("aof_rewrites:1");
    });
    assertEquals(await call(server, ["SET", "b", "2"]), ["OK"]);
  }
  await using server = await RedisServer.start(options);
  assertEquals(await call(server, ["MGET", "a", "b"]), [["1", "2"]]);
});

ifAllowed.test("an append-only file opens whole with scores that a client may not send", async () => {
  using folder = temporaryFolder();
  const request = ["ZADD", "z", "1e999", "a", "1e-999", "b"];
  Deno.writeFileSync(`${folder.path}/appendonly.aof`, encodeRequest(request));
  const parameters = { ...DEBUG, appendonly: "yes" };
  await using server = await RedisServer.start({ port: 0, dir: folder.path, parameters });
  const [scores, refusal] = await call(server, ["ZMSCORE", "z", "a", "b"], request);
  assertEquals([scores, refusal.message], [["inf", "0"], "ERR value is not a valid float"]);
});

ifAllowed.test("an append-only file opens whole with group IDs and field types that a client may not send", async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/appendonly.aof`;
  Deno.writeFileSync(path, encodeRequest(["XGROUP", "CREATE", "x", "g", "-", "MKSTREAM"]));
  Deno.writeFileSync(path, encodeRequest(["BITFIELD", "k", "SET", "U08", "0", "65"]), {
    append: true,
  });

  const parameters = { ...DEBUG, appendonly: "yes" };
  await using server = await RedisServer.start({ port: 0, dir: folder.path, parameters });
  assertEquals(await call(server, ["XGROUP", "DESTROY", "x", "g"], ["GET", "k"]), [1, "A"]);
});
