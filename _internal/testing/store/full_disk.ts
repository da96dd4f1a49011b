/** A full disk in the middle of a store's life, and the positions that its callers see. */
import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import * as fs from "node:fs";
import { fillDisk, temporaryFolder } from "../folders.ts";
import { until } from "../until.ts";
import { copyFolder, ignore, isRefused, largeValue } from "./helpers.ts";
import type { OpenStore, StoreSubject } from "./subject.ts";

const ENDINGS = [
  "no restart",
  "a close on the full disk",
  "a kill on the full disk",
  "a close once there is room",
] as const;
type Ending = typeof ENDINGS[number];

const REFUSALS = 3;
const MAX_WRITES = 5_000;
const LATER_WRITES = 5;

/** Writes to a store, and remembers all that a caller could know. */
class Caller {
  /** The acknowledged writes, in order. */
  readonly #written = new Map<string, string>();
  /** The highest position that the store has shown. */
  #seen = 0n;
  /** The positions from which to follow the feed, each with the number of writes before it. */
  readonly #saved: { position: bigint; count: number }[] = [];

  /** Tells whether the write was acknowledged. */
  async put(store: OpenStore, key: string, value: string): Promise<boolean> {
    const isAccepted = !await isRefused(store.put(key, value));
    if (isAccepted) this.#written.set(key, value);
    if (store.position === undefined) return isAccepted;

    const position = BigInt(await store.position());
    if (isAccepted) {
      assert(position > this.#seen, `${key} is at ${position}, but ${this.#seen} has been seen`);
    }
    if (position > this.#seen) this.#seen = position;
    return isAccepted;
  }

  /** Saves the position, as a follower that is up to date would. */
  save(): void {
    this.#saved.push({ position: this.#seen, count: this.#written.size });
  }

  async check(store: OpenStore): Promise<void> {
    const keys = [...this.#written.keys()];
    // A store that keeps space free takes many values before it refuses one.
    for (const key of new Set([keys[0]!, ...keys.slice(-2 * LATER_WRITES)])) {
      assert(await store.get(key) === this.#written.get(key), `${key} is lost`);
    }
    if (store.feed === undefined) return;

    for (const { position, count } of this.#saved) {
      const followed = [];
      for await (const key of store.feed(position)) {
        // A write whose outcome was unknown may have lasted.
        if (this.#written.has(key)) followed.push(key);
        if (key === keys.at(-1)) break;
      }
      assertEquals(followed, keys.slice(count), `The feed after ${position} differs`);
    }
  }
}

async function writeUntilRefused(store: OpenStore, caller: Caller): Promise<void> {
  for (let index = 0, refused = 0; refused < REFUSALS; index++) {
    assert(index < MAX_WRITES, "No write was refused");
    if (!await caller.put(store, `key${index}`, largeValue(50_000))) refused++;
  }
}

async function writeAgain(store: OpenStore, caller: Caller): Promise<void> {
  let attempt = 0;
  await until("a write", () => caller.put(store, `first${attempt++}`, "yes"));
  for (let index = 1; index < LATER_WRITES; index++) {
    assert(await caller.put(store, `later${index}`, "yes"), "A write was refused");
  }
  await caller.check(store);
}

async function live(subject: StoreSubject, disk: string, ending: Ending): Promise<void> {
  using elsewhere = temporaryFolder();
  const data = join(disk, "data");
  const caller = new Caller();

  const store = await subject.open(data, ignore, "full disk");
  const close = async () => await store[Symbol.asyncDispose]();
  let isOpen = true;
  assert(await caller.put(store, "before", "yes"));
  caller.save();
  {
    using _ballast = fillDisk(disk);
    await writeUntilRefused(store, caller);
    caller.save();
    if (ending === "a kill on the full disk") copyFolder(data, elsewhere.path);
    // A store that cannot save its state may refuse to end, as Redis does.
    if (ending === "a close on the full disk") isOpen = await isRefused(close());
  }
  if (ending === "no restart") await writeAgain(store, caller);
  if (isOpen) await close();
  if (ending === "a kill on the full disk") copyFolder(elsewhere.path, data);

  await using reopened = await subject.open(data, ignore, "full disk");
  if (ending === "no restart") await caller.check(reopened);
  else await writeAgain(reopened, caller);
}

/** Checks that no position is given out twice, and that no feed skips a write. */
export async function checkFullDisk(subject: StoreSubject, disk: string): Promise<void> {
  for (const ending of ENDINGS) {
    await live(subject, disk, ending).catch((cause) => {
      throw new Error(`With ${ending}: ${cause}`, { cause });
    });
    fs.rmSync(join(disk, "data"), { recursive: true });
  }
}
