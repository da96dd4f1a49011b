import { assertEquals, assertRejects, assertStrictEquals, assertThrows } from "@std/assert";
import { LogWriter } from "./log_writer.ts";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";

function setUp() {
  const disk = new MemoryFileSystem();
  disk.makeDirectory("/data");
  const writer = new LogWriter().open(disk.create("/data/log"), 0);
  disk.syncDirectory("/data");
  const append = (text: string) => writer.append(new TextEncoder().encode(text));
  const afterPowerCut = () => new TextDecoder().decode(disk.crash(() => 0).contents("/data/log"));
  return { disk, writer, append, afterPowerCut };
}

Deno.test("`LogWriter` lets the callers that wait for an fsync share the next", async () => {
  const { disk, writer, append, afterPowerCut } = setUp();
  let syncs = 0;
  disk.fail = ({ name }) => void (syncs += Number(name === "syncLater"));
  await Promise.all([..."abcd"].map(async (text, i) => {
    append(text);
    await writer.syncLater();
    assertEquals(afterPowerCut()[i], text);
  }));
  await writer.syncLater();
  assertEquals(syncs, 2);
});

Deno.test("`LogWriter` leaves nothing of a failed append, even if the first cut fails too", async () => {
  for (const cutFailure of [undefined, "EIO"] as const) {
    const { disk, writer, append, afterPowerCut } = setUp();
    append("one ");
    disk.fail = ({ name }) => name === "append" ? "short" : cutFailure;
    assertThrows(() => append("refused "), Error, "ENOSPC");
    disk.fail = undefined;
    append("two");
    await writer.syncLater();
    assertEquals([afterPowerCut(), writer.size()], ["one two", 7]);
  }
});

Deno.test("`LogWriter` keeps the error of an fsync until what it covered is given up", async () => {
  for (const method of ["sync", "syncLater"] as const) {
    const { disk, writer, append, afterPowerCut } = setUp();
    append("one ");
    await writer[method]();
    append("unsure ");
    disk.fail = ({ name }) => name.startsWith("sync") ? "EIO" : undefined;
    const error = await assertRejects(async () => await writer[method]());
    assertThrows(() => writer.rollBack());
    disk.fail = undefined;
    assertStrictEquals(assertThrows(() => append("two")), error);
    assertStrictEquals(assertThrows(() => writer.sync()), error);
    assertStrictEquals(await assertRejects(() => writer.syncLater()), error);
    writer.rollBack();
    append("two");
    await writer[method]();
    assertEquals(afterPowerCut(), "one two");
  }
});

Deno.test("`LogWriter.close()` fails a waiting caller, unless `sync()` has covered its bytes", async () => {
  for (const isSynced of [true, false]) {
    const { writer, append } = setUp();
    const waiting = [..."ab"].map((text) => {
      append(text);
      return writer.syncLater();
    });
    if (isSynced) writer.sync();
    writer.close();
    const outcomes = (await Promise.allSettled(waiting)).map(({ status }) => status);
    assertEquals(outcomes, ["fulfilled", isSynced ? "fulfilled" : "rejected"]);
  }
});
