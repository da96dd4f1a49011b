// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs Deno's own test runner.
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { join } from "@std/path";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { loadsPreload } from "./deno_check.ts";
import { composeWith, runDenoProject, startDecoy, withKit } from "./_test_deno_project.ts";

function test(name, fn) {
  ifAllowed.test({ name, fn, ignore: Deno.build.os === "windows" });
}

test("`loadsPreload()` tells this Deno from one that ignores the variable", async () => {
  using folder = folderWith({
    old: `#!/bin/sh\nunset NODE_OPTIONS\nexec "${Deno.execPath()}" "$@"`,
  });
  Deno.chmodSync(join(folder.path, "old"), 0o700);

  assertEquals(await loadsPreload(Deno.execPath(), {}), true);
  assertEquals(await loadsPreload("old", { PATH: folder.path }), false);
  assertEquals(await loadsPreload("missing", { PATH: folder.path }), false);
});

test("every client of Deno is led past the developer's server", async () => {
  await using cache = startDecoy();
  await using search = startDecoy();
  const ping = `await redis(${cache.port}, "PING")`;
  const files = {
    "compose.yaml": composeWith({
      "redis:7": [`${cache.port}:6379`],
      "elasticsearch:8.15.0": [`${search.port}:9200`],
    }).replace('"image":"elastic', '"environment":["xpack.security.enabled=false"],$&'),
    "deno.json": JSON.stringify({
      tasks: { test: "deno run --allow-net child.js && deno test -A" },
    }),
    "child.js": withKit(`same(${ping}, "+PONG");`),
    "worker.ts": withKit(`
      if (import.meta.main) self.onmessage = async ({ data }: MessageEvent) => {
        postMessage([data, ${ping}, location.href === import.meta.url]);
      };`),
    "thread.js": withKit(`import { parentPort, workerData } from "node:worker_threads";
      parentPort.postMessage([workerData, await nodeRedis(${cache.port}, "PING")]);`),
    "a_test.js": withKit(`
      import { execFile, spawnSync } from "node:child_process";
      import { once } from "node:events";
      import { promisify } from "node:util";
      import threads from "node:worker_threads";
      const search = "http://localhost:${search.port}";
      const args = ["run", "--allow-net", "child.js"];

      strictTest("sockets", async () => {
        for (const host of ["localhost", "127.0.0.1", "::1", "0.0.0.0"]) {
          same(await redis(${cache.port}, "PING", host), "+PONG");
        }
        same(await nodeRedis(${cache.port}, "PING"), "+PONG");
      });
      strictTest("TLS", async () => {
        using connection = await Deno.connectTls({ hostname: "localhost", port: ${cache.port} });
        same(connection.remoteAddr.port, Number(new URL(Deno.env.get("REDIS_URL")).port));
      });
      strictTest("fetch", async () => {
        const headers = { "content-type": "application/json" };
        const request = new Request(search + "/a/_doc/1", { method: "PUT", headers, body: '{"n":1}' });
        same((await (await fetch(request)).json()).result, "created");
        const response = await fetch(new URL("/a/_doc/1", search));
        same([response.url, (await response.json())._source], [search + "/a/_doc/1", { n: 1 }]);
      });
      Deno.test("WebSocket", async () => {
        const socket = new WebSocket(search + "/tail");
        same([socket.url, socket instanceof WebSocket], ["ws://localhost:${search.port}/tail", true]);
        const [{ message }] = await once(socket, "error");
        same(/status code: 4/.test(message), true);
      });
      strictTest("children", async () => {
        const deno = Deno.execPath();
        for (const options of [{}, { clearEnv: true }, { env: { NODE_OPTIONS: "" } }]) {
          same(new Deno.Command(deno, { args, ...options }).outputSync().code, 0);
        }
        same((await Deno.spawnAndWait(deno, args, { clearEnv: true })).code, 0);
        same(spawnSync(deno, args, { env: {} }).status, 0);
      });
      Deno.test("children of node:child_process", async () => {
        await promisify(execFile)(Deno.execPath(), args, { env: {} });
      });
      Deno.test("workers", async () => {
        const worker = new Worker(import.meta.resolve("./worker.ts"), { type: "module" });
        worker.postMessage("first");
        same((await once(worker, "message"))[0].data, ["first", "+PONG", true]);
        worker.terminate();

        const text = "onmessage = async () => postMessage([import.meta.main, " +
          "(await fetch('" + search + "', { method: 'HEAD' })).status]);";
        const url = URL.createObjectURL(new Blob([text], { type: "text/javascript" }));
        const inline = new Worker(url, { type: "module" });
        URL.revokeObjectURL(url);
        inline.postMessage(0);
        same((await once(inline, "message"))[0].data, [true, 200]);
        inline.terminate();

        const thread = new threads.Worker("./thread.js", { workerData: 7 });
        same((await once(thread, "message"))[0], [7, "+PONG"]);
        const code = 'require("node:net").connect(${cache.port}).on("data", (reply) => ' +
          'require("node:worker_threads").parentPort.postMessage(String(reply))).write("PING\\\\r\\\\n")';
        const evaluated = new threads.Worker(code, { eval: true });
        same((await once(evaluated, "message"))[0], "+PONG\\r\\n");
        await evaluated.terminate();
      });`),
  };

  const { code, output } = await runDenoProject({ args: ["--", "deno", "task", "test"], files });
  assertEquals(code, 0, output);
  assertMatch(output, /ok \| 7 passed/);
  assertEquals([cache.requests, search.requests], [0, 0]);
});

