/** The console's page for the replicated store: its nodes and their messages, its keys, and their changes. */
import type { EtcdMember, LocalCluster, LocalNode } from "../../../servers/etcd/mod.ts";
import type { KeyValue } from "../../../servers/etcd/client.ts";
import { GrpcError } from "../../../rpc/grpc/mod.ts";
import { ETCD } from "./definition.ts";
import type { MessageCounts } from "./_message_counts.ts";
import type { ConsolePage } from "../../stack/service.ts";
import { textOf } from "../../console/grid.ts";
import { isDemonstration, mountKeyStore } from "../../console/key_store_page.ts";
import type { Context } from "../../../web/mod.ts";
import { keySource } from "./_keys.ts";
import { STYLE, TEMPLATE } from "./_view.ts";

/** The cluster of the stack. */
export interface OpenRaft {
  readonly cluster: LocalCluster;
  readonly messages: MessageCounts;
  /** A command line that talks to it. */
  readonly command: string;
}

const MAX_KEYS = 100;
const MAX_EVENTS = 15;
const PREVIEW_BYTES = 200;
const NOT_RUNNING = "The service is not running.";
const encoder = new TextEncoder();

const preview = (bytes: Uint8Array): string => textOf(bytes, PREVIEW_BYTES);

function describeNode({ id, member, isPartitioned }: LocalNode): object {
  const { role = "stopped", term, lastIndex, commit, applied } = member?.node.status() ?? {};
  return {
    id: Number(id),
    role: role.replace("_", "-"),
    isPartitioned,
    term,
    lastIndex,
    commit,
    applied,
  };
}

/** The keys and events that one node has, with or without a quorum. */
async function describeStore(member: EtcdMember, prefix: string): Promise<object> {
  const key = encoder.encode(prefix || "\0");
  // UTF-8 has no byte 255, so the last one can be raised. A zero byte stands for no end.
  const rangeEnd = prefix === "" ? key : key.with(-1, key.at(-1)! + 1);
  const range = { key, rangeEnd, limit: BigInt(MAX_KEYS), serializable: true };
  const { kvs, count } = await member.call("KV", "range", range);
  return {
    count: Number(count),
    keys: kvs.map((
      kv: KeyValue,
    ) => [
      preview(kv.key),
      preview(kv.value),
      ...[kv.version, kv.createRevision, kv.modRevision].map(Number),
    ]),
    events: member.recentEvents(MAX_EVENTS).map((
      { type, kv },
    ) => [Number(kv.modRevision), type, preview(kv.key), preview(kv.value)]),
  };
}

async function act(cluster: LocalCluster, field: (name: string) => string): Promise<unknown> {
  const id = /^\d$/.test(field("node")) ? BigInt(field("node")) : 0n;
  const [key, value] = [encoder.encode(field("key")), encoder.encode(field("value"))];
  const call = (method: string, request: object) =>
    cluster.serving?.call("KV", method, request) ?? Promise.reject(new Error("No node is running"));
  switch (field("action")) {
    case "stop":
      return await cluster.stop(id);
    case "restart":
      return await cluster.restart(id);
    case "partition":
      return cluster.partition(id, true);
    case "reconnect":
      return cluster.partition(id, false);
    case "put":
      return await call("put", { key, value });
    case "delete":
      return await call("deleteRange", { key });
  }
  throw new Error("There is no such action");
}

/** The page `/raft`. `open` gives the real cluster while it runs, and `demonstration` starts the other one. */
export function raftPage(
  open: () => OpenRaft | undefined,
  demonstration: () => Promise<OpenRaft>,
): ConsolePage {
  return {
    ...ETCD.page,
    mount(console) {
      mountKeyStore(console, {
        ...ETCD.page,
        aboveKeys: "",
        cluster: TEMPLATE,
        style: STYLE,
        script: "etcd",
        command: () => open()?.command,
        keys() {
          const member = open()?.cluster.serving;
          if (member === undefined) throw new Error("No node is running.");
          return keySource(member);
        },
      });
      const chosen = async (c: Context): Promise<OpenRaft | undefined> =>
        open() && isDemonstration(c) ? await demonstration() : open();
      console.get("/stats", async (c) => {
        const { cluster, messages } = await chosen(c) ?? {};
        if (cluster === undefined) return c.text(NOT_RUNNING, 503);
        const { serving, nodes } = cluster;
        const revision = serving?.stats().revision;
        const isKnown = c.query("revision", "") === String(revision);
        const store = serving === undefined || isKnown
          ? undefined
          : await describeStore(serving, c.query("prefix", ""));
        return c.json({ nodes: nodes.map(describeNode), messages, revision, store }, 200, {
          "cache-control": "no-store",
        });
      });
      console.post("/", async (c) => {
        const cluster = (await chosen(c))?.cluster;
        if (cluster === undefined) return c.text(NOT_RUNNING, 503);
        const form = new URLSearchParams(await c.lazyReq.text());
        try {
          await act(cluster, (name) => form.get(name) ?? "");
          return new Response(null, { status: 204 });
        } catch (error) {
          return c.text(error instanceof GrpcError ? error.details : (error as Error).message, 400);
        }
      });
    },
  };
}
