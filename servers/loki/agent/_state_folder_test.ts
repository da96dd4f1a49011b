import { assertEquals, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { lockFile, type StorageLock } from "../../../_internal/disk/lock_file.ts";
import type { LogEntry } from "../../../_internal/log.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { LogsError } from "../errors.ts";
import { Journal } from "./_journal.ts";
import { openState } from "./_state_folder.ts";

function setUp() {
  const cleanup = new DisposableStack(), { path } = cleanup.use(temporaryFolder());
  const lock = lockFile(`${path}/lock`) as StorageLock, folder = `${path}/state`;
  const logged: LogEntry[] = [];
  cleanup.defer(() => lock.release());
  const open = (repair = false) => {
    const state = openState({ folder, lock, repair }, (entry) => logged.push(entry));
    const read = () => {
      const lines: string[] = [];
      const add = (...parts: unknown[]) => lines.push(parts.join(" ").slice(0, 20));
      while (state.spool.read({ add }));
      return lines;
    };
    const close = () => [state.journal, state.spool, state.inventory].forEach((it) => it.close());
    return { ...state, read, [Symbol.dispose]: close };
  };
  const segments = () => fs.readdirSync(folder).filter((it) => it.startsWith("spool")).sort();
  return { folder, logged, open, segments, [Symbol.dispose]: () => cleanup.dispose() };
}

ifAllowed.test("Spool goes on from its saved cursor, in a new segment for each run", async () => {
  using rig = setUp();
  {
    using state = rig.open();
    state.spool.append(Buffer.from("{}\t[1]\n"));
    state.spool.append(Buffer.from("{}\t\t[2]\n"));
    assertEquals(state.spool.restBytes, 15);
    assertEquals([state.read(), state.spool.restBytes], [["{} [1] false", "{} [2] true"], 0]);
    await state.journal.save({ spool: state.spool.cursor });
    state.spool.append(Buffer.from("{}\t[3]\n"));
  }
  fs.appendFileSync(`${rig.folder}/spool-1`, "{\t[4]\n{}\t[5");
  using state = rig.open();
  state.spool.append(Buffer.from(`{}\t["${"x".repeat(70_000)}"]\n{}\t[6]\n`));
  assertEquals(state.spool.restBytes, 18 + 70_015);
  state.spool.trim();
  assertEquals(rig.segments(), ["spool-1", "spool-2"]);
  assertEquals(state.read(), ["{} [3] false", `{} ["${"x".repeat(15)}`, "{} [6] false"]);
  assertEquals([state.spool.cursor, state.spool.restBytes], [[2, 70_015], 0]);
  assertEquals(rig.logged.map(({ droppedBytes }) => droppedBytes), [10]);
  state.spool.trim();
  assertEquals(rig.segments(), ["spool-2"]);
});

ifAllowed.test("openState() refuses a shortened spool that is still needed, unless it may repair", async () => {
  using rig = setUp();
  for (const synced of [false, true]) {
    using state = rig.open();
    state.spool.append(Buffer.from("{}\t[1]\n"));
    if (synced) await state.spool.sync();
    await state.journal.save({ spool: [1, 0] });
  }
  const refusal = () => assertThrows(() => rig.open(), LogsError, "--repair").code;
  fs.truncateSync(`${rig.folder}/spool-1`, 3);
  assertEquals(refusal(), "corrupt");
  {
    using state = rig.open(true);
    assertEquals(rig.logged[0]!.message, "gave up the lost part of a file");
    assertEquals(state.read(), ["{} [1] false"]);
    await state.journal.save({ spool: state.spool.cursor });
  }
  fs.rmSync(`${rig.folder}/spool-1`);
  rig.open()[Symbol.dispose]();
  fs.rmSync(`${rig.folder}/spool-2`);
  assertEquals(refusal(), "corrupt");
});

ifAllowed.test("Journal appends its changes, and keeps those before a torn or damaged one", async () => {
  using folder = temporaryFolder();
  const journal = new Journal(folder.path), { path } = journal;
  const outbox = ["a", "bc"].map((id) => ({ id, lines: 1, body: Buffer.from(id) }));
  await journal.save({ patterns: ["first"], positions: [{ id: 1 }, { id: 2 }] as never });
  const first = fs.readFileSync(path);
  await journal.save({ forgotten: [1], outbox });
  journal.close();
  const whole = fs.readFileSync(path), addedBytes = whole.length - first.length;
  assertEquals(whole.subarray(0, first.length), first);
  const read = (bytes: Buffer | string, repair = false) => {
    fs.writeFileSync(path, bytes);
    const { positions, outbox, tornBytes, isDamaged } = new Journal(folder.path, repair);
    return [[...positions.keys()], outbox, tornBytes, isDamaged];
  };
  for (const name of ["state.tmp", "state.temp-1"]) fs.writeFileSync(`${folder.path}/${name}`, "");
  assertEquals([read(whole), fs.readdirSync(folder.path)], [[[2], outbox, 0, false], ["state"]]);
  assertEquals(read(whole.subarray(0, -1)), [[1, 2], [], addedBytes - 1, false]);
  assertEquals(read(Buffer.concat([first, Buffer.alloc(20)])), [[1, 2], [], 20, false]);
  assertEquals(read(Buffer.concat([first, Buffer.of(1)])), [[1, 2], [], 1, false]);
  assertEquals(read(whole.fill("?", whole.length - 1)), [[1, 2], [], addedBytes, true]);
  const codeOf = (text: string, repair: boolean) =>
    assertThrows(() => read(text, repair), LogsError).code;
  assertEquals([codeOf("something else", false), codeOf("groundwork log agent 1", false)], [
    "corrupt",
    "corrupt",
  ]);
  assertEquals(codeOf("groundwork log agent 2\n", true), "unsupported");
  assertEquals(read("something else", true), [[], [], 14, false]);
});
