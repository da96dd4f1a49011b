/** The Compose files of the test in which nothing may be lost, and the rows in their servers. */
import { sleep } from "../../_internal/time.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { rowsIn, textOfRow } from "./_test_ledger.ts";

export const REDIS_IMAGES: readonly string[] = ["redis:7", "redis:7.2"];
export const POSTGRES_IMAGES: readonly string[] = ["postgres:16", "postgres:17"];
/** The variables that PostgreSQL's image reads only at a first start. */
export const LOGINS: readonly string[] = [
  "POSTGRES_HOST_AUTH_METHOD=trust",
  "POSTGRES_USER=app POSTGRES_DB=shop POSTGRES_PASSWORD=one",
  "POSTGRES_USER=app POSTGRES_DB=shop POSTGRES_PASSWORD=two",
  "POSTGRES_USER=web POSTGRES_DB=store POSTGRES_PASSWORD=one POSTGRES_INITDB_ARGS=--locale=C",
];
/** The meanings that the top-level `volumes` can give to `data`. */
export const DATA_VOLUMES = {
  plain: {},
  tmpfs: { driver_opts: { type: "tmpfs", device: "tmpfs" } },
  renamed: { name: "renamed" },
} as const;
/** A database that Redis has only with `--databases 32`. */
const HIGH_DATABASE = 20;

/** A checkout, and what its files say. */
export interface Setting {
  readonly checkout: string;
  /** The `name` in the file. */
  readonly name: string | undefined;
  readonly service: string;
  readonly image: string;
  readonly mount: string;
  /** The mount that `compose.override.yaml` lays over the other. */
  readonly override: string | undefined;
  readonly hasProfile: boolean;
  readonly login: string;
  readonly dataVolume: keyof typeof DATA_VOLUMES;
  readonly databases: 16 | 32;
}

/** The rows of a server. */
export interface Contents {
  readonly rows: readonly number[];
  /** The login that leads to them, and their sort order. */
  readonly traits: string;
}

export function isPostgres({ image }: Setting): boolean {
  return POSTGRES_IMAGES.includes(image);
}

export function isOnTmpfs({ mount, override = mount, dataVolume }: Setting): boolean {
  return override === "tmpfs" || override === "data" && dataVolume === "tmpfs";
}

export function mountsOf(setting: Setting, mount: string): unknown[] {
  const target = isPostgres(setting) ? "/var/lib/postgresql/data" : "/data";
  if (mount === "none") return [];
  if (mount === "tmpfs") return [{ type: "tmpfs", target }];
  return [mount === "anonymous" ? target : `${mount}:${target}`];
}

/** The service `twin` is a copy of the other, mounts included, in a profile that no `up` starts. */
export function fileOf(setting: Setting): string {
  const { name, service, image, mount, hasProfile, login, dataVolume, databases } = setting;
  const command = `--appendonly yes --appendfsync always --databases ${databases}`;
  const keys = isPostgres(setting)
    ? { environment: login.split(" "), ports: ["5432"] }
    : { command, ports: ["6379"] };
  const server = { image, ...keys, volumes: mountsOf(setting, mount) };
  return JSON.stringify({
    name,
    services: {
      [service]: { ...server, profiles: hasProfile ? ["dev"] : [] },
      twin: { ...server, profiles: ["test"] },
    },
    volumes: { data: DATA_VOLUMES[dataVolume], shared: { name: "shared" } },
  });
}

/** Adds a row to a server if one is given, and returns all of its rows. */
export async function contentsAt(url: string, added?: number): Promise<Contents> {
  if (url.startsWith("redis")) {
    await using client = await RedisClient.connect(url);
    if (added !== undefined) await client.sadd("kept", textOfRow(added));
    return { rows: rowsIn([...await client.smembers("kept")].join()), traits: "" };
  }

  await using connection = await PostgresConnection.connect(`${url}?connect_timeout=0`);
  await connection.query("CREATE TABLE IF NOT EXISTS kept (id text)");
  if (added !== undefined) {
    await connection.query(`INSERT INTO kept VALUES ('${textOfRow(added)}')`);
  }
  const { rows: [found] } = await connection.query(
    "SELECT current_user AS role, current_database() AS name, 'a' < 'B' AS is_folded, " +
      "(SELECT string_agg(id, '') FROM kept) AS rows",
  );
  const { rows, ...traits } = found as { rows: string | null };
  return { rows: rowsIn(rows ?? ""), traits: JSON.stringify([new URL(url).password, traits]) };
}

/** Uses and empties a database that a Redis with fewer has not. That must never touch the rows in database 0. */
export async function flushHighDatabase(url: string): Promise<void> {
  await using client = await RedisClient.connect(new URL(`/${HIGH_DATABASE}`, url).href);
  await client.set("scratch", "1");
  await client.flushdb();
}

/** Has a Redis replace its log by what it has in memory. */
export async function rewriteLog(url: string): Promise<void> {
  await using client = await RedisClient.connect(url);
  await client.command("BGREWRITEAOF");
  const isBusy = async () =>
    /aof_rewrite_(?:in_progress|scheduled):1/.test(
      await client.info("persistence"),
    );
  while (await isBusy()) await sleep(1);
}
