/** Mishaps around a project's host and store. Each gives a clear message, and loses no data. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import {
  chmodSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { canMountSmallDisk, exposedPaths, fillDisk } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { connectToHost } from "../host/project_channel.ts";
import { findRunning, type RunningInfo } from "../stack/running.ts";
import { type HostedProject, hostedProjectWith } from "./_test_hosted_project.ts";
import { countVisit, projectWith, runCommandsOnSmallDisk, urlsIn } from "./_test_project.ts";

function redis(name: string, mount: string): string {
  const command = "--appendonly yes --appendfsync always";
  return `
  ${name}: { image: redis, command: ${command}, ports: ["6379"], volumes: ["${mount}:/data"] }`;
}

const ACME = `name: acme\nvolumes: { data: }\nservices:${redis("db", "data")}`;

async function visit(project: HostedProject, folder = ""): Promise<number> {
  return await countVisit(urlsIn(await project.ok("up -d", folder))["db"]!);
}

/** Returns the message of a command that must fail. */
async function refusal(project: HostedProject, words: string, folder = ""): Promise<string> {
  const { code, stderr } = await project.gw(words, folder);
  assertEquals(code, 1, `${words}: ${stderr}`);
  return stderr;
}

function hostOf(project: HostedProject): RunningInfo {
  return findRunning(join(project.store, "acme")) as RunningInfo;
}

ifAllowed.test("commands that contradict each other at once leave the volume whole", async () => {
  await using project = projectWith({ "one/compose.yaml": ACME, "two/compose.yaml": ACME });
  await visit(project, "one");
  const outcomes = await Promise.all([
    project.gw("compose down", "one"),
    project.gw("compose up -d --force-recreate", "two"),
    project.gw("compose up -d", "one"),
  ]);
  for (const { code, stderr } of outcomes.filter(({ code }) => code !== 0)) {
    assertMatch(stderr, /another command has removed/, `exit code ${code}`);
  }
  assertEquals(await visit(project, "two"), 2);
});

ifAllowed.test("a project neither opens nor resets the data that another project runs on", async () => {
  const file = `volumes: { data: { external: true } }\nservices:${redis("db", "data")}`;
  await using project = hostedProjectWith({ "a/compose.yaml": file, "b/compose.yaml": file });
  await visit(project, "a");
  for (const words of ["up -d", "reset --yes"]) {
    assertMatch(await refusal(project, words, "b"), /a-db-1 runs on the data .* --project-name a"/);
  }
  await project.ok("stop", "a");
  assertEquals(await visit(project, "b"), 2);
});

ifAllowed.test("a project of a later version is listed, but neither opened nor deleted", async () => {
  await using project = projectWith({ "compose.yaml": ACME });
  await visit(project);
  await project.ok("stop");
  const path = join(project.store, "acme", "containers.json");
  const records = readFileSync(path);
  writeFileSync(path, '{ "version": 99 }');

  for (const words of ["up -d", "down -v"]) {
    assertStringIncludes(await refusal(project, words), "of a later version of groundwork");
  }
  assertStringIncludes(await refusal(project, "volume rm acme_data"), "the project acme uses it");
  assertMatch(await project.ok("compose ls --all"), /^acme +unknown/m);

  writeFileSync(path, records);
  assertEquals(await visit(project), 2);
});

const FULL = "on a full disk, commands say where it is, and `down --volumes --purge` makes room";
ifAllowed.test(
  FULL,
  { ignore: !canMountSmallDisk() },
  () =>
    runCommandsOnSmallDisk(FULL, async (disk) => {
      const file = ACME.replace("data: }", "data: , spare: }") + redis("cache", "spare");
      await using project = projectWith({ "compose.yaml": file }, disk);
      await visit(project);
      {
        using _ballast = fillDisk(disk);
        const advice = `The disk of ${join(project.store, "acme")} is full`;
        assertStringIncludes(await refusal(project, "up -d"), advice);
        const { code, stderr } = await project.gw("down -v cache");
        assertEquals(code, 2, stderr);
        assertStringIncludes(stderr, "To delete this data for good, add --purge");
        const purged = await project.ok("down -v --purge cache");
        assertStringIncludes(purged, "Deleted the volume acme_spare");
      }
      await project.ok("stop");
      {
        using _ballast = fillDisk(disk);
        assertMatch(await refusal(project, "compose start"), /The disk of .* is full/);
      }
      assertEquals(await visit(project), 2);
    }),
);

ifAllowed.test("a host outlives the checkout that has started it, and says when it was killed", async () => {
  // With two servers, PostgreSQL needs a thread.
  const file = `name: acme\nvolumes: { data: , spare: }\nservices:${redis("cache", "spare")}
  db:
    image: postgres:16
    environment: [POSTGRES_PASSWORD=x]
    ports: ["5432"]
    volumes: ["data:/var/lib/postgresql/data"]`;
  await using project = projectWith({ "one/compose.yaml": file, "two/compose.yaml": file });
  await project.ok("up -d cache", "one");
  rmSync(join(project.path, "one"), { recursive: true });
  assertEquals(await visit(project, "two"), 1);

  Deno.kill(hostOf(project).pid, "SIGKILL");
  await until(() => hostOf(project) === undefined);
  assertStringIncludes(await refusal(project, "status", "two"), "ended without being stopped");
  assertMatch(await project.ok("compose ps --all db", "two"), /Exited \(137\)/);
  assertEquals(await visit(project, "two"), 2);
  assertEquals((await project.gw("status", "two")).stderr, "");
});

ifAllowed.test("a mounted folder keeps its data when a link is left in its old place", async () => {
  await using project = hostedProjectWith({
    "old/compose.yaml": `services:${redis("db", "./state")}`,
  });
  await visit(project, "old");
  await project.ok("down", "old");
  renameSync(join(project.path, "old"), join(project.path, "new"));
  symlinkSync("new", join(project.path, "old"));
  assertEquals(await visit(project, "new"), 2);
});

ifAllowed.test("only its user can find a host's secrets, and no port serves without them", async () => {
  await using project = projectWith({ "compose.yaml": ACME });
  chmodSync(dirname(project.store), 0o755);
  await visit(project);
  assertEquals(exposedPaths(project.store), []);

  const { control, compose } = hostOf(project);
  assertEquals(await connectToHost({ ...compose!.host, token: "" }), undefined);
  const response = await fetch(`${control}/stop`, { method: "POST" });
  assertEquals([response.status, await response.text()], [401, "Unauthorized"]);

  const client = (await connectToHost(compose!.host))!;
  async function socketFolder(): Promise<string> {
    const caller = { tell() {}, signal: new AbortController().signal };
    const address = await client.operations.engine({}, caller);
    assert("path" in address && statSync(address.path).isSocket());
    assertEquals(statSync(dirname(address.path)).mode & 0o077, 0);
    return dirname(address.path);
  }
  // Systems delete old temporary files.
  rmSync(await socketFolder(), { recursive: true });
  await socketFolder();
  await client.release();
});
