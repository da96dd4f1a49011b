// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { LogStore, standalone } from "../log/mod.ts";
import { Catalog } from "./catalog.ts";
import { keyOf } from "./definitions.ts";
import { encodeTable } from "./fields.ts";

function declaration(name) {
  const definition = { kind: "queue", vhost: "/", name };
  return { key: Uint8Array.of(1), value: encodeTable({ exists: true, definition }) };
}

Deno.test("`Catalog` deletes no queue while a compacted topology is being copied", async () => {
  await using store = LogStore.open();
  const log = store.log("amqp:topology");
  log.append([declaration("kept"), declaration("deleted")]);
  await log.flush();

  let isCopying = true;
  const follower = {
    ...standalone(store),
    members: [1, 2, 3],
    writable: () => undefined,
    catchUp: () => isCopying ? Promise.reject(new Error("No leader")) : Promise.resolve(),
  };
  const deleted = [];
  const definitions = new Map();
  const apply = ({ exists, definition }) =>
    exists ? definitions.set(keyOf(definition), definition) : deleted.push(definition.name);
  const catalog = new Catalog({ definitions, apply }, follower, true);
  catalog.open();

  await log.dropBefore(5_000);
  await catalog.sweep();
  assertEquals(deleted, []);

  log.append([declaration("kept")]);
  await log.flush();
  isCopying = false;
  await catalog.sweep();
  assertEquals(deleted, ["deleted"]);
});
