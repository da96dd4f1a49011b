/** The console's page for the sharded store: the key space over the stores, and what is moving. */
import { timeoutSignal } from "../../../_internal/time.ts";
import { escapeBytes } from "../../../_internal/bytes/escape_bytes.ts";
import type { ShardedClient, ShardedCluster } from "../../../servers/denokv/mod.ts";
import { DENOKV } from "./definition.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { isDemonstration, mountKeyStore } from "../../console/key_store_page.ts";
import type { Context } from "../../../web/mod.ts";
import { keySource } from "./_keys.ts";
import { STYLE, TEMPLATE } from "./_view.ts";

/** The cluster of the stack. */
export interface OpenSharded {
  readonly cluster: ShardedCluster;
  readonly client: ShardedClient;
  readonly url: string;
}

/** The real cluster, which can start the one for demonstrations. */
export interface OpenDenoKv extends OpenSharded {
  demonstration(): Promise<OpenSharded>;
}

const DATABASE =
  `<form class="row toolbar" action="/sharded"><input class="field code" name="database" value="{{.database}}" placeholder="The default database" aria-label="Database"><button class="button">Open</button></form>`;
const NOT_RUNNING = "The service is not running.";
const STATUS_MS = 1_500;
const MAX_STORES = 7;
const SAMPLE_KEYS = 200;
const SAMPLE_VALUE_BYTES = 60_000;

async function describe({ cluster, client }: OpenSharded): Promise<object> {
  using timeout = timeoutSignal(STATUS_MS);
  const status = await client.admin.status({ signal: timeout.signal }).catch(() => undefined);
  return {
    running: cluster.nodes.map(({ id }) => id),
    status: status && {
      ...status,
      rules: undefined,
      regions: status.regions.map((region) => ({
        ...region,
        start: escapeBytes(region.start.subarray(0, 60)),
        end: undefined,
      })),
    },
  };
}

async function act(
  { cluster, client }: OpenSharded,
  action: string | null,
  store: number,
): Promise<unknown> {
  const sample = client.namespace("sample", { keyEncoding: "utf8" });
  switch (action) {
    case "stop":
      return await cluster.stop(store);
    case "start":
      return await cluster.restart(store);
    case "add":
      if ((await client.admin.status()).stores.length < MAX_STORES) return await cluster.add();
      throw new Error(`The stack runs at most ${MAX_STORES} stores.`);
    case "fill":
      for (let index = 0; index < SAMPLE_KEYS; index++) {
        await sample.put(
          String(index).padStart(3, "0"),
          crypto.getRandomValues(new Uint8Array(SAMPLE_VALUE_BYTES)),
        );
      }
      return;
    case "clear":
      return await sample.clear();
  }
  throw new Error("There is no such action.");
}

/** The page `/sharded` of the cluster that `open` gives, which is undefined while it does not run. */
export function shardedPage(open: () => OpenDenoKv | undefined): ConsolePage {
  return {
    ...DENOKV.page,
    mount(console) {
      mountKeyStore(console, {
        ...DENOKV.page,
        aboveKeys: DATABASE,
        cluster: TEMPLATE,
        style: STYLE,
        script: "denokv",
        command: () => `await Deno.openKv("${open()?.url ?? ""}")`,
        keys(c) {
          const running = open();
          if (running === undefined) throw new Error(NOT_RUNNING);
          return keySource(running.client, c.query("database", ""));
        },
      });
      const chosen = async (c: Context): Promise<OpenSharded | undefined> =>
        isDemonstration(c) ? await open()?.demonstration() : open();
      console.get("/stats", async (c) => {
        const running = await chosen(c);
        if (running === undefined) return c.text(NOT_RUNNING, 503);
        return c.json(await describe(running), 200, { "cache-control": "no-store" });
      });
      console.post("/", async (c) => {
        const running = await chosen(c);
        if (running === undefined) return c.text(NOT_RUNNING, 503);
        const form = new URLSearchParams(await c.lazyReq.text());
        try {
          await act(running, form.get("action"), Number(form.get("store")));
          return new Response(null, { status: 204 });
        } catch (error) {
          return c.text((error as Error).message, 400);
        }
      });
    },
  };
}