test("every spelling of this machine's address is led past the developer's server", async () => {
  await using decoy = startDecoy();
  // deno-fmt-ignore
  const hosts = [
    "[::1]", "[0:0:0:0:0:0:0:1]", "[::]", "[::1%1]", "::1%1", "[::ffff:127.0.0.1]", "[::ffff:7f00:1]",
    "::ffff:7f00:1", "127.1", "0", "0x7f.1", "2130706433", "0177.0.0.1", "LOCALHOST", ["localhost"],
  ];
  const files = {
    "compose.yaml": composeWith({ "redis:7": [`${decoy.port}:6379`] }),
    "a_test.js": withKit(`Deno.test("a", async () => {
      await redis(${decoy.port}, "SET who fork");
      const ours = Number(new URL(Deno.env.get("REDIS_URL")).port);
      for (const host of ${JSON.stringify(hosts)}) {
        for (const port of [${decoy.port}, ours]) {
          same([host, await redis(port, "GET who", host)], [host, "fork"]);
        }
      }
      for (const host of ["::ffff:7f00:1", "::1%1", "127.1"]) {
        same(await nodeRedis(${decoy.port}, "GET who", host), "fork");
      }
      (await Deno.connectTls({ hostname: "::ffff:7f00:1", port: ${decoy.port} })).close();
    });`),
  };

  const args = ["--parallel=2", "--", "deno", "test", "-A"];
  const { code, output } = await runDenoProject({ args, files });
  assertEquals(code, 0, output);
  assertEquals(decoy.requests, 0);
});

test("our client replaces an installed one that would reach the developer's server", async () => {
  await using cache = startDecoy();
  await using database = startDecoy();
  const installed = "#!/bin/sh\necho installed";
  const files = {
    "compose.yaml": composeWith({
      "redis:7": [`${cache.port}:6379`],
      "postgres:17": [`${database.port}:5432`],
    }).replace('"image":"postgres', '"environment":["POSTGRES_PASSWORD=secret"],$&'),
    "deno.json": JSON.stringify({
      tasks: { test: "deno test -A && deno run --allow-run=bin/redis-cli narrow.js" },
    }),
    "bin/redis-cli": installed,
    "bin/psql": installed,
    "narrow.js": `try {
      new Deno.Command("bin/redis-cli", { args: ["-p", "${cache.port}"] }).outputSync();
    } catch (error) {
      console.log(error.message);
    }`,
    "a_test.js": withKit(`
      import { exec, execFile, execFileSync, execSync, spawnSync } from "node:child_process";
      import { promisify } from "node:util";
      const bin = import.meta.dirname + "/bin";
      const [cli, psql] = [bin + "/redis-cli", bin + "/psql"];
      for (const path of [cli, psql]) Deno.chmodSync(path, 0o700);

      const args = ["-u", "redis://localhost:${cache.port}", "ping"];
      const line = "redis-cli -p ${cache.port} ping";
      const env = { PATH: bin + ":/usr/bin:/bin" };
      const textOf = ({ stdout }) => Buffer.from(stdout).toString().trim();
      const print = (program, options) => textOf(new Deno.Command(program, options).outputSync());

      Deno.test("by name and by path", async () => {
        same(print(cli, { args }), "PONG");
        same(textOf(await Deno.spawnAndWait("redis-cli", args, { env })), "PONG");
        same(textOf(await promisify(execFile)(cli, args)), "PONG");
        same(textOf({ stdout: execFileSync("redis-cli", args, { env }) }), "PONG");
        same(print(psql, { args: ["-Atc", "select 7"], env: { PGPORT: "${database.port}" } }), "7");
      });
      Deno.test("in a shell's line", async () => {
        same(print("/bin/sh", { args: ["-c", "true && '" + cli + "' " + args.join(" ")] }), "PONG");
        same(textOf(await promisify(exec)(line, { env })), "PONG");
        same(textOf({ stdout: execSync("P=${cache.port}; redis-cli -p $P ping", { env }) }), "PONG");
        same(textOf(spawnSync("bin/redis-cli", args, { shell: true })), "PONG");
      });
      Deno.test("with our address", () => {
        same(print(cli, { args: ["-u", Deno.env.get("REDIS_URL"), "get", "${cache.port}"] }), "installed");
        same(print(psql), "installed");
        same(print("/bin/sh", { args: ["-c", 'redis-cli -u "$REDIS_URL" ping'], env }), "installed");
      });
      Deno.test("a child that prints its variables gets none of ours", async () => {
        const env = { A: "1" };
        same(print("/usr/bin/env", { clearEnv: true, env }), "A=1");
        same(print("printenv", { args: ["NODE_OPTIONS"], clearEnv: true }), "");
        same(textOf(await promisify(execFile)("/usr/bin/env", { env })), "A=1");
        same(print("/usr/bin/env", { args: ["printenv", "NODE_OPTIONS"], clearEnv: true }) !== "", true);
      });`),
  };

  const { code, output } = await runDenoProject({ args: ["--", "deno", "task", "test"], files });
  assertEquals(code, 0, output);
  assertMatch(output, /^Cannot start redis-cli: it would connect to port \d+, which another/m);
  assertEquals([cache.requests, database.requests], [0, 0]);
});

