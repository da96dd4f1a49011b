import { assertEquals } from "@std/assert";
import { courseOf, effectsOf } from "./effects.ts";

Deno.test("`effectsOf()` shares queries, whatever their strings and comments say", () => {
  const texts = [
    "SELECT 'BEGIN; f()', $a$ set_config() $a$, E'\\'; SET a = 1' -- ; BEGIN",
    'INSERT INTO "s"."t" (a) VALUES (nextval($1)) ON CONFLICT (a) DO UPDATE SET a = (1)',
    "WITH w (n) AS (VALUES (1)) SELECT pg_catalog.count(*) OVER (), n::numeric(9, 2) FROM w",
    "INSERT INTO temp SELECT * FROM unnest($1) u (n)",
    "(SELECT 1) UNION (SELECT 2)",
  ];
  for (const text of texts) assertEquals(effectsOf(text).isShareable, true, text);
});

Deno.test("`effectsOf()` shares nothing that may change the session", () => {
  const texts = [
    "/* a /* b */ SELECT */ BEGIN",
    "-- job\rBEGIN",
    "SELECT 1; RESET ALL",
    "SELECT enter /* now */ ()",
    "SELECT app.lower('a')",
    'SELECT "Lower"(1)',
    "SELECT DISTINCT ON (a) enter() FROM t",
    "SELECT 1 OPERATOR(+) enter()",
    "SELECT 1 INTO TEMPORARY t",
    "EXPLAIN ANALYZE SELECT enter()",
    "DEALLOCATE ALL",
  ];
  for (const text of texts) assertEquals(effectsOf(text).isShareable, false, text);
});

Deno.test("`effectsOf()` finds what a prepared statement would fix too early", () => {
  const { inferred, readsClock } = effectsOf("SELECT $1::int, CAST($2 AS int), a[$3:4], $4, 'Now'");
  assertEquals([[...inferred.keys()], readsClock], [[2, 3], true]);
});

Deno.test("`courseOf()` follows an open transaction through a script", () => {
  const cases = {
    "DELETE FROM t; ROLLBACK WORK TO s": { isOpen: true, mayCommit: false, mayCommitPartly: false },
    "ROLLBACK; DELETE FROM t": { isOpen: false, mayCommit: true, mayCommitPartly: false },
    "ROLLBACK AND CHAIN; CALL p()": { isOpen: true, mayCommit: false, mayCommitPartly: false },
    "END; BEGIN": { isOpen: true, mayCommit: true, mayCommitPartly: true },
  };
  for (const [text, course] of Object.entries(cases)) {
    assertEquals(courseOf(text, true), course, text);
  }
});

Deno.test("`effectsOf()` tells how each parameter is used", () => {
  const cases = {
    "INSERT INTO t VALUES ($1, f($2)), ($3 + 1, $4)": "stored computed computed stored",
    "UPDATE t SET a = $1, b = t.b + $2, c = c * $3 WHERE d = $4": "stored counted computed counted",
    "DELETE FROM t WHERE a = $1 AND b IN ($2, $3) RETURNING b": "counted guarded guarded",
    "SELECT t.a AS b FROM t WHERE t.a >= $1 OR b = $2 LIMIT $3": "guarded counted counted",
    "SELECT * FROM t WHERE EXISTS (SELECT FROM u WHERE (a = $1)) AND a = $2": "counted guarded",
    "SELECT a FROM t UNION SELECT 1 FROM u WHERE a = $1": "counted",
    "SELECT a, b / $1 FROM t WHERE a = $1 AND b || a = $2": "computed counted",
  };
  for (const [text, uses] of Object.entries(cases)) {
    assertEquals([...effectsOf(text).inferred.values()].join(" "), uses, text);
  }
});
