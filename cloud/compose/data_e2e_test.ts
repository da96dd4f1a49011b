import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { dirname, join } from "@std/path";
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { type HostedProject, hostedProjectWith } from "./_test_hosted_project.ts";
import { countVisit, projectWith, urlsIn } from "./_test_project.ts";

const SERVICES_IN_FILE = 6;
/** The entries that every clone has. */
const TRACKED = ["compose.yaml", "dumps", ".git"];

/** Where Docker has a container's data. */
type Place = "container" | "tmpfs" | "volume" | "named volume" | "external volume" | "bind";

interface Drawn {
  name: string;
  keys: Record<string, unknown>;
  place: Place;
}

/** A way to tell a server of its data path, with that path. */
type Server = [keys: Record<string, unknown>, path: string];

const REDIS_SERVERS: Server[] = [
  [{ image: "redis:7", command: "redis-server --appendonly yes" }, "/data"],
  [{ image: "redis:7", command: "redis-server --appendonly yes --dir /srv/r/db" }, "/srv/r/db"],
];
const POSTGRES_SERVERS: Server[] = [
  [{ image: "postgres:16", environment: ["POSTGRES_PASSWORD=x"] }, "/var/lib/postgresql/data"],
  [{ image: "postgres:18", environment: ["POSTGRES_PASSWORD=x"] }, "/var/lib/postgresql/18/docker"],
  [
    { image: "postgres:16", environment: ["POSTGRES_PASSWORD=x", "PGDATA=/srv/pg/db"] },
    "/srv/pg/db",
  ],
];
const PLACES: Place[] = ["container", "tmpfs", "volume", "named volume", "external volume", "bind"];

/** PostgreSQL costs more to start than all the rest, so only a soak test has several. */
function serversFor(place: Place): Server[] {
  if (IS_SOAK) return [...REDIS_SERVERS, ...POSTGRES_SERVERS];
  return place === "bind" ? POSTGRES_SERVERS : REDIS_SERVERS;
}

/** Draws a service whose data is in some place, beside mounts that only look as if they held it. */
function drawService(
  random: Random,
  name: string,
  place: Place,
  volumes: Record<string, unknown>,
): Drawn {
  const [keys, path] = random.pick(serversFor(place));
  // The images declare a volume at their default path, which would hide a mount above it.
  const target = path.startsWith("/srv") && random.chance(0.5) ? dirname(path) : path;
  const mounts: unknown[] = [];
  const tmpfs: string[] = [];

  if (place === "container" && random.chance(0.5)) mounts.push(target);
  if (place === "tmpfs" && random.chance(0.5)) tmpfs.push(target);
  else if (place === "tmpfs") mounts.push({ type: "tmpfs", target });
  if (place === "bind") {
    mounts.push(`${random.pick([".", "./state", ".."])}/${name}-data:${target}`);
  }
  if (place.endsWith("volume")) {
    mounts.push(`${name}-data:${target}`);
    volumes[`${name}-data`] = place === "volume"
      ? {}
      : { name: `all-${name}`, external: place === "external volume" };
  }

  if (random.chance(0.4)) tmpfs.push(`${path}/pg_stat_tmp`);
  if (random.chance(0.4)) mounts.push(`./dumps:${path}-backups`);
  if (random.chance(0.4)) {
    mounts.push(`${name}-other:${path}/exports`);
    volumes[`${name}-other`] = {};
  }
  return { name, place, keys: { ...keys, ports: [], volumes: random.shuffled(mounts), tmpfs } };
}

/** Counts the visits that each service's data has had, by Compose's rules. */
class Model {
  readonly #services: Drawn[];
  readonly #visits = new Map<string, number>();
  project = "first";

  constructor(services: Drawn[]) {
    this.#services = services;
  }

  #keyOf({ name, place }: Drawn): string {
    const isOfProject = ["container", "tmpfs", "volume"].includes(place);
    return isOfProject ? `${this.project} ${name}` : name;
  }

  forget(...places: Place[]): void {
    for (const service of this.#services.filter(({ place }) => places.includes(place))) {
      this.#visits.delete(this.#keyOf(service));
    }
  }

  /** Forgets the mounted folders inside the checkout, which `git clean` deletes. */
  clean(): void {
    for (const service of this.#services.filter(({ place }) => place === "bind")) {
      const isOutside = JSON.stringify(service.keys).includes('"../');
      if (!isOutside) this.#visits.delete(this.#keyOf(service));
    }
  }

  visit(service: Drawn): number {
    const count = (this.#visits.get(this.#keyOf(service)) ?? 0) + 1;
    this.#visits.set(this.#keyOf(service), count);
    return count;
  }
}