test("a detour widens no permission, and a refusal names the flag to add", async () => {
  await using decoy = startDecoy();
  const lists = ["localhost", "localhost,127.0.0.1", `localhost:${decoy.port}`, "127.0.0.1"];
  const runs = lists.map((list) => `deno run --allow-net=${list} a.js`);
  const files = {
    "compose.yaml": composeWith({ "redis:7": [`${decoy.port}:6379`] }),
    "deno.json": JSON.stringify({
      tasks: { all: [...runs, "deno run --deny-read --deny-env a.js", "exit 1"].join("; ") },
    }),
    // For such a script, Node.js would get the preload in a form that Deno ignores.
    "other.sh": "/usr/bin/node --permission main.js",
    "a.js": withKit(`console.log(await redis(${decoy.port}, "PING").catch(({ name }) => name));`),
  };

  const { output, errors } = await runDenoProject({ args: ["--", "deno", "task", "all"], files });
  const results = output.match(/^(?:\+\w+|NotCapable)$/gm);
  assertEquals(results, ["+PONG", "+PONG", "NotCapable", "NotCapable", "NotCapable"], output);
  assertEquals(errors.match(/permissions refuse.*add --allow-net=127\.0\.0\.1\./g).length, 1);
  assertMatch(
    errors,
    /deno run in deno.json may not connect to our 127\.0\.0\.1:\d+\. If it fails/,
  );
  assertEquals(decoy.requests, 0);
});

test("a free port leads to our server, until the tests listen there", async () => {
  const port = freePort();
  const files = {
    "compose.yaml": composeWith({ "redis:7": [`${port}:6379`] }),
    "a_test.js": withKit(`strictTest("a", async () => {
      same(await redis(${port}, "PING"), "+PONG");
      await using server = Deno.serve({ hostname: "127.0.0.1", port: ${port} }, () => new Response("own"));
      same(await (await fetch("http://127.0.0.1:${port}")).text(), "own");
    });`),
  };
  const args = ["redis", "--", "deno", "test", "--allow-net"];
  const { code, output } = await runDenoProject({ args, files });
  assertEquals(code, 0, output);
});

test("Deno's tools give the same results with the preload", async () => {
  const steps = [
    "deno check mod.ts",
    "deno test --frozen --cached-only --no-npm --doc --coverage=cov",
    "deno bench --allow-net",
  ];
  const files = {
    "deno.json": JSON.stringify({
      nodeModulesDir: "auto",
      compilerOptions: { checkJs: true },
      tasks: { all: steps.join(" && ") },
    }),
    "mod.ts": "/**\n * ```ts\n * one();\n * ```\n */\nexport function one() {\n  return 1;\n}\n",
    "a_test.ts": 'import { one } from "./mod.ts"; Deno.test("a", () => void one());',
    "a_bench.ts": 'Deno.bench("b", { n: 1, warmup: 1 }, () => {});',
    "kit.js": "",
  };
  const reads = ["cov/lcov.info", "deno.lock"];
  const { code, output, texts } = await runDenoProject({
    args: ["redis", "--", "deno", "task", "all"],
    files,
    reads,
  });

  assertEquals(code, 0, output);
  assertMatch(output, /ok \| 2 passed/);
  assertNotMatch(output, /preload/);
  assertEquals(texts["cov/lcov.info"].match(/(?<=^SF:.*\/)[^/\n]+$/gm), ["mod.ts"]);
  assert(!("deno.lock" in texts));
});
