// @ts-nocheck: tests need no type annotations
/** The first and last lines of `groundwork run` say only what it has observed. */
import {
  assert,
  assertEquals,
  assertMatch,
  assertNotMatch,
  assertStringIncludes,
} from "@std/assert";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { until } from "../../_internal/testing/until.ts";
import { runProject, twoFiles } from "../parallel/_test_project.ts";
import { needing } from "../installed/_test_programs.ts";
import { commandLine, run } from "../stack/_test_cli.ts";
import { folderWith } from "./_test_folder.ts";

const ENTRY = new URL("../groundwork.ts", import.meta.url).href;
const OTHER_CAUSES = /No worker used|cores|may depend|serially|--real|--docker\b/;

function test(name, fn, programs = []) {
  const { ignore, ...test } = needing(programs, name);
  ifAllowed.test({
    ...test,
    ignore: ignore || !isInstalled("node") || Deno.build.os !== "linux",
    fn,
  });
}

function nodeTests(body) {
  return twoFiles("js", (name) =>
    `const kit = require("../kit.cjs");
    require("node:test")("${name}", async () => { ${body} });`);
}

test("a runner without forks is named once, before its tests", async () => {
  const files = {
    "package.json": JSON.stringify({ scripts: { unit: "bun test" } }),
    "node_modules/playwright/package.json": '{ "name": "playwright", "version": "1.50.0" }',
    "node_modules/playwright/cli.js": 'console.error("Playwright runs");',
  };
  const playwright = "node node_modules/playwright/cli.js test";
  const script = `npm() { :; }; echo Begun >&2
    npm run unit; ${playwright}; ${playwright}`;
  const { output } = await runProject({ options: "--parallel=2 redis", script, files });
  assertEquals(
    output.match(/(?<=^groundwork: ).*(?= gets no forks)|^Begun|^Playwright runs/gm),
    ["bun test", "Begun", "Playwright", "Playwright runs", "Playwright runs"],
    output,
  );
  assertNotMatch(output, /serially|lift|1 worker/);
});

test("a program that only deletes from the original fails the run if tests still run", async () => {
  const files = {
    ...nodeTests(
      'await kit.redis("GET seed"); await kit.meet("read", "a"); await kit.meet("swept", "a");',
    ),
    "sweep.cjs": `const kit = require("./kit.cjs");
      kit.meet("read", "b").then(() => kit.redis("DEL seed")).then(() => kit.meet("swept", "b"));`,
    "clean.cjs": 'require("./kit.cjs").redis("FLUSHALL");',
  };
  const script = "node sweep.cjs & node --test test/a.test.js; node clean.cjs";
  const { code, output } = await runProject({ options: "--parallel=1 redis", script, files });
  assertEquals(code, 1, output);
  assertEquals(
    output.match(/\S+(?= changed the original redis while tests ran)/g),
    ["sweep.cjs"],
    output,
  );
});

test("after a fork has failed, no other cause is suggested", async () => {
  const services = {
    main: { image: "redis:7" },
    copy: { image: "redis:7", command: "redis-server --replicaof main 6379", ports: ["6379"] },
  };
  const files = {
    ...nodeTests('await kit.redis("PING");'),
    "compose.yaml": JSON.stringify({ name: "shop", services }),
  };
  const script = `docker compose up -d; export REDIS_URL=redis://$(docker compose port copy 6379)
    node --test test/*.js >/dev/null`;
  const { code, output } = await runProject({ options: "--parallel=2 --docker", script, files });
  assertEquals(code, 1, output);
  assertStringIncludes(output, "Cannot fork copy");
  assertNotMatch(output, OTHER_CAUSES);
});

