import { assertEquals, assertRejects } from "@std/assert";
import type { EtcdClient } from "../../servers/etcd/client.ts";
import { Registry } from "./_registry.ts";
import type { Endpoint, Route } from "./contract.ts";

Deno.test("`Registry` writes only differences, again after an unknown outcome, and all after a lost lease", async () => {
  const steps: string[] = [];
  let lost = new AbortController(), id = 0, fails = false;
  const etcd = {
    lease: () => ({
      id: ++id,
      lost: (lost = new AbortController()).signal,
      close: () => steps.push("revoke"),
    }),
    transaction({ then }: { then: Record<string, string>[] }) {
      steps.push(...then.map(({ type, key, lease = "" }) => `${type} ${key} ${lease}`.trim()));
      if (fails) throw new Error("timeout");
    },
  } as unknown as EtcdClient;
  const registry = new Registry(etcd, "here", new AbortController().signal);
  const at = (node: string, ...ports: number[]) =>
    ({ node, host: "h", listeners: ports.map((port) => ({ port })) }) as Endpoint;
  const update = async (
    ...endpoints: Endpoint[]
  ) => [await registry.update([{ app: "a", endpoints } as Route], 1), ...steps.splice(0)];
  assertEquals(await update(at("here", 1, 2), at("there", 3), at("here")), [
    true,
    "put a/http://h:1 1",
  ]);
  assertEquals(await update(at("here", 1)), [false]);
  fails = true;
  await assertRejects(() => update(at("here", 4)));
  [fails, steps.length] = [false, 0];
  assertEquals(await update(at("here", 1)), [true, "put a/http://h:1 1", "delete a/http://h:4"]);
  lost.abort();
  assertEquals(await update(at("here", 1)), [true, "revoke", "put a/http://h:1 2"]);
});
