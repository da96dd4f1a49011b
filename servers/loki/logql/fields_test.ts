import { assertEquals, assertThrows } from "@std/assert";
import { findInJson, parseJsonPath, scanJson, scanLogfmt, toLabelName } from "./fields.ts";
import { formatQuery } from "./format.ts";
import { LinePattern } from "./_line_pattern.ts";
import { literalsOf } from "./_literals.ts";
import {
  addressesIn,
  faultOf,
  ipMatcher,
  parseBytes,
  parseGoSeconds,
  parseSeconds,
} from "./units.ts";

Deno.test("scanJson() visits the scalars of objects, and tells whether the text is an object", () => {
  const nested = (depth: number) => `${'{"a":'.repeat(depth)}{}${"}".repeat(depth)}`;
  const cases = {
    ' { "a" : "x\\"\\\\" , "b" : { "c" : -1.5e3 , "d" : { } } , "e" : true }':
      'a="x"\\" b_c=-1.5e3 e=true ok',
    '{"a":[],"b":[1,"]",{"c":null}],"c":null,"":1,"1 x":2}': "_1_x=2 ok",
    [`{"${"k".repeat(1025)}":1,"a":"\\u0041\\t"}`]: 'a="A\t" ok',
    [nested(64)]: "ok",
    [nested(65)]: "no",
    [`{"a":${"[".repeat(64)}${"]".repeat(64)}}`]: "ok",
    [`{"a":${"[".repeat(65)}${"]".repeat(65)}}`]: "no",
    '{"a":1,b:2}': "a=1 no",
    '{"a" 1}': "no",
    '{"a":}': "no",
    '{"a":"x}': "no",
    '{"a":[nope]}': "no",
    '{"a":1]': "a=1 no",
    "[1]": "no",
  };
  for (const [text, expected] of Object.entries(cases)) {
    const found: string[] = [];
    const isObject = scanJson(
      text,
      (name, value, _, isString) => found.push(`${name}=${isString ? `"${value}"` : value}`),
    );
    assertEquals([...found, isObject ? "ok" : "no"].join(" "), expected, text);
  }
  assertEquals([" a-b ", "é", "_a1"].map(toLabelName), ["a_b", "_", "_a1"]);
});

Deno.test("findInJson() gives the first value at a path, and nothing for text that is not JSON", () => {
  const text = '{"a":{"b":[5,{"c":"x"}]},"a":6,"n":null,"d-e":7}';
  const values = {
    "a.b[1].c": "x",
    'a["b"][0]': "5",
    "a.b[0].z": "",
    n: "",
    "d-e": "7",
    z: "",
    "a.b": '[5,{"c":"x"}]',
  };
  for (const [path, value] of Object.entries(values)) {
    assertEquals(findInJson(text, parseJsonPath(path)), value, path);
  }
  assertEquals(["1", '{"b":', '{"a":1,'].map((it) => findInJson(it, ["a"])), [
    undefined,
    undefined,
    "1",
  ]);
  for (const path of [".a", "a b", "a[", ""]) {
    assertThrows(() => parseJsonPath(path), Error, "cannot parse", path);
  }
});

Deno.test("scanLogfmt() goes on after a fault unless it is strict, and names the first", () => {
  const cases = {
    ' a=1\tb c= d="x y\\n"': ["a:1,b:,c:,d:x y\n", "a:1,b:,c:,d:x y\n", undefined],
    "a=1 =x b=2 c==": ["a:1,b:2", "a:1", "pos 5 : unexpected '='"],
    'a"b c=2': ["c:2", "", "pos 2 : unexpected '\"'"],
    'a="x"y b=2': ["b:2", "", "pos 6 : unexpected 'y'"],
    'a=1 b="x': ["a:1", "a:1", "pos 9 : unterminated quoted value"],
  };
  for (const [text, [lenient, strict, fault]] of Object.entries(cases)) {
    for (const isStrict of [false, true]) {
      const found: string[] = [],
        given = scanLogfmt(text, isStrict, (...pair) => found.push(pair.join(":")));
      assertEquals([found.join(), given?.replace("logfmt syntax error at ", "")], [
        isStrict ? strict : lenient,
        fault,
      ], text);
    }
  }
});

