// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { toFileUrl } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { restoreFromSource } from "./_source.ts";
import { printMemberType, printParameters, printType } from "./_types.ts";

/** Returns the nodes that `deno doc` makes of a module's exports. */
async function parseModule(lines) {
  const path = await Deno.makeTempFile({ suffix: ".ts" });
  try {
    await Deno.writeTextFile(path, lines.join("\n"));
    const { stdout } = await new Deno.Command(Deno.execPath(), {
      args: ["doc", "--json", "--no-config", path],
      stderr: "inherit",
    }).output();

    const { symbols } = JSON.parse(new TextDecoder().decode(stdout)).nodes[toFileUrl(path).href];
    restoreFromSource(symbols);
    return symbols.map(({ declarations }) => declarations[0].def);
  } finally {
    await Deno.remove(path);
  }
}

async function parse(types) {
  const aliases = types.map((type, index) => `export type Case${index}<T> = ${type};`);
  return (await parseModule(aliases)).map(({ tsType }) => tsType);
}

ifAllowed.test("printType() prints each kind of type as the source has it", async () => {
  const types = [
    '"address" | `header:${string}`',
    '`${"a" | "b"}-${number}px`',
    "-1 | 10n | true | null",
    "Map<string, T> & object",
    "readonly (string | number)[]",
    "[string, number?, ...boolean[]]",
    "[string]",
    "[name?: string] | [name: string, options?: { size: number; key: () => T }]",
    "[first: Map<T, T>, ...rest: T[]]",
    "T extends string ? [value?: T] : [value: T]",
    "T[keyof T]",
    "typeof Date",
    'import("node:fs").Stats',
    "T extends (infer Item extends string)[] ? Item : never",
    "<Key extends string>(key: Key, ...rest: T[]) => this",
    "new (size?: number) => Date",
    "(value: unknown) => value is T[]",
    "(value: unknown) => asserts value is string",
    "(value: unknown) => asserts value",
    "{}",
    '{ readonly id: number; "content-type"?: string }',
    "{ readonly [name: string]: number }",
    "{ [KEY]: T }",
    "{ (text: string): T }",
    "{ new (text: string): T }",
    "{ [Key in keyof T]?: T[Key] }",
    "{ -readonly [Key in keyof T]-?: T[Key] }",
    "{ readonly [Key in keyof T as `on${Key & string}`]: T[Key] }",
  ];
  assertEquals((await parse(types)).map(printType), types);
});

ifAllowed.test("printType() leaves out a long conditional type", async () => {
  const branches = ["string", "number", "boolean", "bigint"]
    .map((name) => `T extends ${name} ? "a ${name}" : `);
  const [type] = await parse([`Promise<${branches.join("")}never>`]);
  assertEquals(printType(type), "Promise<…>");
});

ifAllowed.test("printMemberType() drops an option's `undefined`, but not that of its result", async () => {
  const [type] = await parse(["{ size?: number | undefined; key?: () => string | undefined }"]);
  assertEquals(type.value.properties.map(printMemberType), ["number", "() => string | undefined"]);
});

ifAllowed.test("printParameters() shows a default value only if it is a literal", async () => {
  const [signature] = await parseModule([
    'export function open(name: string = "main", mode: string = main, size: number = 1_000) {}',
  ]);
  assertEquals(
    printParameters(signature),
    '(name: string = "main", mode?: string, size: number = 1_000)',
  );
});

ifAllowed.test("printParameters() names a destructured parameter after its type", async () => {
  const definitions = await parseModule([
    "export function draw({ width }: Box, { color }: DrawOptions) {}",
  ]);
  assertEquals(
    printParameters(definitions[0]),
    "(box: Box, options: DrawOptions)",
  );
});

ifAllowed.test("printMemberType() prints the literal type of a constant property", async () => {
  const [{ properties }] = await parseModule([
    "export class ClosedError {",
    '  readonly code = "CLOSED";',
    '  state = "open";',
    "}",
  ]);
  assertEquals(properties.map(printMemberType), ['"CLOSED"', "string"]);
});

ifAllowed.test("printType() prints a type by the name under which it is exported", async () => {
  const [{ tsType }] = await parseModule([
    "export type Sizes = Size[];",
    "interface Size { width: number }",
    "export type { Size as Extent };",
  ]);
  assertEquals(printType(tsType), "Extent[]");
});
