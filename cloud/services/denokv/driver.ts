import { closeStream, type Connection } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { splice } from "../../../_internal/net/splice.ts";
import { KvConnectServer } from "../../../servers/kv_connect/mod.ts";
import { Database, MemoryFileSystem } from "../../../kv/mod.ts";
import type { Driver, DriverContext, Server } from "../../drivers/driver.ts";
import { DENOKV, OPEN_TOKEN, TEST_TOKEN, tokenOf } from "./definition.ts";
import type { OpenSharded } from "./page.ts";

/** Options of `shardedService()`. */
export interface ShardedServiceOptions {
  /** Port that must be free; without it 4512, or the next free one. 0 for any. */
  port?: number;
  /** The access token. A stack's own password overrides it. */
  password?: string;
}

export type Entries = [key: Uint8Array, value: Uint8Array][];

/** Deno KV behind its door. */
export interface OpenKv extends Server<Entries> {
  /** Present on a folder. */
  readonly sharded?: Omit<OpenSharded, "url">;
}

/** A store whose nodes have ports of their own. */
export interface KvStore extends OpenKv {
  /** Returns the address of a node that runs. */
  findNode(): { hostname: string; port: number } | undefined;
}

type Context = DriverContext<ShardedServiceOptions, Entries>;

/** A URL, so that a server in memory loads nothing of the sharded store. */
const CLUSTER = new URL("./_cluster.ts", import.meta.url);
const MAX_CLIENTS = 10_000;
/** The counter of versionstamps sorts after all entries. A reset leaves it, so that no versionstamp comes twice. */
const COUNTER = new TextEncoder().encode("!deno!version");

async function openInMemory({ settings, data = [], clock }: Context): Promise<KvStore> {
  const fileSystem = new MemoryFileSystem({ record: false });
  const database = await Database.open("denokv", { fileSystem });
  const puts = (entries: Entries) =>
    entries.map(([key, value]) => ({ type: "put", key, value } as const));
  await database.write(puts(data));
  const token = tokenOf(settings.password ?? TEST_TOKEN);
  const server = await KvConnectServer.start({ port: 0, password: token, database, clock });
  return {
    findNode: () => server,
    capture: () => Array.fromAsync(database.iterator()),
    restore: (entries) =>
      database.write([
        { type: "deleteRange", from: new Uint8Array(), to: COUNTER },
        ...puts(entries.slice(0, -1)),
      ]),
    setReadOnly(isReadOnly) {
      fileSystem.fail = isReadOnly
        ? ({ name }) => name === "append" ? "short" : undefined
        : undefined;
    },
    close: () => server.close().then(() => database.close()),
  };
}

async function openOnFolder({ settings, stack }: Context, folder: string): Promise<KvStore> {
  const { openCluster }: typeof import("./_cluster.ts") = await import(CLUSTER.href);
  const password = stack!.access?.password ?? settings.password ?? OPEN_TOKEN;
  return await openCluster(folder, tokenOf(password), stack!.log);
}

async function open(context: Context): Promise<OpenKv> {
  const clients = new Set<Connection>();
  async function relay(client: Connection): Promise<void> {
    const { hostname, port } = store.findNode() ?? {};
    if (port === undefined || clients.size >= MAX_CLIENTS) return closeStream(client);

    clients.add(client);
    const node = await dial({ hostname: hostname!, port }).catch(() => undefined);
    if (node === undefined) closeStream(client);
    else await splice(client, node);
    clients.delete(client);
  }

  await context.doors.open(DENOKV.name, {}, (client) => void relay(client));
  const { folder } = context;
  const store = await (folder ? openOnFolder(context, folder) : openInMemory(context));
  return {
    ...store,
    close() {
      clients.forEach(closeStream);
      return store.close();
    },
  };
}

/** The driver of the server for `Deno.openKv()`. */
export const driver: Driver<ShardedServiceOptions, Entries, OpenKv> = { definition: DENOKV, open };