test("after a server has died, no other cause is suggested", async () => {
  const files = nodeTests(`
    const info = require("node:child_process").execSync('redis-cli -u "$REDIS_URL" INFO server');
    const pid = Number(/process_id:(\\d+)/.exec(info)[1]);
    process.kill(pid, "SIGKILL");
    while (require("node:fs").existsSync("/proc/" + pid)) await new Promise((resolve) => setTimeout(resolve, 10));
    await kit.redis("PING");`);
  const script = "node --test test/*.js >/dev/null";
  const { code, output } = await runProject({
    options: "--parallel=2 --real=any redis",
    script,
    files,
  });
  assertEquals(code, 1, output);
  assertMatch(output, /a fork of redis on port \d+ was killed by SIGKILL/);
  assertNotMatch(output, OTHER_CAUSES);
}, ["redis"]);

test("a failed run offers --real in one line, if it has used our PostgreSQL or Redis", async () => {
  const outputOf = async (options, script) => (await runProject({ options, script })).output;
  assertEquals(
    await outputOf("redis", "node seed.cjs; false"),
    "groundwork: To rule out our own Redis as the cause, add --real.\n",
  );
  assertEquals(await outputOf("redis", "false"), "");
  assertEquals(await outputOf("redis --freeze-time", "node seed.cjs; false"), "");
});

for (const [mode, programs] of [["--compose", []], ["--compose --real=any", ["postgres"]]]) {
  test(`a login to an undeclared database gets the flags that create it: ${mode}`, async () => {
    const environment = { POSTGRES_USER: "shop", POSTGRES_PASSWORD: "secret", LANG: "C" };
    const files = {
      "compose.yaml": JSON.stringify({ services: { db: { image: "postgres:15", environment } } }),
    };
    const login = "psql -d shop_test -Atc 'SELECT current_database()'";
    // A migration tool finds out in this way that it must create its database.
    const probe = "psql -d made -c '' || psql -c 'CREATE DATABASE made'; psql -d made -c ''";
    const script = `${probe}; psql -U tester -d other -c '' || ${login}`;

    const { output } = await runProject({ options: mode, script, files });
    assertMatch(output, /no database "shop_test".* add --postgres-databases shop_test$/m);
    assertMatch(
      output,
      /add --postgres-role tester --postgres-trust --postgres-databases other$/m,
    );
    assertNotMatch(output, /groundwork: .*made/);
    assertNotMatch(output, /add --real/);

    const options =
      `${mode} --postgres-databases shop_test --postgres-role tester --postgres-trust`;
    const advised = await runProject({
      options,
      script: `${login} -U tester; echo $PGDATABASE`,
      files,
    });
    assertStringIncludes(advised.output, "shop_test\nshop\n");
  }, programs);
}

test("a refused password leads to its flag, and not to --real or a serial run", async () => {
  const login = "PGPASSWORD=mine psql -c ''";
  const cases = [
    // The end of this test has this flag of PostgreSQL too.
    ...IS_SOAK ? [["postgres --user app", login, "--password"]] : [],
    ["postgres redis --postgres-user app", login, "--postgres-password"],
    ["redis --password x", "redis-cli -p $REDIS_PORT AUTH mine | grep OK", "--password"],
  ];
  for (const [options, script, flag] of cases) {
    const files = nodeTests(
      `await kit.meet("begun", __filename.at(-9));
      require("node:child_process").execSync(${JSON.stringify(script)});`,
    );
    const { output } = await runProject({
      options: `--parallel=2 ${options}`,
      script: "node --test test/*.js >/dev/null",
      files,
    });
    assertMatch(output, new RegExp(`refused a password .* add ${flag} PASSWORD$`, "m"));
    assertNotMatch(output, OTHER_CAUSES);
    assertEquals(
      (await runProject({
        options: `${options.replace(" --password x", "")} ${flag} mine`,
        script,
      })).code,
      0,
    );
  }

  // The tests may have tried a wrong one on purpose.
  const script = `psql -c ''; ${login}`;
  const { output } = await runProject({ options: "postgres --user app", script });
  assertNotMatch(output, /refused a password/);
  assertMatch(output, /add --real/);
});

