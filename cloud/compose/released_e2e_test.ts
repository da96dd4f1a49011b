/** Beside the earlier releases that `.ci/releases` unpacks. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { setting } from "../../_internal/testing/settings.ts";
import { countVisit, projectWith, type TestProject, urlsIn } from "./_test_project.ts";

const V0_1_0 = setting("GROUNDWORK_V0_1_0");
const ignore = V0_1_0 === undefined;
const NEEDS = ignore ? " (needs GROUNDWORK_V0_1_0)" : "";
/** The last release without a bin, which has forks. */
const V0_2_0 = setting("GROUNDWORK_V0_2_0");
/** The release whose bin deletes entries to make room. */
const V0_3_0 = setting("GROUNDWORK_V0_3_0");
const NEEDS_V0_3_0 = V0_3_0 === undefined ? " (needs GROUNDWORK_V0_3_0)" : "";
/** The latest release that keeps all data in `.groundwork`. */
const LOCAL_ONLY = [V0_1_0, setting("GROUNDWORK_V0_1_0_BUILD_2")]
  .find((path) => path !== undefined && !existsSync(`${path}/cloud/stack/user_folder.ts`));
const REDIS = 'image: redis, command: --appendonly yes, ports: ["6379"]';

/** Runs a command of the release, which must succeed, and returns its standard output. */
async function released(project: TestProject, words: string, release = V0_1_0): Promise<string> {
  const map = `--import-map=${release}/.ci/std_npm.json`;
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--no-check", map, `${release}/cloud/groundwork.ts`, ...words.split(" ")],
    cwd: project.path,
    env: { GROUNDWORK_HOME: dirname(project.store) },
  }).output();
  assertEquals(success, true, new TextDecoder().decode(stderr));
  return new TextDecoder().decode(stdout);
}

function visitAll(printed: string): Promise<number[]> {
  return Promise.all(Object.values(urlsIn(printed)).map(countVisit));
}

ifAllowed.test(
  `a folder of the release opens whole, and moves whole${NEEDS}`,
  { ignore },
  async () => {
    await using project = projectWith({
      "compose.yaml": `name: shop
services:
  db:
    image: postgres:16
    environment: [POSTGRES_PASSWORD=x]
    ports: ["5432"]
    volumes: ["data:/var/lib/postgresql/data"]
  bind: { ${REDIS}, volumes: ["./state:/data"] }
  shared: { ${REDIS}, volumes: ["shared:/data"] }
  plain: { ${REDIS} }
volumes: { data: , shared: { external: true } }`,
    });
    assertEquals(await visitAll(await released(project, "up -d")), [1, 1, 1, 1]);
    await released(project, "snapshot save first");

    // The release's host still runs.
    assertEquals(await visitAll(await project.ok("up -d")), [2, 2, 2, 2]);
    await project.ok("stop");
    if (existsSync(join(project.path, ".groundwork"))) {
      await project.ok("volume move");
      rmSync(join(project.path, ".groundwork"), { recursive: true });
    }
    await project.ok("up -d");
    await project.ok("snapshot restore first");
    assertEquals(await visitAll(await project.ok("up -d")), [2, 3, 3, 3]);
    assert(existsSync(join(project.path, "state/groundwork-data/_/redis")));
  },
);

ifAllowed.test(
  `\`undo\` brings back the data and forks of the release's host${
    V0_2_0 ? "" : " (needs GROUNDWORK_V0_2_0)"
  }`,
  {
    ignore: V0_2_0 === undefined,
  },
  async () => {
    await using project = projectWith({
      "compose.yaml": `name: shop
services:
  db: { ${REDIS}, volumes: ["data:/data"] }
  plain: { ${REDIS} }
volumes: { data: }`,
    });
    assertEquals(await visitAll(await released(project, "up -d", V0_2_0)), [1, 1]);
    const fork = await released(project, "fork db scratch", V0_2_0);
    assertEquals(await countVisit(fork.trim()), 2);

    // Two clones have the same build, which two installations have not.
    const info = join(project.store, "shop/stack.json");
    writeFileSync(
      info,
      JSON.stringify({ ...JSON.parse(readFileSync(info, "utf8")), build: "0.1.0" }),
    );
    await project.ok("down -v");
    await project.ok("undo");
    const printed = await project.ok("up -d");
    assertEquals(await visitAll(printed), [2, 2]);
    assertEquals(await countVisit(/^scratch .* (\S+)$/m.exec(printed)![1]!), 3);
  },
);

ifAllowed.test(`a release without a user's folder hides no data in it${NEEDS}`, {
  ignore: LOCAL_ONLY === undefined,
}, async () => {
  await using project = projectWith({
    "compose.yaml":
      `name: shop\nvolumes: { data: }\nservices:\n  db: { ${REDIS}, volumes: ["data:/data"] }`,
  });
  await visitAll(await project.ok("up -d"));
  await project.ok("stop");
  await released(project, "up --no-start", LOCAL_ONLY);

  const { stderr } = await project.gw("up --no-start");
  assertStringIncludes(stderr, `Its data from before is in ${join(project.store, "shop")}`);
  rmSync(join(project.path, /and delete (.*)/.exec(stderr)![1]!), { recursive: true });
  await released(project, "up --no-start -p other", LOCAL_ONLY);
  assertEquals(await visitAll(await project.ok("up -d")), [2]);
});

ifAllowed.test(
  `the release's bin comes back, and its services cannot touch ours${NEEDS_V0_3_0} (Deno)`,
  {
    ignore: V0_3_0 === undefined,
  },
  async () => {
    const file =
      `name: shop\nservices:\n  db: { ${REDIS}, volumes: ["data:/data"] }\nvolumes: { data: }`;
    await using project = projectWith({ "compose.yaml": file });
    assertEquals(await visitAll(await released(project, "up -d", V0_3_0)), [1]);
    await released(project, "reset --yes", V0_3_0);

    assertStringIncludes((await project.gw("reset --yes")).stderr, "runs these services");
    await project.ok("down");
    await project.ok("undo");
    assertEquals(await visitAll(await project.ok("up -d")), [2]);

    // This is what its host does every minute on a disk that is nearly full.
    await project.ok("down -v");
    const { BIN_LIMITS, expire } = await import(`${V0_3_0}/cloud/stack/bin.ts`);
    expire(project.store, undefined, { ...BIN_LIMITS, maxBytes: -Infinity });
    await project.ok("undo");
    assertEquals(await visitAll(await project.ok("up -d")), [3]);
  },
);
