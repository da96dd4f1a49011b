import { assertEquals, assertMatch, assertThrows } from "@std/assert";
import { parseYaml, valueOf, type YamlNode } from "./parser.ts";
import { YamlError } from "./scanner.ts";

function plain(node: YamlNode): unknown {
  if (node.kind === "scalar") return valueOf(node);
  if (node.kind === "list") return node.items.map(plain);
  return Object.fromEntries([...node.entries].map(([key, { node }]) => [key, plain(node)]));
}

Deno.test("`parseYaml()` reads every style of collection and scalar", () => {
  const cases: [text: string, value: unknown][] = [
    ["a:\n- b: 1\n  c:\n- - x\n  - y\nd: # none", { a: [{ b: 1, c: null }, ["x", "y"]], d: null }],
    ["a: [b, { c: d, e }, f: g,\n  80:80, ]", {
      a: ["b", { c: "d", e: null }, { f: "g" }, "80:80"],
    }],
    ['{"a":"b","c":[1]}', { a: "b", c: [1] }],
    ["? a\n: b\n'c d' : e#f #g", { a: "b", "c d": "e#f" }],
    ["a: one\n  two\n\n  --three", { a: "one two\n--three" }],
    [`- 'it''s\n  here'\n- "\\u00e9\\t\\\n  x"`, ["it's here", "é\tx"]],
    ["- |\n  a\n  \tb: # c\n\n- |+\n  a\n\n- |2-\n    a\n", ["a\n\tb: # c\n", "a\n\n", "  a"]],
    ["a: >\n  b\n  c\n\n  d\n    e\n  f\n", { a: "b c\nd\n  e\nf\n" }],
    ["&k !!str 1: a\nb: *k", { 1: "a", b: "1" }],
    ["? a\n? b\n: c", { a: null, b: "c" }],
    ["[? a, ! 1, !!int '2', -0x10, 1e999]", [{ a: null }, "1", 2, -16, "1e999"]],
    ["{ '<<': 1, a: , b:}", { "<<": 1, a: null, b: null }],
    ["a: |\n  b", { a: "b" }],
    ["a: |\n   ", { a: "" }],
    ["a: >\n\n  b\nc: |\nd: 1", { a: "\nb\n", c: "", d: 1 }],
    ["a: [\n\tb]\n\t", { a: ["b"] }],
    ["a: --- b\n---c: '\\n'", { "a": "--- b", "---c": "\\n" }],
    ["[~, True, no, 0x1f, 010, 1_000, -1.5e1, 1.2.3, !!str 1, '1']", [
      null,
      true,
      "no",
      31,
      8,
      1_000,
      -15,
      "1.2.3",
      "1",
      "1",
    ]],
    ["- &a { x: 1, y: 1 }\n- &b\n  x: 2\n  z: 2\n- y: 3\n  <<: [*a, *b]", [{ x: 1, y: 1 }, {
      x: 2,
      z: 2,
    }, { x: 1, y: 3, z: 2 }]],
  ];
  for (const [text, value] of cases) assertEquals(parseYaml(text).map(plain), [value], text);
  assertEquals(parseYaml("|\na\n---\nb\n---\nc").map(plain), ["a\n", "b", "c"]);
  assertEquals(parseYaml("%YAML 1.2\n---\na\n...\n--- b").map(plain), ["a", "b"]);
});

Deno.test("`parseYaml()` keeps tags, and the positions of keys through merges", () => {
  const text = "base: &base\n  ports: !override\n    - 1\nown: { <<: *base, tty: !reset }";
  const [root] = parseYaml(text) as [YamlNode & { kind: "mapping" }];
  const own = root.entries.get("own")!.node as typeof root;
  assertEquals([...own.entries].map(([key, { offset, node }]) => [key, offset, node.tag]), [
    ["ports", text.indexOf("ports"), "!override"],
    ["tty", text.indexOf("tty"), "!reset"],
  ]);
});

Deno.test("`parseYaml()` says what is wrong, and where", () => {
  const doubling = Array.from({ length: 30 }, (_, at) => `- &a${at + 1} [*a${at}, *a${at}]`);
  const cases: [text: string, line: number, message: RegExp][] = [
    ["a: 1\nb: c: d", 2, /needs quotes/],
    ["a:\n    b: [1]\n  c: 2", 3, /not indented like/],
    ["a: 1\nb", 2, /expected a key/],
    ["a: 1\na: 2", 2, /duplicated key/],
    ["a:\n\tb: 1", 2, /a tab/],
    ["a:\u00a0b", 1, /no-break space/],
    ["a: 1\nb: 'c\nd: e", 2, /quote is not closed/],
    ["a: [${B}]", 1, /expected a comma/],
    ['a: "\\d"', 1, /unknown escape/],
    ["a: &a [*a]", 1, /names no anchor/],
    [
      `[&a {${[...Array(2_000).keys()]}}${", {<<: *a}".repeat(2_000)}]`,
      1,
      /merges make it too large/,
    ],
    ["'a'\nb", 2, /does not belong/],
    ["a: 'b' c", 1, /expected the end of the line/],
    ["a: &x &y b", 1, /only one anchor/],
    ["a: & b", 1, /needs a name/],
    ["[a,, b]", 1, /a value before the comma/],
    ["a: 1\nb: [c,\n", 2, /not closed by \]/],
    ["? [a]\n: b", 1, /a key must be a single value/],
    ["a: @b", 1, /cannot begin with @/],
    ["a: - b", 1, /cannot begin with -/],
    ["a: b\n \u00a0c", 2, /no-break space/],
    ["a: | b", 1, /begins on the next line/],
    ['a: "\\U00110000"', 1, /needs 8 hexadecimal digits/],
    ["<<: 1", 1, /needs a mapping/],
    ["a\n... b", 2, /only a comment/],
    ["[".repeat(100_000), 1, /too deeply/],
    [["- &a0 x", ...doubling].join("\n"), 20, /too large/],
  ];
  for (const [text, line, message] of cases) {
    const error = assertThrows(() => parseYaml(text), YamlError);
    assertMatch(error.message, message);
    assertEquals(text.slice(0, error.offset).split("\n").length, line, error.message);
  }
});
