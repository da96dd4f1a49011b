import { assertEquals } from "@std/assert";
import { ObjectStore, S3Handler } from "../../../servers/s3/internal.ts";
import { measure } from "./_page_listing.ts";

Deno.test("measure() stops at its limit, and marks the figures that are incomplete", async () => {
  await using cleanup = new AsyncDisposableStack();
  const store = cleanup.adopt(await ObjectStore.open(undefined, {}), (store) => store.close());
  const handler = new S3Handler(store, {});
  await handler.asOwner("/files", { method: "PUT" });
  for (const key of ["small/1", ...Array.from({ length: 600 }, (_, i) => `large/${i}`)]) {
    await handler.asOwner(`/files/${key}`, { method: "PUT", body: "a" });
  }

  const places = ["large/", "small/"].map((prefix) => ({ bucket: "files", prefix }));
  const small = { count: "1", size: "1 B" };
  assertEquals(await measure(store, places), [{ count: "600", size: "600 B" }, small]);
  assertEquals(await measure(store, places, 500), [{ count: "≥ 500", size: "≥ 500 B" }, small]);
});
