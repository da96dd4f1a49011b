import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { folderWith } from "../../testing/_test_folder.ts";
import { findJob } from "./find_job.ts";
import { variablesOfJob } from "./job_variables.ts";

/** A PostgreSQL that runs on port 40000. */
function moved(service: string) {
  const servedBy = { service, port: "port" } as const;
  const ports = [{ service, target: 5_432, expected: undefined, servedBy }];
  return [ports, new Map([[service, { port: 40_000 }]])] as const;
}

const WORKFLOW = `
env: { PGUSER: app }
jobs:
  lint:
    steps: [{ run: npm run lint }]
  test:
    strategy:
      matrix:
        pg: [16.10, 17]
        include: [{ pg: 17, locale: C }, { pg: 16.10, locale: de_DE }]
    services:
      db:
        image: postgres:\${{ matrix.pg }}
        env: { POSTGRES_USER: "\${{ env.PGUSER }}" }
        options: --health-cmd "pg_isready -q" -e POSTGRES_PASSWORD=a=b
        ports: [5432]
    env:
      TOKEN: \${{ secrets.TOKEN }}
      KEY: \${{ secrets.KEY || 'it''s' }}
      SHA: \${{ format('{0}', github.sha) || 'none' }}
      LOCALE: \${{ matrix.locale }}
    steps:
      - { run: npm run deploy, env: { OTHER: "1" } }
      - run: npm test
        env:
          URL: postgres://localhost:\${{ job.services.db.ports['5432'] }}/app
  e2e:
    services: { cache: { image: redis } }
    steps: [{ run: npm run e2e }]
`;

const PIPELINE = `
variables: { POSTGRES_USER: postgres }
.base:
  services: [postgres:16, { name: "redis:7", alias: cache, command: [--appendonly, "yes"] }]
  variables: { PGHOST: postgres }
test:
  extends: .base
  variables:
    DATABASE_URL: postgres://$POSTGRES_USER:postgres@postgres:5432/postgres
    BROKERS: cache:6379,other:6379
    TOKEN: $CI_JOB_TOKEN
  script: [npm ci, npm test]
`;

ifAllowed.test("`findJob()` reads the job of GitHub Actions that has the command, with its first matrix entry", async () => {
  for (const text of [WORKFLOW, `\uFEFF${WORKFLOW.replaceAll("\n", "\r\n")}`]) {
    using folder = folderWith({ ".github/workflows/ci.yml": text, "api/index.js": "" });
    const job = (await findJob(`${folder.path}/api`, "npm test"))!;

    assertEquals(job.services, {
      db: {
        image: "postgres:16.1",
        environment: { POSTGRES_PASSWORD: "a=b", POSTGRES_USER: "app" },
        ports: ["5432"],
        volumes: [],
      },
    });
    assertEquals(job.unknown, ["TOKEN", "SHA"]);
    assertEquals(variablesOfJob(job, ...moved("db")), {
      PGUSER: "app",
      KEY: "it's",
      LOCALE: "de_DE",
      URL: "postgres://localhost:40000/app",
    });
  }
});

ifAllowed.test("`findJob()` lists the jobs that could be meant, and takes a name", async () => {
  using folder = folderWith({ ".github/workflows/ci.yml": WORKFLOW });
  await assertRejects(() => findJob(folder.path, "make check"), Error, "--job ci.yml:e2e  (redis)");
  await assertRejects(
    () => findJob(folder.path, "npm test", { name: "lint" }),
    Error,
    'No job "lint" has services',
  );
  for (const name of ["e2e", "ci.yml:e2e"]) {
    assertEquals((await findJob(folder.path, "npm test", { name }))!.id, "e2e");
  }
});

