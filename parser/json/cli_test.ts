import { assert, assertEquals } from "@std/assert";
import { DEEP } from "../../_internal/testing/depth.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { COMMANDS } from "../cli.ts";
import type { CommandIo } from "./_cli.ts";
import { parse } from "./parse.ts";
import { treeLines } from "./tree.ts";

interface Run {
  code: number;
  out: string;
  err: string;
}

async function run(
  args: string[],
  input = "",
  files: Record<string, string | Uint8Array> = {},
  settings: Partial<CommandIo> = {},
): Promise<Run> {
  const result: Run = { code: -1, out: "", err: "" };
  const bytesOf = (text: string) => new TextEncoder().encode(text);
  result.code = await runCommands(COMMANDS, ["json", ...args], {
    stdin: () => ReadableStream.from([bytesOf(input)]),
    open(path) {
      const text = files[path];
      if (text === undefined) return Promise.reject(new Deno.errors.NotFound(path));
      const bytes = typeof text === "string" ? bytesOf(text) : text;
      return Promise.resolve({ readable: ReadableStream.from([bytes]), sizeBytes: bytes.length });
    },
    replace(path, bytes) {
      files[path] = bytes;
      return Promise.resolve();
    },
    write: (text) => result.out += text,
    writeError: (text) => result.err += text,
    color: false,
    progress: false,
    ...settings,
  }, { print: (text) => result.out += text, error: (line) => result.err += `${line}\n` });
  return result;
}

Deno.test("`json` prints the tree of the transcript", async () => {
  const text = '{"name": "Go", "year": 2009, "features": ["fast", "simple"]}\n';
  assertEquals(await run([], text), {
    code: 0,
    out: `Parsed successfully!
Type: Object
{
  "name" (String): "Go"
  "year" (Number): 2009
  "features" (Array): [
    (String): "fast"
    (String): "simple"
  ]
}
`,
    err: "",
  });
});

Deno.test("`json` prints the error of the transcript, then the place, and exits 1", async () => {
  assertEquals(await run([], '{"broken": }\n'), {
    code: 1,
    out: "",
    err: `Parse error at position 11: unexpected token '}', expected value
line 1, column 12
{"broken": }
           ^
`,
  });
});

Deno.test("`json --tokens` prints the table of the transcript", async () => {
  const expected = `Tokens:
  LEFT_BRACE     {
  STRING         "x"
  COLON          :
  NUMBER         1
  RIGHT_BRACE    }
  EOF
`;
  assertEquals(await run(["--tokens", '{"x": 1}']), { code: 0, out: expected, err: "" });
  assertEquals((await run(["--tokens"], '{"x": 1}\n')).out, expected);
  const broken = await run(["--tokens", "[1,,"]);
  assertEquals([broken.code, broken.out.split("\n").length], [1, 5]);
});

Deno.test("`json` prints other values with their types", async () => {
  assertEquals((await run([], "[null, true, -0, 1.50, {}, []]")).out.split("\n").slice(1), [
    "Type: Array",
    "[",
    "  (Null): null",
    "  (Boolean): true",
    "  (Number): -0",
    "  (Number): 1.50",
    "  (Object): {}",
    "  (Array): []",
    "]",
    "",
  ]);
  assertEquals((await run([], '"x"')).out, 'Parsed successfully!\nType: String\n"x"\n');
  const colored = await run([], '{"a":1}', {}, { color: true });
  assert(colored.out.startsWith("Parsed successfully!"));
});

Deno.test("`treeLines()` prints deep nesting", () => {
  const levels = DEEP;
  let lines = 0;
  for (const _ of treeLines(parse("[".repeat(levels) + "]".repeat(levels)))) lines++;
  assertEquals(lines, 2 * levels - 1);
});

Deno.test("`json query` prints what a path or pointer selects, numbers as written", async () => {
  const text = '{"items": [{"id": 1.0}, {"id": 12345678901234567890}], "max": 1}';
  assertEquals((await run(["query", "$.items[*].id"], text)).out, "1.0\n12345678901234567890\n");
  assertEquals((await run(["query", "/items/0"], text)).out, '{"id":1.0}\n');
  assertEquals((await run(["query", "$.items[?@.id == $.max].id"], text)).out, "1.0\n");
  assertEquals((await run(["query", "$[", "f"], "", { f: text })).code, 2);
  assertEquals((await run(["query"])).code, 2);
  assertEquals((await run(["query", "$", "absent"])).code, 1);
});

