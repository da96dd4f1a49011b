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
const URLS = { redis: /redis:\/\/\S+(?=\s)/, postgres: /postgres:\/\/\S+(?=\s)/ };

type Services = (keyof typeof URLS)[];

/** Starts services on a folder, and checks that each has now had this number of visits. */
async function visit(dataDir: string, services: Services, count: number): Promise<void> {
  const stack = new StartedStack(dataDir, services);
  try {
    for (const name of services) {
      const [url] = await stack.until(URLS[name]);
      assertEquals(await countVisit(url), count, name);
    }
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
  const services: Services = ["redis", "postgres"];
  await visit(data, services, 1);
  await succeed("backup", "--data", data, join(folder.path, "backup.tar"));
  saveFixture(newFixture(FIXTURES), packFolder(folder.path), services);
});

ifAllowed.test("a stored stack starts with its data, and so does its backup", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    const services = unpackFixture<Services>(fixture, folder.path);
    const data = join(folder.path, "data");
    await visit(data, services, 2);
    await visit(data, services, 3);

    const restored = join(folder.path, "restored");
    await succeed("restore", "--data", restored, join(folder.path, "backup.tar"));
    await visit(restored, services, 2);
  }));
