/**
 * Projects that releases have run and stopped. A fixture is a user's data folder, with the project
 * in `shop`. Each of its servers has been visited once.
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  type Fixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../_internal/testing/store/fixtures.ts";
import { countVisit, projectWith, urlsIn } from "./_test_project.ts";

const REDIS = 'image: redis, command: --appendonly yes, ports: ["6379"]';
const EVERY_PLACE = `name: shop
services:
  db:
    image: postgres:16
    environment: [POSTGRES_PASSWORD=x]
    ports: ["5432"]
    volumes: ["data:/var/lib/postgresql/data"]
  bind: { ${REDIS}, volumes: ["./state:/data"] }
  shared: { ${REDIS}, volumes: ["shared:/data"] }
  plain: { ${REDIS} }
volumes: { data: , shared: { external: true } }`;
const ONE_VOLUME = `name: shop
services:
  db: { ${REDIS}, volumes: ["data:/data"] }
volumes: { data: }`;

function fixturesIn(name: string, format: number): Fixtures {
  return { folder: new URL(`./testdata/folders/${name}/`, import.meta.url), format };
}

const PROJECTS = fixturesIn("projects", 3);
/** Format 0 stands for a fork without `.fork.json`. */
const FORKS = fixturesIn("forks", 1);
const BINS = fixturesIn("bins", 2);

/** Makes a user's data folder, with the project of a fixture or with a Compose file. */
function openShop(source: URL | string) {
  const project = projectWith({});
  const home = dirname(project.store);
  const path = join(home, "shop");
  if (source instanceof URL) unpackFixture(source, home);
  else {
    mkdirSync(path);
    writeFileSync(join(path, "compose.yaml"), source);
  }

  const below = relative(project.path, path);
  return {
    path,
    store: project.store,
    gw: (words: string) => project.gw(words, below),
    ok: (words: string) => project.ok(words, below),
    save: (fixtures: Fixtures) => saveFixture(newFixture(fixtures), packFolder(home)),
    [Symbol.asyncDispose]: () => project[Symbol.asyncDispose](),
  };
}

function visitAll(printed: string): Promise<number[]> {
  return Promise.all(Object.values(urlsIn(printed)).map(countVisit));
}

/** Dates the pieces of a bin now, since they expire after a week. */
function renewBin(bin: string): void {
  for (const piece of readdirSync(bin)) {
    const path = join(bin, piece, "bin.json");
    const note = JSON.parse(readFileSync(path, "utf8"));
    writeFileSync(path, JSON.stringify({ ...note, stamp: { ...note.stamp, timeMs: Date.now() } }));
  }
}

recordFixtures("a project", async () => {
  await using shop = openShop(EVERY_PLACE);
  await visitAll(await shop.ok("up -d"));
  await shop.ok("snapshot save first");
  await shop.ok("stop");
  shop.save(PROJECTS);
});

ifAllowed.test("a stored project opens whole with its snapshots, and moves whole", () =>
  checkFixtures(PROJECTS, async (fixture) => {
    await using shop = openShop(fixture);
    assertEquals(await visitAll(await shop.ok("up -d")), [2, 2, 2, 2]);
    await shop.ok("stop");
    if (existsSync(join(shop.path, ".groundwork"))) {
      await shop.ok("volume move");
      rmSync(join(shop.path, ".groundwork"), { recursive: true });
    }

    await shop.ok("up -d");
    await shop.ok("snapshot restore first");
    assertEquals(await visitAll(await shop.ok("up -d")), [2, 3, 3, 3]);
    assert(existsSync(join(shop.path, "state/groundwork-data/_/redis")));
  }));

recordFixtures("a fork", async () => {
  await using shop = openShop(ONE_VOLUME);
  await visitAll(await shop.ok("up -d"));
  await countVisit((await shop.ok("fork db scratch")).trim());
  await shop.ok("stop");
  shop.save(FORKS);
});

ifAllowed.test("`undo` brings back the data and the fork of a stored project", () =>
  checkFixtures(FORKS, async (fixture) => {
    await using shop = openShop(fixture);
    await shop.ok("down -v");
    await shop.ok("undo");

    const printed = await shop.ok("up -d");
    assertEquals(await visitAll(printed), [2]);
    assertEquals(await countVisit(/^scratch .* (\S+)$/m.exec(printed)![1]!), 3);
  }));

recordFixtures("the bin", async () => {
  await using shop = openShop(ONE_VOLUME);
  await visitAll(await shop.ok("up -d"));
  await shop.ok("down -v");
  shop.save(BINS);
});

ifAllowed.test("`undo` brings back what a stored bin holds", () =>
  checkFixtures(BINS, async (fixture) => {
    await using shop = openShop(fixture);
    renewBin(join(shop.store, ".bin"));
    await shop.ok("undo");
    assertEquals(await visitAll(await shop.ok("up -d")), [2]);
  }));

ifAllowed.test("a `.groundwork` of format 2 hides no data in the user's folder", async () => {
  await using shop = openShop(ONE_VOLUME);
  const addLocalFolder = (project: string) => {
    const file = `./testdata/folders/unstarted/format_2_0.1.0_${project}.json.gz`;
    unpackFixture(new URL(file, import.meta.url), shop.path);
  };
  await visitAll(await shop.ok("up -d"));
  await shop.ok("stop");

  addLocalFolder("shop");
  const { stderr } = await shop.gw("up --no-start");
  assertStringIncludes(stderr, `Its data from before is in ${join(shop.store, "shop")}`);
  rmSync(join(shop.path, /and delete (.*)/.exec(stderr)![1]!), { recursive: true });

  addLocalFolder("other");
  assertEquals(await visitAll(await shop.ok("up -d")), [2]);
});
