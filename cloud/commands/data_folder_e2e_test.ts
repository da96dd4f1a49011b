import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import * as fs from "node:fs";
import { isWindows } from "../../_internal/platform.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { Database } from "../../kv/mod.ts";
import { loadServices } from "../services/load_services.ts";
import { run, StartedStack } from "../stack/_test_cli.ts";
import { Stack, StackError } from "../stack/stack.ts";

const PASSWORD = "correct-horse";

/** Every entry of a folder, with all that writing would change. */
function stateOf(folder: string): string[] {
  return (fs.readdirSync(folder, { recursive: true }) as string[]).sort().map((name) => {
    const { size, mtimeMs, ino } = fs.statSync(join(folder, name));
    return `${name} ${size} ${mtimeMs} ${ino}`;
  });
}

ifAllowed.test("commands that make the same folder at the same time all succeed", async () => {
  using folder = temporaryFolder();
  const [threads, rounds] = [3, 100];
  const source = `
    import { makeIgnoredFolder } from "${import.meta.resolve("../stack/stack_folder.ts")}";
    onmessage = ({ data: { path, arrived } }) => {
      const errors = [];
      for (let round = 1; round <= ${rounds}; round++) {
        Atomics.add(arrived, 0, 1);
        while (Atomics.load(arrived, 0) < round * ${threads});
        try {
          makeIgnoredFolder(path + "/" + round + "/.groundwork/shop");
        } catch (error) {
          errors.push(error.message);
        }
      }
      postMessage(errors);
      close();
    };`;
  const url = `data:text/javascript,${encodeURIComponent(source)}`;
  const arrived = new Int32Array(new SharedArrayBuffer(4));

  const errors = await Promise.all(Array.from({ length: threads }, () => {
    const worker = new Worker(url, { type: "module" });
    worker.postMessage({ path: folder.path, arrived });
    return new Promise((resolve) => worker.onmessage = ({ data }) => resolve(data));
  }));
  assertEquals(errors.flat(), []);
  assertEquals(fs.readdirSync(join(folder.path, "1/.groundwork/shop")), [".gitignore"]);
});

ifAllowed.test("a stack whose folder is deleted shuts down, with a failure", {
  ignore: isWindows(),
}, async () => {
  using folder = temporaryFolder();
  const data = join(folder.path, "data");
  const stack = new StartedStack(data, ["postgres", "redis", "files", "console"]);
  await stack.until(/Ctrl-C/);
  // A server may add a file while its folder is being emptied, so the folder leaves its path at once.
  fs.renameSync(data, `${data}.deleted`);
  const { code, stderr } = await stack.end();
  assertStringIncludes(stderr, "stack.lock was deleted");
  assertEquals([code, fs.existsSync(data)], [1, false]);
});

ifAllowed.test("a service whose folder is gone stops, and does not begin afresh", {
  ignore: isWindows(),
}, async () => {
  using folder = temporaryFolder();
  const services = await loadServices({
    kv: {},
    sqlite: {},
    files: { port: 0 },
    console: { port: 0 },
  });
  await using stack = new Stack(services, { dataDir: folder.path, log() {} });
  await stack.start();
  const kept = services.filter(({ backup }) => backup !== undefined);
  const pathOf = (name: string) => join(folder.path, name);
  for (const { name } of kept) fs.renameSync(pathOf(name), pathOf(`${name}.moved`));
  await until("the stop", () => kept.every(({ state }) => state !== "running"));
  const problems = () => stack.health().services.flatMap(({ problem }) => problem ?? []);
  await until("the reasons", () => problems().filter((it) => /was deleted/.test(it)).length === 3);
  assertEquals(kept.filter(({ name }) => fs.existsSync(pathOf(name))), []);
  for (const { name } of kept) fs.renameSync(pathOf(`${name}.moved`), pathOf(name));
  await until("the new start", () => stack.health().ok);
});

ifAllowed.test("the stack does not take a lost SQLite file for a new one", async () => {
  using folder = temporaryFolder();
  const start = async () => {
    const services = await loadServices({ sqlite: { samples: true }, console: { port: 0 } });
    await using stack = new Stack(services, { dataDir: folder.path });
    await stack.start();
  };
  await start();
  const path = join(folder.path, "orm", "stack.db");
  for (const size of [fs.statSync(path).size / 2, 0, undefined]) {
    if (size === undefined) fs.rmSync(path);
    else fs.truncateSync(path, size);
    await assertRejects(start, StackError, path);
  }
});

ifAllowed.test("`backup` only reads, names what it leaves out, and holds no password", async () => {
  using folder = temporaryFolder();
  const [data, file] = [join(folder.path, "data"), join(folder.path, "b.tar")];
  const backUp = async () => {
    const { code, stderr } = await run(["backup", file, "--data", data]);
    assertEquals(code, 0, stderr);
    assertStringIncludes(stderr, `platform backup FILE --data ${join(data, "platform")}`);
    assertStringIncludes(stderr, `Not in the backup: ${join(data, "notes.txt")}`);
    const archive = fs.readFileSync(file, "latin1");
    assert(archive.includes("maxmemory-policy") && !archive.includes(PASSWORD));
  };
  const stack = new StartedStack(data, [
    ...["postgres", "redis", "files", "kv", "platform", "--password", PASSWORD],
  ]);
  const [, port] = await stack.until(/redis:\/\/127.0.0.1:(\d+)[^]*Ctrl-C/);
  {
    await using redis = await RedisClient.connect(`redis://:${PASSWORD}@127.0.0.1:${port}`);
    await redis.command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
    await redis.command("CONFIG", "REWRITE");
  }
  assert(!fs.readFileSync(join(data, "redis", "redis.conf"), "utf8").includes(PASSWORD));
  fs.mkdirSync(join(data, "platform"));
  fs.writeFileSync(join(data, "notes.txt"), "");
  await backUp();
  stack.process.kill();
  await stack.end();
  // As the released version has left it.
  fs.appendFileSync(join(data, "redis", "redis.conf"), `requirepass "${PASSWORD}"\n`);
  const before = stateOf(data);
  await backUp();
  assertEquals(stateOf(data), before);
  assertEquals(fs.readdirSync(folder.path).sort(), ["b.tar", "data"]);
  const restored = await run(["restore", file, "--data", join(folder.path, "new")]);
  assertStringIncludes(restored.stderr, "not restored: notes.txt, platform");
  await using _other = await Database.open(join(data, "kv"));
  assertStringIncludes((await run(["backup", file, "--data", data])).stderr, "Another program has");
});
