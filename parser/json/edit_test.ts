import { assertEquals, assertGreater, assertThrows } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { JsonDocument } from "./document.ts";
import { edit, editAll, type EditOptions } from "./edit.ts";
import { JsonSyntaxError } from "./error.ts";
import { parse } from "./parse.ts";
import { JsonPointerError } from "./pointer.ts";
import { JsonValueError } from "./stringify.ts";

const CONFIG = `{
  // where to listen
  "port": 80, // the default
  "hosts": ["a", "b"],
  "empty": {},
  "list": [
    1, // one
    2 // two
  ],
  /* the last */
  "nested": { "deep": [true] }
}
`;

Deno.test("`edit()` changes only what it must", () => {
  const table: [string, unknown, string, string][] = [
    ["/port", 8080, '"port": 80,', '"port": 8080,'],
    ["/hosts/1", "x", '"b"]', '"x"]'],
    ["/hosts/-", "c", '"b"]', '"b", "c"]'],
    ["/hosts/0", undefined, '["a", "b"]', '["b"]'],
    ["/hosts/1", undefined, '["a", "b"]', '["a"]'],
    ["/list/-", 3, "2 // two\n", "2, // two\n    3\n"],
    ["/list/0", undefined, "    1, // one\n", ""],
    ["/list/1", undefined, "1, // one\n    2 // two\n", "1 // one\n"],
    ["/port", undefined, '  "port": 80, // the default\n', ""],
    ["/nested/more", [1], "[true] }", '[true], "more": [\n    1\n  ] }'],
    ["/nested/deep/0", null, "[true]", "[null]"],
    ["/new", 1, "[true] }\n", '[true] },\n  "new": 1\n'],
    ["/empty/a/b", 1, "{},", '{\n    "a": {\n      "b": 1\n    }\n  },'],
  ];
  for (const [path, value, before, after] of table) {
    const from = before.replaceAll("\\\n", "\n");
    const to = after.replaceAll("\\\n", "\n");
    assertEquals(CONFIG.split(from).length, 2, `${path}: ${from}`);
    assertEquals(edit(CONFIG, path, value), CONFIG.replace(from, () => to), path);
  }
});

Deno.test("`edit()` keeps layout, line ends and dialect", () => {
  const table: [string, string, unknown, string, EditOptions?][] = [
    ['{"a":1}', "/b", 2, '{"a":1, "b": 2}'],
    ["[]", "/0", 1, "[1]"],
    ["[1]", "/0", undefined, "[]"],
    ["{}", "/a", { b: 1 }, '{"a": {"b":1}}'],
    ["1", "", [2], "[2]"],
    ["/* x */ 1 // y", "", 2, "/* x */ 2 // y"],
    ['{\r\n\t"a": 1\r\n}', "/b", [1], '{\r\n\t"a": 1,\r\n\t"b": [\r\n\t\t1\r\n\t]\r\n}'],
    ["[\n  1,\n  2,\n]", "/-", 3, "[\n  1,\n  2,\n  3,\n]"],
    ["{a: 'x', b: +1,}", "/a", "y", '{a: "y", b: +1,}', { dialect: "json5" }],
    ["{a: 'x', b: 0x10}", "/b", undefined, "{a: 'x'}", { dialect: "json5" }],
    ['{"a":1,"a":2}', "/a", 3, '{"a":1,"a":3}'],
    ["{\n}", "/a", 1, '{\n  "a": 1\n}'],
    ["{\n  // todo\n}", "/a", 1, '{\n  // todo\n  "a": 1\n}'],
  ];
  for (const [text, path, value, expected, options] of table) {
    assertEquals(edit(text, path, value, options), expected, `${text} ${path}`);
  }
});

