// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { normalize } from "@std/path";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { runProject, twoFiles } from "./_test_project.ts";

const ignore = !isInstalled("node") || Deno.build.os !== "linux";
const TEST = "node --test --test-concurrency=1 test/a.test.js test/b.test.js";

function testsWith(body) {
  return twoFiles("js", (name) => `
    const assert = require("node:assert/strict");
    const { execFileSync, execSync } = require("node:child_process");
    const kit = require("../kit.cjs");
    const name = "${name}";
    require("node:test")(name, async () => { ${body} });`);
}

ifAllowed.test(
  "a worker's children and threads reach its fork, whatever their variables",
  { ignore },
  async () => {
    const files = testsWith(`
    await kit.redis("SET owner " + name);
    await kit.meet("written", name);
    const env = { REDIS_URL: process.env.REDIS_URL };
    const read = 'require("./kit.cjs").redis("GET owner")';
    assert.equal(String(execFileSync(process.execPath, ["-e", read + ".then(console.log)"], { env })).trim(), name);

    const { Worker } = require("node:worker_threads");
    const thread = new Worker(read + '.then((owner) => require("node:worker_threads").parentPort.postMessage(owner))', { eval: true, env });
    assert.deepEqual(await require("node:events").once(thread, "message"), [name]);

    // bash has sockets of its own, as psql has.
    const script = 'exec 3<>/dev/tcp/127.0.0.1/$0; printf "GET owner\\\\r\\\\nQUIT\\\\r\\\\n" >&3; cat <&3';
    const reply = execFileSync("env", ["-i", "bash", "-c", script, new URL(env.REDIS_URL).port]);
    assert.equal(String(reply).split("\\r\\n")[1], name);`);
    const { code, output } = await runProject({
      options: "--parallel=2 redis",
      script: TEST,
      files,
    });
    assertEquals(code, 0, output);
  },
);

ifAllowed.test(
  "a second runner fails the run, since the original has none of the tests' data",
  {
    ignore,
  },
  async () => {
    const files = {
      ...testsWith('assert.equal(await kit.redis("INCR count"), ":1");'),
      "after.cjs":
        'require("./kit.cjs").redis("EXISTS count").then((reply) => console.log("exists", reply));',
    };
    const script = `${TEST}; ${TEST}; node after.cjs`;
    const { code, output } = await runProject({ options: "--parallel=2 redis", script, files });
    assertEquals(code, 1, output);
    assertStringIncludes(output, "exists :0");
    assertStringIncludes(output, "A later test runner used the original redis");
  },
);

ifAllowed.test(
  "a server of the set-up is refused the original, and the last lines say why",
  { ignore },
  async () => {
    const files = {
      ...testsWith(
        'await kit.meet("started", name); assert.equal(await kit.get(process.env.FIXED_PORT), "+PONG");',
      ),
      "server.cjs": `const { spawn } = require("node:child_process");
      const server = require("node:http").createServer(async (_request, response) =>
        response.end(await require("./kit.cjs").redis("PING").catch(String)));
      server.listen(process.env.FIXED_PORT, "127.0.0.1", () =>
        spawn("${TEST}", { shell: true, stdio: "inherit" }).on("exit", process.exit));`,
    };
    const { code, output } = await runProject({
      options: "--parallel=2 redis",
      script: "node server.cjs",
      files,
    });
    assertEquals(code, 1, output);
    assertMatch(
      output,
      /Refused a use of redis from outside the workers while a test called port \d+\. server\.cjs cannot/,
    );
    assertMatch(output, /Several workers used the server on port \d+/);
    assertMatch(output, /To compare, run serially: .*run redis -- sh -ec 'node server.cjs'/);
  },
);

ifAllowed.test(
  "the services of a script's docker compose are forked, on their fixed ports",
  { ignore },
  async () => {
    const files = {
      ...testsWith(`await kit.check(name);
      assert.throws(() => execSync("docker compose exec -T cache redis-cli PING", { stdio: "pipe" }), /would reach the original/);`),
      "compose.yaml": 'name: shop\nservices: { cache: { image: "redis:7", ports: ["6379"] } }',
    };
    const script = `docker compose up -d; export REDIS_URL=redis://$(docker compose port cache 6379)
    node seed.cjs; ${TEST}; docker compose exec -T cache redis-cli EXISTS owner seed; docker compose down`;
    const { code, output } = await runProject({ options: "--parallel=2 --docker", script, files });
    // The tests pass, but a refusal and a reader of the original each fail the run.
    assertEquals(code, 1, output);
    assertMatch(output, /pass 2$/m);
    assertMatch(output, /^1$/m);
    assertStringIncludes(output, "docker exec used the original cache");
    assertMatch(output, /2 workers, 2 forks/);
  },
);

