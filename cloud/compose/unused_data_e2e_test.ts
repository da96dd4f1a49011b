/** A server that starts empty beside data says so first, and why, and what to do. */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { chmodSync, readdirSync, renameSync, rmSync } from "node:fs";
import { until } from "../../_internal/testing/until.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { describeUnusedData } from "../host/unused_data.ts";
import { shellWord } from "../stack/program.ts";
import { enterFolder, groundwork } from "./_test_commands.ts";
import { redisWith, TestMachine } from "./_test_machine.ts";
import { countVisit, planIn } from "./_test_project.ts";

/** Root reads any folder, unless it has dropped that right. */
function readsAnyFolder(): boolean {
  using folder = temporaryFolder();
  using _ = withMode(folder.path, 0);
  try {
    return readdirSync(folder.path).length === 0;
  } catch {
    return false;
  }
}

function withMode(path: string, mode: number): Disposable {
  chmodSync(path, mode);
  return { [Symbol.dispose]: () => chmodSync(path, 0o700) };
}

async function firstLineOfUp(machine: TestMachine): Promise<string> {
  const { code, stderr } = await machine.run(".", "up -d");
  assertEquals(code, 0, stderr);
  return stderr.split("\n")[0]!;
}

const PASSWORD = "environment: [POSTGRES_PASSWORD=x]";
/** An image, the path at which `state` is mounted, a file that its server writes, the folder to name, and more keys. */
const ORIGINALS = [
  ["postgres:17", "/var/lib/postgresql/data", "PG_VERSION", "state", PASSWORD],
  ["postgres:18", "/var/lib/postgresql", "18/docker/PG_VERSION", "state/18/docker", PASSWORD],
  ["postgres:18", "/var/lib/postgresql", "data/PG_VERSION", "state/data", PASSWORD],
  ["redis:7", "/data", "appendonlydir/appendonly.aof.manifest", "state"],
  ["redis:6.2", "/data", "shop.aof", "state"],
  ["dragonflydb/dragonfly", "/data", "dump-summary.dfs", "state"],
  ["rabbitmq:4", "/var/lib/rabbitmq", "mnesia/rabbit@db/schema.DAT", "state/mnesia"],
  ["redpandadata/redpanda", "/var/lib/redpanda/data", "kafka/orders/0_1/0-1-v1.log", "state"],
  ["elasticsearch:7.17.0", "/usr/share/elasticsearch/data", "nodes/0/node.lock", "state"],
  [
    "bitnami/etcd",
    "/bitnami/etcd",
    "data/member/snap/db",
    "state/data",
    "environment: [ALLOW_NONE_AUTHENTICATION=yes]",
  ],
  ["prom/prometheus", "/prometheus", "wal/00000000", "state"],
  ["grafana/loki", "/loki", "wal/00000000", "state"],
  ["minio/minio", "/data", ".minio.sys/format.json", "state", "command: server /data"],
  ["rustfs/rustfs", "/data", "photos/a.txt/xl.meta", "state"],
  ["axllent/mailpit", "/data", "mail.db", "state", "environment: [MP_DATABASE=/data/mail.db]"],
] as const;

Deno.test("the data of each original server is noticed in a mounted folder, and other files are not", async () => {
  for (const [image, target, file, named, keys = ""] of ORIGINALS) {
    using folder = enterFolder({
      "compose.yaml":
        `services:\n  db: { image: "${image}", volumes: ["./state:${target}"], ${keys} }`,
      "state/.gitkeep": "",
      "state/README.md": "",
      [`state/${file}`]: "theirs",
    });
    const { spec } = (await planIn(folder.path)).servers[0]!;
    assertMatch(
      describeUnusedData(spec) ?? image,
      new RegExp(`^db starts empty, since .* ${named}\\. To bring that along, `),
    );

    rmSync(`state/${file.split("/")[0]}`, { recursive: true });
    assertEquals(describeUnusedData(spec), undefined, image);
  }
});

Deno.test("a folder with a real cluster in `PGDATA` below it is left alone, by all that mount it", async () => {
  await using machine = await TestMachine.start(["shop"], {
    "compose.yaml": `name: shop
services:
  db:
    image: postgres:17
    environment: [POSTGRES_PASSWORD=x, PGDATA=/var/lib/postgresql/data/pgdata]
    ports: ["5432"]
    volumes: ["./pg:/var/lib/postgresql/data"]
  cache: { image: redis:7, ports: ["6379"], volumes: ["./pg:/data"], depends_on: [db] }`,
    "pg/pgdata/PG_VERSION": "17",
  });
  assertMatch(await firstLineOfUp(machine), /^db starts empty, since .* pg\/pgdata\. .*pg_dump/);
  assertEquals(await countVisit(await machine.up(".")), 1);
  await machine.ok(".", "down");

  assertEquals(await firstLineOfUp(machine), "");
  assertEquals(await countVisit(await machine.up(".")), 2);
  assertEquals([readdirSync("pg"), await machine.setAside()], [["pgdata"], []]);
});

