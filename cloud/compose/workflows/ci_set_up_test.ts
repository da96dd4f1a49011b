import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import process from "node:process";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { override } from "../../testing/projects.ts";
import { choose, type ChooseOptions, WORKFLOW_FILE } from "./_test_plans.ts";

const DB = "db: { image: postgres:16, env: { POSTGRES_PASSWORD: x }, ports: ['5432:5432'] }";

/** Chooses in a project with one job, whose keys are indented by six spaces after the first line. */
function chooseJob(keys: string, command?: string, options?: ChooseOptions) {
  const services = keys.includes("services:") ? "" : `\n      services: { ${DB} }`;
  const text = `jobs:\n    test:${services}\n      ${keys}`;
  return choose({ [WORKFLOW_FILE]: text }, command, options);
}

function withImage(image: string): string {
  return `services: { db: { image: "${image}", env: { POSTGRES_PASSWORD: x } } }`;
}

ifAllowed.test("a command gets the variables of the step that resembles it", async () => {
  const files = {
    "package.json": JSON.stringify({
      scripts: { test: "jest", "test:e2e": "playwright test", ci: "npm run migrate && npm test" },
    }),
    [WORKFLOW_FILE]: `jobs:
      browser:
        services: { cache: redis }
        steps: [{ run: npx playwright test }]
      test:
        services: { ${DB} }
        steps:
          - run: npm run migrate
          - { run: npm test -- --coverage, name: Unit, env: { MODE: unit } }
          - { run: npm run test:e2e, env: { MODE: e2e } }`,
  };
  const commands = [
    "npm test",
    "yarn test a.test.js",
    "npm test -- a.test.js",
    "sh -c 'npm run migrate && npm test'",
    "npm run ci",
    "npx jest a.test.js",
  ];
  for (const command of commands) {
    const { variables, lines } = await choose(files, command);
    assertEquals(variables, { MODE: "unit" }, command);
    assertMatch(lines[1]!, /^step: "Unit"/, command);
  }
  assertEquals((await choose(files, "pnpm test:e2e --ui")).variables, { MODE: "e2e" });
});

ifAllowed.test("a step that is only a guess is called one", async () => {
  const { lines } = await chooseJob("steps: [{ run: npm run test:db, env: { A: b } }]", "bash");
  assertEquals(lines[1], 'step: "npm run test:db", a guess, since no step has the command');
});

ifAllowed.test("the matrix entry uses the service, unless --matrix chooses another", async () => {
  const job = `strategy: { matrix: { db: [sqlite, postgres], node: [20, 22] } }
      env: { DIALECT: "\${{ matrix.db }}" }`;
  const { variables, lines } = await chooseJob(job);
  assertEquals(variables, { DIALECT: "postgres" });
  assertEquals(
    lines[1],
    "matrix entry: db=postgres, node=20 (one of 4; --matrix KEY=VALUE chooses another)",
  );

  const withDb = (db: string) => chooseJob(job, "npm test", { matrix: { db } });
  assertEquals((await withDb("sqlite")).variables, { DIALECT: "sqlite" });
  await assertRejects(() => withDb("mysql"), Error, "--matrix db=postgres --matrix node=22");
});

ifAllowed.test("a step's `if` counts", async () => {
  const { variables } = await chooseJob(`strategy: { matrix: { db: [postgres, sqlite] } }
      steps:
        - { run: npm test, if: matrix.db == 'sqlite', env: { DB: sqlite } }
        - { run: npm test, if: github.ref == 'refs/heads/main', env: { DB: main } }
        - { run: npm test, if: "\${{ matrix.db == 'postgres' }}", env: { DB: postgres } }`);
  assertEquals(variables, { DB: "postgres" });
});

ifAllowed.test("`exclude` and every fitting `include` count", async () => {
  const { images, variables } = await chooseJob(`${withImage("postgres:${{ matrix.pg }}")}
      strategy:
        matrix: { pg: [14, 17], exclude: [{ pg: 14 }], include: [{ pg: 17, a: 1 }, { b: 2 }] }
      env: { BOTH: "\${{ matrix.a }}\${{ matrix.b }}" }`);
  assertEquals([images, variables], [["postgres:17"], { BOTH: "12" }]);
});