ifAllowed.test(
  "the services of a workflow are forked, on their fixed ports",
  { ignore },
  async () => {
    const port = freePort();
    const files = {
      ...testsWith("await kit.check(name);"),
      ".github/workflows/ci.yml": `jobs:
      test:
        services: { cache: { image: "redis:7", ports: ["${port}:6379"] } }
        env: { REDIS_URL: "redis://localhost:${port}", TOKEN: "\${{ secrets.TOKEN }}" }`,
    };
    const { code, output } = await runProject({
      options: "--parallel=2",
      script: `node seed.cjs; ${TEST}`,
      files,
    });
    assertEquals(code, 0, output);
    assertStringIncludes(
      output,
      "of the job test in .github/workflows/ci.yml.\nnot set, since only CI knows them: TOKEN",
    );
    assertMatch(output, /2 workers, 2 forks/);
  },
);

ifAllowed.test(
  "without a named service, the Compose file counts, or else the tests run without any",
  { ignore },
  async () => {
    const run = (files) => runProject({ options: "--parallel", script: "node seed.cjs", files });
    const found = await run({ "compose.yaml": 'services: { cache: { image: "redis:7" } }' });
    assertEquals([found.code, found.output.split("\n")[0]], [
      0,
      "Using the services of compose.yaml.",
    ]);

    const script = "node --test a.test.cjs";
    const files = { ".git": "", "a.test.cjs": 'console.log("it has run")' };
    const none = await runProject({ options: "--parallel", script, files });
    assertEquals(none.code, 0, none.output);
    assertStringIncludes(none.output, "it has run");
  },
);

ifAllowed.test(
  "a test that mocks the file system, as mock-fs does, still gets its fork",
  { ignore },
  async () => {
    const files = testsWith(`
    const binding = process.binding("fs");
    const real = { ...binding };
    const refuse = () => { throw new Error("This file system is a mock"); };
    for (const key in real) if (/^(?:open|read|write|rename|unlink|exists|access)/.test(key)) binding[key] = refuse;
    const reply = await kit.redis("PING").finally(() => Object.assign(binding, real));
    assert.equal(reply, "+PONG");`);
    const { code, output } = await runProject({
      options: "--parallel=2 redis",
      script: TEST,
      files,
    });
    assertEquals(code, 0, output);
    assertMatch(output, /, 2 forks/);
  },
);

/** A runner that starts a script as two workers at once, as a pool of Vitest does. */
function runPoolOf(script) {
  const root = "node_modules/.pnpm/vitest";
  const files = {
    [`${root}/package.json`]: '{ "name": "vitest", "version": "2.1.9" }',
    [`${root}/main.js`]:
      `for (const _ of "ab") require("child_process").fork(__dirname + "/${script}")
        .send({ __tinypool_worker_message__: true, source: "port" });`,
    [normalize(`${root}/${script}`)]:
      'process.once("message", () => require(process.cwd() + "/kit.cjs").redis("PING"));',
  };
  return runProject({ options: "--parallel=2 redis", script: `node ${root}/main.js`, files });
}

ifAllowed.test("workers are known by a path with dots in it", { ignore }, async () => {
  const { output } = await runPoolOf("tinypool/dist/index.js/../entry/process.js");
  assertMatch(output, /^groundwork: 2 workers, 2 forks/);
});

ifAllowed.test(
  "workers of an unknown kind fail the run",
  { ignore },
  async () => {
    const { code, output } = await runPoolOf("../custom_pool/worker.js");
    assertEquals(code, 1, output);
    assertMatch(output, /They had no forks and shared the services/);
    assertNotMatch(output, /ran serially/);
  },
);

ifAllowed.test(
  "a command without a known runner runs as it is, and says so",
  { ignore },
  async () => {
    const { code, output } = await runProject({
      options: "--parallel redis",
      script: "node seed.cjs",
      files: {},
    });
    assertEquals(code, 0, output);
    assertMatch(output, /We saw no Vitest.*got no forks.\ngroundwork: 0 forks, /);
  },
);

ifAllowed.test("forks are ready before each file, and that of an unused service is made once", {
  ignore,
}, async () => {
  const files = testsWith(`console.log("ports", kit.forkPorts().join());
    await kit.checkForkIsReady();
    assert.equal(await kit.redis("INCR count"), ":1");`);
  const options = "--parallel=1 --isolate file redis postgres mail";
  const { code, output } = await runProject({ options, script: TEST, files });
  assertEquals(code, 0, output);
  // Two are Redis', and one is PostgreSQL's.
  assertEquals(new Set(output.match(/(?<=ports [\d,]*)\d+/g)).size, 3, output);
  assertMatch(output, /1 worker, 2 forks/);
});

ifAllowed.test(
  "a fork has what a set-up wrote between the worker's start and its first connection",
  {
    ignore,
  },
  async () => {
    const files = {
      ...testsWith(`await kit.meet("started", name);
      await kit.meet("seeded", name);
      assert.equal(await kit.redis("GET seed"), "late");`),
      "late.cjs": `const kit = require("./kit.cjs");
      kit.meet("started", "late").then(() => kit.redis("SET seed late")).then(() => kit.meet("seeded", "late"));`,
    };
    const script = "node seed.cjs; node late.cjs & node --test test/a.test.js";
    const { code, output } = await runProject({ options: "--parallel=1 redis", script, files });
    assertEquals(code, 0, output);
  },
);
