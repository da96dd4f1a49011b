/** `stringify()` beside `JSON.stringify()`, on whole documents and on small values. */
import { assertEquals } from "@std/assert";
import { stringify } from "../../parser/json/mod.ts";
import { flatten, printRatios } from "../_turns.ts";
import { jsonDocuments } from "./_json_documents.ts";

const user = (id: number) => ({
  id,
  name: `User ${id}`,
  email: `user${id}@example.com`,
  isActive: id % 3 > 0,
  score: id * 1.25,
  tags: ["reader", "writer"],
});

const values: Record<string, unknown> = {
  "one record": user(1),
  "100 records": Array.from({ length: 100 }, (_, id) => user(id)),
};
for (const [name, bytes] of jsonDocuments()) {
  values[name] = JSON.parse(new TextDecoder().decode(bytes));
}

await printRatios(
  "JSON.stringify",
  Object.entries(values).map(([title, value]) => {
    assertEquals(stringify(value), JSON.stringify(value));
    return {
      title,
      ours: () => flatten(stringify(value)),
      theirs: () => flatten(JSON.stringify(value)),
    };
  }),
);