Deno.test("`json format` keeps numbers and repeated keys", async () => {
  const text = '{"b":1.0,"a":[1e2],"b":2}';
  assertEquals((await run(["format", "--compact"], text)).out, `${text}\n`);
  assertEquals(
    (await run(["format", "--sort", "--indent", "1"], text)).out,
    '{\n "a": [\n  1e2\n ],\n "b": 1.0,\n "b": 2\n}\n',
  );
  assertEquals((await run(["format", "--indent", "x"], text)).code, 2);
  assertEquals((await run(["format", "--dialect", "json5"], "{a:+1,}")).out, '{\n  "a": 1\n}\n');
});

Deno.test("`json lines` converts between lines and arrays", async () => {
  assertEquals((await run(["lines"], ' {"a": 1}\n\n[2.0 ]')).out, '{"a":1}\n[2.0]\n');
  assertEquals((await run(["lines", "--to-array"], "1\n2\n")).out, "[\n  1,\n  2\n]\n");
  assertEquals((await run(["lines", "--to-array"], "")).out, "[]\n");
  assertEquals((await run(["lines", "--from-array"], '[1, {"a":[2]}]')).out, '1\n{"a":[2]}\n');
  const broken = await run(["lines"], "1\n2 3\n");
  assertEquals([broken.code, broken.out], [1, "1\n"]);
  assert(broken.err.startsWith("Parse error at position 4: "));
});

Deno.test("`json validate` checks several files and exits 1 for any that fails", async () => {
  const result = await run(["validate", "good", "bad"], "", { good: "[1]", bad: "[1" });
  assertEquals([result.code, result.out], [1, "good: valid\n"]);
  assert(result.err.startsWith("bad: Parse error at position 2: unexpected end of input"));
  assertEquals((await run(["validate"], "{}")).out, "standard input: valid\n");
});

Deno.test("`json` explains itself and refuses unknown words", async () => {
  assert((await run(["--help"])).out.includes("Permissions:"));
  for (
    const args of [["--nope"], ["a", "b"], ["--dialect", "xml"], ["lines", "--dialect", "json5"]]
  ) {
    const result = await run(args, "1");
    assertEquals(result.code, 2, args.join(" "));
    assertEquals(result.out, "");
  }
});

Deno.test("`json` shows progress on a terminal for big files", async () => {
  const text = "[" + " ".repeat(17 << 20) + "]";
  const { err } = await run(["validate", "big"], "", { big: text }, { progress: true });
  assert(err.endsWith("\r\x1b[K"));
});

Deno.test("`json set` and `json remove` change one value and keep the file's form", async () => {
  const text = (bytes: string | Uint8Array) =>
    new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes as Uint8Array);
  const files: Record<string, string | Uint8Array> = {
    a: '\ufeff{\r\n  "port": 80, // http\r\n  "names": ["x"]\r\n}\r\n',
    plain: '{"a": "ä"}\n',
  };
  const changes: [string[], string][] = [
    [["set", "a", "/port", "8080"], '"port": 8080, // http'],
    [["set", "a", "/names/0", "Ada Lovelace"], '["Ada Lovelace"]'],
    [["set", "a", "/names/0", "1.10", "--insert"], '[1.10, "Ada Lovelace"]'],
    [["set", "a", "/names/-", "true", "--string"], '"Ada Lovelace", "true"]'],
    [["remove", "a", "/port"], '{\r\n  "names"'],
  ];
  for (const [args, expected] of changes) {
    assertEquals(await run(args, "", files), { code: 0, out: "", err: "" }, args.join(" "));
    assert(text(files.a!).includes(expected), text(files.a!));
  }
  assert(text(files.a!).startsWith("\ufeff{\r\n"));
  assertEquals((await run(["set", "plain", "/b", "1"], "", files)).code, 0);
  assertEquals(text(files.plain!), '{"a": "ä", "b": 1}\n');
  assertEquals((await run(["set", "-", "/a", "[1]"], "{}")).out, '{"a": [1]}');
  assertEquals((await run(["set", "a", "/x/y/z", "[1"], "", files)).code, 2);
  assertEquals((await run(["remove", "a", "/none"], "", files)).code, 1);
  assert((await run(["set", "a", ".names[0]", "1"], "", files)).err.includes("use /names/0 for"));
});

Deno.test("`json schema` names the lines that break a schema", async () => {
  const files = {
    "data.json": '{\n  "port": "80",\n  "host": {}\n}',
    "good.json": '{"port": 80}',
    "schema.json": '{"properties": {"port": {"type": "integer"}, "host": {"$ref": "host.json"}}}',
    "host.json": '{"type": "string"}',
  };
  const result = await run(
    ["schema", "data.json", "schema.json", "--with", "host.json"],
    "",
    files,
  );
  assertEquals(result, {
    code: 1,
    out: "",
    err:
      'data.json:2: /port must be an integer, not "80"\ndata.json:3: /host must be a string, not an object\n',
  });
  assertEquals(
    (await run(["schema", "good.json", "schema.json"], "", files)).out,
    "good.json: valid\n",
  );
});

