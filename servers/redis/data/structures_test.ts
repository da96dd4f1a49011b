import { assert, assertEquals, assertGreater } from "@std/assert";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { Dict } from "./dict.ts";
import { globMatch } from "../_glob.ts";
import { ListValue } from "./list.ts";
import { LongDouble } from "./long_double.ts";
import { formatDouble, formatG17, isInt64, parseInteger } from "./numbers.ts";
import { OrderTree } from "./order_tree.ts";
import { SortedMap } from "./sorted_map.ts";
import { writeLatin1 } from "./values.ts";

const ROUNDS = IS_SOAK ? 100_000 : 6_000;

Deno.test("`Dict` agrees with a Map under random changes (seeded)", () => {
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed);
    const dict = new Dict<number>();
    const model = new Map<string, number>();
    for (let i = 0; i < ROUNDS; i++) {
      const key = `k${random(random(10) === 0 ? 5 : 500)}`;
      if (random(3) === 0) assertEquals(dict.delete(key), model.delete(key), `seed ${seed}`);
      else {
        assertEquals(dict.set(key, i), !model.has(key), `seed ${seed}`);
        model.set(key, i);
      }
      assertEquals(dict.size, model.size, `seed ${seed}`);
    }
    for (const [key, value] of model) assertEquals(dict.get(key), value, `seed ${seed}`);
    for (const key of model.keys()) dict.delete(key);
    assertEquals([dict.size, dict.bytes], [0, 64]);
  }
});

Deno.test("`writeLatin1()` writes one byte a character, wherever characters above 127 are (seeded)", () => {
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed);
    for (let round = 0; round < 500; round++) {
      const codes = Array.from(
        { length: random(80) },
        () => random(20) === 0 ? random(256) : random(128),
      );
      const target = new Uint8Array(100).fill(7);
      const offset = random(2) * 5;
      writeLatin1(target, String.fromCharCode(...codes), offset);
      const expected = new Uint8Array(100).fill(7);
      expected.set(codes, offset);
      assertEquals(target, expected, `seed ${seed}`);
    }
  }
});

Deno.test("`Dict` of many entries agrees with a Map while it grows, splits and is emptied (seeded)", () => {
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed);
    const dict = new Dict<number>(true);
    const model = new Map<string, number>();
    const count = IS_SOAK ? 400_000 : 45_000;
    for (let i = 0; i < count; i++) {
      const key = `key:${random(count)}`;
      dict.set(key, i);
      model.set(key, i);
      if (i % 3 === 0) {
        const other = `key:${random(count)}`;
        assertEquals(dict.delete(other), model.delete(other), `seed ${seed}`);
      }
    }
    assertEquals(dict.size, model.size, `seed ${seed}`);
    for (const [key, value] of model) assertEquals(dict.get(key), value, `seed ${seed}`);
    assertEquals(new Set(dict.keys), new Set(model.keys()), `seed ${seed}`);
    for (const key of model.keys()) assert(dict.delete(key), `seed ${seed}`);
    assertEquals([dict.size, dict.bytes, dict.find("key:1")], [0, 64, -1]);
  }
});

function compareOrderTree(seed: number): void {
  const random = randomIntegers(seed);
  const tree = new OrderTree();
  const model = new Map<string, number>();
  for (let i = 0; i < ROUNDS; i++) {
    const member = `m${random(3000)}`;
    const old = model.get(member);
    if (old !== undefined) {
      assert(tree.remove(old, member), `seed ${seed}`);
      model.delete(member);
    } else {
      const score = random(50) - 25;
      tree.insert(score, member);
      model.set(member, score);
    }
  }
  const sorted = [...model].sort((a, b) => a[1] - b[1] || (a[0] < b[0] ? -1 : 1));
  assertGreater(sorted.length, 1_000);
  const walked: [string, number][] = [];
  tree.forRange(0, tree.size - 1, false, (member, score) => walked.push([member, score]));
  assertEquals(walked, sorted, `seed ${seed}`);
  const back: [string, number][] = [];
  tree.forRange(0, tree.size - 1, true, (member, score) => back.push([member, score]));
  assertEquals(back, sorted.toReversed(), `seed ${seed}`);
  sorted.forEach(([member, score], rank) => {
    assertEquals(tree.rank(score, member), rank, `seed ${seed}`);
    const { leaf, at } = tree.select(rank);
    assertEquals(leaf.members[at], member, `seed ${seed}`);
  });
  assertEquals(
    tree.countWhile((score) => score < 0),
    sorted.filter(([, score]) => score < 0).length,
  );
}

