/** The case of `storeContract()` that opens the folders which releases have written. */
import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../folders.ts";
import { checkFixtures, newFixture, packFolder, saveFixture, unpackFixture } from "./fixtures.ts";
import { copyFolder, ignore } from "./helpers.ts";
import type { OpenStore, StoreSubject } from "./subject.ts";

type Values = Record<string, string>;

function valuesOf(...keys: string[]): Values {
  return Object.fromEntries(keys.map((key) => [key, `The value of ${key}.`]));
}

/** The container engine also makes an image, a network and a container of `key17`. */
const SETTLED = valuesOf("key12", "key13", "key14", "key15", "key16", "key17");
const RECENT = valuesOf("key18", "key19", "key20");
const LATER = valuesOf("after");

async function putAll(store: OpenStore, values: Values): Promise<void> {
  for (const [key, value] of Object.entries(values)) await store.put(key, value);
}

async function assertHolds(store: OpenStore, expected: Values): Promise<void> {
  const found: Record<string, string | undefined> = {};
  for (const key of Object.keys(expected)) found[key] = await store.get(key);
  assertEquals(found, expected);
}

/** Writes a store's fixtures: its folder as `kill -9` leaves it, and as `close()` does. */
export async function recordStoredFolders(subject: StoreSubject): Promise<void> {
  using folder = temporaryFolder();
  const data = join(folder.path, "data");
  const copy = join(folder.path, "copy");
  const save = (ending: string) =>
    saveFixture(newFixture(subject.fixtures, ending), packFolder(data), { ...SETTLED, ...RECENT });
  {
    await using store = await subject.open(data, ignore);
    await putAll(store, SETTLED);
    await store.settle?.();
  }
  {
    await using store = await subject.open(data, ignore);
    await putAll(store, RECENT);
    copyFolder(data, copy);
  }
  save("closed");

  copyFolder(copy, data);
  save("killed");
}

/** Opens each of a store's fixtures, reads every value, writes, and opens it again. */
export function checkStoredFolders(subject: StoreSubject): Promise<void> {
  return checkFixtures(subject.fixtures, async (fixture) => {
    using folder = temporaryFolder();
    const data = join(folder.path, "data");
    const expected = { ...unpackFixture<Values>(fixture, data), ...LATER };
    {
      await using store = await subject.open(data, ignore, "fixture");
      await putAll(store, LATER);
      await assertHolds(store, expected);
    }

    // The first start may have converted the folder.
    assert(await subject.verify?.(data) !== false, "The check fails");
    await using store = await subject.open(data, ignore, "fixture");
    if (!subject.handsOver) await assertHolds(store, expected);
  });
}
