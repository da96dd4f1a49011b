// @ts-nocheck: tests need no type annotations
import { assertEquals, assertObjectMatch, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { closeSync, openSync, readdirSync, readFileSync } from "node:fs";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ComposeError } from "../compose_file/compose_error.ts";
import { readProject } from "../compose_file/project.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { readStorages } from "./plan.ts";
import { planIn, planOf, serverOf } from "./_test_project.ts";

async function redisWith(keys: string) {
  return (await serverOf(`image: redis, ${keys}`)).spec;
}

ifAllowed.test("`readPlan()` gives a health check Docker's defaults, unless it is turned off", async () => {
  const check = async (keys) => (await redisWith(`healthcheck: { ${keys} }`)).healthcheck;
  assertEquals(await check("test: exit 0"), {
    test: ["CMD-SHELL", "exit 0"],
    intervalMs: 30_000,
    timeoutMs: 30_000,
    retries: 3,
    startPeriodMs: 0,
  });
  assertEquals(
    await check("test: [CMD, a], interval: 1s, timeout: 2s, retries: 5, start_period: 1m"),
    {
      test: ["CMD", "a"],
      intervalMs: 1_000,
      timeoutMs: 2_000,
      retries: 5,
      startPeriodMs: 60_000,
    },
  );
  for (const keys of ["test: a, disable: true", "test: [NONE]", "retries: 1"]) {
    assertEquals(await check(keys), undefined, keys);
  }
});

ifAllowed.test("a spec has a container's names, labels and TCP ports", async () => {
  const spec = await redisWith(
    `container_name: mine, working_dir: /w, labels: [a=1, b], ports: ["1:6379", "1:6379", "2:53/udp"],
    networks: { back: { aliases: [alias], ipv4_address: 10.0.0.2 } }`,
  );
  assertObjectMatch(spec, { name: "mine", workingDir: "/w", labels: { a: "1", b: "" } });
  assertEquals(spec.hostnames, ["one", "mine", "alias", "10.0.0.2"]);
  assertEquals(spec.published, [{ target: 6379, port: 1 }]);
  assertEquals((await redisWith("network_mode: host")).published, [{ target: 6379, port: 6379 }]);
  assertEquals((await redisWith("hostname: a")).published, []);
});

ifAllowed.test("`readStorages()` finds the mount that has each server's data", async () => {
  using folder = folderWith({
    "compose.yaml": `services:
  plain: { image: redis }
  anonymous: { image: redis, volumes: [/data] }
  memory: { image: redis, volumes: [{ type: tmpfs, target: /data }] }
  driven: { image: redis, volumes: ["memory:/data"] }
  device: { image: redis, volumes: ["device:/data"] }
  bound: { image: redis, volumes: ["./a:/data"] }
  named: { image: redis, volumes: ["named:/data"] }
  heir: { image: redis, volumes_from: ["named:ro"] }
  circle: { image: redis, volumes_from: [circle] }
  foreign: { image: redis, volumes_from: ["container:x"] }
  app: { image: nginx }
volumes:
  named: { name: all }
  memory: { driver_opts: { type: tmpfs } }
  device: { driver_opts: { o: bind, device: ./b } }`,
  });
  const storages = await readStorages({
    project: readProject({ files: [join(folder.path, "compose.yaml")], env: {} }),
    treatAs: {},
  });
  const described = [...storages].map(([service, { storage, releasedStorage }]) =>
    `${service}: ${storage.type} ${storage.name}, was ${releasedStorage.type} ${releasedStorage.name}`
  );
  assertEquals(described, [
    "plain: anonymous plain, was container plain",
    "anonymous: anonymous anonymous, was container anonymous",
    "memory: tmpfs memory, was tmpfs memory",
    "driven: tmpfs driven, was volume memory",
    "device: bind b, was volume device",
    "bound: bind a, was bind a",
    "named: volume all, was volume all",
    "heir: volume all, was container heir",
  ]);
});

ifAllowed.test("a server reads a secret from a file, from the Compose file or from a variable", async () => {
  for (const origin of ["file: secret", "content: pw", "environment: SECRET"]) {
    using folder = folderWith({
      "secret": "pw\n",
      "compose.yaml": `services:
  db: { image: postgres, secrets: [key], environment: [POSTGRES_PASSWORD_FILE=/run/secrets/key] }
secrets: { key: { ${origin} } }`,
    });
    const { servers } = await planIn(folder.path, {}, { SECRET: "pw" });
    assertEquals(servers[0].settings.password, "pw", origin);
  }
});

ifAllowed.test("a command never empties a file that the server of another command is reading", async () => {
  using folder = folderWith({
    "compose.yaml": `services:
  db: { image: postgres, secrets: [key], environment: [POSTGRES_PASSWORD_FILE=/run/secrets/key] }
secrets: { key: { environment: SECRET } }`,
  });
  await planIn(folder.path, {}, { SECRET: "first" });
  const [name] = readdirSync(folder.path, { recursive: true }).filter((one) => /key$/.test(one));
  const reader = openSync(join(folder.path, name), "r");
  try {
    await planIn(folder.path, {}, { SECRET: "second" });
    assertEquals(readFileSync(reader, "utf8"), "first");
  } finally {
    closeSync(reader);
  }
  assertEquals(readFileSync(join(folder.path, name), "utf8"), "second");
});

ifAllowed.test("`readPlan()` says why it cannot start a service as it is written", async () => {
  const password = "image: postgres, environment: [POSTGRES_PASSWORD_FILE=/key]";
  const cases = {
    [`a: { ${password} }`]: "nothing is mounted at /key",
    [`a: { ${password}, volumes: ["./none:/key"] }`]: "there is no file",
    [`a: { ${password}, volumes: [".:/key"] }`]: "/key is a folder, not a file",
    "a: { image: postgres, environment: [POSTGRES_PASSWORD=x], volumes: [./compose.yaml:/docker-entrypoint-initdb.d] }":
      "must be a folder",
    "a b: { image: redis }": "a name has only letters",
    "a: { image: redis, scale: 2 }": "a service has one container",
    "a: { image: redis, pre_stop: [] }": "this key is not supported",
    "a: { image: redis, env_file: none.env }": 'there is no file "none.env"',
    "a: { image: redis, command: sh -c 'redis-server; redis-server' }": "it starts more than one",
    [`a: { image: redis, command: ${"env ".repeat(10)}redis-server }`]: "too many wrappers",
  };
  for (const [services, reason] of Object.entries(cases)) {
    await assertRejects(() => planOf(services), ComposeError, reason);
  }
  const { env } = await redisWith("env_file: [{ path: none.env, required: false }]");
  assertEquals(env, {});
});

ifAllowed.test("a script that cannot be followed is refused only if it mentions the server", async () => {
  const planWith = (program) =>
    planOf(`a: { image: redis }\n  b: { image: redis, command: [sh, -c, "if (; ${program}"] }`);
  for (const program of ["redis-server", "docker-entrypoint.sh"]) {
    await assertRejects(() => planWith(program), ComposeError, "cannot tell how this starts");
  }
  assertEquals((await planWith("other")).servers.map(({ name }) => name), ["a"]);
});
