import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { choose, POSTGRES } from "./_test_plans.ts";

ifAllowed.test("`findTestPlan()` reads a dev container, and leaves out its own service", async () => {
  const { lines, ports, variables } = await choose({
    ".devcontainer/api/devcontainer.json": `{
      // Comments and a last comma are allowed.
      "dockerComposeFile": ["../compose.yaml"], "service": "app", "runServices": ["other"],
      "postCreateCommand": "exit 1",
      "containerEnv": { "MODE": "\${localEnv:GROUNDWORK_NOT_SET:test}" },
      "remoteEnv": { "PATH": "\${containerEnv:PATH}:/x", "COPY": "\${containerEnv:GONE}", "GONE": null,
        "ID": "\${devcontainerId}" },
    }`,
    ".devcontainer/compose.yaml": `services:
      app:
        image: ubuntu
        command: sleep infinity
        network_mode: service:db
        environment: [GONE=1, "MAIN=postgres://localhost/a", "OTHER=postgres://other:5432/b"]
      db: { ${POSTGRES}, ports: ["15432:5432"] }
      other: { ${POSTGRES} }
      cache: { image: redis }`,
  });

  assertEquals({ lines, ports, variables }, {
    lines: [
      "Using the services and variables of the dev container in .devcontainer/api/devcontainer.json.",
      "not set, since they have no value here: ID",
    ],
    ports: { db: 5_432, other: 40_000 },
    variables: {
      MAIN: "postgres://127.0.0.1/a",
      OTHER: "postgres://127.0.0.1:40000/b",
      MODE: "test",
      COPY: "1",
    },
  });
});

ifAllowed.test("`findTestPlan()` passes over jobs and files without a server", async () => {
  const jobs = (images: string[]) =>
    `jobs:${
      images.map((image) => `\n  ${image}: { services: { db: { image: ${image} } } }`).join("")
    }`;
  const first = async (files: Record<string, string>, command?: string) =>
    (await choose(files, command)).lines[0];
  const files = {
    ".github/workflows/ci.yml": jobs(["mysql", "mongo"]),
    "compose.yaml": "services: { cache: { image: redis } }",
    "compose.test.yaml": "services: { cache: { command: redis-server --maxmemory 5mb } }",
  };

  assertEquals(await first(files), "Using the services of compose.yaml and compose.test.yaml.");
  assertEquals(await first(files, "npm start"), "Using the services of compose.yaml.");
  assertEquals(
    await first({ ...files, ".github/workflows/ci.yml": jobs(["mysql", "redis"]) }),
    "Using the services and variables of the job redis in .github/workflows/ci.yml.",
  );
});

ifAllowed.test("`findTestPlan()` starts a job's server whose password is a secret", async () => {
  const { ports, lines } = await choose({
    ".github/workflows/ci.yml": `jobs:
      test:
        services:
          db:
            image: postgres:16
            env: { POSTGRES_PASSWORD: "\${{ secrets.PASSWORD }}" }
            ports: ["5433:5432"]
            volumes: ["data:/var/lib/postgresql/data"]`,
  });

  assertEquals(ports, { db: 5_433 });
  assertEquals(lines[1], "not set, since only CI knows them: POSTGRES_PASSWORD");
});

ifAllowed.test("`findTestPlan()` moves a server whose published port is in use", async () => {
  const files = { "compose.yaml": `services: { cache: { image: redis, ports: ["7000:6379"] } }` };
  const { ports } = await choose(files, "npm test", { taken: [7_000] });

  assertEquals(ports, { cache: 40_000 });
});

ifAllowed.test("`findTestPlan()` names what it cannot read", async () => {
  const remote = "jobs: { test: { uses: team/ci/.github/workflows/redis.yml@v1 } }";
  await assertRejects(
    () => choose({ ".github/workflows/ci.yml": remote }),
    Error,
    "calls team/ci/",
  );
  await assertRejects(() => choose({ ".devcontainer.json": "{" }), Error, ".devcontainer.json: ");
});

ifAllowed.test("`findTestPlan()` starts the servers of steps that use known actions", async () => {
  const { lines, ports, variables } = await choose({
    ".github/workflows/ci.yml": `jobs:
      test:
        strategy: { matrix: { redis: [7.x, 8.x] } }
        steps:
          - uses: supercharge/redis-github-action@v2
          - { uses: zhulik/redis-action@1.1.0, if: runner.os == 'macOS' }
          - uses: shogo82148/actions-setup-redis@v1
            with: { redis-version: "\${{ matrix.redis }}", redis-port: 6380, redis-conf: "hz 20" }
          - { uses: shogo82148/actions-setup-redis@v1, with: { redis-port: 1, auto-start: false } }
          - uses: Harmon758/postgresql-action@v1
            with: { postgresql password: x }
          - uses: ikalnytskyi/action-setup-postgres@v8
            id: db
            with: { username: app, password: a/b, port: 5433, max-connections: 20 }
          - uses: elastic/elastic-github-actions/elasticsearch@master
            with: { stack-version: 8.15.0, security-enabled: false }
          - run: npm test
            env: { URL: "\${{ steps.db.outputs.connection-uri }}" }`,
  });

  assertEquals({ lines, ports, variables }, {
    lines: [
      "Using the services and variables of the job test in .github/workflows/ci.yml.",
      'step: "npm test"',
      "matrix entry: redis=7.x (one of 2; --matrix KEY=VALUE chooses another)",
    ],
    ports: {
      "redis": 6_379,
      "redis-2": 6_380,
      "postgres": 5_432,
      "postgres-2": 5_433,
      "elasticsearch": 9_200,
    },
    variables: { URL: "postgresql://app:a%2Fb@localhost:5433/postgres" },
  });
});

ifAllowed.test("`findTestPlan()` finds Compose files in usual folders and in scripts", async () => {
  const file = "services: { cache: { image: redis } }";
  const first = async (files: Record<string, string>) => (await choose(files)).lines[0];
  const scripts = {
    deploy: "docker compose -f ops/prod.yml up",
    "db:up": "docker-compose --file=ops/base.yml -f ./ops/more.yml up -d",
  };

  assertEquals(
    await first({ "docker/compose.prod.yml": file, "infra/docker-compose.yml": file }),
    "Using the services of infra/docker-compose.yml.",
  );
  assertEquals(
    await first({ "docker/compose.yml": file, "docker/compose.test.yml": file }),
    "Using the services of docker/compose.test.yml.",
  );
  assertEquals(
    await first({
      "package.json": JSON.stringify({ scripts }),
      "ops/prod.yml": file,
      "ops/base.yml": file,
      "ops/more.yml": file,
    }),
    "Using the services of ops/base.yml and ops/more.yml.",
  );
});

ifAllowed.test("`findTestPlan()` warns of a container's host only where the tests would get it", async () => {
  const hints = async (file: string, name: string) => {
    const { lines } = await choose({
      ".github/workflows/ci.yml":
        "jobs: { a: { services: { cache: redis }, env: { JOBS_URL: x } } }",
      [file]: `${name}=redis://cache:6379`,
    });
    return lines.filter((line) => line.includes("only containers can reach")).length;
  };

  assertEquals(await hints(".env.example", "CACHE_URL"), 0);
  assertEquals(await hints(".env", "JOBS_URL"), 0);
  assertEquals(await hints(".env", "REDIS_URL"), 0);
  assertEquals(await hints(".env", "CACHE_URL"), 1);
});