test("a failed run ends with the skipped service that its tests need, and with no other lead", async () => {
  const port = freePort();
  const files = {
    "compose.yaml": `services:
      cache: { image: redis }
      db: { image: "mysql:8", ports: ["${port}:3306"] }`,
    ...nodeTests(
      `await kit.meet("begun", __filename.at(-9));
      require("node:child_process").execSync("redis-cli -u $REDIS_URL ping");
      await require("node:events").once(require("node:net").connect(${port}, "127.0.0.1"), "connect");`,
    ),
  };
  const script = "node --test test/*.js >/dev/null";
  const { code, output } = await runProject({ options: "--parallel=2", script, files });

  assertEquals(code, 1);
  const cause = `need port ${port}, but the run skipped db (no server for mysql)`;
  assertStringIncludes(output.trimEnd().split("\n").at(-1), cause);
  assertNotMatch(output, OTHER_CAUSES);
});

test("`grokzen/redis-cluster` runs as a cluster beside a plain Redis, in forks too", async () => {
  const [first, second] = [freePort(), freePort()];
  const files = {
    "compose.yaml": `services:
      cluster:
        image: "grokzen/redis-cluster:7.0.10"
        environment: { IP: 0.0.0.0 }
        ports: ["${first}:7000", "${second}:7005"]
      redis: { image: redis }`,
    "a.test.cjs": `const ask = async (port, line) => {
      const socket = require("node:net").connect(port, "127.0.0.1");
      socket.write(line + "\\r\\n");
      const [reply] = await require("node:events").once(socket, "data");
      socket.destroy();
      return String(reply);
    };
    require("node:test")("a", async () => {
      const announced = /:(\\d+)@/.exec(await ask(${first}, "CLUSTER NODES"))[1];
      console.log(await ask(${first}, "SET a stored"), await ask(${second}, "MGET a b"));
      console.log(await ask(announced, "GET a"));
      console.log(await ask(process.env.REDIS_PORT, "MGET a b"));
    });`,
  };
  for (const options of ["", "--parallel=2"]) {
    const { output } = await runProject({ options, script: "node --test a.test.cjs", files });
    assertMatch(output, /\+OK.*-CROSSSLOT.*stored.*\*2/s);
  }
});

test("only a job that runs the very tests of the command hides the advice of --docker", async () => {
  const integration = "vitest run --config vitest.integration.config.ts";
  const scripts = { test: "vitest run", "test:ci": "vitest run", "test:integration": integration };
  const cases = [
    ["npm test", "npm run test:integration", true],
    ["npm test", `npx ${integration}`, true],
    ["npm test", "npm test -- --project integration", true],
    ["turbo run test", "turbo run test:integration", true],
    ["npm test", "npm test", false],
    ["npm run test:ci", "npm test", false],
    ["npm test && npm run test:integration", "npm run test:integration", false],
  ];
  for (const [step, command, isAdvised] of cases) {
    const files = {
      "package.json": JSON.stringify({ scripts, devDependencies: { testcontainers: "11" } }),
      ".github/workflows/ci.yml": `jobs:
        test:
          services: { cache: { image: "redis:7", ports: ["6379"] } }
          steps: [{ run: "${step}" }]`,
    };
    const { output } = await runProject({ options: "", script: `exit 1; ${command}`, files });
    assertEquals(/uses Testcontainers.* --docker/.test(output), isAdvised, `${command}\n${output}`);
  }
});

test("a missing env_file leads to its template, and to naming the services", async () => {
  const files = { "compose.yaml": "services: { db: { image: postgres, env_file: .env } }" };
  const outputWith = async (more) =>
    (await runProject({ options: "", script: "true", files: { ...files, ...more } })).output;

  assertMatch(
    await outputWith({}),
    /no file ".env"\n.*name the services.* run postgres redis -- sh/,
  );
  assertMatch(await outputWith({ ".env.example": "" }), /no file ".env"; copy ".env.example"/);
});

