import { assertEquals } from "@std/assert";

Deno.test("a test that the runner starts sees none of the developer's variables", {
  // Plain `deno test` leaves the environment as it is.
  ignore: !["unit", "file", "soak"].includes(Deno.args[0]!),
}, () => {
  const names = Object.keys(Deno.env.toObject());
  const foreign = /^(?:GIT_(?:DIR|INDEX_FILE)$|XDG_|PG|GROUNDWORK_PASSWORD$)/;

  assertEquals(names.filter((name) => foreign.test(name)), []);
  assertEquals(Deno.env.get("HOME"), Deno.env.get("GROUNDWORK_FIXED_HOME"));
});