ifAllowed.test("expressions have GitHub's values, in variables and in images", async () => {
  const image = "${{ matrix.db == 'postgres' && 'postgres:17' || '' }}";
  const { images, variables, lines } = await chooseJob(`${withImage(image)}
      strategy: { matrix: { db: [none, postgres], ssl: [false] } }
      env:
        SSL: \${{ matrix.ssl || 'disable' }}
        CI: \${{ true }}
        NAME: \${{ format('{0}_test', matrix.db) }}
        MISSING: \${{ matrix.missing }}
        KEY: \${{ secrets.KEY || 'dev' }}`);

  assertEquals(images, ["postgres:17"]);
  assertEquals(variables, {
    SSL: "disable",
    CI: "true",
    NAME: "postgres_test",
    MISSING: "",
    KEY: "dev",
  });
  assertEquals(lines.at(-1), "using the workflow's defaults, since only CI knows secrets.KEY");
});

ifAllowed.test("an input has its default, and an unknown tag never becomes the newest", async () => {
  const { images } = await choose({
    [WORKFLOW_FILE]: `on: { workflow_dispatch: { inputs: { pg: { default: 17 } } } }
jobs: { test: { ${withImage("postgres:${{ inputs.pg }}")} } }`,
  });
  assertEquals(images, ["postgres:17"]);

  const job = `${withImage("postgres:${{ matrix.pg }}")}
      strategy: { matrix: "\${{ fromJSON(needs.plan.outputs.matrix) }}" }`;
  await assertRejects(() => chooseJob(job), Error, "only CI knows matrix.pg");
  assertEquals((await chooseJob(job, "npm test", { matrix: { pg: "15" } })).images, [
    "postgres:15",
  ]);

  using stack = new DisposableStack();
  stack.defer(override(process.env, { GROUNDWORK_TREAT_AS: "db=postgres:16" }));
  assertEquals((await chooseJob(job)).ports, { db: 40_000 });
});

ifAllowed.test("a reusable workflow has an entry for each of its caller's", async () => {
  const files = {
    [WORKFLOW_FILE]: `jobs:
      all:
        strategy: { matrix: { pg: [15, 17] } }
        uses: ./.github/workflows/test.yml
        with: { version: "\${{ matrix.pg }}" }`,
    ".github/workflows/test.yml": `jobs: { test: { ${
      withImage("postgres:${{ inputs.version }}")
    } } }`,
  };
  assertEquals((await choose(files, "npm test", { matrix: { pg: "17" } })).images, ["postgres:17"]);
});

ifAllowed.test("a job for tests and for pushes wins, and one that is switched off never does", async () => {
  const job = (image: string, more = "") =>
    `{ services: { db: "${image}" }, steps: [{ run: npm test }], ${more} }`;
  const { lines } = await choose({
    ".github/workflows/a.yml": `on: release\njobs: { test: ${job("valkey/valkey")} }`,
    ".github/workflows/b.yml": `on: [push]\njobs:
      benchmark: ${job("rabbitmq")}
      tests: ${job("mailhog/mailhog", "if: false")}
      build: ${job("redis")}`,
  });
  assertStringIncludes(lines[0]!, "the job build in .github/workflows/b.yml");
});

ifAllowed.test("jobs that differ only in variables need no question, and the others are named", async () => {
  const job = (name: string) => `${name}: { services: { ${DB} }, env: { SUITE: ${name} } }`;
  const { variables, lines } = await choose({
    [WORKFLOW_FILE]: `jobs: { ${job("a")}, ${job("b")} }`,
  });
  assertEquals(variables, { SUITE: "a" });
  assertEquals(lines[1], "other jobs suit the command as well: --job ci.yml:b");
});

ifAllowed.test("a service that is refused does not stop the others", async () => {
  const { ports, lines } = await chooseJob(`services:
        ${DB}
        copy: { image: redis, command: redis-server --replicaof other 6379 }`);
  assertEquals(ports, { db: 5_432 });
  assertEquals(lines[1], "skipped copy (services.copy: a replica cannot run in memory)");
});

ifAllowed.test("a service is read as `docker run` would, and a mistake is named with its key", async () => {
  const { ports, lines } = await choose({
    "conf/r.conf": "port 7000",
    [WORKFLOW_FILE]: `jobs:
    test:
      services:
        cache:
          image: redis
          command: redis-server "/conf/r.conf"
          volumes: ["./conf:/conf:ro", "data:/data"]
          ports: ["7001:7000"]
        shell: { image: redis, volumes: ["$PWD/conf:/conf"] }
        port: { image: redis, ports: [1, 99999] }
        quote: { image: redis, command: "redis-server 'a" }
        secret: { image: postgres, env: { POSTGRES_PASSWORD_FILE: /key } }`,
  });
  assertEquals(ports, { cache: 7_001 });
  assertEquals(lines.slice(1), [
    'skipped shell (services.shell.volumes[0]: "$PWD/conf" is neither a path nor the name of a volume)',
    'skipped port (services.port.ports[1]: expected a port from 1 to 65535 or a range, not "99999")',
    "skipped quote (services.quote.command: a ' is not closed)",
    "skipped secret (services.secret.environment.POSTGRES_PASSWORD_FILE: nothing is mounted at /key)",
  ]);
});