Deno.test("`json query --raw` prints texts without quotes, and jq's notation is explained", async () => {
  const text = '{"name": "Ada\\n", "list": ["a", 1]}';
  assertEquals((await run(["query", "--raw", "$.list[*]"], text)).out, "a\n1\n");
  const hints: [string, string][] = [
    [".name", 'use "$.name"'],
    [".list[].x", 'use "$.list[*].x"'],
    ["name", 'use "$.name"'],
    ["$[?@.name =~ 'a']", "search(@.name"],
  ];
  for (const [path, hint] of hints) {
    const { code, err } = await run(["query", path], text);
    assertEquals([code, err.includes(hint)], [2, true], err);
  }
});

Deno.test("`json` names a file that is not UTF-8", async () => {
  const utf16 = Uint8Array.of(0xff, 0xfe, 0x31, 0x00);
  const latin1 = Uint8Array.of(0x22, 0xe9, 0x22);
  const commands = [
    "f",
    "query $[0] f",
    "query $[-1] f",
    "format f",
    "validate f",
    "lines f",
    "set f /a 1",
    "schema f schema",
    "schema schema f",
  ];
  for (const f of [utf16, latin1]) {
    for (const command of commands) {
      const { code, err } = await run(command.split(" "), "", { f, schema: "{}" });
      assertEquals(code, 1, command);
      assert(err.endsWith("Cannot read f: it is not UTF-8 in line 1. Save it as UTF-8.\n"), err);
    }
  }
});

Deno.test("`json` says what may be wrong with a text", async () => {
  const hints: [string, string][] = [
    ['{"a": 1,}', "--dialect jsonc"],
    ["// x\n[]", "--dialect jsonc"],
    ["{a: 1}", "--dialect json5"],
    ['{"a": 1}\n{"a": 2}\n', "json lines"],
    ['{"a":\u00a01}', "no-break space (U+00A0)"],
  ];
  for (const [file, hint] of hints) {
    for (const args of [["f"], ["validate", "f"], ["query", "$", "f"]]) {
      const { code, err } = await run(args, "", { f: file });
      assertEquals([code, err.includes(hint)], [1, true], `${args[0]}: ${err}`);
    }
  }
});

Deno.test("`json lines` says why a file is not JSON Lines", async () => {
  const cases = {
    "[\n1\n]": "--from-array",
    "1\r2\r": "CR alone",
    "// a\n1": "no comments",
    "1\n[2,]": "trailing commas",
  };
  for (const [file, hint] of Object.entries(cases)) {
    const { code, err } = await run(["lines", "file"], "", { file });
    assert(code === 1 && err.includes(hint), err);
  }
});

Deno.test("`json schema` refuses an unknown keyword, unless it is allowed", async () => {
  const files = { a: "1", s: '{ "widget": "slider" }' };
  const { code, err } = await run(["schema", "a", "s"], "", files);
  assertEquals(code, 1);
  assert(err.includes('"/widget" is not a keyword'), err);

  const { out } = await run(["schema", "a", "s", "--allow-keyword", "widget"], "", files);
  assertEquals(out, "a: valid\n");
});

Deno.test("`json schema --dialect` holds for the schema too", async () => {
  const { out } = await run(["schema", "--dialect=jsonc", "a", "s"], "", {
    a: "1",
    s: "{} // all",
  });
  assertEquals(out, "a: valid\n");
});

Deno.test("`json` keeps the order of members whose keys are numbers", async () => {
  const text = '{"b":0,"08":1,"10":{"2":2,"1":1},"9":3}';
  for (const args of [["format", "--compact"], ["lines"], ["query", "$"]]) {
    assertEquals((await run(args, text)).out, `${text}\n`);
  }
  assertEquals((await run(["query", "$[-1].*"], '[{"2":2,"1":1}]')).out, "2\n1\n");
  assertEquals((await run(["print"], '{"2":0,"1":0}')).out.match(/"\d"/g), ['"2"', '"1"']);
});

Deno.test("`json format` changes only white space", async () => {
  const text = String.raw`{"a":1E+2,"\u00e9":"\/\u0041","a":[-0.0]}`;
  assertEquals((await run(["format"], text)).out.replaceAll(/\s/g, ""), text);
});

Deno.test("`json set` explains a negative number and a denied write", async () => {
  const files = { "a.json": "{}" };
  assert((await run(["set", "a.json", "/n", "-5"], "", files)).err.includes('"--"'));

  const replace = () => Promise.reject(new Deno.errors.PermissionDenied("denied"));
  const { code, err } = await run(["set", "a.json", "/n", "--", "-5"], "", files, { replace });
  assertEquals([code, err], [1, "Cannot write a.json through a new file in its folder: denied\n"]);
});
