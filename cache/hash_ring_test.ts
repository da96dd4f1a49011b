import { assert, assertEquals, assertThrows } from "@std/assert";
import { HashRing } from "./hash_ring.ts";

Deno.test("`HashRing.get()` gives a key to the node of the next point, and wraps around", () => {
  // A point is the hash of a replica's number followed by the node's name.
  const points: Record<string, number> = { "0a": 100, "1a": 500, "0b": 300, "1b": 700 };
  const hash = (text: string) => points[text] ?? Number(text);
  const ring = new HashRing(["a"], { replicas: 2, hash });
  const owners = () => ["0", "100", "101", "400", "700", "701"].map((key) => ring.get(key));
  assertEquals(owners(), ["a", "a", "a", "a", "a", "a"]);

  ring.add("b");
  assertEquals(owners(), ["a", "a", "b", "a", "b", "a"]);
});

Deno.test("`HashRing` gives the same owners whatever the order in which nodes came", () => {
  const one = new HashRing(["north", "east", "south"]);
  const other = new HashRing(["south", "north", "east"]);
  for (let key = 0; key < 10_000; key++) assertEquals(one.get(`${key}`), other.get(`${key}`));
});

Deno.test("`HashRing` moves only the keys that a new node takes, and only those back", () => {
  const nodes = Array.from({ length: 10 }, (_, index) => `http://10.0.0.${index}:8001`);
  const ring = new HashRing(nodes);
  const keys = Array.from({ length: 20_000 }, (_, index) => `key ${index}`);
  const before = keys.map((key) => ring.get(key));
  ring.add("http://10.0.1.1:8001");
  const after = keys.map((key) => ring.get(key));
  const moved = keys.filter((_, index) => before[index] !== after[index]);
  assert(moved.every((key) => ring.get(key) === "http://10.0.1.1:8001"));
  // One eleventh is the fair share of the new node.
  assert(moved.length > 20_000 / 22 && moved.length < 20_000 / 5, `${moved.length} moved`);
  ring.remove("http://10.0.1.1:8001");
  assertEquals(keys.map((key) => ring.get(key)), before);
});

Deno.test("`HashRing` without nodes owns nothing, and refuses a bad number of replicas", () => {
  assertEquals(new HashRing().get("a"), undefined);
  for (const replicas of [0, 1.5, 10_001]) {
    assertThrows(() => new HashRing([], { replicas }), RangeError, '"replicas" must be');
  }
});