Deno.test("`OrderTree` agrees with a sorted array under random changes (seeded)", () => {
  for (const seed of drawSeeds(1)) compareOrderTree(seed);
});

function compareList(seed: number): void {
  const random = randomIntegers(seed);
  const list = new ListValue();
  let model: string[] = [];
  for (let i = 0; i < ROUNDS / 4; i++) {
    const value = `v${random(100)}`;
    switch (random(9)) {
      case 0:
      case 1:
        list.pushLeft(value);
        model.unshift(value);
        break;
      case 2:
      case 3:
      case 4:
        list.pushRight(value);
        model.push(value);
        break;
      case 5:
        assertEquals(list.popLeft(), model.shift(), `seed ${seed}`);
        break;
      case 6: {
        const at = model.indexOf(value);
        assertEquals(list.insert(value, "new", true), at >= 0, `seed ${seed}`);
        if (at >= 0) model.splice(at + 1, 0, "new");
        break;
      }
      case 7: {
        let left = 2;
        const kept = model.filter((each) => each !== value || left-- <= 0);
        assertEquals(list.remove(value, 2, false), model.length - kept.length, `seed ${seed}`);
        model = kept;
        break;
      }
      default:
        if (random(200) === 0 && model.length > 10) {
          list.trim(3, model.length - 4);
          model = model.slice(3, -3);
        }
    }
  }
  assertGreater(model.length, 200);
  assertEquals([...list], model, `seed ${seed}`);
  assertEquals(list.at(model.length - 1), model.at(-1), `seed ${seed}`);
}

Deno.test("`ListValue` agrees with an array under random changes (seeded)", () => {
  for (const seed of drawSeeds(1)) compareList(seed);
});

Deno.test("`SortedMap` agrees with a sorted array under random changes (seeded)", () => {
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed);
    const map = new SortedMap<number>();
    const model = new Map<bigint, number>();
    for (let i = 0; i < ROUNDS; i++) {
      const key = BigInt(random(2000));
      if (random(3) === 0) assertEquals(map.delete(key), model.delete(key), `seed ${seed}`);
      else {
        map.set(key, i);
        model.set(key, i);
      }
    }
    const sorted = [...model].sort((a, b) => a[0] < b[0] ? -1 : 1);
    assertEquals([...map], sorted, `seed ${seed}`);
    assertEquals(
      [...map.reverseRange(500n, 900n)],
      sorted.filter(([key]) => key >= 500n && key <= 900n).toReversed(),
      `seed ${seed}`,
    );
  }
});

Deno.test("numbers are read strictly and written as Redis writes them", () => {
  for (
    const text of [
      "",
      "-",
      "+1",
      "01",
      "-0",
      " 1",
      "1 ",
      "1.0",
      "9223372036854775808",
      "-9223372036854775809",
    ]
  ) {
    assertEquals([isInt64(text), parseInteger(text)], [false, undefined], text);
  }
  assertEquals(isInt64("-9223372036854775808"), true);
  assertEquals([3.1, 1e17, 1e20, 1e-7, 0.00001, 1 / 3, Infinity].map(formatDouble), [
    "3.1",
    "100000000000000000",
    "1e+20",
    "1e-7",
    "0.00001",
    "0.3333333333333333",
    "inf",
  ]);
  assertEquals([0.1, 1e-5, 1e17, 3].map(formatG17), [
    "0.10000000000000001",
    "1.0000000000000001e-05",
    "1e+17",
    "3",
  ]);
  const sumOf = (a: string, b: string) => String(LongDouble.parse(a)!.plus(LongDouble.parse(b)!));
  assertEquals([sumOf("10.50", "0.1"), sumOf("5.0e3", "2.0e2"), sumOf("1", "-1")], [
    "10.6",
    "5200",
    "0",
  ]);
  assertEquals([LongDouble.parse("inf"), LongDouble.parse("x")], [undefined, undefined]);
});