Deno.test("`edit()` takes what people's files have, and inserts anywhere", () => {
  const before = { insert: true };
  const table: [string, string, unknown, string, EditOptions?][] = [
    ['\ufeff{"a":1}', "/a", 2, '\ufeff{"a":2}'],
    ["", "", { a: 1 }, '{"a":1}\n'],
    ["", "/a/b", 1, '{"a":{"b":1}}\n'],
    ["// settings\n", "/a", 1, '// settings\n{\n  "a": 1\n}\n'],
    ['{"a":1,"b":0,"a":2}', "/a", undefined, '{"b":0}'],
    ["[1, 2]", "/1", 9, "[1, 9, 2]", before],
    ["[1, 2]", "/0", 9, "[9, 1, 2]", before],
    ["[1, 2]", "/2", 9, "[1, 2, 9]", before],
    ["[\n  1, // one\n  // two\n  2\n]", "/1", 9, "[\n  1, // one\n  9,\n  // two\n  2\n]", before],
    ["[ // all\n  1\n]", "/0", [], "[ // all\n  [],\n  1\n]", before],
    ["{a: 1}", "/a", -Infinity, "{a: -Infinity}", { dialect: "json5" }],
    ["[1]", "/0", 12345678901234567890n, "[12345678901234567890]"],
  ];
  for (const [text, path, value, expected, options] of table) {
    assertEquals(edit(text, path, value, options), expected, `${text} ${path}`);
  }
  const changed = editAll('{"a":[1,2],"b":3}', [
    { path: "/a/0", value: 0, insert: true },
    { path: "/b", value: undefined },
    { path: ["c"], value: null },
  ]);
  assertEquals(JSON.parse(changed), { a: [0, 1, 2], c: null });
});

Deno.test("`edit()` writes the value that it was given, or refuses it", () => {
  const values = [new Map([["a", 1]]), new Set([1]), new Uint8Array(2), /x/, NaN, { a: Infinity }, [
    new Map(),
  ]];
  for (const value of values) {
    assertThrows(() => edit('{"a":1}', "/a", value), JsonValueError);
  }
  assertThrows(() => edit("[1]", "/0", () => {}), JsonValueError);
});

Deno.test("`edit()` gives the text of the edited value, on random edits (seeded)", () => {
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed);
    let edits = 0;
    for (let round = 0; round < 60; round++) {
      let text = [CONFIG, '{"a":[1,2,{"b":3}],"c":{}}', "[\n\t[1], // x\n\t{}\n]"][round % 3]!;
      for (let step = 0; step < 15; step++) {
        const value = parse(text, { dialect: "jsonc" });
        const path: (string | number)[] = [];
        let at = value;
        while (typeof at === "object" && at !== null && random(4) > 0) {
          const keys = Object.keys(at);
          const key = keys.length === 0 || random(4) === 0
            ? Array.isArray(at) ? "-" : `new${random(50)}`
            : keys[random(keys.length)]!;
          path.push(key);
          if (!Object.hasOwn(at, key)) break;
          at = (at as Record<string, unknown>)[key];
        }
        if (path.length === 0) continue;
        const exists = path.at(-1) !== "-" && !String(path.at(-1)).startsWith("new");
        const item = exists && random(3) === 0
          ? undefined
          : [1, "x", [1, { y: 2 }], {}, null, { k: [] }][random(6)];
        const parent = path.slice(0, -1)
          .reduce<unknown>((node, key) => (node as Record<string, unknown>)[key], value);
        const last = path.at(-1)!;
        if (Array.isArray(parent)) {
          if (item === undefined) parent.splice(Number(last), 1);
          else parent[last === "-" ? parent.length : Number(last)] = item;
        } else if (item === undefined) delete (parent as Record<string, unknown>)[last];
        else (parent as Record<string, unknown>)[last] = item;
        const before = text;
        if (item === undefined && !exists) continue;
        text = edit(text, path, item);
        edits++;
        assertEquals(
          parse(text, { dialect: "jsonc" }),
          value,
          `seed ${seed}: ${path} in ${before}\n-> ${text}`,
        );
      }
    }
    assertGreater(edits, 300);
  }
});

Deno.test("`edit()` refuses what cannot be done", () => {
  for (
    const [path, value] of [["/port/x", 1], ["/hosts/9", 1], ["/none", undefined], [
      "",
      undefined,
    ]] as const
  ) {
    const error = assertThrows(() => edit(CONFIG, path, value), JsonPointerError);
    assertEquals(error.code, "not-found", path);
  }
  assertThrows(() => edit('{"a":', "/a", 1), JsonSyntaxError);
  assertEquals(edit("[".repeat(200_000) + "]".repeat(200_000), "/0", 1), "[1]");
});

Deno.test("`JsonDocument` reads one value without the rest", () => {
  const text =
    '{"a": [1, {"b\\n": "x]}"}, "\\""], "c": {"d": null}, "a2": tru, "dup": 1, "dup": 2}';
  const document = new JsonDocument(text);
  assertEquals(document.get("/a/1/b\n"), "x]}");
  assertEquals(document.get("/a"), [1, { "b\n": "x]}" }, '"']);
  assertEquals(document.get("/c/d"), null);
  assertEquals(document.has("/c/d"), true);
  assertEquals(document.get("/c/x"), undefined);
  assertEquals(document.has("/a/9"), false);
  assertEquals(document.get("/dup"), 2);
  assertEquals(document.keys(""), ["a", "c", "a2", "dup"]);
  assertEquals([document.length("/a"), document.length("/c"), document.length("/c/d")], [3, 1, 0]);
  assertEquals([document.type("/a"), document.type("/c"), document.type("/dup")], [
    "Array",
    "Object",
    "Number",
  ]);
  assertEquals(new TextDecoder().decode(document.raw("/c")), '{"d": null}');
  const error = assertThrows(() => document.get("/a2"), JsonSyntaxError);
  assertEquals(error.offset, text.indexOf("tru") + 3);
  assertThrows(() => document.validate(), JsonSyntaxError);
});

