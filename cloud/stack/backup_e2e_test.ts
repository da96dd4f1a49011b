import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { sql, sqlite } from "../../orm/mod.ts";
import { Database } from "../../kv/mod.ts";
import { BackupError, createBackup, restoreBackup } from "./backup.ts";
import { fileHost } from "../services/files/service.ts";
import { gitService } from "../services/git/service.ts";
import { kvService } from "../services/kv/service.ts";
import { ormService } from "../services/sqlite/service.ts";
import { redisService } from "../services/redis/service.ts";
import type { Service } from "./service.ts";
import { Stack } from "./stack.ts";
import { tarEnd, tarHeader, tarPadding } from "../../_internal/tar.ts";
import { webConsole } from "../services/console/service.ts";

/** A service that keeps some files. */
function keeper(write: (folder: string) => Promise<void>): Service {
  return {
    name: "keeper",
    description: "",
    state: "running",
    endpoints: [],
    start: () => Promise.resolve(),
    stop: () => Promise.resolve(),
    backup: write,
  };
}

async function withFolder(use: (folder: string) => Promise<void>): Promise<void> {
  const folder = await Deno.makeTempDir();
  try {
    await use(folder);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

const LONG = `${"long/".repeat(30)}${"ü".repeat(60)}`;

async function writeSample(folder: string): Promise<void> {
  await Deno.mkdir(`${folder}/${LONG.slice(0, LONG.lastIndexOf("/"))}`, { recursive: true });
  await Deno.writeTextFile(`${folder}/${LONG}`, "deep");
  await Deno.writeFile(`${folder}/blocks`, new Uint8Array(700_000).fill(7));
  await Deno.writeFile(`${folder}/empty`, new Uint8Array());
  await Deno.mkdir(`${folder}/hollow`);
  if (Deno.build.os !== "windows") await Deno.symlink("blocks", `${folder}/link`);
}

Deno.test("`restoreBackup()` brings back what `createBackup()` took, gzip or not", async () => {
  await withFolder(async (folder) => {
    const bytes = await new Response(await createBackup([keeper(writeSample)], folder)).bytes();
    assertEquals([...Deno.readDirSync(folder)], [], "nothing is left where it was gathered");
    for (const isPacked of [false, true]) {
      const stream = new Response(bytes).body!;
      const to = `${folder}/${isPacked}`;
      const report = await restoreBackup(
        isPacked ? stream.pipeThrough(new CompressionStream("gzip")) : stream,
        to,
      );
      assertEquals([report.services, report.files, report.sizeBytes], [["keeper"], 3, 700_004]);
      assertEquals(await Deno.readTextFile(`${to}/keeper/${LONG}`), "deep");
      assertEquals((await Deno.readFile(`${to}/keeper/blocks`)).length, 700_000);
      assert((await Deno.stat(`${to}/keeper/hollow`)).isDirectory);
      if (Deno.build.os !== "windows") {
        assertEquals(await Deno.readLink(`${to}/keeper/link`), "blocks");
      }
    }
  });
});

const hasTar = Deno.build.os === "linux" &&
  (await new Deno.Command("tar", { args: ["--version"], stdout: "null" }).output().catch(() =>
      null
    ))
      ?.success === true;

Deno.test(`tar and sha256sum read a backup${hasTar ? "" : " (ignored: there is no tar)"}`, {
  ignore: !hasTar,
}, async () => {
  await withFolder(async (folder) => {
    const archive = await createBackup([keeper(writeSample)], folder);
    await Deno.writeFile(`${folder}/a.tar`, archive);
    const run = async (command: string, ...args: string[]): Promise<void> => {
      const options = { args, cwd: folder, stdout: "null", stderr: "piped" } as const;
      const { success, stderr } = await new Deno.Command(command, options).output();
      assert(success, new TextDecoder().decode(stderr));
    };
    await run("tar", "xf", "a.tar");
    await run("sha256sum", "--check", "--quiet", "SHA256SUMS");
    assertEquals(await Deno.readTextFile(`${folder}/keeper/${LONG}`), "deep");
  });
});

Deno.test("`restoreBackup()` refuses what is damaged, cut off, foreign or in the way", async () => {
  await withFolder(async (folder) => {
    const bytes = await new Response(await createBackup([keeper(writeSample)], folder)).bytes();
    const to = `${folder}/to`;
    const refuses = async (archive: Uint8Array<ArrayBuffer>, message: string): Promise<void> => {
      const error = await assertRejects(
        () => restoreBackup(new Response(archive).body!, to),
        BackupError,
      );
      assert(error.message.includes(message), error.message);
      assertEquals([...Deno.readDirSync(to)], [], "nothing is left");
    };
    const at = bytes.indexOf(7, 2_000);
    await refuses(bytes.with(at + 5, 8), "files differ from their sums");
    await refuses(bytes.with(600, 255), "groundwork-backup.json is damaged");
    for (const length of [0, 100, 5_000, bytes.length - 4_000]) {
      await refuses(bytes.slice(0, length), "cut off");
    }
    await refuses(new TextEncoder().encode("hello ".repeat(200)), "it is not an archive");
    await refuses(new Uint8Array([0x1f, 0x8b, 1, 2, 3]), "Cannot restore");

    const blocksOf = (path: string, text: string): Uint8Array[] => {
      const content = new TextEncoder().encode(text);
      const about = { kind: "file", mode: 0o644, mtimeMs: 0, sizeBytes: content.length } as const;
      return [tarHeader({ path, ...about }), content, tarPadding(content.length)];
    };
    const manifest = (format: number) =>
      blocksOf(
        "groundwork-backup.json",
        JSON.stringify({ format, createdAt: "2025-01-01T00:00:00Z", services: [] }),
      );
    const join = (...parts: Uint8Array[][]) =>
      new Blob([...parts.flat(), tarEnd()] as Uint8Array<ArrayBuffer>[]).bytes();
    await refuses(await join(blocksOf("a", "b")), "it is not a stack's backup");
    await refuses(await join(manifest(2)), "a newer version has made it");
    for (const path of ["../out", "/out", "a/../../out"]) {
      await refuses(await join(manifest(1), blocksOf(path, "b")), "leads out of the folder");
    }
    await Deno.writeTextFile(`${to}/mine`, "kept");
    await assertRejects(
      () => restoreBackup(new Response(bytes).body!, to),
      BackupError,
      "it is not empty",
    );
    assertEquals(await Deno.readTextFile(`${to}/mine`), "kept");
  });
});

Deno.test("`createBackup()` names the service that cannot be copied, and leaves nothing", async () => {
  await withFolder(async (folder) => {
    const failing = keeper(() => Promise.reject(new Error("no room")));
    await assertRejects(
      () => createBackup([failing], folder),
      BackupError,
      "Cannot copy keeper: no room",
    );
    assertEquals([...Deno.readDirSync(folder)], []);
  });
});

Deno.test("a backup under write load has every write that was acknowledged before", async () => {
  await withFolder(async (folder) => {
    const dataDir = `${folder}/data`;
    const services = () => [
      fileHost({ port: 0 }),
      redisService({ port: 0 }),
      kvService(),
      ormService(),
      gitService(),
      webConsole({ port: 0 }),
    ];
    await Deno.mkdir(dataDir);
    const stack = new Stack(services(), { dataDir });
    await stack.start();
    const portOf = ({ services }: Stack) => Number(new URL(services[1]!.endpoints[0]!.url).port);
    const consoleOf = ({ services }: Stack) => services[5]!.endpoints[0]!.url;
    const redis = await RedisClient.connect({ port: portOf(stack) });
    const db = sqlite(`${dataDir}/orm/stack.db`);
    await db.run(sql`CREATE TABLE numbers (n INTEGER PRIMARY KEY)`);
    await Deno.writeTextFile(`${dataDir}/files/a.txt`, "a file");

    let isWriting = true;
    const acknowledged = { redis: 0, sql: 0 };
    const writers = [
      (async () => {
        while (isWriting) acknowledged.redis = await redis.incr("count");
      })(),
      (async () => {
        while (isWriting) {
          await db.run(sql`INSERT INTO numbers VALUES (${acknowledged.sql + 1})`);
          acknowledged.sql++;
          await new Promise((resolve) => setTimeout(resolve, 0));
        }
      })(),
    ];
    await until(() => acknowledged.redis > 5 && acknowledged.sql > 5);
    const before = { ...acknowledged };
    const archive = await stack.backup();
    const restored = `${folder}/restored`;
    const report = await restoreBackup(archive, restored);
    await until(() => acknowledged.redis > before.redis && acknowledged.sql > before.sql);
    isWriting = false;
    await Promise.all(writers);
    assertEquals(report.services, ["files", "redis", "kv", "orm", "git"]);
    await redis.close();
    await db.close();
    await stack.stop();

    const other = new Stack(services(), { dataDir: restored });
    await other.start();
    for (const service of other.services) await service.verify?.();
    const client = await RedisClient.connect({ port: portOf(other) });
    assert(Number(await client.get("count")) >= before.redis);
    await client.close();
    const copy = sqlite(`${restored}/orm/stack.db`);
    const [row] = await copy.query<{ n: number }>(sql`SELECT max(n) AS n FROM numbers`);
    assert(row!.n >= before.sql);
    await copy.close();
    const file = await fetch(`${consoleOf(other)}files/a.txt`);
    assertEquals(await file.text(), "a file");
    await other.stop();
    await using store = await Database.open(`${restored}/kv`);
    const planets = store.namespace("planets", { keyEncoding: "utf8", valueEncoding: "json" });
    assertEquals(await planets.get("earth"), { moons: 1, radiusKm: 6371 });
  });
});
