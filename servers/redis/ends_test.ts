import { isAbsolute, relative } from "node:path";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import type { RedisServerOptions } from "./options.ts";
import { RedisServer, RedisServerError } from "./server.ts";
import { message, Wire } from "./_test_wire.ts";

async function withFolder(run: (dir: string) => Promise<void>): Promise<void> {
  const dir = await Deno.makeTempDir();
  try {
    await run(dir);
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
}

/** What a key holds in a server that is started with these options. */
async function found(options: RedisServerOptions, key: string): Promise<unknown> {
  await using server = await RedisServer.start({ port: 0, ...options });
  using wire = await Wire.to(server);
  return await wire.call("GET", key);
}

for (const way of ["close()", "await using", "SHUTDOWN", "SIGTERM"]) {
  ifAllowed.test(`a server that keeps snapshots saves when it ends by ${way}`, async () => {
    await withFolder(async (dir) => {
      {
        await using server = await RedisServer.start({ port: 0, dir });
        using wire = await Wire.to(server);
        await wire.call("SET", "k", way);
        if (way === "close()") await server.close();
        else if (way === "SIGTERM") await server.closeOnSignal("SIGTERM");
        else if (way === "SHUTDOWN") {
          await wire.send("SHUTDOWN");
          await server.finished;
        }
      }
      assertEquals([...Deno.readDirSync(dir)].map(({ name }) => name).sort(), [
        "INVENTORY",
        "dump.rdb",
      ]);
      assertEquals(await found({ dir }, "k"), way);
    });
  });
}

ifAllowed.test("a server goes on when it cannot save at its end, and ends when it is forced to", async () => {
  await withFolder(async (dir) => {
    const log: string[] = [];
    await using server = await RedisServer.start({
      port: 0,
      dir,
      log: ({ message }) => log.push(message),
    });
    using wire = await Wire.to(server);
    await wire.call("SET", "k", "v");
    // A folder in the place of the snapshot cannot be replaced by a file.
    await Deno.mkdir(`${dir}/dump.rdb/x`, { recursive: true });
    const error = await assertRejects(() => server.close(), RedisServerError);
    assertEquals(error.code, "ERR_SAVE");
    assertEquals(
      message(await wire.call("SHUTDOWN")),
      "ERR Errors trying to SHUTDOWN. Check logs.",
    );
    assertEquals(await wire.call("GET", "k"), "v");
    assert(log.some((line) => line.includes("dump.rdb could not be written")), log.join("\n"));
    await server.close({ force: true });
    await server.finished;
  });
});

ifAllowed.test("`RedisServer.start()` without folder, file or `save` stays in memory, and says so", async () => {
  await using server = await RedisServer.start({ port: 0 });
  using wire = await Wire.to(server);
  assertEquals(await wire.call("CONFIG", "GET", "save"), ["save", ""]);
  assertEquals(await wire.call("CONFIG", "GET", "bind"), ["bind", "127.0.0.1"]);
  for (const [name, value] of [["save", "1 1"], ["appendonly", "yes"]] as const) {
    assertStringIncludes(
      message(await wire.call("CONFIG", "SET", name, value)),
      `(possibly related to argument '${name}') - this server was started without a folder`,
    );
  }
  assertEquals(await wire.call("CONFIG", "SET", "save", ""), "OK");
});

ifAllowed.test("`save` in a redis.conf without `dir` keeps snapshots in the working directory (e2e)", async () => {
  await withFolder(async (dir) => {
    const script = `
      import { RedisServer } from ${JSON.stringify(new URL("./server.ts", import.meta.url).href)};
      await using server = await RedisServer.start({ port: 0, config: "save 900 1" });
      const conn = await Deno.connect({ port: server.port });
      await conn.write(new TextEncoder().encode("SET k v\\r\\n"));
      await conn.read(new Uint8Array(10));
      conn.close();`;
    const map = new URL("../../import_map.json", import.meta.url).pathname;
    const { code, stderr } = await new Deno.Command(Deno.execPath(), {
      args: [
        "run",
        "-A",
        "--no-check",
        `--import-map=${map}`,
        `data:text/typescript,${encodeURIComponent(script)}`,
      ],
      cwd: dir,
    }).output();
    assertEquals(code, 0, new TextDecoder().decode(stderr));
    assertEquals(await found({ dir }, "k"), "v");
  });
});

ifAllowed.test("a second server on the same files is refused, by name; one on others is not", async () => {
  await withFolder(async (dir) => {
    const aof = `${dir}/a.aof`;
    await using _first = await RedisServer.start({ port: 0, aof });
    for (const options of [{ dir }, { aof }]) {
      const error = await assertRejects(
        () => RedisServer.start({ port: 0, ...options }),
        RedisServerError,
      );
      assertEquals(error.code, "ERR_LOAD");
      assertStringIncludes(
        error.message,
        `${dir}/dump.rdb is in use by another server (process ${Deno.pid})`,
      );
    }
    await using second = await RedisServer.start({
      port: 0,
      dir,
      parameters: { dbfilename: "other.rdb", "enable-protected-configs": "yes" },
    });
    using wire = await Wire.to(second);
    assertStringIncludes(
      message(await wire.call("CONFIG", "SET", "dbfilename", "dump.rdb")),
      "is in use",
    );
    assertEquals(await wire.call("CONFIG", "GET", "dbfilename"), ["dbfilename", "other.rdb"]);
  });
});

ifAllowed.test("`unixsocket` makes a socket; with `port 0` in redis.conf it is the only one", async () => {
  await withFolder(async (dir) => {
    const path = `${dir}/redis.sock`;
    const config = `port 0\nunixsocket ${path}\nunixsocketperm 700\n`;
    {
      await using server = await RedisServer.start({ config });
      assertEquals([server.port, server.hostname], [0, path]);
      assertEquals((await Deno.stat(path)).mode! & 0o777, 0o700);
      using conn = await Deno.connect({ transport: "unix", path });
      await conn.write(new TextEncoder().encode("CLIENT INFO\r\n"));
      const buffer = new Uint8Array(1000);
      const count = await conn.read(buffer);
      assertStringIncludes(new TextDecoder().decode(buffer.subarray(0, count!)), `addr=${path}:0`);
      const error = await assertRejects(() => RedisServer.start({ config }), RedisServerError);
      assertStringIncludes(error.message, "it is in use");
    }
    await assertRejects(() => Deno.stat(path), Deno.errors.NotFound);
    // A socket that a killed server left is replaced.
    Deno.listen({ transport: "unix", path }).close();
    await using server = await RedisServer.start({ port: 0, config: `unixsocket ${path}` });
    assert(server.port > 0);
    (await Deno.connect({ transport: "unix", path })).close();
  });
});

ifAllowed.test("each address of `bind` is listened on, an optional one where the machine has it", async () => {
  await using server = await RedisServer.start({
    port: 0,
    config: "bind 127.0.0.1 127.0.0.2 -192.0.2.1",
  });
  assertEquals(server.hostname, "127.0.0.1");
  for (const hostname of ["127.0.0.1", "127.0.0.2"]) {
    (await Deno.connect({ hostname, port: server.port })).close();
  }
  const error = await assertRejects(
    () => RedisServer.start({ port: 0, config: "bind 127.0.0.1 192.0.2.1" }),
    RedisServerError,
  );
  assertEquals(error.code, "ERR_LISTEN");
});

ifAllowed.test("Debian's redis.conf starts; what is not done is a warning with its name", async () => {
  await withFolder(async (dir) => {
    const log: string[] = [];
    const config = `
bind 127.0.0.1 -::1
protected-mode yes
daemonize yes
pidfile ${dir}/redis.pid
logfile ${dir}/redis.log
loglevel notice
set-proc-title yes
disable-thp yes
rdbcompression yes
dbfilename dump.rdb
dir ${dir}
client-output-buffer-limit replica 256mb 64mb 60
jemalloc-bg-thread yes
`;
    {
      await using server = await RedisServer.start({
        port: 0,
        config,
        log: ({ message }) => log.push(message),
      });
      using wire = await Wire.to(server);
      assertEquals(await wire.call("CONFIG", "GET", "daemonize"), ["daemonize", "no"]);
      assertEquals(await Deno.readTextFile(`${dir}/redis.pid`), `${Deno.pid}\n`);
      assertStringIncludes(
        message(await wire.call("CONFIG", "SET", "activedefrag", "yes")),
        "'activedefrag') - the JavaScript engine moves its values itself",
      );
      assertEquals(await wire.call("CONFIG", "SET", "activedefrag", "no"), "OK");
    }
    assertEquals(log.length, 3, log.join("\n"));
    assertStringIncludes(
      log[1]!,
      "no effect here: set-proc-title, disable-thp, rdbcompression, jemalloc",
    );
    assertStringIncludes(log[0]!, "daemonize yes: it stays in the foreground");
    const lines = (await Deno.readTextFile(`${dir}/redis.log`)).trim().split("\n");
    assertEquals(lines.length, 3);
    assertStringIncludes(lines[2]!, `${Deno.pid}:M `);
    assertStringIncludes(lines[2]!, "* The snapshot is saved");
    await assertRejects(() => Deno.stat(`${dir}/redis.pid`), Deno.errors.NotFound);
  });
});

ifAllowed.test("relative paths become absolute at the start, and a missing `dir` is made", async () => {
  await withFolder(async (folder) => {
    const dir = relative(Deno.cwd(), `${folder}/new`);
    await using server = await RedisServer.start({
      port: 0,
      dir,
      parameters: { pidfile: `${dir}/pid` },
    });
    using wire = await Wire.to(server);
    const [, path, , pidfile] = await wire.call("CONFIG", "GET", "dir", "pidfile") as string[];
    assertEquals([isAbsolute(path!), isAbsolute(pidfile!)], [true, true]);
    assertEquals(await Deno.readTextFile(`${folder}/new/pid`), `${Deno.pid}\n`);
  });
});
