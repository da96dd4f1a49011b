import { assert, assertEquals, assertThrows } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { JsonSyntaxError } from "./error.ts";
import { format } from "./format.ts";
import { parse } from "./parse.ts";
import { tokenize } from "./tokenize.ts";

Deno.test("`format()` keeps every comment of JSONC, where it belongs", () => {
  const text = `// the file
{"b":1.10, // behind b
/* before a */ "a" : /* in a */ [ // into the list
1, /* two */ 2, 3 /* three */
// the last
], "e":{}, "f":{ /* nothing */ },
"a":0x,}`.replace("0x", "0") + " // behind all\n// the end";
  const expected = `// the file
{
  "b": 1.10, // behind b
  /* before a */
  /* in a */
  "a": [
    // into the list
    1,
    /* two */
    2,
    3 /* three */
    // the last
  ],
  "e": {},
  "f": {
    /* nothing */
  },
  "a": 0
} // behind all
// the end
`;
  assertEquals(format(text, { dialect: "jsonc" }), expected);
  assertEquals(format(expected, { dialect: "jsonc" }), expected);
  assertEquals(
    format(text, { dialect: "jsonc", indent: 0, keyOrder: "sorted" }),
    "/* the file *//* before a *//* in a */".slice(0, 14) +
      '{/* before a *//* in a */"a":[/* into the list */1,/* two */2,3/* three *//* the last */],' +
      '"a":0,"b":1.10/* behind b */,"e":{},"f":{/* nothing */}}/* behind all *//* the end */\n',
  );
});

Deno.test("`format()` gives plain texts as `stringify()` does, and refuses what is malformed", () => {
  assertEquals(
    format('{"a":[1,{"b":[]}],"a":"//"}'),
    '{\n  "a": [\n    1,\n    {\n      "b": []\n    }\n  ],\n  "a": "//"\n}\n',
  );
  assertEquals(format("{a:'x', b:0x1F}", { dialect: "json5", indent: 0 }), '{"a":"x","b":31}\n');
  assertThrows(() => format("[1 /* x */ 2]", { dialect: "jsonc" }), JsonSyntaxError);
  assertThrows(() => format("[1] // x"), JsonSyntaxError);
});

Deno.test("`format()` loses no comment and changes no value, on random texts (seeded)", () => {
  for (const seed of drawSeeds([3])) {
    const random = randomIntegers(seed);
    let count = 0;
    const gap = () =>
      [
        "",
        " ",
        "\n",
        `/* ${++count} */`,
        ` // ${++count}\n`,
        `\n/* ${++count}\n x */ `,
      ][random(9)] ??
        "";
    const value = (depth: number): string => {
      const kind = random(depth > 0 ? 5 : 2);
      if (kind < 2) return ["1.50", '"a"'][kind]!;
      const items = Array.from(
        { length: random(4) },
        (_, i) => kind === 4 ? value(depth - 1) : `"k${i}"${gap()}:${gap()}${value(depth - 1)}`,
      );
      const list = items.map((item) => gap() + item + gap()).join(",") +
        (items.length > 0 && random(4) === 0 ? "," : "") + gap();
      return kind === 4 ? `[${list}]` : `{${list}}`;
    };
    for (let round = 0; round < 500; round++) {
      const text = gap() + value(3) + gap();
      for (const indent of [2, 0]) {
        const formatted = format(text, { dialect: "jsonc", indent });
        assertEquals(
          parse(formatted, { dialect: "jsonc" }),
          parse(text, { dialect: "jsonc" }),
          text,
        );
        const numbers = (of: string) =>
          [...tokenize(of, { dialect: "jsonc", comments: true })].filter(({ kind }) =>
            kind === "COMMENT"
          )
            .map(({ lexeme }) => /\d+/.exec(lexeme)![0]).sort().join();
        assertEquals(numbers(formatted), numbers(text), text);
        assertEquals(format(formatted, { dialect: "jsonc", indent }), formatted, text);
      }
    }
    assert(count > 1000);
  }
  const deep = "[".repeat(100_000) + "/* x */" + "]".repeat(100_000);
  assertEquals(format(deep, { dialect: "jsonc", indent: 0 }), `${deep}\n`);
});

ifAllowed.test("`format()` takes 3 MB of records within a heap of 96 MiB (e2e)", async () => {
  const program = `
    import { format } from "${import.meta.resolve("./format.ts")}";
    const rows = Array(70_000).fill({ at: { x: 1, y: 2 }, id: 7, tags: ["a", "b"] });
    for (const keyOrder of ["insertion", "sorted"]) {
      const formatted = format(JSON.stringify(rows), { keyOrder });
      console.log(formatted.trimEnd() === JSON.stringify(rows, null, 2));
    }`;
  assertEquals(await runWithHeap(96, program), "true\ntrue");
});

Deno.test("`format()` keeps the trailing commas that are there, if asked to", () => {
  const options = { dialect: "jsonc", keepTrailingCommas: true } as const;
  const text = '{\n  "a": [\n    1,\n  ], // one\n  "b": [\n    2\n  ],\n}\n';
  assertEquals(format(text, options), text);
  assertEquals(format("[[1,],[],2]", { ...options, indent: 0 }), "[[1,],[],2]\n");
  assertEquals(format("[1,]", { dialect: "jsonc", indent: 0 }), "[1]\n");
});
