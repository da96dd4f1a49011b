/** Projects in the user's data folder, which all their checkouts share. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { existsSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { findRunning, type RunningInfo } from "../stack/running.ts";
import { commandLine } from "../stack/_test_cli.ts";
import { type HostedProject, hostedProjectWith } from "./_test_hosted_project.ts";
import { countVisit, projectWith, urlsIn } from "./_test_project.ts";

function redis(mount: string, port = "6379"): string {
  return `services:
  db: { image: redis, command: redis-server --appendonly yes, ports: ["${port}"], volumes: ["${mount}:/data"] }`;
}

const ACME = `name: acme\n${redis("data")}\nvolumes: { data: }`;

async function visit(project: HostedProject, folder = ""): Promise<number> {
  return await countVisit(urlsIn(await project.ok("up -d", folder))["db"]!);
}

ifAllowed.test("checkouts of one project share its host and data, which outlast them all", async () => {
  await using project = projectWith({ "one/compose.yaml": ACME, "two/infra/compose.yaml": ACME });
  assertEquals(await visit(project, "one"), 1);
  assertEquals(readdirSync(join(project.path, "one")), ["compose.yaml"]);
  assertEquals(statSync(join(project.store, "acme")).mode & 0o077, 0);

  assertEquals(await project.ok("compose exec db redis-cli GET visits", "two/infra"), "1\n");
  assertStringIncludes(
    (await project.gw("up -d", "two/infra")).stderr,
    "has also been started from",
  );
  assertEquals(await visit(project, "two/infra"), 2);
  assertMatch(await project.ok("compose ls"), /^acme +running\(1\) +[\d.]+ \w+ +.*compose.yaml$/m);

  Deno.kill((findRunning(join(project.store, "acme")) as RunningInfo).pid, "SIGKILL");
  await until(() => findRunning(join(project.store, "acme")) === undefined);
  assertEquals(await visit(project, "one"), 3);

  for (const folder of ["one", "two"]) rmSync(join(project.path, folder), { recursive: true });
  assertEquals(await project.ok("exec -p acme db redis-cli GET visits"), "3\n");
  assertStringIncludes((await project.gw("volume rm acme_data")).stderr, "acme-db-1 uses it");
  await project.ok("down -p acme");
  assertMatch(await project.ok("volume ls"), /^acme_data +[\d.]+ \w+/m);
  assertEquals(await project.ok("volume rm acme_data"), "Deleted the volume acme_data.\n");
  assertEquals(await project.ok("volume ls --json"), "[]\n");
});

ifAllowed.test("an external volume and a mounted folder have one database, from wherever they are used", async () => {
  const external = `${redis("data")}\nvolumes: { data: { external: true } }`;
  await using project = hostedProjectWith({
    "a/compose.yaml": external,
    "b/compose.yaml": external,
    "root/compose.yaml": "include: [api/compose.yaml]",
    "root/api/compose.yaml": redis("./state"),
  });
  for (const folders of [["a", "b"], ["root", "root/api"]]) {
    for (const [index, folder] of folders.entries()) {
      assertEquals(await visit(project, folder), index + 1, folder);
      await project.ok("down", folder);
    }
  }
});

ifAllowed.test("a taken port names its project, and `env --docker` leads a shell to it", async () => {
  const file = `${redis("data", `${freePort()}:6379`)}\nvolumes: { data: }`;
  await using project = projectWith({ "shop/compose.yaml": file, "blog/compose.yaml": file });
  await visit(project, "shop");
  assertMatch((await project.gw("up -d", "blog")).stderr, /The project shop of .* has port/);

  const script = "docker compose exec db true; docker compose down -v; docker compose up -d";
  const { stderr } = await project.gw(["run", "--docker", "--", "sh", "-c", script], "shop");
  assertEquals(stderr.match(/env --docker/g)?.length, 2, stderr);

  const exported = await project.ok("env --docker", "shop");
  const shell = async (script: string) => {
    const { code, stdout, stderr } = await new Deno.Command("sh", {
      args: ["-ec", `${exported}\n${script}`],
      cwd: join(project.path, "shop"),
    }).output();
    assertEquals(code, 0, new TextDecoder().decode(stderr));
    return new TextDecoder().decode(stdout);
  };
  assertEquals(await shell("docker exec shop-db-1 redis-cli GET visits"), "1\n");

  const url = (await shell("docker compose fork db copy")).trim();
  assertEquals([await countVisit(url), await countVisit(url)], [2, 3]);
  assertStringIncludes(await shell("docker logs copy"), "Ready to accept");
  assertEquals(await shell("docker compose exec db redis-cli GET visits"), "1\n");

  // The host ends with its last container, and the next command starts it.
  assertEquals(
    await shell("docker compose down; docker ps -aq; docker volume ls -q"),
    "blog_data\nshop_data\n",
  );
});

ifAllowed.test("a project keeps its `.groundwork` until `volume move`", async () => {
  await using project = projectWith({
    "compose.yaml": `${ACME}\n`.replace("volumes: { data: }", "").trimEnd() + `
  bound: { image: redis, command: redis-server --appendonly yes, volumes: ["./state:/data"], ports: ["6379"] }
volumes: { data: }`,
    ".groundwork/_shared/volumes/.keep": "",
  });
  const visitBoth = async () => {
    const { db, bound } = urlsIn(await project.ok("up -d"));
    return [await countVisit(db!), await countVisit(bound!)];
  };
  rmSync(join(project.path, ".groundwork/_shared/volumes/.keep"));
  assertEquals(await visitBoth(), [1, 1]);
  assert(!existsSync(join(project.store, "acme")));

  assertStringIncludes((await project.gw("volume move")).stderr, "Stop the project acme");
  await project.ok("stop");
  await project.ok("volume move");
  rmSync(join(project.path, ".groundwork"), { recursive: true });
  assertEquals(await visitBoth(), [2, 2]);
});

ifAllowed.test("where the user's folder cannot be written, a project uses `.groundwork` and hides nothing", async () => {
  await using project = projectWith({ "compose.yaml": ACME });
  assertEquals(await visit(project), 1);
  await project.ok("down");

  renameSync(project.store, `${project.store}.away`);
  writeFileSync(project.store, "");
  assertMatch(
    (await project.gw("up -d")).stderr,
    /cannot be written.*its own data in \.groundwork/,
  );
  assertEquals(await visit(project), 1);
  await project.ok("down");

  rmSync(project.store);
  renameSync(`${project.store}.away`, project.store);
  assertEquals(await visit(project), 2);
});

ifAllowed.test("`run --compose` runs the set-up containers before the command", async () => {
  await using project = projectWith({
    "compose.yaml": `services:
  cache: { image: redis }
  seed: { image: redis, command: redis-cli -h cache SET visits 41, depends_on: [cache] }`,
    "main.ts": `import { sharedService } from "${new URL("../testing/mod.ts", import.meta.url)}";
      import { countVisit } from "${new URL("./_test_project.ts", import.meta.url)}";
      const cache = sharedService("cache");
      await countVisit(cache.url);
      await cache.reset();
      console.log(await countVisit(cache.url));`,
  });
  const command = [Deno.execPath(), ...commandLine([], "main.ts")];
  assertEquals(await project.ok(["run", "--compose", "--", ...command]), "42\n");
});