async function checkSequence(seed: number): Promise<void> {
  const random = new Random(seed);
  const volumes = {};
  const services = Array.from(
    { length: SERVICES_IN_FILE },
    (_, index) =>
      drawService(random, `s${index}`, IS_SOAK ? random.pick(PLACES) : PLACES[index]!, volumes),
  );
  const file = JSON.stringify({
    services: Object.fromEntries(services.map(({ name, keys }) => [name, keys])),
    volumes,
  });
  await using project = projectWith({
    "a/first/compose.yaml": file,
    "a/first/dumps/keep.sql": "",
    "a/first/.git/config": '[remote "origin"]\n\turl = https://example.com/acme/first.git\n',
  });
  const model = new Model(services);
  let parent = "a";

  const steps = ["stop", "down", "down -v", "rename", "move", "git clean", "worktree"];
  const sequence = IS_SOAK
    ? Array.from({ length: 10 }, () => random.pick(steps))
    : random.shuffled(steps);
  for (const [index, step] of [...sequence, "down"].entries()) {
    const folder = join(parent, model.project);
    const urls = urlsIn(await project.ok("up -d", folder));
    const found = await Promise.all(services.map(({ name }) => countVisit(urls[name]!)));
    const context = `seed ${seed}, after ${sequence.slice(0, index).join(", ")}: ${file}`;
    assertEquals(found, services.map((service) => model.visit(service)), context);

    await project.ok(step.startsWith("down") ? step : "stop", folder);
    model.forget("tmpfs");
    if (step.startsWith("down")) model.forget("container");
    // A container of an earlier name of the project still has a volume that all share.
    if (step === "down -v") {
      model.forget("volume", ...isHeld(sequence, index) ? [] : ["named volume" as const]);
    }
    if (step === "rename") {
      model.project = `name${index}`;
      renameSync(join(project.path, folder), join(project.path, parent, model.project));
    }
    if (step === "move") {
      renameSync(join(project.path, parent), join(project.path, `b${index}`));
      parent = `b${index}`;
    }
    if (step === "git clean") {
      const untracked = readdirSync(join(project.path, folder))
        .filter((name) => !TRACKED.includes(name));
      for (const name of untracked) rmSync(join(project.path, folder, name), { recursive: true });
      model.clean();
    }
    // Another checkout has the project's volumes, and mounted folders of its own.
    if (step === "worktree") {
      parent = `w${index}`;
      for (const name of TRACKED) {
        const copy = join(project.path, parent, model.project, name);
        cpSync(join(project.path, folder, name), copy, { recursive: true });
      }
      model.forget("bind");
    }
  }
  assert(existsSync(join(project.path, parent, model.project, "dumps/keep.sql")));
}

function isHeld(sequence: string[], index: number): boolean {
  return sequence.slice(0, index).includes("rename");
}

ifAllowed.test("data survives `stop`, `down`, `down -v`, moves, `git clean` and worktrees as it does under Compose (seeded)", async () => {
  for (const seed of drawSeeds(1)) await checkSequence(seed);
});

/** Runs `up`, and returns the visits of each server and what was said on standard error. */
async function visitAll(
  project: HostedProject,
  below = "",
): Promise<[Record<string, number>, string]> {
  const { code, stdout, stderr } = await project.gw("up -d", below);
  assertEquals(code, 0, stderr);
  const visits: Record<string, number> = {};
  for (const [name, url] of Object.entries(urlsIn(stdout))) visits[name] = await countVisit(url);
  return [visits, stderr];
}

ifAllowed.test("`up` names the volume that a renamed project has left, and follows a deleted folder", async () => {
  await using project = hostedProjectWith({
    "shop/compose.yaml": `services:
  a: { image: redis, volumes: ["data:/data"] }
  b: { image: redis, volumes: ["./state:/data"] }
volumes: { data: }`,
  });
  await visitAll(project, "shop");
  await project.ok("stop", "shop");
  renameSync(join(project.path, "shop"), join(project.path, "store"));

  const [visits, said] = await visitAll(project, "store");
  assertEquals(visits, { a: 1, b: 2 });
  assertMatch(said, /^a starts empty: its volume data .* add --project-name shop$/m);
  await project.ok("down", "store");

  rmSync(join(project.path, "store/state"), { recursive: true });
  const [afterReset] = await visitAll(project, "store");
  assertEquals(afterReset, { a: 2, b: 1 });
});

