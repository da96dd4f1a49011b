import { assert, assertEquals } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { HashValue, SetValue, ZSetValue } from "./values.ts";

const ROUNDS = 8;
const SCORES = [0, -0, 1, -1, 0.1, 2 ** 53, 1_700_000_000_123, 5e-324, Infinity, -Infinity];

interface Round {
  random(limit: number): number;
  /** Returns one of a number of strings, which may be empty or look like lengths. */
  text(): string;
  message: string;
}

/** Runs rounds that stay compact, and rounds that outgrow it by entries, by an item or by bytes. */
function rounds(run: (round: Round) => { table: unknown }): void {
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed);
    const compact: boolean[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const [count, length] = [[12, 3], [2_000, 1], [12, 30], [120, 2]][round % 4]!;
      const text = (): string => {
        const n = random(count!);
        const repeats = count === 2_000 ? 2 : n * length!;
        return n === 0 ? "" : String.fromCharCode(n & 255, n >> 8).padEnd(repeats, "\x01\xff");
      };
      compact.push(run({ random, text, message: `seed ${seed}` }).table === undefined);
    }
    if (IS_SHORT_FORM) {
      assertEquals(compact.slice(0, 4), [true, false, false, false], `seed ${seed}`);
    }
  }
}

Deno.test("`HashValue` agrees with a Map, in order, before and after it outgrows its encoding (seeded)", () => {
  rounds(({ random, text, message }) => {
    let hash = new HashValue();
    const model = new Map<string, string>();
    for (let i = 0; i < 300; i++) {
      const [field, value] = [text(), text()];
      assertEquals(
        [hash.get(field), hash.has(field)],
        [model.get(field), model.has(field)],
        message,
      );
      if (random(4) === 0) assertEquals(hash.delete(field), model.delete(field), message);
      else {
        assertEquals(hash.set(field, value), !model.has(field), message);
        model.set(field, value);
      }
      if (i % 100 !== 50) continue;
      const old = hash;
      hash = old.clone();
      old.set(field, "only in the original");
    }
    const { keys, values } = hash.entries();
    assertEquals(
      [hash.size, keys, values],
      [model.size, [...model.keys()], [...model.values()]],
      message,
    );
    return hash;
  });
});

Deno.test("`SetValue` agrees with a Set before and after it outgrows its encoding (seeded)", () => {
  rounds(({ random, text, message }) => {
    let set = new SetValue();
    const model = new Set<string>();
    for (let i = 0; i < 300; i++) {
      const member = text();
      const action = random(10);
      assertEquals(set.has(member), model.has(member), message);
      if (action === 0) assertEquals(set.delete(member), model.delete(member), message);
      else if (action === 1 && model.size > 0) assert(model.delete(set.pop()), message);
      else {
        assertEquals(set.add(member), !model.has(member), message);
        assert(model.add(member).has(set.random()), message);
      }
      if (i % 100 !== 50) continue;
      const old = set;
      set = old.clone();
      old.add("only in the original");
    }
    assertEquals([set.size, set.members().toSorted()], [model.size, [...model].sort()], message);
    return set;
  });
});

Deno.test("`ZSetValue` agrees with a sorted array before and after it outgrows its encoding (seeded)", () => {
  rounds(({ random, text, message }) => {
    let zset = new ZSetValue();
    const model = new Map<string, number>();
    for (let i = 0; i < 300; i++) {
      const [member, score] = [text(), SCORES[random(SCORES.length)]!];
      assert(Object.is(zset.score(member), model.get(member)), message);
      if (random(4) === 0) assertEquals(zset.delete(member), model.delete(member), message);
      else {
        assertEquals(zset.set(member, score), !model.has(member), message);
        if (model.get(member) !== score) model.set(member, score);
      }
      if (i % 50 !== 49) continue;
      const old = zset;
      zset = old.clone();
      old.set("only in the original", 1);
      const sorted = [...model].sort(([a, x], [b, y]) => x !== y ? x - y : a < b ? -1 : 1);
      const { order } = zset;
      for (const reverse of [false, true]) {
        const found: [string, number][] = [];
        order.forRange(1, model.size + 3, reverse, (...entry) => found.push(entry));
        assertEquals(found, (reverse ? sorted.toReversed() : sorted).slice(1), message);
      }
      assertEquals(sorted.map(([name, x]) => order.rank(x, name)), [...sorted.keys()], message);
      assertEquals(
        Array.from(order.between(0, 2 ** 53), (entry) => entry.member),
        sorted.filter(([, x]) => x >= 0 && x < 2 ** 53).map(([name]) => name),
        message,
      );
    }
    assertEquals(zset.size, model.size, message);
    return zset;
  });
});
