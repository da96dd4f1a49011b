/** The folders of `start` that releases have written, each beside its backup. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../_internal/testing/store/fixtures.ts";
import { countVisit } from "../compose/_test_project.ts";
import { run, StartedStack } from "./_test_cli.ts";

const FIXTURES = { folder: new URL("./testdata/folders/stacks/", import.meta.url), format: 1 };
const URLS = [/redis:\/\/\S+(?=\s)/, /postgres(?:ql)?:\/\/\S+(?=\s)/];

/** Starts Redis and PostgreSQL on a folder, visits both, and returns their counts of visits. */
async function visit(dataDir: string): Promise<number[]> {
  const stack = new StartedStack(dataDir, ["redis", "postgres"]);
  try {
    const counts: number[] = [];
    for (const pattern of URLS) counts.push(await countVisit((await stack.until(pattern))[0]));
    return counts;
  } finally {
    stack.process.kill("SIGTERM");
    await stack.end();
  }
}

async function succeed(...args: string[]): Promise<void> {
  const { code, stderr } = await run(args);
  assertEquals(code, 0, stderr);
}

recordFixtures("the stack", async () => {
  using folder = temporaryFolder();
  const data = join(folder.path, "data");
  await visit(data);
  await succeed("backup", "--data", data, join(folder.path, "backup.tar"));
  saveFixture(newFixture(FIXTURES), packFolder(folder.path));
});

ifAllowed.test("a stored stack starts with its data, and so does its backup", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    const data = join(folder.path, "data");
    assertEquals([await visit(data), await visit(data)], [[2, 2], [3, 3]]);

    const restored = join(folder.path, "restored");
    await succeed("restore", "--data", restored, join(folder.path, "backup.tar"));
    assertEquals(await visit(restored), [2, 2]);
  }));
