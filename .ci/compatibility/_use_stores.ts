/**
 * Writes or reads the data folders of every store that some files give to `storeContract()`. An import
 * map puts `collected_stores.ts` in the place of that function. The arguments are `write` or `read`, a
 * folder, and the files. It leaves a line for each store in the folder's `write.txt` or `read.txt`.
 */
import { assertEquals } from "@std/assert";
import { join, toFileUrl } from "@std/path";
import { existsSync } from "node:fs";
import { releasedPathOf } from "../../_internal/testing/moved_paths.ts";
import type { OpenStore, StoreSubject } from "../../_internal/testing/store_contract.ts";
import { subjects } from "../test/collected_stores.ts";

const [action, folder, ...files] = Deno.args as ["write" | "read", string, ...string[]];
const ENDINGS = ["closed", "killed"] as const;
/** The container engine's subject also makes an image, a network and a container of `key17`. */
const SETTLED_KEYS = ["key16", "key17"];
const RECENT_KEYS = ["key18", "key19"];
const BROKER_CONTRACT = "servers/broker/contract_test.ts";
const BROKER_CONTRACTS = [BROKER_CONTRACT, releasedPathOf(BROKER_CONTRACT)];
const KEYS = [...SETTLED_KEYS, ...RECENT_KEYS];

function valueOf(key: string): string {
  return `The value of ${key}.`;
}

function pathOf(subject: StoreSubject, ending: string): string {
  return join(folder, `${subject.name.replaceAll(/\W/g, "")}-${ending}`);
}

async function openAndPut(
  subject: StoreSubject,
  path: string,
  keys: readonly string[],
): Promise<OpenStore> {
  const store = await subject.open(path, () => {});
  for (const key of keys) await store.put(key, valueOf(key));
  return store;
}

async function write(subject: StoreSubject, ending: typeof ENDINGS[number]): Promise<void> {
  const path = pathOf(subject, ending);
  {
    await using store = await openAndPut(subject, path, SETTLED_KEYS);
    await store.settle?.();
  }

  const store = await openAndPut(subject, path, RECENT_KEYS);
  if (ending === "closed") await store[Symbol.asyncDispose]();
}

async function read(subject: StoreSubject, ending: string): Promise<void> {
  const path = pathOf(subject, ending);
  const expect = async (store: OpenStore, keys: readonly string[]): Promise<void> => {
    for (const key of keys) assertEquals(await store.get(key), valueOf(key), `${key} of ${path}`);
  };
  {
    await using store = await openAndPut(subject, path, ["after"]);
    await expect(store, [...KEYS, "after"]);
  }

  // The first start may have converted the folder.
  assertEquals(await subject.verify?.(path) ?? true, true, `the check of ${path}`);
  await using store = await subject.open(path, () => {});
  if (!subject.handsOver) await expect(store, [...KEYS, "after"]);
}

/** A release's subject may give its client only seconds, for the faults that its contract injects. */
async function dropKafkaTimeout(contract: URL): Promise<void> {
  const { KafkaClient } = await import(new URL("client/mod.ts", contract).href);
  const connect = KafkaClient.connect.bind(KafkaClient);
  KafkaClient.connect = (url: string, options?: object) =>
    connect(url, { ...options, timeoutMs: undefined });
}

for (const url of files.map((file) => toFileUrl(file))) {
  await import(url.href);
  if (BROKER_CONTRACTS.some((path) => url.pathname.endsWith(`/${path}`))) {
    await dropKafkaTimeout(url);
  }
}

const done: string[] = [];
for (const subject of subjects) {
  // A store that is new in this version has no folder.
  if (action === "read" && !existsSync(pathOf(subject, "closed"))) continue;
  for (const ending of ENDINGS) await (action === "write" ? write : read)(subject, ending);
  done.push(subject.name);
}
Deno.writeTextFileSync(join(folder, `${action}.txt`), done.sort().join("\n"));
if (action === "write") Deno.kill(Deno.pid, "SIGKILL");
