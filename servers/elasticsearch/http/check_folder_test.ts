import { assertEquals, assertMatch } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { checkFolder } from "./check_folder.ts";
import { createHandler } from "./handler.ts";

async function statusOf(dataDir: string, path: string, init: RequestInit = {}): Promise<number> {
  await using handler = await createHandler({ dataDir, log() {} });
  const headers = { "content-type": "application/json" };
  return (await handler(new Request(`http://localhost/${path}`, { ...init, headers }))).status;
}

ifAllowed.test("a repair does not pass an index that the server refuses", async () => {
  using folder = temporaryFolder();
  const body = JSON.stringify({ settings: { refresh_interval: "5s" } });
  await statusOf(folder.path, "books", { method: "PUT", body });
  const state = `${folder.path}/_server.json`;
  Deno.writeTextFileSync(state, Deno.readTextFileSync(state).replace('"5s"', '"5r"'));

  const { problems } = await checkFolder(folder.path, true, () => {});
  assertEquals(await statusOf(folder.path, "books/_count"), 503);
  assertMatch(problems.join(), /books cannot be served/);
});
