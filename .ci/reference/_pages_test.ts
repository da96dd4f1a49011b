// @ts-nocheck: tests need no type annotations
import { assertEquals, assertStringIncludes } from "@std/assert";
import { chapterOf, writePages } from "./_pages.ts";

const NUMBER = { kind: "keyword", value: "number" };

const named = (typeName) => ({ kind: "typeRef", value: { typeName } });
const option = (name, doc, tags) => ({
  name,
  optional: true,
  tsType: NUMBER,
  jsDoc: { doc, tags },
});
const declare = (kind, name, def, jsDoc) => ({ name, declarations: [{ kind, def, jsDoc }] });

function write(...exports) {
  const problems = [];
  const pages = writePages([chapterOf("kv", exports)], (_, problem) => problems.push(problem));
  return { index: pages.get("kv.md"), page: pages.get("kv/other_types.md"), problems };
}

Deno.test("The reference moves an option's default into its own column", () => {
  const cases = [
    ["The wait.", "`5` | The wait.", [{ kind: "default", value: "5" }]],
    ["The wait. @default {no limit}", "no limit | The wait."],
    ["The wait. Default: 0.5. It doubles.", "`0.5` | The wait. It doubles."],
    ["The wait;\n1,000 by default.", "1,000 | The wait."],
    ["The wait; 10 by default, and 0 for none.", "`10` | The wait; 0 for none."],
    ["The clock. @default {Date.now}", "`Date.now` | The clock."],
    ["One | two. By default `Date.now()`.", "`Date.now()` | One \\| two."],
  ];
  for (const [doc, cells, tags] of cases) {
    const properties = [option("waitMs", doc, tags)];
    const { page, problems } = write(declare("interface", "PutOptions", { properties }));
    assertStringIncludes(page, `| \`waitMs\` | \`number\` | ${cells} |`);
    assertEquals(problems, []);
  }
});

Deno.test("The reference reports each option without a default, but no field of a result", () => {
  const properties = [option("size", "Whether it replaces the default size by default.")];
  const taking = (tsType) => ({ params: [{ name: "options", tsType }] });
  const { problems } = write(
    declare("interface", "Inherited", { properties }),
    declare("interface", "PutOptions", { properties, extends: [named("Inherited")] }),
    declare("interface", "Result", { properties }),
    declare("interface", "Settings", { properties }),
    declare("interface", "StoreLimits", {
      properties: [{ ...option("size", "The size."), optional: false }],
    }),
    declare("function", "open", taking(named("Settings"))),
    declare("function", "scan", taking({ kind: "typeLiteral", value: { properties } })),
  );

  const owners = ["Inherited", "PutOptions", "scan()", "Settings", "StoreLimits"];
  assertEquals(problems, owners.map((owner) => `give ${owner}.size a @default`));
});

Deno.test("The reference reports an option without a comment", () => {
  const properties = [{ name: "size", tsType: NUMBER }];
  const { problems } = write(declare("interface", "PutOptions", { properties }));
  assertEquals(problems, ["describe PutOptions.size"]);
});

Deno.test("The reference lists error codes, and reports those without a meaning", () => {
  const value = ["busy", "locked", "gone"].map((string) => ({
    kind: "literal",
    value: { string },
  }));
  const doc = "The cause:\n\n- `busy`, `locked`: try\n  again.";
  const { page, problems } = write(
    declare("typeAlias", "KvErrorCode", { tsType: { kind: "union", value } }, { doc }),
  );

  assertStringIncludes(page, "| `busy` | try again |\n| `locked` | try again |");
  assertEquals(problems, ["explain KvErrorCode's codes gone"]);
});

Deno.test("The reference keeps a template literal type inside its code span", () => {
  const text = (string) => ({ kind: "literal", value: { kind: "string", string } });
  const value = { kind: "template", tsTypes: [text("port:"), NUMBER, text("")] };
  const { page } = write(declare("typeAlias", "Key", { tsType: { kind: "literal", value } }));

  assertStringIncludes(page, "Type: `` `port:${number}` ``");
});

Deno.test("The reference links to a result's type, and hides internal exports", () => {
  const { index, page } = write(
    declare("function", "sql", { returnType: named("Sql") }),
    declare("class", "Sql", {}),
    declare("class", "Helper", {}, { tags: [{ kind: "internal" }] }),
  );

  assertStringIncludes(page, "`sql(): Sql` (see [Sql](#sql-1))");
  assertEquals(index.match(/#sql[-\d]*|Helper/g), ["#sql", "#sql-1"]);
});