Deno.test("`JsonDocument` throws only its error for malformed texts", () => {
  for (
    const text of [
      "",
      "{",
      '{"a"',
      '{"a":',
      '{"a":1',
      "[1",
      "[1 2]",
      '{"a" 1}',
      "{a:1}",
      '{"',
      '["a',
      "]",
    ]
  ) {
    const document = new JsonDocument(text);
    for (const pointer of ["", "/a", "/0", "/0/0"]) {
      try {
        document.get(pointer);
      } catch (error) {
        if (!(error instanceof JsonSyntaxError)) throw new Error(text, { cause: error });
      }
    }
  }
  const levels = 1_000_000;
  const deep = new JsonDocument("[".repeat(levels) + "]".repeat(levels));
  assertEquals(deep.length("/0"), 1);
});

Deno.test("`edit()` makes an array for a first or an appended item", () => {
  for (const path of [["hosts", 0], ["hosts", -1], ["hosts", "-"], "/hosts/-"]) {
    assertEquals(edit("{}", path, "a"), '{"hosts": ["a"]}');
  }
  assertEquals(edit("", [0, "ports", 0], 80), '[{"ports":[80]}]\n');
  assertEquals(edit('{"hosts": ["a"]}', ["hosts", -1], "b"), '{"hosts": ["a", "b"]}');

  assertEquals(edit("{}", "/hosts/0", "a"), '{"hosts": {"0":"a"}}');
  assertEquals(edit("{}", ["ports", 80], "a"), '{"ports": {"80":"a"}}');
  assertEquals(edit('{"-1": 1}', [-1], 2), '{"-1": 2}');
});

Deno.test("`editAll()` gives the text that `edit()` gives for each change in turn (seeded)", () => {
  const texts = [
    CONFIG,
    CONFIG.replaceAll("\n", "\r\n"),
    `\ufeff${CONFIG}`,
    '{"port":1,"hosts":[1,[2]],"list":[{"a":1},2],"port":3}',
    '{"port": [\n\t1\n], "hosts": [\n    1, 2\n  ], "list": [1,\r\n 2],\n "empty": {"a": 1}}',
  ];
  const paths = ["", "/port", "/port/a", "/hosts", "/hosts/0", "/hosts/1", "/list/0", "/list/1"]
    .concat("/list/0/a", "/list/-", "/empty", "/empty/a", "/hosts/01");
  const values = [1, 2, "a\nb", null, {}, { a: [1] }, [1, { a: 2 }], undefined, NaN];
  const outcomeOf = (run: () => string) => {
    try {
      return run();
    } catch (error) {
      return String(error);
    }
  };

  for (const seed of drawSeeds(3)) {
    const random = new Random(seed);
    for (let round = 0; round < 1_000; round++) {
      const text = random.pick(texts);
      const edits = Array.from({ length: 2 + random.below(6) }, () => ({
        path: random.pick(paths.slice(random.chance(0.9) ? 1 : 0)),
        value: random.pick(values.slice(0, random.chance(0.9) ? -2 : undefined)),
        insert: random.chance(0.05),
      }));
      const inTurn = () =>
        edits.reduce((now, { path, value, insert }) => edit(now, path, value, { insert }), text);
      assertEquals(outcomeOf(() => editAll(text, edits)), outcomeOf(inTurn), `Seed ${seed}`);
    }
  }
});

Deno.test("`editAll()` refuses an edit with an unknown field, such as a JSON Patch", () => {
  const patch = JSON.parse('[{ "op": "add", "path": "/1", "value": "b" }]');
  assertThrows(() => editAll('["a", "c"]', patch), TypeError, "applyPatch()");
});

Deno.test("`edit()` keeps a comment on the next member of a removed one's line", () => {
  const text = '{\n  "a": 1, /* about b */ "b": 2\n}';
  assertEquals(edit(text, "/a", undefined).includes('/* about b */ "b": 2'), true);
});