ifAllowed.test("`up` and `down` keep the data in a folder of version 1, wherever that has put it", async () => {
  await using project = projectWith({
    ".groundwork/_shared/binds/.keep": "",
    "compose.yaml": `name: shop
services:
  volume: { image: redis, volumes: ["data:/data"] }
  bind: { image: redis, volumes: ["./state:/data"] }
  missed: { image: redis, command: --dir /srv, volumes: ["srv:/srv"] }
  shadowed: { image: redis, volumes: ["deep:/data"], tmpfs: [/data/tmp] }
  mistaken: { image: redis, volumes: ["./exports:/data/exports"] }
  plain: { image: redis }
volumes: { data: , srv: , deep: }`,
  });
  await visitAll(project);
  await project.ok("stop");

  const root = join(project.path, ".groundwork");
  for (
    const [now, before] of [
      ["shop/volumes/data", "volume/data"],
      ["../state/groundwork-data", "bind/state"],
      ["shop/volumes/srv", "container/missed"],
      ["shop/volumes/deep", "tmpfs/shadowed"],
      ["shop/containers/mistaken", "bind/exports"],
      ["shop/containers/plain", "container/plain"],
    ] as const
  ) {
    mkdirSync(dirname(join(root, "shop", before)), { recursive: true });
    renameSync(join(root, now, "_"), join(root, "shop", before));
  }
  for (
    const name of [
      "_shared",
      "../state/groundwork-data",
      "shop/volumes",
      "shop/containers",
      "shop/containers.json",
    ]
  ) {
    rmSync(join(root, name), { recursive: true });
  }

  assertEquals(await project.ok("down"), "Nothing runs. Deleted the data of plain.\n");
  const [visits] = await visitAll(project);
  assertEquals(visits, { volume: 2, bind: 2, missed: 2, shadowed: 2, mistaken: 2, plain: 1 });
  await project.ok("down -v");
  const [left] = await visitAll(project);
  assertEquals(left, { volume: 1, bind: 3, missed: 1, shadowed: 1, mistaken: 3, plain: 1 });
});

ifAllowed.test("`start` stays out of somebody else's `data`, and says so", async () => {
  await using project = projectWith({
    "data/sql/report.sql": "SELECT 1",
    "data/redis/notes.txt": "",
  });
  const { stdout, stderr } = await project.gw("start -d --port 0 postgres redis");
  assertMatch(
    stderr,
    /^data has files that groundwork has not written, so the data goes to \.groundwork/,
  );
  assertStringIncludes(stdout, "Data is kept in .groundwork");
  assertMatch(await project.ok("status"), /^redis +running/m);
  await project.ok("stop");

  assertEquals(
    await project.ok("reset postgres redis --yes"),
    "Deleted the data of redis, postgres.\n",
  );
  const names = readdirSync(join(project.path, "data"), { recursive: true }).sort();
  assertEquals(names, ["redis", join("redis", "notes.txt"), "sql", join("sql", "report.sql")]);
});

ifAllowed.test("`reset` deletes only what the services have written", async () => {
  const foreign = ["files/photo.jpg", "kv/000001.log", "redis/notes.txt", "sql/report.sql"];
  await using project = projectWith(
    Object.fromEntries(foreign.map((name) => [`data/${name}`, "mine"])),
  );
  const data = join(project.path, "data");
  const filesIn = (): string[] =>
    readdirSync(data, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && entry.parentPath !== data)
      .map(({ parentPath, name }) => join(parentPath, name)).sort();
  const before = filesIn();

  // The stack moves in beside files that it has not written. From then on it is the stack's folder.
  const services = "postgres redis files sqlite loki prometheus etcd";
  const { redis } = Object.fromEntries(
    (await project.ok(`start -d --port 0 --data data ${services}`)).matchAll(
      /^(\w+) +running +(\S+)/gm,
    )
      .map(([, name, url]) => [name, url]),
  );
  await countVisit(redis);
  assertMatch((await project.gw("reset redis --yes")).stderr, /^Kept notes\.txt in data.redis/);
  assertEquals(await countVisit(redis), 1);
  await project.ok("stop");

  await project.ok("reset --yes");
  await project.ok("volume purge --yes");
  // Each entry leaves the note by which `undo` tells of the purge.
  const isNote = (path: string) => /[\\/]\.bin[\\/][^\\/]+[\\/]bin\.json$/.test(path);
  assertEquals(filesIn().filter(isNote).length, 7);
  assertEquals(filesIn().filter((path) => !isNote(path)), before);
});

ifAllowed.test("`reset` leaves no file of a broker that has been used", async () => {
  await using project = projectWith({});
  const printed = await project.ok("start -d kafka --kafka-port 0 --rabbitmq-port 0");
  await project.ok(`kafka topics --url ${/kafka:\/\/\S+/.exec(printed)![0]}`);
  await project.ok("stop");
  assertMatch((await project.gw("reset --yes")).stderr, /^Moved to the bin: .*\n$/);
});

ifAllowed.test("files in a volume last as long as the volume, and all its containers see them", async () => {
  await using project = hostedProjectWith({
    "compose.yaml": `name: shop
services:
  cache: { image: redis, volumes: ["data:/data", "backups:/backups"] }
  seed: { image: alpine, command: sh -c 'echo seed >> /out/log', volumes: ["backups:/out"] }
volumes: { data: , backups: }`,
  });
  const shell = (verb: string, script: string) =>
    project.ok(["compose", verb, "-T", "cache", "sh", "-c", script]);
  await project.ok("compose up --wait");
  await shell("exec", "echo exec >> /backups/log; echo beside > /data/note");
  await project.ok("down");
  assertEquals(await shell("run", "cat /backups/log /data/note"), "seed\nexec\nbeside\n");

  assertStringIncludes(await project.ok("down -v"), "Deleted the volume shop_backups.");
  assertEquals(readdirSync(join(project.store, "shop/volumes")), []);
});
