import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import { Random } from "../../_internal/random.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { until } from "../../_internal/testing/until.ts";
import { Database } from "../../kv/mod.ts";
import { repairFolder } from "./_folder.ts";
import { KEYS, put, read } from "./_records.ts";
import { TestS3 } from "./_test_client.ts";
import { ObjectStore } from "./object_store.ts";

/** A text that needs a file, and several reads. */
function large(letter: string): string {
  return letter.repeat(300_000);
}

function blobsIn(folder: string): string[] {
  return [...Deno.readDirSync(join(folder, "blobs"))].map(({ name }) => name);
}

/** Starts an upload, and leaves its body open after the first bytes. */
function beginUpload(s3: TestS3, target: string) {
  let body!: ReadableStreamDefaultController<Uint8Array>;
  const outcome = s3.outcome(
    `PUT ${target}`,
    new ReadableStream({ start: (given) => void (body = given) }),
  );
  body.enqueue(new TextEncoder().encode(large("n")));
  return { body, outcome };
}

ifAllowed.test("an interrupted upload leaves the old object, and no file", async () => {
  using folder = temporaryFolder();
  await using s3 = await TestS3.open({}, folder.path);
  await s3.send("PUT /box/a", "old");

  const { body, outcome } = beginUpload(s3, "/box/a");
  await until("the upload's file", () => blobsIn(folder.path).length === 1);
  body.error(new Error("the client has left"));
  assertEquals(await outcome, "InternalError");
  assertEquals([await s3.read("/box/a"), blobsIn(folder.path)], ["old", []]);
});

Deno.test("a power cut keeps each acknowledged upload, and nothing of a running one (seeded)", async () => {
  for (const seed of drawSeeds(5, { first: 0 })) {
    const fileSystem = new MemoryFileSystem({ record: true });
    await using s3 = await TestS3.open({ fileSystem }, "/data");
    await s3.send("PUT /box/large", large("o"));
    await s3.send("PUT /box/large", large("a"));
    const { body, outcome } = beginUpload(s3, "/box/large");
    await until("the upload's file", () => fileSystem.list("/data/blobs").length === 2);
    await s3.send("PUT /box/small", "small");

    const random = new Random(seed);
    const survivor = fileSystem.crash((outcomes) => seed === 0 ? 0 : random.below(outcomes));
    body.close();
    await outcome;
    await using next = await TestS3.open({ fileSystem: survivor }, "/data");
    assert(await next.read("/box/large") === large("a"), `seed ${seed}`);
    assertEquals(await next.read("/box/small"), "small");
    assertEquals(survivor.list("/data/blobs").length, 1);
  }
});

ifAllowed.test("a download and a backup outlast the deletion of their object", async () => {
  using folder = temporaryFolder();
  const [data, copy] = [join(folder.path, "data"), join(folder.path, "copy")];
  await using s3 = await TestS3.open({}, data);
  await s3.send("PUT /box/a", large("a"));

  const download = await s3.handler.asOwner("/box/a");
  const abandoned = await s3.handler.asOwner("/box/a");
  await Promise.all([s3.store.backup(copy), s3.send("DELETE /box/a")]);
  assert(await download.text() === large("a"));
  assertEquals(blobsIn(data).length, 1);
  await abandoned.body!.cancel();
  assertEquals(blobsIn(data), []);

  await using restored = await TestS3.open({}, copy);
  assertEquals(await restored.store.verify(), []);
});

ifAllowed.test("a changed byte is found by verifying, and a repair sets only its object aside", async () => {
  using folder = temporaryFolder();
  {
    await using s3 = await TestS3.open({}, folder.path);
    await s3.send("PUT /box/a", large("a"));
    Deno.writeTextFileSync(
      join(folder.path, "blobs", blobsIn(folder.path)[0]!),
      `b${large("a").slice(1)}`,
    );
    await s3.send("PUT /box/b", large("b"));
    assertEquals((await s3.store.verify()).map((fault) => fault.split(":")[0]), ["box/a"]);
  }

  await repairFolder(folder.path);
  await using s3 = await TestS3.open({}, folder.path);
  assertEquals([await s3.read("/box/a"), await s3.read("/box/b") === large("b")], [
    "NoSuchKey",
    true,
  ]);
  assertEquals([...Deno.readDirSync(join(folder.path, "lost"))].length, 2);
});

