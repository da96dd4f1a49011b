// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs Deno's own test runner.
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { splitCommands } from "../compose/shell_commands.ts";
import {
  composeWith,
  runDenoProject,
  startDecoy,
  startMeetingPoint,
  withKit,
} from "./_test_deno_project.ts";

const PORT = 'Number(new URL(Deno.env.get("REDIS_URL")).port)';
const SEED = withKit(`await redis(${PORT}, "SET seed migrated");`);

function test(name, fn) {
  ifAllowed.test({ name, fn, ignore: Deno.build.os === "windows" });
}

function testFiles(names, textOf) {
  return Object.fromEntries([...names].map((name) => [`${name}_test.js`, withKit(textOf(name))]));
}

/** Returns two files that pass only if they run at the same time, each on its own fork. */
function rivals(meeting, port = PORT) {
  return testFiles("ab", (name) =>
    `${meeting.code}
    strictTest("${name}", async () => {
      await redis(${port}, "SET who ${name}");
      await meet("written");
      same(await nodeRedis(${port}, "GET who"), "${name}");
    });`);
}

function withTasks(tasks, files) {
  return { "deno.json": JSON.stringify({ tasks }), ...files };
}

test("the files of a task run at once on their own forks, with the network's permission alone", async () => {
  await using meeting = startMeetingPoint();
  await using decoy = startDecoy();
  const files = withTasks({ test: "deno test --allow-net=localhost,127.0.0.1" }, {
    "compose.yaml": composeWith({ "redis:7": [`${decoy.port}:6379`] }),
    ...rivals(meeting, decoy.port),
  });

  const args = ["--parallel=2", "--", "deno", "task", "test"];
  const { code, output } = await runDenoProject({ args, files });
  assertEquals(code, 0, output);
  assertMatch(output, /^groundwork: 2 workers, 2 forks, /m);
  assertEquals(decoy.requests, 0);
});

test("each file begins with the migrated data, and a test that hangs still fails", async () => {
  const files = withTasks({
    seed: "deno run -A seed.js",
    test: { dependencies: ["seed"], command: "deno test -NE" },
  }, {
    "seed.js": SEED,
    ...testFiles("abcde", (name) =>
      `strictTest("${name}", async () => {
        same([await redis(${PORT}, "GET seed"), await redis(${PORT}, "INCR n")], ["migrated", ":1"]);
      });`),
    "hang_test.js": 'Deno.test("hang", () => new Promise(() => {}));',
  });

  const args = ["redis", "--parallel=2", "--isolate", "file", "--", "deno", "task", "test"];
  const { code, output } = await runDenoProject({ args, files });
  assertEquals(code, 1, output);
  assertMatch(output, /FAILED \| 5 passed \| 1 failed/);
  assertMatch(output, /Promise resolution is still pending/);
  assertMatch(output, /, 5 forks, /);
});

test("a file's children, workers and fixed ports are its own", async () => {
  await using meeting = startMeetingPoint();
  const [web, raw, node] = [freePort(), freePort(), freePort()];
  const look =
    `[await redis(${PORT}, "GET who"), await (await fetch("http://127.0.0.1:${web}")).text()]`;
  const files = {
    "child.js": withKit(`console.log(${look}.join());`),
    "worker.js": withKit(`postMessage(${look});`),
    ...testFiles("ab", (name) =>
      `import { once } from "node:events";
      import net from "node:net";
      ${meeting.code}
      const hostname = "127.0.0.1";
      const print = async (program, ...args) =>
        new TextDecoder().decode((await new Deno.Command(program, { args }).output()).stdout).trim();

      Deno.test("${name}", async () => {
        await redis(${PORT}, "SET who ${name}");
        await meet("written");
        await using server = Deno.serve({ hostname, port: ${web} }, (request) => {
          if (request.url.endsWith("/old")) return Response.redirect(new URL("/host", request.url));
          return new Response(request.url.endsWith("/host") ? request.headers.get("host") : "${name}");
        });
        using listener = Deno.listen({ hostname, port: ${raw} });
        const greeter = net.createServer((socket) => socket.end("${name}")).listen(${node}, hostname);
        await once(greeter, "listening");

        same([server.addr.port, listener.addr.port, greeter.address().port], [${web}, ${raw}, ${node}]);
        const second = await Promise.try(() => Deno.listen({ hostname, port: ${raw} })).catch((e) => e);
        same(second.name, "AddrInUse");
        same(await redis(${node}, "", hostname), "${name}");
        const moved = await fetch("http://127.0.0.1:${web}/old");
        same([moved.redirected, await moved.text()], [true, "127.0.0.1:${web}"]);

        same(await print(Deno.execPath(), "run", "-NE", "child.js"), "${name},${name}");
        const script = 'require("net").connect(' + ${PORT} + ').on("data", (reply) => {' +
          'console.log(String(reply).split("\\\\r\\\\n")[1]); process.exit(); }).write("GET who\\\\r\\\\n")';
        same(await print("node", "-e", script), "${name}");
        if (Deno.build.os === "linux") {
          same(await print("redis-cli", "-u", Deno.env.get("REDIS_URL"), "GET", "who"), "${name}");
        }
        const worker = new Worker(import.meta.resolve("./worker.js"), { type: "module" });
        same((await once(worker, "message"))[0].data, ["${name}", "${name}"]);
        worker.terminate();
        greeter.close();
      });`),
  };

  const args = ["redis", "--parallel=2", "--", "deno", "test", "-A"];
  const { code, output } = await runDenoProject({ args, files });
  assertEquals(code, 0, output);
});

