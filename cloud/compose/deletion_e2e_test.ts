/** Commands delete only what their user has named or confirmed. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { existsSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { redisWith, TestMachine } from "./_test_machine.ts";
import { countVisit, projectWith, urlsIn } from "./_test_project.ts";

const WITH_VOLUME = redisWith("data:/data");
const NAMESAKES = { "x/docker/compose.yaml": WITH_VOLUME, "y/docker/compose.yaml": WITH_VOLUME };

async function visit(machine: TestMachine, folder: string): Promise<number> {
  return await countVisit(await machine.up(folder));
}

ifAllowed.test("`down --volumes` names an unrelated project's volume, and needs `--yes` for it", async () => {
  await using machine = await TestMachine.start(["docker"], NAMESAKES);
  await visit(machine, "x/docker");

  for (const line of ["down -v", "compose down -v", "reset"]) {
    const { code, stderr } = await machine.run("y/docker", line);
    assertEquals(code, 2, line);
    assertStringIncludes(stderr, `docker_data has also been used by an unrelated project`);
    assertStringIncludes(stderr, machine.at("x/docker"));
  }
  assertEquals(await visit(machine, "x/docker"), 2);

  // Once both have rows in it, both are asked, also while the project runs from their own file.
  for (const _ of [1, 2]) {
    assertStringIncludes((await machine.run("y/docker", "up -d")).stderr, "To keep them apart");
  }
  assertEquals((await machine.run("y/docker", "down -v")).code, 2);
  assertEquals((await machine.run("x/docker", "down -v")).code, 2);

  assertStringIncludes(await machine.ok("y/docker", "down -v --yes"), "Deleted the volume");
  assertEquals([await visit(machine, "x/docker"), await machine.setAside()], [1, []]);
  await machine.ok("x/docker", "down -v");
});

ifAllowed.test("`down --volumes` also asks about a volume without `info.json`", async () => {
  await using machine = await TestMachine.start(["docker"], NAMESAKES);
  await visit(machine, "x/docker");
  await machine.ok("x/docker", "down");
  rmSync(join(machine.store, "docker/volumes/data/info.json"), { force: true });

  assertEquals((await machine.run("y/docker", "down -v")).code, 2);
  await machine.ok(".", "docker volume prune -af --filter label!=keep");
  assertEquals(await visit(machine, "x/docker"), 2);
});

ifAllowed.test("a project that was moved, or that is named, deletes its volumes without a question", async () => {
  await using machine = await TestMachine.start(["docker"], NAMESAKES);
  await visit(machine, "x/docker");
  renameSync(machine.at("x"), machine.at("z"));
  assertEquals((await machine.run("y/docker", "down -v")).code, 2);
  assertStringIncludes(await machine.ok("z/docker", "down -v"), "Deleted the volume");

  await visit(machine, "z/docker");
  assertStringIncludes(await machine.ok("y/docker", "down -v -p docker"), "Deleted the volume");
});

ifAllowed.test("data in no volume is set aside if an unrelated project has used it", async () => {
  const plain = redisWith("", "");
  await using machine = await TestMachine.start(["docker"], {
    "x/docker/compose.yaml": plain,
    "y/docker/compose.yaml": plain,
  });

  for (const line of ["down", "compose rm -fsv", "up -d --renew-anon-volumes"]) {
    assertEquals(await visit(machine, "x/docker"), 1);
    const { stderr } = await machine.run("y/docker", line);
    const [name] = await machine.setAside();
    assertStringIncludes(stderr, `volume restore ${name}`, line);

    await machine.ok("y/docker", "compose stop");
    await machine.ok(".", `volume restore ${name}`);
    assertEquals(await visit(machine, "x/docker"), 2, line);
    const replaced = await machine.setAside();
    await machine.ok("x/docker", "down");
    assertEquals(await machine.setAside(), replaced);
    assertEquals(replaced.length, line.startsWith("up") ? 1 : 0);
  }
});

ifAllowed.test("`reset` does not delete the mounted folder of the checkout that happens to run", async () => {
  const bound = `name: shop\n${redisWith("./state:/data", "")}`;
  await using machine = await TestMachine.start(["shop"], {
    "x/compose.yaml": bound,
    "y/compose.yaml": bound,
  });
  await visit(machine, "x");
  await machine.ok("y", "reset --yes");

  const [name] = await machine.setAside();
  assertStringIncludes((await machine.run(".", `volume restore ${name}`)).stderr, "stop it first");
  await machine.ok("x", "down");
  await machine.ok(".", `volume restore ${name}`);
  assertEquals(await visit(machine, "x"), 2);
});

ifAllowed.test("`down --volumes -p` deletes the named project, whichever file is here", async () => {
  await using machine = await TestMachine.start(["shop", "blog"], {
    "shop/compose.yaml": WITH_VOLUME,
    "blog/compose.yaml": "services: { cache: { image: redis } }",
  });
  for (const line of ["down -v -p shop", "compose -p shop down -v"]) {
    assertEquals(await visit(machine, "shop"), 1);
    await machine.ok("blog", line);
    assertEquals(await machine.ok(".", "docker ps -aq"), "");
    assertEquals(await machine.ok(".", "volume ls -q"), "");
  }
});

ifAllowed.test("dev containers of different repositories have different databases", async () => {
  const folders = ["rails/.devcontainer", "blog/.devcontainer", "old/blog/.devcontainer"];
  const files = folders.map((folder) => [`${folder}/compose.yaml`, WITH_VOLUME]);
  await using machine = await TestMachine.start([], Object.fromEntries(files));
  for (const folder of [...folders, ...folders]) await machine.ok(folder, "up --no-start");
  assertMatch(
    await machine.ok(".", "volume ls -q"),
    /^blog_devcontainer_data\nblog_devcontainer_\w{6}_data\nrails_devcontainer_data$/,
  );
});

ifAllowed.test("a dev container keeps the data that it has under Compose's name", async () => {
  await using machine = await TestMachine.start(["devcontainer"], {
    "rails/.devcontainer/compose.yaml": WITH_VOLUME,
  });
  await countVisit(await machine.up("rails/.devcontainer", "-p devcontainer"));
  assertEquals(await visit(machine, "rails/.devcontainer"), 2);
});

ifAllowed.test("`volume move` offers another name if the project's is taken", async () => {
  await using machine = await TestMachine.start(["api"], {
    "x/api/compose.yaml": WITH_VOLUME,
    "y/api/compose.yaml": WITH_VOLUME,
    "y/api/.groundwork/api/volumes/data/files/note": "mine",
  });
  await visit(machine, "x/api");
  assertMatch((await machine.run("y/api", "volume move")).stderr, /another name.*--as NAME/);
  assertEquals((await machine.run("y/api", "volume move --as ../api")).code, 2);

  assertStringIncludes(await machine.ok("y/api", "volume move --as billing"), "name: billing");
  assert(existsSync(join(machine.store, "billing/volumes/data/files/note")));
  assertEquals(await visit(machine, "x/api"), 2);
});

ifAllowed.test("`volume prune` takes only unused volumes, honours labels, and lists what went", async () => {
  await using machine = await TestMachine.start(["shop", "kept", "stopped", "unused"], {
    "kept/compose.yaml": redisWith("data:/data", 'volumes: { data: { labels: { keep: "yes" } } }'),
    "stopped/compose.yaml": WITH_VOLUME,
    "unused/compose.yaml": WITH_VOLUME,
  });
  const steps = [["kept", "down"], ["stopped", "compose stop"], ["unused", "down"]] as const;
  for (const [project, line] of steps) {
    await visit(machine, project);
    await machine.ok(project, line);
  }
  await machine.ok(".", "docker volume create --label keep manual");

  assertEquals(await machine.ok(".", "docker volume prune -f"), "Total reclaimed space: 0B");
  assertMatch(
    await machine.ok(".", "docker volume prune -af --filter label!=keep"),
    /^Deleted Volumes:\nunused_data\n\nTotal reclaimed space: [1-9]/,
  );
  assertEquals(await machine.ok(".", "docker volume ls -q -f label=keep"), "kept_data\nmanual");
  assertEquals([await visit(machine, "kept"), await visit(machine, "stopped")], [2, 2]);
});

ifAllowed.test("in a shell, `prune` asks first, and `docker` sees the containers of all projects", async () => {
  await using project = projectWith({
    "shop/compose.yaml": redisWith("", ""),
    "blog/compose.yaml": WITH_VOLUME,
  });
  await countVisit(urlsIn(await project.ok("up -d", "blog"))["db"]!);
  const exported = await project.ok("env --docker", "shop");
  const script = `docker compose up -d; docker ps --format {{.Names}} | sort
    docker exec blog-db-1 redis-cli GET visits
    docker rm -f blog-db-1 > /dev/null
    echo n | docker volume prune -a; docker volume ls -q
    echo y | docker volume prune -a`;
  const { code, stdout, stderr } = await new Deno.Command("sh", {
    args: ["-ec", `${exported}\n${script}`],
    cwd: join(project.path, "shop"),
  }).output();

  const [printed, said] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  assertEquals(code, 0, said);
  assertMatch(printed!, /^blog-db-1\nshop-db-1\n1\nblog_data\nDeleted Volumes:\nblog_data\n/);
  assertEquals(said!.match(/continue\? \[y\/N\]/g)?.length, 2);
});
