/** A program whose subjects are the stores of the contract. Its last arguments are their files. */
import { toFileUrl } from "@std/path";
import { formatJsonLog } from "../../_internal/log.ts";
import type { OpenStore, StoreSubject } from "../../_internal/testing/store_contract.ts";
import { subjects } from "../test/collected_stores.ts";
import { serveSubjects, type Subject } from "./_subjects.ts";

const SETTLED_KEYS = ["key1", "key2"];
const RECENT_KEYS = ["key3", "key4"];
const OLD_KEYS = [...SETTLED_KEYS, ...RECENT_KEYS];
const NEW_KEY = "key5";

async function putAll(store: OpenStore, keys: readonly string[]): Promise<void> {
  for (const key of keys) await store.put(key, `The value of ${key}.`);
}

async function getAll(store: OpenStore, keys: readonly string[]): Promise<(string | null)[]> {
  const values: (string | null)[] = [];
  for (const key of keys) values.push(await store.get(key) ?? null);
  return values;
}

function subjectOf({ name, open, handsOver }: StoreSubject): Subject {
  return {
    name,
    async prepare(folder) {
      await using store = await open(folder, () => {});
      await putAll(store, SETTLED_KEYS);
      await store.settle?.();
      await putAll(store, RECENT_KEYS);
    },
    async use(folder, said) {
      await using store = await open(folder, (entry) => said.push(formatJsonLog(entry)));
      const values = handsOver ? [] : await getAll(store, OLD_KEYS);
      await putAll(store, [NEW_KEY]);
      await store.settle?.();
      return values;
    },
    async inspect(folder) {
      await using store = await open(folder, () => {});
      const whole = await getAll(store, [...OLD_KEYS, NEW_KEY]);
      return { whole, precious: whole.slice(0, OLD_KEYS.length) };
    },
  };
}

for (const file of Deno.args.slice(2)) await import(toFileUrl(file).href);
await serveSubjects(subjects.map(subjectOf));