ifAllowed.test("an image of PostgreSQL needs no password if it is older than that rule", async () => {
  const withTag = (tag: string) => chooseJob(`services: { db: "postgres:${tag}" }`);
  for (const tag of ["10.8", "9.6.16-alpine", "12.1"]) {
    assertEquals((await withTag(tag)).ports, { db: 40_000 });
  }
  for (const tag of ["10.12", "10", "9.6", "13.0"]) {
    await assertRejects(() => withTag(tag), Error, "needs a password");
  }
});

ifAllowed.test("a job whose image is unknown is named when the Compose file takes its place", async () => {
  const { lines } = await choose({
    [WORKFLOW_FILE]: "jobs: { test: { services: { db: acme/db } } }",
    "compose.yaml": "services: { cache: { image: redis } }",
  });
  assertMatch(lines[1]!, /^the job test in .*no server for acme\/db.* --treat-as db=IMAGE$/);
});

ifAllowed.test("variables that scripts set are set, or else named", async () => {
  const { variables, lines } = await chooseJob(
    `steps:
        - name: Prepare
          run: |
            echo "EARLY=a b" >> $GITHUB_ENV
            echo "STAMP=$(date)" >> "$GITHUB_ENV"
            cat more.env >> $GITHUB_ENV
        - { run: echo OFF=1 >> $GITHUB_ENV, if: false }
        - run: |
            export SHARED="$EARLY c"
            OTHER=1 ./lint.sh
            API_KEY=abc TOKEN=\${{ secrets.TOKEN }} ./test.sh`,
    "./test.sh",
  );

  assertEquals(variables, { EARLY: "a b", SHARED: "a b c", API_KEY: "abc" });
  assertEquals(lines.slice(2), [
    'not set: what the step "Prepare" writes to $GITHUB_ENV',
    "not set, since only CI knows them: STAMP, TOKEN",
  ]);
});

ifAllowed.test("the steps before the tests are listed, without those that could do harm", async () => {
  const { preparation } = await chooseJob(`steps:
        - uses: actions/checkout@v4
        - run: npm ci && npm run lint
        - { name: Settings, run: "cp .env.ci .env && node use-env.js" }
        - { run: npx prisma migrate deploy, working-directory: db, env: { MODE: owner } }
        - run: npm run test:unit
        - run: psql -c 'CREATE DATABASE test'
        - { run: "npm run seed\\nnpm test", env: { MODE: app } }
        - run: npm run report`);

  assertEquals(preparation, {
    jobOptions: ["--job", "ci.yml:test"],
    commands: [
      "(cd db && MODE=owner npx prisma migrate deploy)",
      "psql -c 'CREATE DATABASE test'",
      "npm run seed",
    ],
    leftOut: ["Settings"],
    hasCommand: true,
  });
});

ifAllowed.test("a step that starts a server in another way is named", async () => {
  const { lines } = await chooseJob(`steps:
        - run: sudo systemctl start mysql
        - uses: acme/dynamodb-action@v3
        - run: npm test
        - run: docker run app`);
  assertEquals(lines.slice(2), [
    'not run: the step "sudo systemctl start mysql", which may start a server',
    'not run: the step "acme/dynamodb-action@v3", which may start a server',
  ]);
});

ifAllowed.test("the steps of the repository's own actions count", async () => {
  const { variables } = await choose({
    ".github/actions/test/action.yml": `
inputs: { suite: { default: unit }, zone: { default: UTC } }
runs:
  using: composite
  steps: [{ run: npm test, env: { SUITE: "\${{ inputs.suite }}", ZONE: "\${{ inputs.zone }}" } }]`,
    [WORKFLOW_FILE]: `jobs:
      test:
        services: { ${DB} }
        steps: [{ uses: ./.github/actions/test, with: { suite: db }, env: { A: b } }]`,
  });
  assertEquals(variables, { A: "b", SUITE: "db", ZONE: "UTC" });
});