ifAllowed.test("`findJob()` reads GitLab's jobs, whose hosts become this machine", async () => {
  using folder = folderWith({ ".gitlab-ci.yml": PIPELINE });
  const job = (await findJob(folder.path, "npm test"))!;

  assertEquals(Object.keys(job.services), ["postgres", "cache"]);
  assertEquals(job.services["cache"]!.command, ["--appendonly", "yes"]);
  assertEquals(job.unknown, ["TOKEN"]);
  assertEquals(variablesOfJob(job, [], new Map()), {
    POSTGRES_USER: "postgres",
    PGHOST: "127.0.0.1",
    DATABASE_URL: "postgres://postgres:postgres@127.0.0.1:5432/postgres",
    BROKERS: "127.0.0.1:6379,other:6379",
  });
});

ifAllowed.test("`findJob()` names the line of a mistake, and looks no further than the repository", async () => {
  using folder = folderWith({ ".gitlab-ci.yml": "a: b\nc: [", "inner/.git": "" });
  await assertRejects(() => findJob(folder.path, "npm test"), Error, ".gitlab-ci.yml:2");
  assertEquals(await findJob(`${folder.path}/inner`, "npm test"), undefined);
});

ifAllowed.test("`findJob()` tells scripts apart by their names, and jobs by their folders", async () => {
  const job = (image: string, script: string, folder = ".") =>
    `{ services: { db: { image: "${image}" } }, steps: [{ run: "${script}", working-directory: ${folder} }] }`;
  using folder = folderWith({
    ".github/workflows/broken.yml": "a: [",
    ".github/workflows/ci.yml": `jobs:
      slow: ${job("postgres:15", "npm test:slow")}
      web: ${job("postgres:16", "npm ci && pnpm run -r test", "web")}
      api: ${job("postgres:17", "yarn test --ci", "./api")}`,
  });

  assertEquals((await findJob(`${folder.path}/web`, "npm test"))!.id, "web");
  assertEquals((await findJob(`${folder.path}/api`, "npm run test"))!.id, "api");
  assertEquals((await findJob(folder.path, "npm run test:slow"))!.id, "slow");
});

ifAllowed.test("`findJob()` gives a reusable workflow the inputs of its caller", async () => {
  using folder = folderWith({
    ".github/workflows/ci.yml":
      "jobs: { a: { uses: ./.github/workflows/b.yml, with: { pg: 16 } } }",
    ".github/workflows/b.yml": `
      on: { workflow_call: { inputs: { pg: { default: 15 }, name: { default: shop } } } }
      jobs:
        test:
          services: { db: { image: "postgres:\${{ inputs.pg }}" } }
          steps: [{ run: make ci, env: { URL: "postgres://localhost/\${{ inputs.name }}" } }]`,
  });
  const { services, variables } = (await findJob(folder.path, "npm test"))!;

  assertEquals(services["db"]!.image, "postgres:16");
  assertEquals(variables, { URL: "postgres://localhost/shop" });
});

Deno.test("`variablesOfJob()` follows a service that has another port here", () => {
  const variables = {
    URL: "postgres://db:db@db/db",
    OTHER_URL: "http://db:8080/",
    DB_HOST: "db",
    DB_PORT: "5432",
    DB_USER: "db",
    PATH: "/opt/bin",
  };

  assertEquals(variablesOfJob({ variables, hosts: { db: "main" } }, ...moved("main")), {
    URL: "postgres://db:db@127.0.0.1:40000/db",
    OTHER_URL: "http://127.0.0.1:8080/",
    DB_HOST: "127.0.0.1",
    DB_PORT: "40000",
    DB_USER: "db",
  });
});

ifAllowed.test("`findJob()` takes the variables of the first of several steps that run the same tests", async () => {
  using folder = folderWith({
    ".github/workflows/ci.yml": `jobs:
      test:
        services: { db: { image: postgres } }
        steps:
          - { run: npm run test:prepare, env: { STEP: prepare } }
          - { run: npm run test:all, env: { STEP: plain } }
          - { run: npm run test:all, env: { STEP: tls } }`,
  });
  assertEquals((await findJob(folder.path, "npm test"))!.variables, { STEP: "plain" });
});
