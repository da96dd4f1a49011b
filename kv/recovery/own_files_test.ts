// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { Database, MemoryFileSystem } from "../mod.ts";

const bytes = (text) => new TextEncoder().encode(text);
const FOREIGN = {
  "20270105.log": "A line of an audit log\n",
  "20270106.log": "",
  "20270107.log": "\x1f\0\0\0 binary",
  "000004.log": "A numbered log\n",
  "1.log": "",
  "7.dbtmp": "x",
};

function addForeign(fileSystem) {
  fileSystem.makeDirectory("/db");
  for (const [name, text] of Object.entries(FOREIGN)) {
    const file = fileSystem.create(`/db/${name}`);
    file.append(bytes(text));
    file.close();
  }
}

function assertForeignKept(fileSystem) {
  for (const [name, text] of Object.entries(FOREIGN)) {
    const file = fileSystem.open(`/db/${name}`);
    const found = new Uint8Array(file.size());
    file.read(found, 0);
    file.close();
    assertEquals(found, bytes(text), name);
  }
}

for (const when of ["before", "after"]) {
  Deno.test(`a database keeps numbered files that came ${when} its creation`, async () => {
    const fileSystem = new MemoryFileSystem();
    if (when === "after") await (await Database.open("/db", { fileSystem })).close();
    addForeign(fileSystem);

    for (const key of ["a", "b", "c"]) {
      await using db = await Database.open("/db", { fileSystem });
      await db.put(bytes(key), bytes("1"));
      await db.compactRange();
    }
    assertForeignKept(fileSystem);
    assertEquals(fileSystem.list("/db").filter((name) => /\d{8}/.test(name)).length, 3);

    const { entries, problems } = await Database.repair("/db", { fileSystem });
    assertEquals([entries, problems], [3, []]);
    assertEquals(fileSystem.list("/db").filter((name) => /\d{8}/.test(name)).length, 3);
    await (await Database.open("/db", { fileSystem, readOnly: true })).close();
    await Database.destroy("/db", { fileSystem });
    assertForeignKept(fileSystem);
  });
}

Deno.test("`Database.destroy()` finds no database among another program's logs", async () => {
  const fileSystem = new MemoryFileSystem();
  addForeign(fileSystem);
  await Database.destroy("/db", { fileSystem });
  assertForeignKept(fileSystem);
});