Deno.test("globs match as in Redis, in bounded time", () => {
  const cases: [string, string, boolean][] = [
    ["h?llo", "hello", true],
    ["h[a-e]llo", "hello", true],
    ["h[^e]llo", "hello", false],
    ["h[^e]llo", "hallo", true],
    ["h\\?llo", "h?llo", true],
    ["*a*b*c*", "xxaxxbxxcxx", true],
    ["", "", true],
    ["*", "", true],
    ["[", "a", false],
    ["a\\", "a\\", true],
  ];
  for (const [pattern, text, expected] of cases) {
    assertEquals(globMatch(pattern, text), expected, `${pattern} ${text}`);
  }
  assertEquals(globMatch("a*".repeat(900) + "b", "a".repeat(20_000)), false);
});

Deno.test("`OrderTree` of three levels gives ranks and ranges while it is emptied", () => {
  const tree = new OrderTree();
  const count = 4_001;
  const name = (score: number): string => `m${score}`;
  for (let i = 0; i < count; i++) tree.insert(i * 37 % count, name(i * 37 % count));
  const scores = (from: number, to: number) =>
    [...tree.between(from, to)].map(({ score }) => score);
  const span = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);
  assertEquals(scores(-1, count).join(), span(0, count).join());
  assertEquals([scores(count, Infinity), scores(5, 5)], [[], []]);
  assertEquals([tree.remove(7, "other"), tree.remove(6.5, name(7))], [false, false]);
  for (const score of span(10, count - 10)) assert(tree.remove(score, name(score)));
  const left = [...span(0, 10), ...span(count - 10, count)];
  const back: number[] = [];
  tree.forRange(0, 19, true, (_, score) => back.unshift(score));
  assertEquals([scores(0, count), back], [left, left]);
  assertEquals(left.map((score) => tree.rank(score, name(score))), span(0, 20));
  for (const score of left) tree.remove(score, name(score));
  tree.insert(1, "again");
  assertEquals([tree.size, scores(0, 2)], [1, [1]]);
});

Deno.test("`SortedMap` finds keys on both sides of a chunk that was split or emptied", () => {
  const map = new SortedMap<number>();
  const keys = (walk: Iterable<[bigint, number]>) => [...walk].map(([key]) => Number(key));
  assertEquals([map.get(1n), map.delete(1n), map.first(), keys(map.range(0n, 9n))], [
    undefined,
    false,
    undefined,
    [],
  ]);
  for (let key = 599; key >= 0; key--) map.set(BigInt(key), key);
  for (let key = 100; key < 500; key++) assert(map.delete(BigInt(key)));
  assertEquals([keys(map.range(98n, 501n)), keys(map.reverseRange(99n, 500n))], [
    [98, 99, 500, 501],
    [500, 99],
  ]);
  assertEquals([map.size, map.get(555n), map.get(100n), map.last()], [200, 555, undefined, 599n]);
});

Deno.test("`Dict` keeps each key's access word, and its order while it is small", () => {
  const dict = new Dict<string>(true, 20);
  for (let i = 0; i < 300; i++) {
    const at = dict.add(`${i}`, "v");
    dict.meta![at] = i;
  }
  const order = (): string => dict.keys.join();
  for (let i = 0; i < 295; i++) {
    const expected = dict.keys.filter((key) => key !== `${i}`).join();
    dict.delete(`${i}`);
    if (dict.size < 20) assertEquals(order(), expected);
    assertEquals(dict.keys.map((key) => dict.meta![dict.find(key)]).join(), order());
  }
  const { bytes } = dict;
  dict.set("299", "longer");
  assertEquals([dict.bytes - bytes, dict.clone().bytes - bytes], [5, 5]);
});
