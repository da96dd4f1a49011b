import { assertEquals } from "@std/assert";
import { splitNewLabels, withLabelsFromStart } from "./schema_diff.ts";

const CREATE = "CREATE TYPE s AS ENUM ('a', 'c');\n";
const ADD = "ALTER TYPE s ADD VALUE 'b' BEFORE 'c';\n";
const USE = "ALTER TABLE t ALTER s SET DEFAULT 'b';\n";

Deno.test("`splitNewLabels()` splits off only labels of older enums that the text uses", () => {
  assertEquals(splitNewLabels(ADD + USE), {
    early: ["ALTER TYPE s ADD VALUE IF NOT EXISTS 'b' BEFORE 'c';"],
    rest: `\n${USE}`,
  });
  for (const rest of [ADD, USE, CREATE + ADD + USE]) {
    assertEquals(splitNewLabels(rest), { early: [], rest });
  }
});

Deno.test("`withLabelsFromStart()` puts labels into their enum, in order", () => {
  assertEquals(withLabelsFromStart([CREATE + CREATE, ADD + USE, "ALTER TYPE s ADD VALUE 'd'"]), [
    `CREATE TYPE s AS ENUM ('a', 'b', 'c', 'd');\n${CREATE}`,
    `\n${USE}`,
    "",
  ]);
  for (const texts of [[ADD], [CREATE, "DROP TYPE s", ADD]]) {
    assertEquals(withLabelsFromStart(texts), texts);
  }
});