Deno.test("LinePattern matches literals in order, with some text for each capture", () => {
  const pattern = new LinePattern("a<_>b<_>c");
  const lines = {
    a1b2c: true,
    abb2c: true,
    ab2c: false,
    a1bc: false,
    x1b2c: false,
    a1b2x: false,
    a12c: false,
  };
  for (const [line, fits] of Object.entries(lines)) assertEquals(pattern.test(line), fits, line);
  const extract = (source: string, line: string) => {
    const found: string[] = [];
    new LinePattern(source).extract(line, (...pair) => found.push(pair.join("=")));
    return found.join();
  };
  assertEquals([extract("<a>", ""), extract("<a>-<_>-<b>", "1-2-3-4"), extract("<a>-<b>", "1")], [
    "",
    "a=1,b=3-4",
    "a=1",
  ]);
});

Deno.test("literalsOf() gives the longest text of each branch, and the others of a single one", () => {
  const cases = {
    "a\\.b|cd": "a.b,cd; exactly",
    "(?i)abcd.x.efg.hi": "abcd; efg,hi; in any case",
    "abcd?(e|f)gh": "abc; gh",
    "abc.de|fg": "abc,fg",
    "a|.": undefined,
    "a(?s)b": undefined,
    [Array(33).fill("a").join("|")]: undefined,
  };
  for (const [pattern, expected] of Object.entries(cases)) {
    const found = literalsOf(pattern);
    const parts = found &&
      [
        `${found.texts}`,
        `${found.others}`,
        found.isExact && "exactly",
        found.ignoreCase && "in any case",
      ];
    assertEquals(parts?.filter(Boolean).join("; "), expected, pattern);
  }
});

Deno.test("Durations and sizes are read as Go and its humanize package read them", () => {
  const seconds = {
    0: 0,
    "-1m30s": -90,
    "+.5h": 1800,
    "1µs": 1e-6,
    "1d": 86_400,
    1: undefined,
    "1s ": undefined,
    ["1s".repeat(33)]: undefined,
  };
  for (const [text, value] of Object.entries(seconds)) {
    assertEquals(parseSeconds(text), value, text);
  }
  const bytes = {
    "1,000": 1000,
    "1.5 kb": 1500,
    "2MiB": 2 ** 21,
    "1x": undefined,
    ["1".repeat(65)]: undefined,
  };
  for (const [text, value] of Object.entries(bytes)) assertEquals(parseBytes(text), value, text);
  assertEquals(["1h2x", "12", "x"].map((text) => faultOf(parseGoSeconds, text)), [
    'time: unknown unit "x" in duration "1h2x"',
    'time: missing unit in duration "12"',
    'time: invalid duration "x"',
  ]);
  assertEquals([faultOf(parseBytes, "1 XB"), faultOf(parseBytes, "x"), faultOf(Number, "1x")], [
    "unhandled size name: xb",
    'strconv.ParseFloat: parsing "": invalid syntax',
    'strconv.ParseFloat: parsing "1x": invalid syntax',
  ]);
});

Deno.test("ipMatcher() takes an address, a range or a network of one family", () => {
  const addresses = addressesIn("10.0.0.1:80 10.0.0.9 1110.0.0.1 ::1. ::ffff:10.0.0.1");
  const cases = {
    "10.0.0.9": "10.0.0.9",
    "10.0.0.2-10.0.0.9": "10.0.0.9",
    "10.0.0.1/32": "10.0.0.1,10.0.0.1",
    "::/64": "::1,::ffff:10.0.0.1",
  };
  for (const [pattern, expected] of Object.entries(cases)) {
    assertEquals(addresses.filter(ipMatcher(pattern)).join(), expected);
  }
  for (const pattern of ["host", "10.0.0.1/33", "10.0.0.1/", "::/129", "10.0.0.1-::1"]) {
    assertThrows(() => ipMatcher(pattern), Error, "invalid pattern", pattern);
  }
});

Deno.test("formatQuery() puts spaces between words and operators, and none around a match", () => {
  for (
    const query of [
      '{a="b"} | json != "x" | c=~"d" | e > 1',
      'sum by (a, b) (rate({a!="b"}[5m])) != bool 1',
    ]
  ) {
    assertEquals(formatQuery(query.replace(/[(){}[\],]/g, " $& ")), query);
  }
});
