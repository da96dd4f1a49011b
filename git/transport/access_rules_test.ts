// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { accessRules } from "./access_rules.ts";

function readable(rules, secret = "tok") {
  const headers = { authorization: `Bearer ${secret}` };
  const request = new Request("http://localhost/", { headers });
  return ["team/a", "secret.git"].filter((repository) =>
    accessRules(rules)({ repository, write: false, request }) === true
  );
}

Deno.test("`accessRules()` grants nothing for a comment", () => {
  for (const comment of [" # was: *", "\t#not secret", "# not secret", " # it's *\r", "\r# *"]) {
    assertEquals(readable(`ci tok write team/*${comment}`), ["team/a"], comment);
    assertEquals(readable(`* - read "team/a"${comment}`), ["team/a"], comment);
  }
  assertThrows(() => accessRules("ci tok read # *"), Error, "line 1");
});

Deno.test("`accessRules()` keeps a # that is quoted or in a secret", () => {
  assertEquals(readable("ci #t#k read team/*", "#t#k"), ["team/a"]);
  assertEquals(readable('ci tok read "#" team/*'), ["team/a"]);
});