test("a line that cannot be made parallel is named first, with a command that works", async () => {
  const tasks = { test: "deno test -NE && echo Done" };
  const sequel = testFiles(
    "ab",
    (name) =>
      `Deno.test("${name}", async () => same(await redis(${PORT}, "INCR n"), ":${
        name === "a" ? 1 : 2
      }"));`,
  );
  const args = ["redis", "--parallel=2", "--", "deno", "task", "test"];
  const serial = await runDenoProject({ args, files: withTasks(tasks, sequel) });
  assertEquals(serial.code, 0, serial.output);
  assertMatch(
    serial.errors,
    /^groundwork: deno test gets no forks .* to deno test in deno.json\.\n.*\n.*\nTask test/m,
  );
  assertNotMatch(serial.errors, /We saw no/);

  await using meeting = startMeetingPoint();
  const [{ words }] = splitCommands(/^ {2}.* run (redis .*)/m.exec(serial.errors)[1]);
  const advised = await runDenoProject({ args: words, files: withTasks(tasks, rivals(meeting)) });
  assertEquals(advised.code, 0, advised.output);
  assertMatch(advised.output, /^Done$/m);
});

test("each file has its own Deno KV", async () => {
  await using meeting = startMeetingPoint();
  const files = testFiles("ab", (name) =>
    `${meeting.code}
    Deno.test("${name}", async () => {
      using kv = await Deno.openKv(Deno.env.get("DENO_KV_URL"));
      await kv.set(["who"], "${name}");
      await meet("written");
      same((await kv.get(["who"])).value, "${name}");
    });`);

  const args = ["denokv", "--parallel=2", "--", "deno", "test", "-NE", "--unstable-kv"];
  const { code, output } = await runDenoProject({ args, files });
  assertEquals(code, 0, output);
});

test("a list of single ports is named before the tests, with the flag that forks need", async () => {
  const files = withTasks({ test: "deno test --allow-net=localhost:1" }, {
    "a_test.js": 'Deno.test("a", () => {});',
  });
  const args = ["redis", "--parallel", "--isolate", "file", "--", "deno", "task", "test"];
  const { code, output } = await runDenoProject({ args, files });
  assertEquals(code, 1, output);
  assertMatch(
    output,
    /^Cannot give each test file its own forks: deno test in deno.json may reach/m,
  );
  assertMatch(output, / -- deno task test --allow-net=127\.0\.0\.1$/m);
  assertNotMatch(output, /passed/);
});

test("a suite with --preload or --import runs as it is, and is told so first", async () => {
  const files = {
    "setup.js": withKit(`await redis(${PORT}, "INCR files");`),
    ...testFiles(
      "ab",
      (name) =>
        `Deno.test("${name}", async () => same(await redis(${PORT}, "INCR n"), ":${
          name === "a" ? 1 : 2
        }"));`,
    ),
  };
  const args = ["redis", "--parallel=2", "--", "deno", "test", "-A", "--preload", "./setup.js"];
  const serial = await runDenoProject({ args, files });
  assertEquals(serial.code, 0, serial.output);
  assertMatch(
    serial.errors,
    /^groundwork: deno test gets no forks .* has --preload, whose module/m,
  );

  const refused = await runDenoProject({
    args: ["redis", "--parallel", "--isolate", "file", "--", "deno", "task", "test"],
    files: withTasks({ test: "deno test -A --import=./setup.js" }, files),
  });
  assertEquals(refused.code, 1, refused.output);
  assertMatch(refused.errors, /^Cannot give each test file its own forks: .* has --import, whose/m);
  assertNotMatch(refused.output, /passed/);
});

test("a refusal names the test's own permissions, or the permission set", async () => {
  const own = await runDenoProject({
    args: ["redis", "--parallel=2", "--", "deno", "test", "-A"],
    files: testFiles("a", () =>
      `const port = ${PORT};
      Deno.test("a", { permissions: { net: ["127.0.0.1:" + port] } }, async () => {
        await redis(port, "PING", "127.0.0.1");
      });`),
  });
  assertEquals(own.code, 1, own.output);
  assertMatch(own.output, /NotCapable/);
  assertMatch(own.output, /the test's "permissions" option.* leave out groundwork's --parallel\./);

  const set = await runDenoProject({
    args: ["redis", "--parallel", "--isolate", "file", "--", "deno", "test", "-P"],
    files: { "deno.json": JSON.stringify({ permissions: { default: { net: ["localhost:1"] } } }) },
  });
  assertEquals(set.code, 1, set.output);
  assertMatch(set.errors, /^Add "127\.0\.0\.1" to "net" in the permission set of deno\.json\./m);
});