ifAllowed.test("of two jobs that a script chains, the one whose services all run wins", async () => {
  const job = (name: string, service: string) =>
    `${name}: { services: { cache: redis, ${service} }, steps: [{ run: npm run test:${name} }] }`;
  const { lines } = await choose({
    "package.json": JSON.stringify({ scripts: { test: "npm run test:my && npm run test:pg" } }),
    [WORKFLOW_FILE]: `jobs: { ${job("my", "db: mysql")}, ${job("pg", DB)} }`,
  });
  assertStringIncludes(lines[0]!, "the job pg in");
  assertEquals(lines[2], "other jobs suit the command as well: --job ci.yml:my");
});

ifAllowed.test("a job for the whole workspace wins over one for a single package", async () => {
  const { lines } = await choose({
    [WORKFLOW_FILE]: `jobs:
      test-bun: { services: { cache: redis }, steps: [{ run: yarn workspace bun test }] }
      build: { services: { ${DB} }, steps: [{ run: yarn test --ci }] }`,
  });
  assertStringIncludes(lines[0]!, "the job build in");
});

ifAllowed.test("a chain gets the variables of each of its steps, and says so", async () => {
  const { variables, lines } = await chooseJob(
    `steps:
        - { run: DROP=1 npm run migrate, env: { OWNER: a, MODE: owner }, name: Migrate }
        - { run: npm test, env: { MODE: unit } }`,
    "sh -c 'npm run migrate && npm test'",
  );
  assertEquals(variables, { OWNER: "a", MODE: "unit" });
  assertEquals(lines.slice(1), [
    'step: "npm test"',
    'the step "Migrate" adds OWNER',
    'in CI, the step "Migrate" has another MODE',
  ]);
});

ifAllowed.test("GitLab's `!reference` and matrices are read", async () => {
  const files = {
    ".gitlab-ci.yml": `
.setup: { variables: { X: shared }, script: [export Y=1] }
test:
  services: ["redis:$REDIS"]
  parallel: { matrix: [{ REDIS: ["7.2", "8.0"] }] }
  variables: { X: !reference [.setup, variables, X], Z: !reference [.included, variables, Z] }
  script: [!reference [.setup, script], npm test]`,
  };
  const { variables, images, lines } = await choose(files, "npm test", {
    matrix: { REDIS: "8.0" },
  });
  assertEquals([variables, images], [{ X: "shared", Y: "1", REDIS: "8.0" }, ["redis:8.0"]]);
  assertEquals(lines[3], "not set, since only CI knows them: Z");
});

ifAllowed.test("a job's variables follow a service whose ports are taken", async () => {
  const { variables } = await chooseJob(
    `services:
        ${DB}
        mail: { image: mailhog/mailhog, ports: ["1025:1025", "8025:8025"] }
        queue: { image: rabbitmq:4-management, ports: ["5672:5672", "15672:15672"] }
      env:
        URL: postgres://localhost/app
        DB_PORT: 5432
        INBOX: http://[::1]:8025/api
        MANAGEMENT: http://localhost:15672
        APP: http://localhost:3000`,
    "npm test",
    { taken: [5_432, 8_025] },
  );
  assertEquals(variables, {
    URL: "postgres://localhost:40000/app",
    DB_PORT: "40000",
    INBOX: "http://127.0.0.1:40001/api",
    MANAGEMENT: "http://localhost:5672",
    APP: "http://localhost:3000",
  });
});

ifAllowed.test("a port that an expression gives follows its service once", async () => {
  const port = "${{ job.services.db.ports[5432] }}";
  const job =
    `env: { URL: "postgres://localhost:${port}/a", DB_HOST: localhost, DB_PORT: "${port}" }`;
  const { variables } = await chooseJob(job, "npm test", { taken: [5_432] });

  assertEquals(variables, {
    URL: "postgres://localhost:40000/a",
    DB_HOST: "localhost",
    DB_PORT: "40000",
  });
});

ifAllowed.test("the variables of GitLab and of a dev container follow a taken port too", async () => {
  const projects: Record<string, string>[] = [{
    ".gitlab-ci.yml": `test:
      services: [redis]
      variables: { A: "redis://redis", B: "localhost:6379" }
      script: [npm test]`,
  }, {
    ".devcontainer.json": `{ "dockerComposeFile": "dev.yaml", "service": "app" }`,
    "dev.yaml": `services:
      app: { image: node, environment: { A: "redis://redis", B: "localhost:6379" } }
      redis: { image: redis }`,
  }];
  for (const files of projects) {
    const { variables, ports } = await choose(files, "npm test", { taken: [6_379] });
    assertEquals(ports, { redis: 40_000 });
    assertEquals(variables, { A: "redis://127.0.0.1:40000", B: "localhost:40000" });
  }
});
