// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { inline } from "../ddl/schema_sql.ts";
import { ilike, integer, like, memory, sql, table, text } from "../mod.ts";
import { sqliteDialect } from "../sqlite/sqlite_dialect.ts";

const notes = table("notes", { id: integer().primaryKey(), body: text() });
const SIGNS = [..."aAbkKiI1.%%__\\*?[]^-'éÉİıK😀\ufffd\uffff"];
const FUNCTIONS = [
  [like, (pattern) => sql`text_like(body, ${pattern})`],
  [ilike, (pattern) => sql`text_like(unicode_lower(body), unicode_lower(${pattern}))`],
];

Deno.test("`like()` and `ilike()` of a column match as our functions do on SQLite (seeded)", async () => {
  for (const seed of drawSeeds(4)) {
    const random = new Random(seed);
    const draw = (signs) => Array.from({ length: random.below(4) }, () => random.pick(signs));
    const hex = () => new TextEncoder().encode(draw([...SIGNS, "\0"]).join("")).toHex();
    const texts = Array.from({ length: 150 }, () => `(CAST(x'${hex()}' AS TEXT))`);

    await using db = memory();
    await db.script(`CREATE TABLE notes (id INTEGER PRIMARY KEY, body);
      INSERT INTO notes (body) VALUES (NULL), (1.0), (11), (x'61'), (x''), (CAST(x'61ff' AS TEXT)), ${texts};
      PRAGMA case_sensitive_like = ${seed % 2}`);

    for (let count = 0; count < 60; count++) {
      const pattern = random.pick(["", "%"]) + draw(SIGNS).join("") + random.pick(["", "%"]);
      for (const [match, byFunction] of FUNCTIONS) {
        const results = (fits) => db.select({ fits }).from(notes).orderBy(notes.id).find();
        assertEquals(
          await results(match(notes.body, pattern)),
          await results(byFunction(pattern).reads("boolean")),
          `seed ${seed}: ${match.name}() with ${JSON.stringify(pattern)}`,
        );
      }
    }
  }
});

Deno.test("`like()` and `ilike()` use SQLite's matcher in a query, and keep their text in a definition", () => {
  const cases = [
    [like, " GLOB like_glob(?)", `("body" GLOB 'a*')`],
    [ilike, " LIKE unicode_lower(?)", `text_like(unicode_lower("body"), unicode_lower('a%'))`],
  ];
  for (const [match, inQuery, inDefinition] of cases) {
    const condition = match(notes.body, "a%");
    assert(condition.compile(sqliteDialect).text.includes(inQuery));
    assertEquals(inline(sqliteDialect, condition), inDefinition);
  }
});