Deno.test("our data in a folder that is mounted read-only is named, and comes back", async () => {
  const fileWith = (mode: string) => `name: shop\n${redisWith(`./state:/data:${mode}`, "")}`;
  await using machine = await TestMachine.start(["shop"], { "compose.yaml": fileWith("rw") });
  await countVisit(await machine.up("."));
  machine.write("compose.yaml", fileWith("ro"));
  assertMatch(
    (await machine.run(".", "up -d")).stderr,
    /db starts empty, .*groundwork-data is mounted read-only/,
  );

  machine.write("compose.yaml", fileWith("rw"));
  assertEquals(await countVisit(await machine.up(".")), 2);
});

Deno.test(
  "our data in a folder of another user is named, and comes back with the folder (not as root)",
  {
    ignore: readsAnyFolder(),
  },
  async () => {
    for (const [mode, reason] of [[0, "read state"], [0o500, "write to its data"]] as const) {
      const file = `name: shop\n${redisWith("./state:/data", "")}`;
      await using machine = await TestMachine.start(["shop"], { "compose.yaml": file });
      await countVisit(await machine.up("."));
      await machine.ok(".", "down");
      {
        using _ = withMode(machine.at("state"), mode);
        const line = await firstLineOfUp(machine);
        assertStringIncludes(line, `db starts empty, since you may not ${reason}`);
        assertStringIncludes(line, `sudo chown -R $USER ${shellWord(machine.at("state"))}`);
      }
      await machine.ok(".", "restart db");
      assertEquals(await countVisit(await machine.up(".")), 2);
    }
  },
);

Deno.test("a command that may not read our own folder says how to get it back (not as root)", {
  ignore: readsAnyFolder(),
}, async () => {
  using folder = enterFolder({ "compose.yaml": redisWith("data:/data"), ".groundwork/shop/a": "" });
  using _ = withMode(".groundwork", 0);
  for (const line of ["up -d", "down", "status"]) {
    const { code, stderr } = await groundwork(line);
    assertEquals(code, 1, line);
    assertStringIncludes(stderr, `sudo chown -R $USER ${shellWord(`${folder.path}/.groundwork`)}"`);
  }
});

Deno.test("`up` and `down` say that the folder of a running server is gone", async () => {
  const cases = [["./rd", "rd"], ["data", ".home/projects/shop/volumes"]] as const;
  for (const [source, folder] of cases) {
    const file = `name: shop\n${redisWith(`${source}:/data`)}`;
    await using machine = await TestMachine.start(["shop"], { "compose.yaml": file });
    await countVisit(await machine.up("."));
    rmSync(folder, { recursive: true });

    const { code, stderr } = await machine.run(".", "up -d");
    assertEquals(code, 1, source);
    assertMatch(stderr, /The data folder of db, .* is gone.* restart db/);
    assertMatch((await machine.run(".", "down")).stderr, /The data folder of db, .* is gone/);
    assertEquals(await countVisit(await machine.up(".")), 1);
  }
});

Deno.test("`up` says that another mount does not have the earlier data", async () => {
  const fileOn = (source: string) =>
    `name: shop\n${redisWith(`${source}:/data`, "volumes: { data: , data2: }")}`;
  await using machine = await TestMachine.start(["shop"], { "compose.yaml": fileOn("data") });
  await machine.up(".");
  const changes = [
    ["data2", "data2 in place of data"],
    ["./rd", "rd in place of data2"],
    ["./rd2", "rd2 in place of rd"],
    ["data", "data in place of rd2"],
  ] as const;
  for (const [source, expected] of changes) {
    machine.write("compose.yaml", fileOn(source));
    assertStringIncludes(await firstLineOfUp(machine), `db now mounts ${expected}, so`);
  }

  // A folder that is renamed takes its data along.
  machine.write("compose.yaml", fileOn("./rd"));
  await machine.up(".");
  await machine.ok(".", "compose stop");
  renameSync("rd", "rd3");
  machine.write("compose.yaml", fileOn("./rd3"));
  assertEquals(await firstLineOfUp(machine), "Replacing shop-db-1");
});

Deno.test("both remedies for a folder that is gone work", async () => {
  const file = `name: shop\n${redisWith("./rd:/data", "", "command: --appendonly yes")}`;
  await using machine = await TestMachine.start(["shop"], { "compose.yaml": file });
  const url = await machine.up(".");
  await countVisit(url);
  renameSync("rd", "rd.moved");
  const refused = await machine.run(".", "up -d");
  assertEquals(refused.code, 1);
  // Once a server has missed its folder, it refuses writes.
  await until("a refused write", async () => {
    const { stdout, stderr } = await machine.run(".", "exec db redis-cli SET probe 1");
    return (stdout + stderr).includes("MISCONF");
  });
  renameSync("rd.moved", "rd");
  await machine.ok(".", /(?<=in either case run ".*)restart db[^"]*/.exec(refused.stderr)![0]);
  assertEquals(await countVisit(await machine.up(".")), 2);

  rmSync("rd", { recursive: true });
  const { stderr } = await machine.run(".", "up -d");
  assertEquals((await machine.ok(".", "exec db redis-cli GET visits")).trim(), "2");
  await machine.ok(".", /restart db[^"]*/.exec(stderr)![0]);
  assertEquals(await countVisit(await machine.up(".")), 1);
});
