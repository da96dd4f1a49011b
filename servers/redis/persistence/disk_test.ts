import { assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Client, type Transport } from "../_client.ts";
import { registerCommands } from "../commands/register.ts";
import { Config } from "../_config.ts";
import { Engine } from "../_engine.ts";
import { Persistence } from "./persistence.ts";
import { FaultyFiles } from "./_test_files.ts";

/** An engine with files on a disk that may fail, and one client; the clock stands still unless it is moved. */
class Rig {
  readonly disk = new FaultyFiles();
  readonly engine: Engine;
  readonly persistence: Persistence;
  readonly client: Client;
  readonly log: string[] = [];
  output = "";
  closed = false;

  constructor(readonly dir: string, parameters: Record<string, string>) {
    const config = new Config();
    config.set("dir", dir);
    config.set("save", "");
    for (const [name, value] of Object.entries(parameters)) config.set(name, value);
    this.engine = new Engine(config);
    this.engine.onLog = ({ level, message }) => {
      if (level === "warning") this.log.push(message);
    };
    registerCommands(this.engine);
    this.persistence = new Persistence(this.engine, true, this.disk.files);
    this.persistence.open();
    const transport: Transport = {
      write: (bytes) => void (this.output += new TextDecoder().decode(bytes)),
      pendingBytes: () => 0,
      close: () => void (this.closed = true),
      peer: "",
      local: "",
    };
    this.client = new Client(this.engine, transport);
  }

  /** Runs one request as a batch; returns its reply. */
  call(...args: string[]): string {
    this.output = "";
    this.engine.dispatcher.execute(this.client, args);
    this.engine.finish();
    return this.output.trimEnd();
  }