test("Testcontainers anywhere in a workspace leads to --docker", async () => {
  const db = { image: "postgres:16", environment: ["POSTGRES_USER=${DB_USER}"] };
  using folder = folderWith({
    ".git": "",
    "pnpm-workspace.yaml": "packages: [apps/*]",
    "apps/api/package.json": JSON.stringify({
      devDependencies: { "@testcontainers/postgresql": "11" },
    }),
    "apps/web/package.json": "{}",
  });
  const errorIn = async (path) =>
    (await run(["run", "--", "pnpm", "test"], {}, ENTRY, `${folder.path}/${path}`)).stderr;

  assertMatch(await errorIn("."), /apps\/api uses Testcontainers.* run --docker -- pnpm test/);
  assertMatch(await errorIn("apps/web"), /apps\/api uses Testcontainers/);
  Deno.writeTextFileSync(`${folder.path}/compose.yml`, JSON.stringify({ services: { db } }));
  assertMatch(await errorIn("apps/api"), /DB_USER[^]*This project uses Testcontainers.* --docker/);
});

test("a job's secret that a service's variable replaces is not called unset", async () => {
  const files = {
    ".github/workflows/ci.yml": `jobs:
      test:
        services: { cache: { image: "redis:7", ports: ["6379"] } }
        env: { REDIS_URL: "\${{ secrets.URL }}", TOKEN: "\${{ secrets.TOKEN }}" }`,
  };
  const { output } = await runProject({ options: "--job test", script: "echo $REDIS_URL", files });
  assertMatch(output, /^redis:\/\/127/);
  assertStringIncludes(output, "not set, since only CI knows them: TOKEN\n");
  assertStringIncludes(
    output,
    "using our services' values, since only CI knows the job's: REDIS_URL\n",
  );
});

test("a killed run leaves nothing in the temporary folder", async () => {
  using folder = folderWith({});
  const script = 'redis-cli -u "$REDIS_URL" PING; exec cat';
  const words = ["run", "--parallel=1", "redis", "--", "sh", "-c", script];
  const child = spawn(Deno.execPath(), commandLine(words, ENTRY), {
    env: { ...Deno.env.toObject(), TMPDIR: folder.path },
    stdio: ["pipe", "pipe", "ignore"],
  });
  const closed = once(child, "close");
  await once(child.stdout, "data");

  const list = () =>
    readdirSync(folder.path).filter((name) =>
      /^groundwork-(?:clients|parallel|refusals)-/.test(name)
    );
  const before = list();
  child.kill("SIGKILL");
  child.stdin.end();
  await closed;
  assert(before.length >= 2);
  await until(() => list().length === 0);
});

test("the advice for logins adds to those that have worked", async () => {
  const files = { ".env": "DB_USER=app\nDB_NAME=shop\n" };
  const logins = ["app shop", "app shop_test", "postgres postgres", "one shop", "two other"];
  const script = logins.map((login) => login.split(" "))
    .map(([user, name]) => `PGPASSWORD=s psql -U ${user} -d ${name} -c '' || code=1`)
    .concat("exit ${code:-0}").join("\n");
  const first = await runProject({ options: "postgres", script, files });
  const flags = first.output.match(/(?<=^groundwork: .*, add )--postgres-.*/gm);
  assertEquals([first.code, flags?.length], [1, 2], first.output);

  const advised = await runProject({ options: `postgres ${flags.join(" ")}`, script, files });
  assertEquals(advised.code, 0, advised.output);
});

test("a failed run names a forgotten service whose port is free", async () => {
  const port = freePort();
  const files = { ".env": `CACHE_URL=redis://localhost:${port}\n` };
  const script = `node -e 'require("node:net").connect(${port}, "127.0.0.1")'`;
  const { output } = await runProject({ options: "postgres", script, files });
  assertMatch(output, /ECONNREFUSED[^]*To serve port \d+ too:\n.* run postgres redis -- /);
});
