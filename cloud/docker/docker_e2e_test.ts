import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { execSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import process from "node:process";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { globalSetup } from "../testing/mod.ts";

const ENTRY = fromFileUrl(new URL("../groundwork.ts", import.meta.url));
const IMPORT_MAP = fromFileUrl(new URL("../../import_map.json", import.meta.url));
const ignore = Deno.build.os === "windows";

/** Runs a script under `run --docker`, in a folder that is also the one for temporary files. */
function spawnScript(cwd: string, script: string, env = {}): Deno.ChildProcess {
  const deno = ["run", "-A", "--no-check", `--import-map=${IMPORT_MAP}`, ENTRY];
  return new Deno.Command(Deno.execPath(), {
    args: [...deno, "run", "--docker", "--", "sh", "-ec", script],
    cwd,
    env: { TMPDIR: cwd, ...env },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
}

function leftIn(folder: string): string[] {
  return readdirSync(folder).filter((name) => name.includes("groundwork"));
}

async function outcomeOf(child: Deno.ChildProcess): Promise<[number, string, string]> {
  const { code, stdout, stderr } = await child.output();
  return [code, new TextDecoder().decode(stdout), new TextDecoder().decode(stderr)];
}

ifAllowed.test("run --docker gives a script docker and docker-compose", { ignore }, async () => {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(
    `${folder.path}/compose.yaml`,
    "name: shop\nservices: {cache: {image: redis}}",
  );
  const [code, stdout, stderr] = await outcomeOf(spawnScript(
    folder.path,
    `docker-compose up -d >&2
    docker run -d --name own -p 6379 redis:8 >&2
    echo 'SET greeting hello' | docker exec -i shop-cache-1 redis-cli
    docker run --rm --network shop_default redis redis-cli -h cache GET greeting
    docker ps --format '{{.Names}}'
    docker inspect -f '{{range $port, $_ := .NetworkSettings.Ports}}{{$port}}{{end}}' own
    docker run mongo || exit $?`,
  ));

  assertEquals(stdout, "OK\nhello\nown\nshop-cache-1\n6379/tcp\n", stderr);
  assertEquals(code, 125);
  assertStringIncludes(stderr, "groundwork: No such image: mongo:latest");
  assertEquals(leftIn(folder.path), []);
});

ifAllowed.test("run --docker leaves nothing after SIGKILL", { ignore }, async () => {
  using folder = temporaryFolder();
  const child = spawnScript(folder.path, "docker run -d redis; touch ready; exec sleep 600");
  await until(() => existsSync(`${folder.path}/ready`));
  // The folders of the daemon and of the detours.
  assertEquals(leftIn(folder.path).length, 2);
  child.kill("SIGKILL");

  // The daemon and the command have the same streams, which end with the last of them.
  assertMatch((await outcomeOf(child))[1], /^[0-9a-f]{64}\n$/);
  await until(() => leftIn(folder.path).length === 0);
});

ifAllowed.test(
  "run --docker refuses where Testcontainers would go elsewhere",
  { ignore },
  async () => {
    using folder = temporaryFolder();
    Deno.writeTextFileSync(`${folder.path}/.testcontainers.properties`, "tc.host = unix:///none\n");
    const env = { HOME: folder.path };
    const [code, stdout, stderr] = await outcomeOf(spawnScript(folder.path, "echo ran", env));

    assertEquals([code, stdout], [1, ""]);
    assertStringIncludes(stderr, "tc.host");
  },
);

ifAllowed.test(
  "globalSetup({ docker: true }) serves until its last teardown",
  { ignore },
  async () => {
    const before = { ...process.env };
    const tearDowns = [
      await globalSetup({ docker: true })(),
      await globalSetup({ docker: true })(),
    ];
    const socketPath = process.env["DOCKER_HOST"]!.replace("unix://", "");

    await tearDowns[0]!();
    assertEquals(execSync("docker info -f {{.OperatingSystem}}").toString(), "groundwork\n");
    await tearDowns[1]!();
    assert(!existsSync(socketPath));
    assertEquals({ ...process.env }, before);
  },
);