  /** Lets time pass, and the clock do its work. */
  async pass(ms: number): Promise<void> {
    this.engine.now += ms;
    this.persistence.tick();
    for (;;) {
      const info = this.persistence.info();
      if (info.aof_rewrite_in_progress === 0 && info.rdb_bgsave_in_progress === 0) break;
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
  }

  async end(): Promise<void> {
    await this.persistence.finish();
    this.persistence.close();
  }
}

async function withFolder(run: (dir: string) => Promise<void>): Promise<void> {
  const dir = await Deno.makeTempDir();
  try {
    await run(dir);
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
}

for (const appendfsync of ["everysec", "always"]) {
  ifAllowed.test(`a full disk stops writes only as long as it is full, with appendfsync ${appendfsync}`, async () => {
    await withFolder(async (dir) => {
      const rig = new Rig(dir, { appendonly: "yes", appendfsync });
      assertEquals(rig.call("SET", "before", "1"), "+OK");
      rig.disk.room = 10;
      const reply = rig.call("SET", "torn", "x".repeat(100));
      // With everysec the write was acknowledged, so it has to be there; with always it must not be acknowledged.
      assertEquals([reply, rig.closed], appendfsync === "always" ? ["", true] : ["+OK", false]);
      rig.client.closing = false;
      assertStringIncludes(
        rig.call("SET", "refused", "1"),
        "MISCONF Errors writing to the AOF file: no space left",
      );
      assertStringIncludes(rig.call("PING"), "MISCONF");
      assertEquals(rig.call("GET", "before"), "$1\r\n1");
      await rig.pass(1000);
      assertStringIncludes(rig.call("SET", "refused", "1"), "MISCONF");
      rig.disk.room = Infinity;
      await rig.pass(1000);
      assertEquals(rig.call("SET", "after", "1"), "+OK");
      assertEquals(rig.log.length, 2, rig.log.join("\n"));
      await rig.end();
      const again = new Rig(dir, { appendonly: "yes" });
      assertEquals(
        again.call("MGET", "before", "torn", "refused", "after"),
        [
          "*4\r\n$1\r\n1",
          `$100\r\n${"x".repeat(100)}`,
          "$-1",
          "$1\r\n1",
        ].join("\r\n"),
      );
      assertEquals(again.log, []);
      await again.end();
    });
  });
}

ifAllowed.test("after a failed sync nothing is written to that file, and a rewrite ends the state", async () => {
  await withFolder(async (dir) => {
    const rig = new Rig(dir, { appendonly: "yes", appendfsync: "always" });
    rig.disk.syncFails = true;
    assertEquals(rig.call("SET", "k", "1"), "");
    assertEquals(rig.disk.failedSyncs, 1);
    rig.client.closing = false;
    rig.disk.syncFails = false;
    assertStringIncludes(
      rig.call("SET", "k", "2"),
      "MISCONF Errors syncing the AOF file: i/o error",
    );
    await rig.pass(100);
    assertEquals(rig.call("SET", "k", "3"), "+OK");
    await rig.end();
    const again = new Rig(dir, { appendonly: "yes" });
    assertEquals(again.call("GET", "k"), "$1\r\n3");
    await again.end();
  });
});

ifAllowed.test("INFO knows at once that a folder was moved back", async () => {
  await withFolder(async (parent) => {
    const dir = `${parent}/data`;
    Deno.mkdirSync(dir);
    const rig = new Rig(dir, { appendonly: "yes" });
    Deno.renameSync(dir, `${dir}.moved`);
    await rig.pass(100);
    assertEquals(rig.persistence.info().aof_last_write_status, "err");

    Deno.renameSync(`${dir}.moved`, dir);
    assertEquals(rig.persistence.info().aof_last_write_status, "ok");
    await rig.end();
  });
});

ifAllowed.test("a snapshot that fails leaves nothing, says why, and is tried again", async () => {
  await withFolder(async (dir) => {
    const rig = new Rig(dir, { save: "1 1" });
    rig.call("SET", "k", "1");
    rig.disk.room = 20;
    await rig.pass(2000);
    assertStringIncludes(rig.log[0]!, "dump.rdb could not be written: no space left on device");
    assertStringIncludes(
      rig.call("SET", "k", "2"),
      "MISCONF Errors writing snapshots to disk: no space left",
    );
    assertEquals([...Deno.readDirSync(dir)].map(({ name }) => name).sort(), [
      "INVENTORY",
      "dump.rdb.lock",
    ]);
    rig.disk.room = Infinity;
    await rig.pass(6000);
    assertEquals(rig.call("SET", "k", "2"), "+OK");
    assertEquals([...Deno.readDirSync(dir)].map(({ name }) => name).sort(), [
      "INVENTORY",
      "dump.rdb",
      "dump.rdb.lock",
    ]);
    await rig.end();
  });
});

ifAllowed.test("what a killed process left behind is removed at the next start, and nothing else", async () => {
  await withFolder(async (dir) => {
    const folder = `${dir}/appendonlydir`;
    {
      const rig = new Rig(dir, { appendonly: "yes" });
      rig.call("SET", "k", "1");
      await rig.end();
    }
    const left = [
      `${dir}/dump.rdb.temp-4312-0`,
      `${folder}/appendonly.aof.2.base.rdb.temp-4312-1`,
      `${folder}/appendonly.aof.2.incr.aof`,
    ];
    const others = [`${dir}/dump.rdb.temp-copy`, `${dir}/other.rdb.temp-1-1`];
    for (const path of [...left, ...others]) await Deno.writeTextFile(path, "");
    const rig = new Rig(dir, { appendonly: "yes" });
    assertEquals(rig.call("GET", "k"), "$1\r\n1");
    await rig.end();
    const names = [...Deno.readDirSync(dir), ...Deno.readDirSync(folder)].map(({ name }) => name);
    assertEquals(names.sort(), [
      "INVENTORY",
      "appendonly.aof.1.base.rdb",
      "appendonly.aof.1.incr.aof",
      "appendonly.aof.manifest",
      "appendonlydir",
      "dump.rdb.temp-copy",
      "other.rdb.temp-1-1",
    ]);
  });
});

ifAllowed.test("`WAITAOF` counts the file only when it is synced", async () => {
  await withFolder(async (dir) => {
    const rig = new Rig(dir, { appendonly: "yes", appendfsync: "no" });
    let syncs = 0;
    rig.disk.files.sync = () => void syncs++;
    rig.call("SET", "a", "1");
    assertEquals([rig.call("WAITAOF", "1", "0", "0"), syncs], ["*2\r\n:1\r\n:0", 1]);
    rig.disk.room = 0;
    rig.call("SET", "b", "1");
    assertEquals(rig.call("WAITAOF", "1", "0", "0"), "*2\r\n:0\r\n:0");
    await rig.end();
  });
});

ifAllowed.test("a tail that is cut off the append-only file is logged", async () => {
  await withFolder(async (dir) => {
    await new Rig(dir, { appendonly: "yes" }).end();
    await Deno.writeTextFile(`${dir}/appendonlydir/appendonly.aof.1.incr.aof`, "*3\r\n$3\r\nSE");
    const rig = new Rig(dir, { appendonly: "yes" });
    assertStringIncludes(rig.log.join(), "its last 10 bytes were dropped");
    await rig.end();
  });
});