ifAllowed.test("a folder of a later format, one without its index, and MinIO's are refused", async () => {
  using folder = temporaryFolder();
  const index = join(folder.path, "index");
  {
    await using db = await Database.open(index);
    await db.write([put(KEYS.format, 3)]);
  }
  await assertRejects(() => ObjectStore.open(folder.path), Error, "it has format 3");

  Deno.removeSync(index, { recursive: true });
  Deno.mkdirSync(join(folder.path, ".minio.sys"));
  await assertRejects(() => ObjectStore.open(folder.path), Error, "it is MinIO's");
  Deno.mkdirSync(join(folder.path, "blobs"));
  Deno.writeTextFileSync(join(folder.path, "blobs", "0".repeat(32)), "bytes");
  await assertRejects(() => ObjectStore.open(folder.path), Error, "s3 repair");
});

Deno.test("a store in memory refuses what is over its limit, and has the room again later", async () => {
  await using s3 = await TestS3.open({ maxMemoryBytes: 700_000 });
  for (const key of ["a", "b"]) assertEquals(await s3.outcome(`PUT /box/${key}`, large("a")), 200);
  assertEquals(await s3.outcome("PUT /box/c", large("c")), "InsufficientStorage");

  await s3.send("DELETE /box/a");
  for (let round = 0; round < 5; round++) {
    assertEquals(await s3.outcome("PUT /box/b", large("b")), 200);
  }
});

ifAllowed.test("a folder of format 1 opens whole, with a policy that is no longer accepted", async () => {
  using folder = temporaryFolder();
  const statement = {
    Effect: "Allow",
    Principal: "*",
    Action: ["s3:GetObject", "s3:Typo"],
    Resource: "*",
  };
  const md5 = "c4ca4238a0b923820dcc509a6f75849b";
  const parts = [{ id: "a".repeat(32), sizeBytes: 1, isInline: true, md5 }];
  {
    await using db = await Database.open(join(folder.path, "index"));
    await db.write([
      put("format", 1),
      put("b/box", { name: "box", createdMs: 0, policy: JSON.stringify({ Statement: statement }) }),
      ...["a", "/b", "c//d"].map((key) =>
        put(`o/box/${key}`, {
          headers: {},
          parts,
          sizeBytes: 1,
          etag: md5,
          versionId: "null",
          order: 1,
          modifiedMs: 0,
        })
      ),
      put(`d/${parts[0]!.id}`, 1),
    ]);
  }

  await using s3 = await TestS3.open({ flavor: "minio" }, folder.path);
  for (const key of ["a", "/b", "c//d"]) {
    assertEquals((await s3.anonymous(`GET /box/${key}`)).text, "1", key);
  }
  assertEquals(read(s3.store.db, KEYS.format), 2);
});

ifAllowed.test("an object with a changed byte is neither served nor copied", async () => {
  for (const text of ["a".repeat(100_000), large("a")]) {
    using folder = temporaryFolder();
    await using s3 = await TestS3.open({}, folder.path);
    await s3.send("PUT /box/a", text);
    assertEquals(await s3.read("/box/a"), text);

    Deno.writeTextFileSync(
      join(folder.path, "blobs", blobsIn(folder.path)[0]!),
      `b${text.slice(1)}`,
    );
    const answer = await s3.read("/box/a").catch((error) => error.message);
    assertMatch(answer, /InternalError|the file has changed/);
    const copy = await s3.outcome("PUT /box/b", undefined, { "x-amz-copy-source": "/box/a" });
    assertEquals(copy, "InternalError");
  }
});
