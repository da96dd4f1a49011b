// @ts-nocheck: tests need no type annotations
/** The fast writer of `stringify()` gives the results of the general one, and runs the same code of the caller. */
import { assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { USES_BEFORE_COMPILING } from "./_copiers.ts";
import { writeAny } from "./_write_any.ts";
import { prepareRoot } from "./_written_form.ts";
import { JsonNumber, parse, RepeatedMembers, stringify } from "./mod.ts";

const KEY_LISTS = [
  ["id"],
  ["id", "name", "tags"],
  ["name", "id", "tags"],
  ["", 'a"\\', "\u2028", "\ud800", "${a}", "*/"],
  ["constructor", "toString", "rawJSON", "toJSON"],
  ["__proto__", "id"],
  ["b", "10", "2"],
];
const PLAIN = [0, 7, -1.5, 1e21, 5e-324, "", "tea", 'a"\n', "😀", "\udc00", true, false, null];
const SPECIAL = [
  ...[undefined, Symbol("s"), () => 1, -0, NaN, Infinity, -Infinity, 2n ** 64n],
  ...[Object(1), Object(-0), Object("s"), Object(false), Object(1n), new Date(0), new Date(NaN)],
  ...[new JsonNumber("1.0"), new JsonNumber("0x1F"), new JsonNumber("NaN")],
  ...["1.50", '"\\u0041"', "null"].map((text) => JSON.rawJSON?.(text)),
  ...[{}, [], new Array(2), Object.create(null), Object.create({ inherited: 1 })],
  parse('{"b":1,"10":2,"2":3}', { numbers: "source" }),
];
const REFUSED = [
  ...[new Map(), new Set(), new ArrayBuffer(1), new Uint8Array(1), /a/, Promise.resolve()],
  new Error("refused"),
];

class Instance {}

/** Draws a value whose getters, proxies and `toJSON()` note their calls in `log`. */
function drawValue(random, log, depth = 0) {
  if (depth > 3 || depth > 0 && random.chance(0.5)) {
    return random.pick(random.chance(0.85) ? PLAIN : random.chance(0.95) ? SPECIAL : REFUSED);
  }

  const inner = () => drawValue(random, log, depth + 1);
  const list = () => Array.from({ length: random.pick([0, 1, 2, 4]) }, inner);
  const object = (keys = random.pick(KEY_LISTS)) =>
    Object.fromEntries(keys.map((key) => [key, inner()]));
  const noted = (what, result) => {
    log.push(what);
    return result;
  };
  const withGetter = (container) => {
    const [key = "0", value] = Object.entries(container).at(-1) ?? [];
    const get = () => noted(`get ${key}`, value ?? log.length);
    return Object.defineProperty(container, key, { get, enumerable: true });
  };
  const proxied = (container) =>
    new Proxy(container, {
      get: (target, key) => noted(`trap ${String(key)}`, target[key]),
      ownKeys: (target) => noted("keys", Reflect.ownKeys(target).reverse()),
    });

  return random.pick([
    ...Array(6).fill(object),
    ...Array(4).fill(list),
    () => withGetter(object()),
    () => withGetter(list()),
    () => proxied(object()),
    () => proxied(list()),
    () => Object.setPrototypeOf(object(), random.pick([null, Instance.prototype])),
    () => new RepeatedMembers(list()),
    (result = inner()) => ({ toJSON: (key) => noted(`toJSON ${key}`, result) }),
    (items = list(), change = random.pick(["pop", "push"])) =>
      Object.assign(items, { 0: { toJSON: () => items[change](1) } }),
    () => Array(random.pick([60, 70])).fill().reduce((value) => [value], inner()),
  ])();
}

function outcomeOf(seed, write) {
  const random = new Random(seed);
  const log = [];
  const value = drawValue(random, log);
  try {
    return { text: write(value, random.pick(["null", "error", "literal"])), log };
  } catch ({ name, code, message }) {
    return { name, code, message, log };
  }
}

Deno.test("`stringify()` writes one line as its general writer does (seeded)", () => {
  for (const keys of KEY_LISTS) {
    const object = Object.fromEntries(keys.map((key) => [key, 1]));
    const common = Array(USES_BEFORE_COMPILING).fill(object);
    assertEquals(stringify(common), JSON.stringify(common));
  }

  for (const seed of drawSeeds(2_000)) {
    assertEquals(
      outcomeOf(seed, (value, nonFinite) => stringify(value, { nonFinite })),
      outcomeOf(seed, (value, nonFinite) => writeAny(prepareRoot(value), nonFinite)),
      `seed ${seed}`,
    );
  }
});

Deno.test("`stringify()` writes more kinds of objects than it remembers", () => {
  const objects = Array.from({ length: 3_000 }, (_, at) => ({ [`a${at}`]: 1, [`b${at % 90}`]: 2 }));
  assertEquals(stringify(objects), JSON.stringify(objects));
});

Deno.test("`stringify()` calls an inherited `toJSON()` once", () => {
  Array.prototype.toJSON = function () {
    return [...this, 0];
  };
  try {
    assertEquals(stringify({ list: [1] }), '{"list":[1,0]}');
  } finally {
    delete Array.prototype.toJSON;
  }
});
